"""Stores the progress of a student in each folder. The course still works if the file is lost.

A pass is stored with a *fingerprint* of the code: the hash of each of its files, by path. The step is finished only
while these files have those hashes. The pass of a whole node also has its `folders`, and ends when they get another
source file (see `learn/course/node_sources.py`).

Releases up to 0.14 have stored fewer hashes, or none. The other files count as unchanged unless they are newer than
the stored progress was when we first read it: `stored_at`.
"""

import hashlib
import json
import os
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Any

from tfraft.cli.state_files import state_dir
from tfraft.learn.course.final.languages import language_of_file
from tfraft.learn.course.node_sources import sources_in
from tfraft.learn.course.syllabus import (
    NODE,
    SYLLABUS,
    AnyStep,
)

_UNKNOWN = "unknown"
"""In place of a hash that an earlier release has not stored."""


def _file() -> Path:
    return state_dir(os.environ) / "learn.json"


def _stored() -> dict[str, dict[str, Any]]:
    try:
        stored = _tables_in(json.loads(_file().read_text(encoding="utf-8")))
        stored_at = _file().stat().st_mtime
    except OSError, ValueError, AttributeError:
        return {}
    for folder, table in stored.items():
        for known in (table, *_tables_in(table).values()):
            if known.get("finished") is True and not isinstance(known.get("code"), dict):
                known["code"] = _fingerprint_at(known.get("file"), stored_at)
        node = _tables_in(table).get(NODE.name, {})
        if node.get("finished") is True and "folders" not in node:
            node.update(folders=_folders_of_old_pass(node.get("file"), folder), stored_at=stored_at)
    return stored


def _folders_of_old_pass(file: object, folder: str) -> list[str]:
    """Empty for Python, whose fingerprint had all imported files."""
    if not file:
        return [folder]
    return [os.path.dirname(str(file))] if language_of_file(str(file)) else []


def _fingerprint_at(file: object, stored_at: float) -> dict[str, str]:
    """Releases up to 0.13 have stored no fingerprint. Their pass counts for a file that has not been written since."""
    if not file:
        return {}
    with suppress(OSError):
        if os.path.getmtime(str(file)) <= stored_at:
            return fingerprint_of([Path(str(file))])
    return {str(file): _UNKNOWN}


def fingerprint_of(files: Iterable[Path]) -> dict[str, str]:
    """The fingerprint of these files as they are now. It ignores line endings, which git and editors may convert."""
    hashes = {}
    for file in files:
        with suppress(OSError):
            hashes[str(file.absolute())] = hashlib.sha256(file.read_bytes().replace(b"\r\n", b"\n")).hexdigest()
    return hashes


def is_unchanged(fingerprint: dict[str, str]) -> bool:
    """Whether the files of a fingerprint still have the same content."""
    return fingerprint_of(map(Path, fingerprint)) == fingerprint


def _tables_in(values: dict[str, Any]) -> dict[str, dict[str, Any]]:
    return {name: value for name, value in values.items() if isinstance(value, dict)}


def progress(folder: Path) -> dict[str, dict[str, Any]]:
    """The values that `remember` has stored for a folder, by step and by name.

    A step is left out if the file that has passed is gone."""
    stored = _stored()
    steps = {name: known for name, known in stored.items() if name in SYLLABUS and _is_of(folder, name, known)}
    steps |= _tables_in(stored.get(os.path.realpath(folder), {}))
    return {name: known for name, known in steps.items() if os.path.exists(str(known.get("file") or folder))}


def is_finished(known: dict[str, Any]) -> bool:
    """Whether a step with these values of `progress` has passed, and still has the code that passed."""
    return known.get("finished") is True and change_since_pass(known) is None


def change_since_pass(known: dict[str, Any]) -> str | None:
    """A change of the code that has passed, such as "log.js has changed"; None if there is none."""
    now = fingerprint_of(map(Path, known["code"]))
    for name, passed in known["code"].items():
        if now.get(name) != passed:  # Without a hash, a newer file may only be a copy.
            return f"{Path(name).name} {'may have changed' if passed == _UNKNOWN else 'has changed'}"
    node_file = Path(known["file"]) if known.get("file") else None
    for file in sources_in(map(Path, known.get("folders", ())), node_file):
        if str(file) in known["code"] or not os.access(file, os.R_OK):
            continue
        if known.get("stored_at") is None:
            return f"{file.name} has been added"
        if file.stat().st_mtime > known["stored_at"]:
            return f"{file.name} may have changed"
    return None


def _is_of(folder: Path, step: str, known: dict[str, Any]) -> bool:
    """Whether the values of a step belong to a folder. Releases up to 0.4 have stored them without one."""
    if "file" in known:
        return Path(str(known["file"])).parent == folder.absolute()
    return any(path.stem.lower() == step for path in folder.glob("*"))


def own_files(folder: Path) -> dict[str, Path]:
    """The student's file for each step in a folder. That is STEP.py, or else the file that last passed the check."""
    files = {}
    for name in SYLLABUS:
        passed = Path(str(progress(folder).get(name, {}).get("file", "")))
        candidates = [folder / f"{name}.py"]
        if passed.parent == folder.absolute() and language_of_file(passed.name) is None:
            candidates.append(folder / passed.name)
        for candidate in candidates:
            if candidate.is_file():
                files[name] = candidate
                break
    return files


def remember(step: AnyStep, folder: Path, **values: Any) -> None:
    """Store values for a step in a folder, such as whether it is finished."""
    steps = progress(folder)
    steps.setdefault(step.name, {}).update(values)
    known = _stored()
    known[os.path.realpath(folder)] = steps
    # Writing in place would erase all progress on a full disk, and a second terminal could read half of the file.
    target = Path(os.path.realpath(_file()))
    draft = target.with_suffix(f".{os.getpid()}")
    with suppress(OSError):  # The course works without it.
        target.parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        try:
            draft.write_text(json.dumps(known), encoding="utf-8")
            draft.replace(target)
        finally:
            draft.unlink(missing_ok=True)
