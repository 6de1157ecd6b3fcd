"""Finds a whole node that is not written in Python among a student's files, and reads the files that it may need.

Students zip whatever is in their folder, so no other file is a reason to refuse a submission. Sources are read first,
and other files until the size limit is reached. The output of the student's own builds is left out: it may be for
another system, or older than the source, and make or javac would consider it up to date.
"""

import re
from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import takewhile
from pathlib import Path, PurePosixPath
from typing import Final, NamedTuple

from tfraft.learn.course.classroom.exports import PROGRAM, PYTHON, StudentUpload, steps_in
from tfraft.learn.course.classroom.stored_files import Files
from tfraft.learn.course.classroom.submissions import MAX_FILE_BYTES, Submission, files_of
from tfraft.learn.course.final.builds import OUTPUT_FOLDER, commands_for, declarations_in, in_utf8, package_root
from tfraft.learn.course.final.languages import GO, JAVA, JAVASCRIPT, Language, language_of, language_of_file
from tfraft.learn.course.node_sources import PROJECT_FILES
from tfraft.learn.course.starters import is_untouched
from tfraft.learn.course.syllabus import NODE

MAX_FILES: Final = 2000
MAX_BYTES: Final = 30_000_000
"""Maximum size of all files of a program together."""
_MAX_CANDIDATES: Final = 200
_NOT_PROGRAM_FILES: Final = re.compile(r"\.(pdf|docx?|odt|pptx|png|jpe?g|zip|log|trace)$", re.IGNORECASE)
_NOTES: Final = re.compile(r"\.(md|txt|iml)$|(^|/)(readme|report|notes|thumbs\.db|desktop\.ini)$", re.IGNORECASE)
_OUTPUT: Final = re.compile(r"(target|build|_build|out|bin|obj|dist|cmake-build-[^/]*)/")
"""The folders into which build tools write."""
_HANDWRITTEN: Final = re.compile(r"\.(c|cc|cpp|go|h|hpp|hs|java|kt|ml|py|rb|rs|sh)$|/dune$")
"""Source files, which are kept even in an output folder such as bin."""
_COMPILED: Final = (b"\x7fELF", b"\xca\xfe\xba\xbe", b"\xcf\xfa\xed\xfe", b"MZ\x90", b"MZx\0", b"d\x86", b"!<arch>")
"""The first bytes of programs and object files for Linux, Java, macOS and Windows, and of static libraries."""


def language_in(entry: StudentUpload) -> Language | None:
    """The language of an entry's whole node, or None for Python. Never raises."""
    with suppress(Exception):  # A damaged archive is reported when it is read.
        return _language_of(_main_file(_unpacked(entry)))
    return None


def read_program(entry: StudentUpload, command: Sequence[str] = (), build: Sequence[str] = ()) -> Submission:
    """The files of an entry's program as `modules`, with its commands. Never raises.

    Without a command, the commands are those of `language_in(entry)`."""
    upload_path = min((file.upload_path for file in entry.files.values()), default="")
    empty = Submission(upload_path, b"", {}, command=tuple(command), build=tuple(build))
    try:
        return _for_commands(entry, empty) if command else _for_language(entry, empty)
    except Exception as error:  # A damaged archive can raise nearly anything.
        return replace(empty, problem=getattr(error, "strerror", None) or str(error) or repr(error))


def _for_commands(entry: StudentUpload, empty: Submission) -> Submission:
    """Read the files for the teacher's commands.

    If the commands name a source file that is missing, the only file with the same suffix gets that name."""
    words = [word.removeprefix("./") for word in (*empty.build, *empty.command)]
    sources = list(filter(PROGRAM.search, words))
    files = _unpacked(entry, sources)
    files = _below(_working_folder(files, words), files)
    for wanted in sources:
        suffix = PurePosixPath(wanted).suffix
        same_suffix = [path for path in files if path.lower().endswith((suffix, f"{suffix}.txt"))]
        if len(same_suffix) == 1 and "/" not in wanted and wanted not in files:
            files[wanted] = files.pop(same_suffix[0])
    upload_path = next((files[path].upload_path for path in sources if path in files), empty.file)
    return replace(empty, file=upload_path, modules=_contents(files, empty.command, empty.build))


def _for_language(entry: StudentUpload, empty: Submission) -> Submission:
    """Read the files of a node in Go, Java or JavaScript, and choose the commands that build and start it."""
    files = _unpacked(entry)
    main = _main_file(files)
    language = _language_of(main)
    file = files.pop(main)
    assert language is not None
    path = PurePosixPath(main.removesuffix(".txt"))
    root = str(path.parent)
    path = path.with_suffix(path.suffix.lower())
    if language is GO:
        root = next((str(folder) for folder in path.parents if str(folder / "go.mod") in files), root)
    elif language is JAVA:
        declared = declarations_in(JAVA, file.read(MAX_FILE_BYTES))
        root = str(package_root(path, declared.package))
        path = path.with_stem(declared.public or path.stem)
    files = _below("" if root == "." else f"{root}/", files | {str(path): file})
    path = path.relative_to(root)
    contents = _contents(files, (str(path),), ())
    if language is JAVASCRIPT:
        return replace(empty, file=file.upload_path, modules=contents, command=("node", f"./{path}"))
    beside = [
        other for other in map(PurePosixPath, contents) if (other.parent, other.suffix) == (path.parent, path.suffix)
    ]
    found = commands_for(
        language, path, {other.name: contents[str(other)] for other in beside}, PurePosixPath(OUTPUT_FOLDER)
    )
    return replace(empty, file=file.upload_path, modules=contents, command=found.command, build=found.build)


# --- Where the program is ---


def _unpacked(entry: StudentUpload, sources: Sequence[str] = ()) -> Files:
    """The files of an entry. Archives are unpacked only if the program is not beside them, as they may be older."""
    files = {path: file for path, file in entry.files.items() if path and not path.endswith("/")}
    at_the_top = [path for path in files if "/" not in path]
    if sources:
        has_program = any(path in sources for path in at_the_top)
    else:
        has_program = any(path in PROJECT_FILES or _is_node(path) for path in at_the_top)
    if not has_program:
        try:
            files = files_of(entry)
        except Exception:  # A damaged archive matters only if the program may be in it.
            if not any(map(PROGRAM.search, files)):
                raise
    return {_normalized(path): file for path, file in files.items() if not _NOT_PROGRAM_FILES.search(path)}


def _normalized(path: str) -> str:
    return "/".join(part for part in path.split("/") if part not in ("", ".", ".."))


def _language_of(path: str) -> Language | None:
    return language_of_file(path.removesuffix(".txt"))


def _is_node(path: str) -> bool:
    name = PurePosixPath(path.removesuffix(".txt"))
    return name.stem.lower() == NODE.name and bool(PROGRAM.search(name.name))


def _shallowest_first(paths: Iterable[str]) -> list[str]:
    return sorted(paths, key=lambda path: (".zip/" in path.lower(), path.count("/"), len(path), path))


def _main_file(files: Files) -> str:
    """The file that is named after the step, or else a file that can start a node. Raises ValueError without one."""
    paths = _shallowest_first(path for path in files if PYTHON.search(path) or _language_of(path))[:_MAX_CANDIDATES]
    return max(paths, key=lambda path: _evidence(path, files))


class _NodeEvidence(NamedTuple):
    """The signs that a file is the node. Files are compared by these fields, in this order."""

    rank: int
    """3: edited, and named after the step. 2: edited, and able to start a node. 1: an unedited starter. 0: others."""
    first_tiebreak: int
    """For a file named after the step: higher for a shorter path. For others: whether the file is in Python."""
    second_tiebreak: int
    """For a file named after the step: whether it is in Python. For others: whether the code sets timers."""


def _evidence(path: str, files: Files) -> _NodeEvidence:
    language = _language_of(path)
    data = b""
    with suppress(Exception):  # A read error is reported later, if this file is chosen.
        data = in_utf8(files[path].read(MAX_FILE_BYTES))
    if language is None:
        can_start = NODE.name in steps_in(PurePosixPath(path).name) or b"def on_request(" in data
    elif language is JAVASCRIPT:
        can_start = b"stdin" in data
    else:
        can_start = bool(declarations_in(language, data).main)
    # Students try `learn new node` before they choose another language.
    starter = language.starter_for(Path(path)) if language else NODE.start
    is_changed = not is_untouched(data.decode(errors="replace"), starter)
    is_python = language is None
    if _is_node(path):
        rank = 3 if is_changed else 1
        depth = path.count("/")
        return _NodeEvidence(rank, first_tiebreak=-depth, second_tiebreak=is_python)
    rank = 0
    if can_start:
        rank = 2 if is_changed else 1
    sets_timers = b'"set_timer"' in data
    return _NodeEvidence(rank, first_tiebreak=is_python, second_tiebreak=sets_timers)


def _working_folder(files: Files, words: Sequence[str]) -> str:
    """The folder in which the commands run: where the source or script that they name is, or a project file."""
    named = [word for word in words if PROGRAM.search(word) or _HANDWRITTEN.search(word)]
    for markers in (named[:1], PROJECT_FILES):
        folders = [
            path.removesuffix(marker) for marker in markers for path in files if f"/{path}".endswith(f"/{marker}")
        ]
        if folders:
            return _shallowest_first(folders)[0]
    go_sources = [path for path in files if path.endswith(".go")]
    if language_of(words) is GO and "." in words and go_sources:
        folder, slash, _name = _shallowest_first(go_sources)[0].rpartition("/")
        return folder + slash
    # Otherwise it is the deepest folder that contains all files, apart from notes.
    levels = zip(*(path.split("/")[:-1] for path in files if not _NOTES.search(path)), strict=False)
    return "".join(f"{names[0]}/" for names in takewhile(lambda names: len(set(names)) == 1, levels))


def _below(folder: str, files: Files) -> Files:
    return {path.removeprefix(folder): file for path, file in files.items() if path.startswith(folder)}


# --- The files that belong to the program ---


def _contents(files: Files, command: Sequence[str], build: Sequence[str]) -> dict[str, bytes]:
    """The content of each file that the program may need, by path, without the output of earlier builds.

    Raises ValueError if nothing is left, or if a source that the commands name cannot be read."""
    started = {word.removeprefix("./") for word in command}
    built = {word.removeprefix("./") for word in build}
    named = started | built
    # Keep compiled files if there is no build, and the teacher's command starts one.
    wants_binary = not build and any(_is_compiled_file(word, files) for word in started)

    def rank(path: str) -> tuple[bool, bool, int, str]:
        """Files that the commands name come first, then sources and project files, each with the shallowest first."""
        is_needed = PROGRAM.search(path) or _HANDWRITTEN.search(path) or path.endswith((".jar", *PROJECT_FILES))
        return path not in named, not is_needed, path.count("/"), path

    contents = {}
    bytes_left = MAX_BYTES
    for path in sorted(files, key=rank)[:MAX_FILES]:
        output = _OUTPUT.match(path) if build and not _HANDWRITTEN.search(path) else None
        if output:
            contents[f"{output[0]}.keep"] = b""  # A Makefile may expect the folder.
        if output and path not in named:
            continue
        may_be_large = path in named or path.endswith(".jar")
        try:
            data = files[path].read(bytes_left if may_be_large else min(bytes_left, MAX_FILE_BYTES))
        except Exception:  # A link, a large file or a damaged one matters only if the build needs it.
            if path in named and (wants_binary or PROGRAM.search(path)):
                raise
            continue
        is_only_started = bool(build) and path in started and path not in built
        looks_built = (bool(output) or b"\0" in data) and not data.startswith(b"#!")
        is_build_output = is_only_started and looks_built
        if wants_binary or not (is_build_output or data.startswith(_COMPILED)):
            contents[path] = _portable(path, data)
            bytes_left -= len(data)
    if not contents:
        raise ValueError("it has no source file")
    return contents


def _is_compiled_file(word: str, files: Files) -> bool:
    """Whether a word of a command names a file that is no source, or a compiled Java class."""
    if word in files and not PROGRAM.search(word) and not _HANDWRITTEN.search(word):
        return True
    class_file = f"/{word.replace('.', '/')}.class"
    return any(f"/{path}".endswith(class_file) for path in files)


def _portable(path: str, data: bytes) -> bytes:
    if path == "go.mod":  # Go before 1.21 cannot parse what `go mod init` has written since then.
        return re.sub(rb"(?m)^(go \d+\.\d+)\S*|^toolchain .*", rb"\1", data)
    return in_utf8(data) if language_of_file(path) else data
