"""Converts paths from the form that users type, and to the form that a shell accepts."""

import os
from pathlib import Path

from tfraft.support.system.shell import quoted


def with_home(text: str) -> str:
    """`text` with a leading `~` replaced by the home directory.

    A shell expands `~` only at the beginning of a word, so not in --data=~/demo, and never in a settings file. In these
    cases, earlier releases created a directory named `~`. If that directory exists, it stays in use."""
    expanded = os.path.expanduser(text)
    if expanded != text and os.path.lexists(text) and not os.path.lexists(expanded):
        return os.path.join(os.curdir, text)
    return expanded


def as_argument(path: str | Path) -> str:
    """`path`, quoted for a shell command."""
    return quoted(str(path))
