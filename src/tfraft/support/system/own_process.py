"""Whether this process runs only tf-raft, so that its settings are ours to change."""

import os
from typing import Final

_GRPC_VARIABLES: Final = {
    # By default gRPC writes to stderr when a connection ends abnormally.
    "GRPC_VERBOSITY": "NONE",
    # By default gRPC restarts its threads in every forked child, even in one that only executes another program.
    "GRPC_ENABLE_FORK_SUPPORT": "0",
    # By default gRPC resolves names itself, from DNS and /etc/hosts. The system supports more, such as mDNS.
    "GRPC_DNS_RESOLVER": "native",
}
_added_variables: Final[set[str]] = set()
_is_own_process = False


def claim_process() -> None:
    """Declare that this process runs only tf-raft, and configure gRPC for it. Values set by the user are kept.

    Call it before gRPC is imported, and never from the library: there, the process belongs to the user's program."""
    global _is_own_process
    _is_own_process = True
    for name, value in _GRPC_VARIABLES.items():
        if name not in os.environ:
            os.environ[name] = value
            _added_variables.add(name)


def is_own_process() -> bool:
    """Whether settings of the whole process, such as its limits, are ours to change."""
    return _is_own_process


def environment_for_others() -> dict[str, str]:
    """The environment without what `claim_process` has added."""
    return {name: value for name, value in os.environ.items() if name not in _added_variables}
