"""The commands that build and start a node in Go or Java, for a check and for grading.

A student's folder often has more than one program: a copy such as node_old.go, a test, another exercise. So a file
beside the node is compiled with it only if it declares nothing that the node has already, including `main`.
"""

import re
from collections.abc import Mapping
from pathlib import PurePath
from typing import Final

from tfraft.learn.course.final.languages import GO, Language
from tfraft.support.record import record
from tfraft.support.system.shell import PROGRAM_SUFFIX
from tfraft.support.user_text import as_utf8

OUTPUT_FOLDER: Final = ".tf-raft-build"
_QUICK_JAVA: Final = ("-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1")
"""Options for a quick start of Java. A check ends before the optimizing compiler pays off in its six processes."""
_COMMENT_OR_LITERAL: Final = re.compile(
    r"""//[^\n]*|/\*.*?(?:\*/|\Z)|"{3}.*?(?:"{3}|\Z)|`[^`]*`?|"(?:\\.|[^"\\\n])*+"?|'(?:\\.|[^'\\\n])*+'?""", re.DOTALL
)
_PACKAGE: Final = re.compile(r"\bpackage\s+([\w.]+)")
_GO_NAME: Final = re.compile(r"^(?:func|type|var|const) +(?:\((?:\w+ )?\*?(\w+)\) *)?(\w+)", re.MULTILINE)
_GO_IGNORED: Final = re.compile(r"^//go:build ignore", re.MULTILINE)
_JAVA_TOKEN: Final = re.compile(
    r"[{}]|\bvoid\s+main\s*\(|\b(public\s+(?:\w+\s+){0,2})?(?:class|interface|enum|record)\s+(\w+)"
)


@record
class NodeCommands:
    """`build` compiles the `sources`, and `command` starts the result."""

    build: tuple[str, ...]
    command: tuple[str, ...]
    sources: tuple[PurePath, ...]


@record
class SourceOutline:
    """The `names` at the top level of a source file, and all its `words`.

    `main` is the name at which a program starts, and `public` the class after which a Java file must be named."""

    package: str
    names: frozenset[str]
    words: frozenset[str]
    main: str = ""
    public: str = ""


def in_utf8(data: bytes) -> bytes:
    """A source file in UTF-8 without a byte order mark. A character of another encoding is replaced."""
    return as_utf8(data).decode(errors="replace").encode()


def declarations_in(language: Language, data: bytes) -> SourceOutline:
    """What a Go or Java source file declares. The file may have syntax errors."""
    text = in_utf8(data).decode()
    code = _COMMENT_OR_LITERAL.sub(" ", text)
    found = _PACKAGE.search(code)
    package = found[1] if found else ""
    words = frozenset(re.findall(r"\w+", code))
    if language is GO:
        own = frozenset(f"{owner}.{name}".lstrip(".") for owner, name in _GO_NAME.findall(code)) - {"init", "_"}
        if _GO_IGNORED.search(text):
            package = ""
        return SourceOutline(package, own, words, main="main" if "main" in own else "")
    names: list[str] = []
    depth = 0
    main = ""
    public = ""
    for token in _JAVA_TOKEN.finditer(code):
        modifiers, type_name = token.groups()
        if token[0] == "{":
            depth += 1
        elif token[0] == "}":
            depth -= 1
        elif type_name and depth == 0:
            names.append(type_name)
            if modifiers:  # They begin with `public`.
                public = type_name
        elif token[0].startswith("void") and depth == 1 and names:
            main = main or names[-1]
    return SourceOutline(package, frozenset(names), words, main, public)


def package_root(path: PurePath, package: str) -> PurePath:
    """The folder in which the packages of a Java file begin."""
    parts = tuple(package.split("."))
    return path.parents[len(parts)] if path.parent.parts[-len(parts) :] == parts else path.parent


def commands_for(language: Language, path: PurePath, folder: Mapping[str, bytes], output: PurePath) -> NodeCommands:
    """The commands for a file. `folder` has the sources in its folder by name. The build writes only below `output`."""
    chosen = _program_of(language, path.name, folder)
    sources = tuple(path.with_name(name) for name in chosen)
    target = output / re.sub(r"\W", "-", path.name)
    if language is GO:
        program = f"{target}{PROGRAM_SUFFIX}"
        # Without optimizations, Delve can show each variable.
        return NodeCommands(("go", "build", "-gcflags=-N -l", "-o", program, *map(str, sources)), (program,), sources)
    package = chosen[path.name].package
    main = next((outline.main for outline in chosen.values() if outline.main), path.stem)
    # The class path has no classes, so that none from an earlier build can stand in for its source.
    paths = ("-cp", str(output), "-sourcepath", str(package_root(path, package)), "-d", str(target))
    build = (
        "javac",
        *(f"-J{option}" for option in _QUICK_JAVA),
        "-g",
        "-encoding",
        "UTF-8",
        *paths,
        *map(str, sources),
    )
    return NodeCommands(build, ("java", *_QUICK_JAVA, "-cp", str(target), f"{package}.{main}".lstrip(".")), sources)


def _program_of(language: Language, file: str, folder: Mapping[str, bytes]) -> dict[str, SourceOutline]:
    """The outlines of `file` and of the files beside it that belong to the same program, by name."""
    chosen = {file: declarations_in(language, folder.get(file, b""))}
    others = {
        name: declarations_in(language, folder[name])
        # The name of a copy is longer than that of its original.
        for name in sorted(folder, key=lambda name: (name != language.file, len(name), name))
        if name != file and not name.startswith((".", "_")) and not name.endswith("_test.go")
    }

    def belongs(other: SourceOutline) -> bool:
        parts = chosen.values()
        if other.package != chosen[file].package or any(part.names & other.names for part in parts):
            return False
        if other.main and not any(part.main for part in parts):
            return any(part.names & other.words for part in parts)
        return language is GO or any(part.words & other.names for part in parts)

    while name := next((name for name, other in others.items() if belongs(other)), None):
        chosen[name] = others.pop(name)
    return chosen
