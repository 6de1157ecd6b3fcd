"""The network over gRPC, and the administration services, which are available only over gRPC.

Only this package imports gRPC, so this file can configure it first. If it is too late for that, a fork gets a warning.
"""

import os
import warnings
from typing import Final
from weakref import WeakSet

from tfraft.support.system.grpc_import import configure_grpc_for_forks

open_endpoints: Final[WeakSet[object]] = WeakSet()
"""Our gRPC channels and servers that have not been closed."""
_has_warned = False


def _warn_of_fork() -> None:
    global _has_warned
    if open_endpoints and not _has_warned:
        _has_warned = True
        warnings.warn(
            "a process that is forked while tf-raft uses gRPC may crash, because gRPC was imported or configured "
            "before tf-raft needed it: run this program with GRPC_POLL_STRATEGY=poll, or do not fork "
            "(in multiprocessing: use the start method spawn)",
            RuntimeWarning,
            stacklevel=2,
        )


if not configure_grpc_for_forks():
    os.register_at_fork(before=_warn_of_fork)
