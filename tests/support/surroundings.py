"""Gives the tests the same surroundings, whoever runs them. A test that needs others sets them itself."""

import os

from tfraft.support.system.capacity import ROOT_VARIABLE

TERMINAL = ("COLUMNS", "LINES", "COLORTERM", "NO_COLOR", "FORCE_COLOR", "TTY_COMPATIBLE", "PY_COLORS", "PYTHON_COLORS")
SETTINGS = ("TFRAFT_", "OTEL_", "PROMPT_TOOLKIT_", "REDISCLI_", "NOTIFY_SOCKET", "WATCHDOG_", "STARTED_BY_MAKE")
"""How the names begin of the variables that configure tf-raft or its libraries."""
LOOPBACK = "localhost,127.0.0.1,::1"


def reset_surroundings():
    """Remove the user's terminal, settings and umask from this process, and so from those that it starts."""
    settings = [name for name in os.environ if name.startswith(SETTINGS)]
    for name in (*TERMINAL, *settings):
        os.environ.pop(name, None)
        os.unsetenv(name)  # readline exports the size of the terminal without updating `os.environ`.
    os.environ["TERM"] = "xterm-256color"
    # The proxy itself stays, for the tests that install packages.
    without_proxy = os.environ.get("no_proxy") or os.environ.get("NO_PROXY")
    if without_proxy != "*":
        hosts = f"{without_proxy},{LOOPBACK}" if without_proxy else LOOPBACK
        os.environ.update(no_proxy=hosts, NO_PROXY=hosts)
    os.environ[ROOT_VARIABLE] = os.devnull  # Servers would warn of the memory limit of a container.
    os.umask(0o022)
