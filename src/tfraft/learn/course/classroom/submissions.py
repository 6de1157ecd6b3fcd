"""Finds the file of a step among those that a student has handed in, and reads it with the modules beside it."""

from contextlib import suppress
from pathlib import PurePosixPath
from typing import Final

from tfraft.learn.course.classroom.exports import PROGRAM, PYTHON, StudentUpload, steps_in
from tfraft.learn.course.classroom.stored_files import Files, files_in, is_archive
from tfraft.learn.course.syllabus import NODE
from tfraft.support.record import record

MAX_FILE_BYTES: Final = 1_000_000
_MAX_MODULES: Final = 20
_MAX_ARCHIVES: Final = 5
_OTHER_ARCHIVES: Final = (".7z", ".rar", ".tar", ".tgz", ".gz", ".bz2", ".xz")


@record
class Submission:
    """What a student has handed in: `code` is the content of `file`, and `modules` are the Python files beside it.

    If there is nothing to check, `problem` says why. With a `command`, `modules` are all files of the program."""

    file: str
    code: bytes
    modules: dict[str, bytes]
    problem: str = ""
    command: tuple[str, ...] = ()
    build: tuple[str, ...] = ()


def read_submission(entry: StudentUpload, step: str) -> Submission:
    """The submission in an entry. Never raises because of its content."""
    try:
        # If the step's file is at the top, ignore archives: they contain something else, such as an older version.
        has_file = any(_is_named(path, step) and "/" not in path for path in entry.files)
        files = entry.files if has_file else files_of(entry)
        chosen = _file_of_step(files, step)
        code = files[chosen].read(MAX_FILE_BYTES)
        return Submission(files[chosen].upload_path, code, _modules_beside(chosen, files))
    except Exception as error:  # A damaged archive can raise nearly anything.
        upload_paths = [file.upload_path for path, file in entry.files.items() if not path.endswith("/")]
        problem = getattr(error, "strerror", None) or str(error) or repr(error)
        return Submission(min(upload_paths, default=""), b"", {}, problem)


def files_of(entry: StudentUpload) -> Files:
    """All files of a student, without folders. An archive at the top is replaced by its files, below its name."""
    files = {path: file for path, file in entry.files.items() if path and not path.endswith("/")}
    for path in sorted(path for path in files if is_archive(path) and "/" not in path)[:_MAX_ARCHIVES]:
        inner = files_in(files.pop(path))
        files |= {f"{path}/{below}": file for below, file in inner.items() if not below.endswith("/")}
    return files


def _is_named(path: str, step: str) -> bool:
    name = PurePosixPath(path).name
    return bool(PYTHON.search(name)) and PYTHON.sub("", name).lower() == step


def _file_of_step(files: Files, step: str) -> str:
    """The path of the step's file. Raises ValueError if there is none, or if it is unclear."""
    steps = {path: steps_in(PurePosixPath(path).name) for path in sorted(files) if PYTHON.search(path)}
    named_exactly = [path for path in steps if _is_named(path, step)]
    naming_this_step = [path for path in steps if step in steps[path]]
    naming_no_step = [path for path in steps if not steps[path]]
    found = named_exactly or naming_this_step or naming_no_step
    if not found:
        raise ValueError(f"there is no {step}.py{_remark_on_others(files, step)}")
    depth = min(path.count("/") for path in found)
    file, *more = [path for path in found if path.count("/") == depth]
    if more:
        raise ValueError(f"either {file} or {more[0]} could be the file of the step: keep only one, as {step}.py")
    return file


def _remark_on_others(files: Files, step: str) -> str:
    """Why a file that may have the student's code is not used."""
    for path in sorted(files):
        if path.lower().endswith(_OTHER_ARCHIVES):
            return f", and {path} is not a zip archive"
        if step == NODE.name and PROGRAM.search(path) and not PYTHON.search(path):
            return f", and {path} is graded only with --build and --command"
    return ""


def _modules_beside(chosen: str, files: Files) -> dict[str, bytes]:
    """The Python modules in the folder of the chosen file and in its packages, by their relative paths."""
    folder = chosen[: chosen.rfind("/") + 1]
    paths = [path.removeprefix(folder) for path in sorted(files) if path.startswith(folder) and path != chosen]
    beside = [path for path in paths if path.endswith(".py") and all(map(str.isidentifier, path[:-3].split("/")))]
    modules = {}
    for path in sorted(beside, key=lambda path: path.count("/"))[:_MAX_MODULES]:
        with suppress(OSError, ValueError):  # An unreadable module matters only if it is imported.
            modules[path] = files[folder + path].read(MAX_FILE_BYTES)
    return modules
