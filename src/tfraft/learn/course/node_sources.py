"""The source files in the folder of a whole node.

Which of them a node loads depends on its language and its build, so all count. But the folder has more than the node,
and a student should not have to check again for these:

* the files of the other steps, unless Python code imports them;
* files of another language, if that of the node is known;
* logs, traces, notes and other files that are no source code;
* hidden files, installed packages, and the folders into which build tools write.
"""

import os
import re
from collections.abc import Collection, Iterable, Iterator
from pathlib import Path
from typing import Final

from tfraft.learn.course.final.languages import JAVASCRIPT, language_of_file
from tfraft.learn.course.own_modules import files_imported_by
from tfraft.learn.course.steps.order import STEPS

PROJECT_FILES: Final = (
    "go.mod",
    "Cargo.toml",
    "pom.xml",
    "build.gradle",
    "CMakeLists.txt",
    "Makefile",
    "package.json",
)
MAX_ENTRIES: Final = 10_000
"""The search goes no deeper once it has seen this many files and folders. A node may be in the home directory."""
_TYPESCRIPT: Final = (".ts", ".mts", ".cts")
_ANY_SOURCE: Final = re.compile(
    r"\.(c|cc|clj|cpp|cr|cs|cxx|d|dart|erl|exs?|fs|go|h|hpp|hs|java|jl|[cm]?[jt]s|kts?|lua|mli?|nim|php|pl|py|rb|rkt|rs"
    r"|scala|sh|swift|zig)",
    re.IGNORECASE,
)
_DATA: Final = ("", ".exe", ".jar", ".json", ".jsonl", ".log", ".md", ".trace", ".txt")
"""A command may name such a file, but the others with its suffix are no source code."""
_PACKAGES: Final = ("node_modules", "site-packages", "__pycache__")
_OUTPUT_FOLDER: Final = re.compile(r"target|_?build|out|obj|dist|dist-newstyle|zig-out|cmake-build-.*")
_IMPORTED_JSON: Final = re.compile(rb"""(?:require\(|import\(|from)\s*["'](\.[\w./-]+\.json)["']""")


def is_source(path: Path) -> bool:
    """Whether the suffix of this file is that of a well-known programming language."""
    return _ANY_SOURCE.fullmatch(path.suffix) is not None


def sources_in(folders: Iterable[Path], node_file: Path | None, named: Collection[Path] = ()) -> list[Path]:
    """The source files in and below these folders.

    `node_file` is None for a node with --command, whose language is unknown. The files that its commands have `named`
    may show a language that we do not know."""
    named_suffixes = {file.suffix for file in named}.difference(_DATA)
    sources = []
    for folder in folders:
        for file in _files_below(folder):
            if node_file is None:
                belongs = is_source(file) or file.suffix in named_suffixes or file.name in PROJECT_FILES
            else:
                belongs = _is_in_language_of(node_file, file)
            if belongs and not _is_of_another_step(file):
                sources.append(file)
    imported = [file for source in (*named, *sources) for file in _imported_by(source)]
    return list(dict.fromkeys([*sources, *imported]))


def _is_in_language_of(node_file: Path, file: Path) -> bool:
    language = language_of_file(node_file.name)
    if language is None:
        return file.suffix == ".py"
    if language is JAVASCRIPT and (file.suffix in _TYPESCRIPT or file.name == "package.json"):
        return True
    return language is language_of_file(file.name)


def _is_of_another_step(file: Path) -> bool:
    """Whether it has a name such as log.py or my_election2.py."""
    return file.suffix == ".py" and not STEPS.keys().isdisjoint(re.findall("[a-z]+", file.stem.lower()))


def _imported_by(source: Path) -> list[Path]:
    """What `source` imports, of the files that count only then: those of other steps, and JSON."""
    if source.suffix == ".py":
        return files_imported_by(source)
    if language_of_file(source.name) is not JAVASCRIPT:
        return []
    try:
        names = _IMPORTED_JSON.findall(source.read_bytes())
    except OSError:
        return []
    return [Path(os.path.normpath(source.parent / name.decode())) for name in names]


def _files_below(top: Path) -> Iterator[Path]:
    """Level by level, so that a large subfolder cannot hide the files beside the node."""
    level = [top]
    seen = 0
    while level and seen < MAX_ENTRIES:
        entries = [entry for folder in level for entry in _entries_of(folder)]
        seen += len(entries)
        yield from (entry for entry in entries if os.path.isfile(entry))
        level = [entry for entry in entries if os.path.isdir(entry) and not _is_written_by_tools(entry, top)]


def _entries_of(folder: Path) -> list[Path]:
    try:
        return [folder / name for name in sorted(os.listdir(folder)) if not name.startswith(".")]
    except OSError:
        return []


def _is_written_by_tools(folder: Path, top: Path) -> bool:
    is_output = folder.parent == top and _OUTPUT_FOLDER.fullmatch(folder.name) is not None
    return is_output or folder.name in _PACKAGES or os.path.exists(folder / "pyvenv.cfg")
