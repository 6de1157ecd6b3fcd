"""Refuses to give a verdict on other code than the user has edited.

`pip install .` copies the source. After that, `tf-raft simulate` in the clone would pass any edit, since it never runs
it. The same happens if `tf-raft` comes from pipx, or from the environment of another clone.
"""

import os
from pathlib import Path

import tfraft
from tfraft.errors import SettingError
from tfraft.support.system.shell import quoted


def require_code_of_clone() -> None:
    """Raise SettingError if the user works in a clone of the repository whose source differs from what is running."""
    running = Path(tfraft.__file__).resolve().parent
    clone = _clone_of_user(running)
    if clone is None:
        return
    source = clone / "src" / "tfraft"
    if source.resolve() == running:
        return
    for file in sorted(source.rglob("[!.]*.py")):  # Editors keep locks and copies in hidden files.
        if not _is_copy(file, running / file.relative_to(source)):
            raise SettingError(
                f"this would test the copy of tf-raft in {running}, which differs from your {file}. "
                f"To test your code, run: pip install -e {quoted(str(clone))}"
            )


def _clone_of_user(running: Path) -> Path | None:
    """The clone that contains the current folder, or else the running copy, as in its .venv."""
    try:
        folders = [Path.cwd(), *Path.cwd().parents]
    except OSError:  # The current folder has been deleted.
        folders = []
    for folder in [*folders, *running.parents]:
        if os.path.isfile(folder / "pyproject.toml") and os.path.isdir(folder / "src" / "tfraft" / "core"):
            return folder
    return None


def _is_copy(file: Path, other: Path) -> bool:
    """Git may change the ends of lines."""
    return other.is_file() and file.read_bytes().splitlines() == other.read_bytes().splitlines()
