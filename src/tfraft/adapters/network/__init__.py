"""Networks: how nodes exchange messages and requests.

`memory` connects nodes within one process, `tcp` and `grpc` nodes in different processes. `links` simulates network
faults on any of them. `wire` encodes and decodes messages, without I/O. `access` checks who may connect.

This file keeps track of forks, because gRPC does not work in a process that was forked from one that has used it.
"""

import os
import sys
from typing import Final
from weakref import WeakSet

from tfraft.errors import SettingError

_is_grpc_used = False
_has_parent_loaded_grpc = False
_has_parent_used_grpc = False
_grpc_objects: Final[WeakSet[object]] = WeakSet()
_grpc_objects_of_parents: Final[list[object]] = []
"""The gRPC objects that were inherited through a fork. They are never released: garbage-collecting the parent's last
channel or server would wait forever for one of its threads."""


def is_grpc_lost() -> bool:
    """Whether this process was forked from one that had loaded gRPC, and should use frames over TCP instead.

    If the parent used gRPC, its threads are missing here, and a call would block forever."""
    return _has_parent_loaded_grpc


def use_grpc() -> None:
    """Record that gRPC is used. Raises `SettingError` if it cannot work in this process."""
    global _is_grpc_used
    if _has_parent_used_grpc:
        raise SettingError(
            "gRPC does not work in a process forked from one that has used it: start this process as a new program "
            "(in multiprocessing: the start method spawn). A client of tfraft.connect works after a fork, too"
        )
    _is_grpc_used = True


def keep_after_fork(channel_or_server: object) -> None:
    """Keep forked children from garbage-collecting this gRPC channel or server."""
    _grpc_objects.add(channel_or_server)


def _after_fork() -> None:
    global _has_parent_used_grpc, _has_parent_loaded_grpc
    _has_parent_loaded_grpc = _has_parent_loaded_grpc or "grpc" in sys.modules
    _has_parent_used_grpc = _has_parent_used_grpc or _is_grpc_used
    _grpc_objects_of_parents.extend(_grpc_objects)


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_after_fork)
