"""Probes: small nodes that are known to build and to answer each event. `self_test.py` tests compilers with them.

A probe is a starter, or a few lines that stay a follower. A package for a class has no solutions, and a node that
does nothing shows within a second whether the tools work.
"""

import re
from collections.abc import Sequence
from pathlib import Path, PurePosixPath
from typing import Final

from tfraft.learn.course.classroom.exports import PROGRAM
from tfraft.learn.course.final.languages import GO, JAVA, JAVASCRIPT, Language
from tfraft.support.record import record

_C: Final = r"""#include <stdio.h>
#include <stdlib.h>
#include <string.h>

int main(void) {
    static char line[65536];
    while (fgets(line, sizeof line, stdin)) {
        printf("{\"id\": %ld, \"role\": \"follower\", \"term\": 0}\n", atol(strstr(line, "\"id\":") + 5));
        fflush(stdout);
    }
    return 0;
}
"""
_RUST: Final = r"""use std::io::BufRead;

fn main() {
    let input = std::io::stdin();
    for line in input.lock().lines() {
        let line = line.unwrap();
        let id = line.split("\"id\":").nth(1).unwrap().split(',').next().unwrap();
        println!("{{\"id\": {}, \"role\": \"follower\", \"term\": 0}}", id);
    }
}
"""
_CARGO: Final = '[package]\nname = "node"\nversion = "0.1.0"\n[[bin]]\nname = "node"\npath = "node.rs"\n'
_PYTHON: Final = """import json, sys
for line in sys.stdin:
    print(json.dumps({"id": json.loads(line)["id"], "role": "follower", "term": 0}), flush=True)
"""
_USUAL_IN_GO: Final = ("bufio", "container/heap", "container/list", "log", "math/rand", "regexp", "time")
"""Packages that students add to those of the starter. The probe imports them, so that they are in the build cache."""

USUAL_TOOLS: Final = ("cargo", "rustc", "go", "javac", "java", "node", "python3", "cc", "c++")
"""The programs that a Makefile or a script may call."""


@record
class Probe:
    """The `text` of a node, which is built and started as `file`."""

    file: str
    text: str
    build: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    project: tuple[tuple[str, str], ...] = ()
    """The names and texts of other files."""


def starter_of(language: Language) -> Probe:
    """A probe without commands: the grader chooses them, as it does for a submission."""
    text = language.starter_for(Path(language.file))
    if language is GO:
        imports = "".join(f'import _ "{package}"\n' for package in _USUAL_IN_GO)
        text = text.replace("\npackage main\n", f"\npackage main\n{imports}", 1)
    return Probe(language.file, text)


def probe_for(tool: str) -> Probe | None:
    """A probe with the usual commands for a compiler or an interpreter, such as gcc-13."""
    # Remove a target prefix and a version: x86_64-linux-gnu-gcc-13 becomes gcc.
    match re.sub(r".*-linux-\w+-|[-.\d]+$", "", PurePosixPath(tool).name):
        case "node" | "nodejs":
            return Probe("node.js", starter_of(JAVASCRIPT).text, (), (tool, "node.js"))
        case "go":
            return Probe("node.go", starter_of(GO).text, (tool, "build", "-o", "node", "node.go"), ("./node",))
        case "java":
            return Probe("Node.java", starter_of(JAVA).text, (), (tool, "Node.java"))
        case "javac":
            return Probe("Node.java", starter_of(JAVA).text, (tool, "Node.java"), ("java", "Node"))
        case "python" | "pypy":
            return Probe("node.py", _PYTHON, (), (tool, "node.py"))
        case "rustc":
            return Probe("node.rs", _RUST, (tool, "node.rs"), ("./node",))
        case "cargo":
            return Probe("node.rs", _RUST, (tool, "build"), ("target/debug/node",), (("Cargo.toml", _CARGO),))
        case "cc" | "gcc" | "clang":
            return Probe("node.c", _C, (tool, "-o", "node", "node.c"), ("./node",))
        case "c++" | "g++" | "clang++":
            return Probe("node.cpp", f"#include <string>\n{_C}", (tool, "-o", "node", "node.cpp"), ("./node",))
        case _:
            return None


def with_commands(probe: Probe, build: Sequence[str], command: Sequence[str]) -> Probe | None:
    """The probe with a teacher's commands. None if they need more than one source file, such as a whole project."""
    words = [word.removeprefix("./") for word in (*build, *command)]
    sources = set(filter(PROGRAM.search, words))
    if not sources and probe.file == GO.file and "." in words:
        sources = {GO.file}
    if len(sources) != 1:
        return None
    file = PurePosixPath(sources.pop())
    if len(file.parts) != 1 or "*" in file.name or file.suffix != PurePosixPath(probe.file).suffix:
        return None
    text = re.sub(r"\bNode\b", file.stem, probe.text) if probe.file == JAVA.file else probe.text
    return Probe(file.name, text, tuple(build), tuple(command))
