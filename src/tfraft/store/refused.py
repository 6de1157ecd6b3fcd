"""The commands that the store can execute, because old logs have them, but that clients may no longer use.

They are refused in queries (`store.py`), in scripts (`scripting/runner.py`), and before they enter the log
(`scripting/finding.py`). The handlers cannot refuse them: sessions store replies, so an entry must have the same reply
on servers of every release.

To add a command, also let it through both filters of `scripting/finding.py`. Otherwise no write reaches this check.
"""

from typing import Final

from tfraft.store import repeats
from tfraft.store.command import Command

IDLETIME: Final = "OBJECT IDLETIME"
"""The only refused command that can have `repeats.FEW_WORDS` or fewer, so most callers need not call `why_refused`."""


def why_refused(command: Command, args: list[bytes]) -> bytes:
    """The text of the error; empty if the command is allowed. Commands that it wraps are not examined."""
    if command.name == IDLETIME:
        return b"ERR idle times are not tracked: to remove unused keys, renew a time to live at each use"
    return repeats.REASON if repeats.repeats_too_often(command, args) else b""
