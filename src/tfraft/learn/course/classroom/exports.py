"""Finds out which files belong to which student, in an export of Moodle or Canvas, or in a folder made by hand.

Moodle (mod/assign/classes/downloader.php) names a folder after the student, their participant id and the part of the
form. Before version 4.1, the name ends with an underscore. Without "Download submissions in folders", that name
becomes a prefix of the file's name:

    Ann Lee_2002_assignsubmission_file/election.py
    Ann Lee_2002_assignsubmission_onlinetext/onlinetext.html
    Ann Lee_2002_assignsubmission_file_election.py

Canvas (lib/content_zipper.rb) has no folders. The prefix has the user's id and the file's id. If the student has
uploaded a file of that name before, Canvas appends a number, or a UUID after many uploads:

    leeann_103_9003_election.py
    leeann_LATE_103_9004_helpers-1.py
    anon_x7Kq2_9003_election.py
    leeann_103_text.html

The student's name is empty if it has no letters or digits, and older versions leave it out for anonymous grading:

    _103_9003_election.py
    LATE_103_9003_election.py
"""

import re
import unicodedata
from collections import Counter
from collections.abc import Collection
from contextlib import suppress
from dataclasses import replace
from pathlib import Path
from typing import Final

from tfraft.learn.course.classroom.stored_files import Files, files_at, files_in, is_archive
from tfraft.learn.course.final.languages import LANGUAGES, language_of_file
from tfraft.learn.course.syllabus import NODE, SYLLABUS
from tfraft.support.record import record

PYTHON: Final = re.compile(r"\.py(\.txt)?$", re.IGNORECASE)
"""The suffix of a Python file. Notepad and some mail programs add .txt."""
PROGRAM: Final = re.compile(r"\.(c|cpp|cs|go|java|[cm]?js|kt|py|rb|rs|ts)$", re.IGNORECASE)
"""The suffix of a source file in any language."""
_MOODLE: Final = re.compile(
    r"(?P<student>(?P<name>[^/]+?)(_(?P<id>\d+))?)_assign(?P<part>(submission|feedback)_[a-z0-9]+)(_?/|_)(?P<path>.*)"
)
_CANVAS: Final = [
    re.compile(rf"(?P<prefix>{student}{number})_(?P<path>{path})")
    for student in (
        r"(?P<late>LATE_)?(?P<name>anon)_(?P<id>[A-Za-z0-9]{5})",
        r"((?!LATE_)(?P<name>[^/]*?)_)?(?P<late>LATE_|late_)?(?P<id>[1-9]\d*)",
    )
    for number, path in ((r"_[1-9]\d*", r"[^/]+"), ("", r"(text|link)\.html"))
]
"""A pattern for each layout in the module's docstring: an anonymous or named student, with a file or online text."""
_CANVAS_NUMBER: Final = re.compile(r"(-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|-\d+)+(?=\.\w+$)")
"""The numbers or UUIDs that Canvas appends to the name of a file that is uploaded again."""


@record
class StudentUpload:
    """What one student has handed in. `files` have the paths that the student gave them.

    `feedback` is the path under which Moodle or Canvas accepts a file for this student."""

    name: str
    files: Files
    feedback: str
    id: str = ""
    is_late: bool = False


def entries_of(
    source: Path, step: str, ignored: Collection[str] = (), *, in_any_language: bool = False
) -> tuple[list[StudentUpload], list[str]]:
    """The upload of each student in a folder or an archive, and the names of the files that belong to no student.

    `ignored` are paths in the folder. Raises OSError or BadZipFile if `source` cannot be read."""
    files = {path: file for path, file in files_at(source).items() if path not in ignored}
    files = _unwrapped(files, is_packed=not source.is_dir())
    if not source.is_dir() and _is_of_one_student(files, step):
        return [StudentUpload(_name_in(source.name, step), files, "feedback.txt")], []
    moodle, files = _moodle_entries(files)
    canvas, files = _canvas_entries(files)
    if in_any_language or step == NODE.name:
        is_program = PROGRAM.search if in_any_language else language_of_file
        files = {_in_own_folder(path, step) if is_program(path) else path: file for path, file in files.items()}
    plain, others = _plain_entries(files, step)
    # macOS stores accents as separate characters.
    entries = [replace(entry, name=unicodedata.normalize("NFC", entry.name)) for entry in (*moodle, *canvas, *plain)]
    return sorted(entries, key=lambda entry: (entry.name.lower(), entry.id)), others


def steps_in(name: str) -> set[str]:
    """The steps that are words of a file's name."""
    return set(re.split(r"[\W\d_]+", name.lower())) & SYLLABUS.keys()


def _unwrapped(files: Files, *, is_packed: bool) -> Files:
    """Remove a single outer folder or archive, if it contains the whole class rather than one student's files."""
    tops = _by_top_name(files)
    if len(tops) != 1 or _is_export(files):
        return files
    [(top, inner)] = tops.items()
    if top.endswith("/"):
        return inner if is_packed or _is_export(inner) else files
    with suppress(Exception):  # A damaged archive is reported as a submission.
        if is_archive(top) and _is_export(inner := files_in(files[top])):
            return inner
    return files


def _is_of_one_student(files: Files, step: str) -> bool:
    if any(path.lower() == f"{step}.py" for path in files):
        return True
    return step == NODE.name and _is_one_node(files)


def _is_one_node(files: Files) -> bool:
    """Whether these are the files of one node, and not a class with the teacher's starter beside it."""
    usual = {language.file for language in LANGUAGES} | {"go.mod"}
    folders = {path.rpartition("/")[0] for path in files if path.rpartition("/")[2] in usual}
    return folders == {""} and not _is_export(files) and not any(map(is_archive, files))


def _is_export(files: Files) -> bool:
    return any(_MOODLE.fullmatch(path) or _in_canvas(path) for path in files)


def _moodle_entries(files: Files) -> tuple[list[StudentUpload], Files]:
    """The entries, and the remaining files."""
    entries: dict[str, StudentUpload] = {}
    rest = {}
    for path, file in files.items():
        if not (found := _MOODLE.fullmatch(path)):
            rest[path] = file
            continue
        feedback = f"{found['student']}_assignsubmission_file_/feedback.txt"
        entry = entries.setdefault(found["student"], StudentUpload(found["name"], {}, feedback, found["id"] or ""))
        if found["part"] == "submission_file":
            entry.files[found["path"]] = file
    return list(entries.values()), rest


def _in_canvas(path: str) -> re.Match[str] | None:
    for layout in _CANVAS:
        if found := layout.fullmatch(path):
            return found
    return None


def _canvas_entries(files: Files) -> tuple[list[StudentUpload], Files]:
    """The entries, and the remaining files."""
    matches = [found for path in sorted(files) if (found := _in_canvas(path))]
    # Each file has an id of its own, so names such as hw_2026_12_ann.py and hw_2026_12_bo.py are not from Canvas.
    prefixes = Counter(found["prefix"] for found in matches)
    matches = [found for found in matches if prefixes[found["prefix"]] == 1]
    id_and_name = {found[0]: (found["id"], _CANVAS_NUMBER.sub("", found["path"])) for found in matches}
    uses = Counter(id_and_name.values())
    entries: dict[str, StudentUpload] = {}
    for found in matches:
        name = found["name"] or f"student {found['id']}"
        new = StudentUpload(name, {}, f"{found['prefix']}_feedback.txt", found["id"], bool(found["late"]))
        entry = entries.setdefault(found["id"], new)
        # Two versions of a file keep their full names, so that neither is mistaken for the only version.
        full_name = found[0]
        _student_id, short_name = id_and_name[full_name]
        is_unique = uses[id_and_name[full_name]] == 1
        entry.files[short_name if is_unique else full_name] = files[full_name]
    return list(entries.values()), {path: file for path, file in files.items() if path not in id_and_name}


def _plain_entries(files: Files, step: str) -> tuple[list[StudentUpload], list[str]]:
    """An entry for each folder, archive and Python file, and the names of the other files."""
    tops = _by_top_name(files)
    # If some file names mention this step, skip the files whose names mention only other steps.
    has_steps = any(step in steps_in(top) for top in tops if PYTHON.search(top))
    entries = []
    others = []
    for top, inner in tops.items():
        is_for_another_step = has_steps and steps_in(top) and step not in steps_in(top)
        if top.endswith("/"):
            entries.append(StudentUpload(top[:-1], inner, f"{top[:-1]}.txt"))
        elif is_archive(top) or (PYTHON.search(top) and not is_for_another_step):
            name = _name_in(top, step)
            entries.append(StudentUpload(name, {top if is_archive(top) else f"{step}.py": files[top]}, f"{name}.txt"))
        else:
            others.append(top)
    return entries, others


def _in_own_folder(path: str, step: str) -> str:
    """ann.go becomes ann/node.go."""
    found = None if "/" in path else PROGRAM.search(path)
    return f"{_name_in(path[: found.start()] + '.py', step)}/{step}{found[0]}" if found else path


def _by_top_name(files: Files) -> dict[str, Files]:
    """Group the files by the first part of their paths.

    A folder's key ends with a slash, and its value is its content. The value for a file at the top is empty."""
    tops: dict[str, Files] = {}
    for path in sorted(files):
        top, slash, below = path.partition("/")
        content = tops.setdefault(top + slash, {})
        if below:
            content[below] = files[path]
    return tops


def _name_in(file_name: str, step: str) -> str:
    """The student's name in the name of a file, such as "ann" in ann_election.py."""
    return re.sub(rf"(?i)(?<=.)([-_ .]+{step})?(\.py(\.txt)?|\.zip)$", "", file_name)
