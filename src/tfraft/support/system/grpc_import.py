"""Imports gRPC with settings under which forked children survive.

gRPC restarts its threads in each forked child, even in one that never uses it. With epoll, its default on Linux, those
threads crash a third of the children (grpcio 1.85.1). With `poll`, they do not. Turning the restart off would help as
well, but the program's own gRPC client would then hang in a child.

gRPC takes these settings only from the environment, and reads them once: up to 1.85 when it is imported, and since 1.86
when it is first initialized.
"""

import os
import sys
from importlib import import_module
from typing import Final

_VARIABLES: Final = {
    "GRPC_POLL_STRATEGY": "poll",
    # With `poll`, gRPC would write a remark into the output of most children.
    "GRPC_VERBOSITY": "ERROR",
}


def configure_grpc_for_forks() -> bool:
    """Return whether forks are safe now. The user's settings are kept, and the environment is restored."""
    restarts_threads = os.environ.get("GRPC_ENABLE_FORK_SUPPORT", "").lower() not in ("0", "f", "false", "n", "no")
    if sys.platform != "linux" or not restarts_threads:
        return True
    if "grpc" in sys.modules or "GRPC_POLL_STRATEGY" in os.environ:
        return os.environ.get("GRPC_POLL_STRATEGY") == "poll"
    added = _VARIABLES.keys() - os.environ.keys()
    try:
        for name in added:
            os.putenv(name, _VARIABLES[name])  # Not in `os.environ`, which another thread may be reading.
        import_module("grpc").insecure_server_credentials()  # Initializes gRPC, and leaves no thread.
    finally:
        for name in added:
            os.unsetenv(name)
    return True
