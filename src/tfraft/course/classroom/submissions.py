"""Finds the submissions in a folder: a Python file, a folder or a zip archive for each student."""

import os
import re
import unicodedata
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path, PurePosixPath
from typing import IO, Final
from zipfile import ZipFile

from tfraft.course.syllabus import SYLLABUS
from tfraft.record import record

MAX_FILE_BYTES: Final = 1_000_000
_MAX_MODULES: Final = 20
_PYTHON: Final = re.compile(r"\.py(\.txt)?$", re.IGNORECASE)
"""Notepad and some mail programs add .txt."""
_NOT_THE_STUDENTS: Final = ("__MACOSX", "__pycache__", "node_modules", "site-packages", "venv")


@record
class Submission:
    """What a student has handed in: `code` is the content of `file`, and `modules` are the Python files beside it.

    If there is nothing to check, `problem` says why."""

    name: str
    file: str
    code: bytes
    modules: dict[str, bytes]
    problem: str = ""


def entries_of(folder: Path, step: str) -> tuple[list[Path], list[Path]]:
    """The entries of a folder that are submissions for a step, and the others, without hidden ones."""
    entries = sorted((path for path in folder.iterdir() if _is_visible(path.name)), key=lambda one: one.name.lower())
    files = [path for path in entries if _PYTHON.search(path.name)]
    # If the names of files include the step, those that name only another step belong to that one.
    has_steps = any(step in _steps_in(path.name) for path in files)
    others = {path for path in files if has_steps and _steps_in(path.name) and step not in _steps_in(path.name)}
    others |= {path for path in entries if not (path in files or path.is_dir() or path.suffix.lower() == ".zip")}
    return [path for path in entries if path not in others], [path for path in entries if path in others]


def read_submission(entry: Path, step: str) -> Submission:
    """The submission in an entry of the folder. Never raises because of its content."""
    name = entry.name if entry.is_dir() else re.sub(rf"(?i)(?<=.)([-_ .]+{step})?(\.py(\.txt)?|\.zip)$", "", entry.name)
    name = unicodedata.normalize("NFC", name)  # macOS stores accents as separate characters.
    try:
        if entry.is_dir() and not entry.is_symlink():
            file, code, modules = _chosen(list(_files_below(entry)), step, lambda one: _opened(entry / one))
        elif entry.suffix.lower() == ".zip":
            with _opened(entry) as stream, ZipFile(stream) as archive:
                file, code, modules = _chosen(archive.namelist(), step, archive.open)
        else:
            return Submission(name, entry.name, _content(entry.name, lambda _: _opened(entry)), {})
    except Exception as error:  # A damaged archive can raise nearly anything.
        return Submission(name, entry.name, b"", {}, getattr(error, "strerror", None) or str(error) or repr(error))
    return Submission(name, f"{entry.name}/{file}", code, modules)


def _chosen(names: Sequence[str], step: str, open_: Callable[[str], IO[bytes]]) -> tuple[str, bytes, dict[str, bytes]]:
    """The file of the step among these, its content, and the modules beside it. Raises ValueError if it is unclear."""
    paths = {name: PurePosixPath(name.replace("\\", "/")) for name in sorted(names) if _PYTHON.search(name)}
    paths = {name: path for name, path in paths.items() if all(map(_is_visible, path.parts))}
    found = (
        [name for name, path in paths.items() if _PYTHON.sub("", path.name).lower() == step]
        or [name for name, path in paths.items() if step in _steps_in(path.name)]
        or [name for name, path in paths.items() if not _steps_in(path.name)]
    )
    if not found:
        raise ValueError(f"there is no {step}.py")
    depth = min(len(paths[name].parts) for name in found)
    file, *more = (name for name in found if len(paths[name].parts) == depth)
    if more:
        raise ValueError(f"either {file} or {more[0]} could be the file of the step: keep only one, as {step}.py")
    beside = [name for name, path in paths.items() if path.parent == paths[file].parent and name != file]
    modules = {}
    for name in [name for name in beside if paths[name].stem.isidentifier()][:_MAX_MODULES]:
        with suppress(OSError, ValueError):  # It matters only if it is imported.
            modules[paths[name].name] = _content(name, open_)
    return file, _content(file, open_), modules


def _files_below(folder: Path) -> Iterator[str]:
    for parent, folders, files in os.walk(folder):
        folders[:] = filter(_is_visible, folders)
        yield from (Path(parent, file).relative_to(folder).as_posix() for file in files)


def _opened(path: Path) -> IO[bytes]:
    # A link could point to the solution, or to the file of another student.
    if path.is_symlink() or not path.is_file():
        raise ValueError(f"{path.name} is a link or a device, not a file")
    return path.open("rb")


def _content(name: str, open_: Callable[[str], IO[bytes]]) -> bytes:
    with open_(name) as file:
        data = file.read(MAX_FILE_BYTES + 1)
    if len(data) > MAX_FILE_BYTES:
        raise ValueError(f"{name} has more than {MAX_FILE_BYTES:,} bytes")
    return data


def _is_visible(name: str) -> bool:
    return not name.startswith(".") and name not in _NOT_THE_STUDENTS


def _steps_in(name: str) -> set[str]:
    return set(re.split(r"[\W\d_]+", name.lower())) & SYLLABUS.keys()
