"""Prints the result of a command to standard output, as sentences or as one JSON object.

{"ok": true, "value": {…}, "text": "…"}     the same form as for verbs (see `json_lines.py`)
"""

import json
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from tfraft.support.terminal.escapes import escaped
from tfraft.support.terminal.streams import print_to_stderr


def print_result(value: Mapping[str, Any], sentences: Sequence[str], *, as_json: bool, ok: bool = True) -> None:
    """Print a result: as JSON with `value`, or otherwise as `sentences`. `ok` is whether the exit code will be 0."""
    if as_json:
        print_line(json.dumps({"ok": ok, "value": value, "text": "\n".join(sentences)}))
    else:
        for sentence in sentences:
            print_line(escaped(sentence))


def print_line(line: str) -> None:
    """Write a line to standard output at once."""
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def print_error(text: str, code: int) -> int:
    """Say on standard error why a command fails, and return `code` as its exit code."""
    print_to_stderr(f"error: {escaped(text)}")
    return code
