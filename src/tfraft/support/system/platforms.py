"""Which system this is, and what it cannot do."""

import signal
import sys
from typing import Final

from tfraft.errors import SettingError

HAS_PROCESSES: Final = sys.platform != "emscripten"
"""False in web browsers, which can report neither the memory of a process nor the system's clocks."""
IS_WINDOWS: Final = not hasattr(signal, "SIGHUP")
LOCK_WAIT_S: Final = 0.1 if IS_WINDOWS else -1
"""The timeout for each of repeated attempts to acquire a `threading.Lock`; -1 means none. On Windows, Ctrl-C does not
interrupt such a wait."""
SERVER_WARNING: Final = "on Windows, a server is for development: run permanent clusters on Linux" if IS_WINDOWS else ""
"""What `serve` logs about this system; empty if there is nothing to say."""


def require_unix(what: str) -> None:
    """Raise SettingError on Windows, with a sentence about `what`."""
    if IS_WINDOWS:
        raise SettingError(f"{what} needs Linux or macOS: on Windows, run it in WSL (`wsl --install` sets that up)")
