"""Prints the result of a command to standard output, as sentences or as one JSON object.

{"ok": true, "value": {…}, "text": "…"}     the same form as for verbs (see `json_lines.py`)
"""

import json
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from tfraft.support.terminal.escapes import escaped


def print_result(value: Mapping[str, Any], sentences: Sequence[str], *, as_json: bool, ok: bool = True) -> None:
    """Print a result: as JSON with `value`, or otherwise as `sentences`."""
    if as_json:
        print_line(json.dumps({"ok": ok, "value": value, "text": "\n".join(sentences)}))
    else:
        for sentence in sentences:
            print_line(escaped(sentence))


def print_line(line: str) -> None:
    """Write a line to standard output at once."""
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()
