"""Programs and command lines, as the shell of this system finds and reads them."""

import shlex
import shutil
import subprocess
from collections.abc import Sequence

from tfraft.system.platforms import IS_WINDOWS


def which(program: str) -> str | None:
    """Like `shutil.which`. On Windows, that would take the student's node.js for the program `node`."""
    names = [program + ending for ending in (".exe", ".cmd", ".bat") if IS_WINDOWS]
    found = filter(None, map(shutil.which, (*names, program)))
    return next((one for one in found if not IS_WINDOWS or one.lower().endswith((".exe", ".cmd", ".bat"))), None)


def command_line(words: Sequence[str]) -> str:
    """The words as the user has to type them. The `cmd` of Windows knows no single quotes."""
    return subprocess.list2cmdline(words) if IS_WINDOWS else shlex.join(words)
