"""A build with warnings and an error shows the error."""

import subprocess

import pytest

from tests.support.programs import require
from tfraft.learn.course.final.error_output import build_excerpt, build_reason

IN_RUST = 'fn main() {\nlet (a, b, c) = (1, 2, eprintln!("error: x.rs:1: no"));\nlet v = vec![1]; drop(v); drop(v);\n}'
IN_C = "int main(void) {\nint a, b, c, d; char *e = 1.0 ? 0 : 0;\n" + "1 / 0;\n" * 9 + "return missing;\n}"
IN_JAVA = "class Node { void f() {\n" + "new Integer(1);\n" * 9 + "int wrong = true;\n} }"
IN_GO = "package main\nfunc main() {\nmissing()\n}"
CARGO = '[package]\nname = "node"\nversion = "0.1.0"\n[[bin]]\nname = "node"\npath = "node.rs"\n'


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.parametrize(
    ("build", "file", "text", "place"),
    [
        ("rustc node.rs", "node.rs", f"use std::io::Read;\n{IN_RUST}", "node.rs:4:"),
        ("cargo build --offline", "node.rs", f"use std::io::Read;\n{IN_RUST}", "node.rs:4:"),
        ("gcc -Wall node.c", "node.c", IN_C, "node.c:12:"),
        ("javac -Xlint:all Node.java", "Node.java", IN_JAVA, "Node.java:11:"),
        ("go build node.go", "node.go", IN_GO, "node.go:3:"),
    ],
    ids=["rustc", "cargo", "gcc", "javac", "go"],
)
def test_first_error_of_a_compiler_is_shown_with_its_place(tmp_path, build, file, text, place):
    require(build.split()[0])
    (tmp_path / file).write_text(text, encoding="utf-8")
    (tmp_path / "Cargo.toml").write_text(CARGO, encoding="utf-8")
    printed = subprocess.run(build.split(), cwd=tmp_path, capture_output=True, text=True, timeout=280).stderr
    assert place in build_reason(printed)
    assert place in "".join(build_excerpt(printed).splitlines()[:2])


def test_error_of_the_linker_is_shown_after_many_warnings():
    printed = "node.c:3:1: warning: unused\n" * 20 + "node.c:(.text+0x5): undefined reference to `f'\n"
    printed += "collect2: error: ld returned 1 exit status\nmake: *** [rules.mk:2: node] Error 1\n"
    assert "undefined reference" in build_excerpt(printed)
