"""Reads and writes history files in all supported formats."""

import re
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from tfraft.errors import SettingError
from tfraft.support.user_text import text_of
from tfraft.testing.judge import jepsen, json_lines
from tfraft.testing.judge.command_steps import is_read
from tfraft.testing.judge.history import Operation, Recording

_JSON: Final = re.compile(r'\s*\{\s*"')
_ARRAY: Final = re.compile(r'\s*\[\s*\{\s*"')


def write_history(path: Path, operations: Iterable[Operation], source: str, title: str) -> None:
    """Write a history to a file, in the format described in docs/histories.md."""
    with path.open("wb") as file:
        file.writelines(json_lines.lines_of(operations, source, title))


def read_history(
    path: Path, kind: str | None = None, initial: str | None = None, has_keys: bool | None = None
) -> Recording:
    """The history in a file. The other arguments are for a Jepsen history: see `jepsen.recording_in`.

    Raises SettingError if the file is invalid or empty."""
    try:
        data = path.read_bytes()
    except OSError as error:
        raise SettingError(f"{path} cannot be read: {error.strerror or error}") from None
    try:
        text = text_of(data)
        if not text.strip():
            raise SettingError("the file is empty, but a history needs a header")
        if _ARRAY.match(text):
            raise SettingError(
                "the file is a single array, but a history needs one object per line", remedy="jq -c '.[]'"
            )
        if not _JSON.match(text):
            return jepsen.recording_in(text, kind, initial, has_keys)
        if initial is not None:
            raise SettingError("--initial is for histories of Jepsen. In this format, begin with a SET")
        if has_keys is not None:
            raise SettingError("--keys is for histories of Jepsen. In this format, each command names its key")
        operations = list(json_lines.operations_in(text.encode().split(b"\n")))
        _check_has_replies(operations)
    except SettingError as error:
        raise SettingError(f"{path}: {error.reason}", remedy=error.remedy) from None
    except ValueError as error:  # A file in another encoding.
        raise SettingError(f"{path}: {error}") from None
    return Recording(sorted(operations, key=lambda operation: operation.invoked_at))


def _check_has_replies(operations: list[Operation]) -> None:
    """Raise SettingError if the replies that could contradict the history are all missing, as under another key."""
    successful = [operation for operation in operations if operation.has_returned]
    reads = [operation for operation in successful if is_read(operation)]
    deciding = reads or successful
    if deciding and not any(operation.replies for operation in deciding):
        kind = "read" if reads else "operation"
        raise SettingError(
            f'no successful {kind} has the key "reply", so no result can be checked. Other keys are ignored'
        )
