"""Which commands add data, so that a leader refuses them when memory or disk space is short.

The rule is that of Redis: a command adds data if it has the flag `denyoom`, and a transaction if any of its commands
has. All others pass, including the internal ones that advance log time or confirm deliveries.
"""

from typing import Final

from tfraft.errors import CommandError
from tfraft.store import codec, registry
from tfraft.version import LAST_UNLOGGED_VERSION

OUT_OF_MEMORY: Final = "command not allowed when used memory > 'maxmemory'."
"""The reason given by a leader that refuses a write for lack of memory. Redis clients know the error as OOM."""

_SCRIPTS: Final = ("EVAL", "EVALSHA")


def adds_data(command: bytes, version: int) -> bool:
    """Whether an encoded command, or one that it wraps, may add data in a cluster of this version.

    Since version 3, the leader runs scripts and checks each of their commands. Before, every server runs them from the
    log, and cannot refuse a part: any script then counts as adding data."""
    try:
        return _adds_data(codec.decode(command), version, registry.MAX_DEPTH)
    except CommandError:
        return False


def _adds_data(args: list[bytes], version: int, depth_left: int) -> bool:
    command = registry.resolve(args)
    if isinstance(command, bytes):
        return False
    if command.wraps is not None:
        return not depth_left or any(_adds_data(inner, version, depth_left - 1) for inner in command.wraps(args))
    return version <= LAST_UNLOGGED_VERSION if command.name in _SCRIPTS else command.adds_data(args)
