"""Stores the progress of a student in the course. The course still works if the file is lost."""

import json
import os
from pathlib import Path
from typing import Any

from tfraft.cli.state_files import state_dir
from tfraft.course.syllabus import (
    SYLLABUS,
    AnyStep,
)


def _file() -> Path:
    return state_dir(os.environ) / "learn.json"


def progress() -> dict[str, dict[str, Any]]:
    """The values that `remember` has stored, by step and by name. Empty if the file is missing or damaged."""
    try:
        steps = json.loads(_file().read_text(encoding="utf-8"))
        return {name: known for name, known in steps.items() if isinstance(known, dict)}
    except (OSError, ValueError, AttributeError):
        return {}


def own_files(folder: Path) -> dict[str, Path]:
    """The student's file for each step in a folder. That is STEP.py, or else the file that last passed the check."""
    files = {}
    for name in SYLLABUS:
        passed = Path(str(progress().get(name, {}).get("file", "")))
        candidates = [folder / f"{name}.py"]
        if passed.parent == folder.absolute():
            candidates.append(folder / passed.name)
        for candidate in candidates:
            if candidate.is_file():
                files[name] = candidate
                break
    return files


def remember(step: AnyStep, name: str, value: Any) -> None:
    """Store a value for a step, such as whether it is finished."""
    known = progress()
    known.setdefault(step.name, {})[name] = value
    try:
        _file().parent.mkdir(mode=0o700, parents=True, exist_ok=True)
        _file().write_text(json.dumps(known), encoding="utf-8")
    except OSError:
        pass  # The course works without it.
