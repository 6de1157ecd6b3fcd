"""READMODE, READONLY and READWRITE: set the consistency of the reads of a connection (§6.4)."""

import math

from tfraft.core.requests import Consistency
from tfraft.resp.commands.declaration import ConnectionCommand
from tfraft.resp.state import ClientState, ReadMode
from tfraft.store import replies

_MODES = {consistency.name.encode(): consistency for consistency in Consistency}
_USAGE = b"-ERR READMODE takes linearizable, lease, follower, or stale and a number of seconds\r\n"


def readmode(client: ClientState, args: list[bytes]) -> bytes:
    """READMODE: set the read mode of the connection, or return it if there is no argument."""
    if len(args) == 1:
        return replies.bulk(_text_of(client.read_mode))
    consistency = _MODES.get(args[1].upper())
    if consistency is None or (consistency is Consistency.STALE) != (len(args) == 3):
        return _USAGE
    seconds = parse_seconds(args[2]) if len(args) == 3 else 0.0
    if seconds is None:
        return _USAGE
    client.read_mode = ReadMode(consistency, seconds)
    return replies.OK


def readonly(client: ClientState, args: list[bytes]) -> bytes:
    """READONLY: let this server answer reads itself, at a read index that it gets from the leader."""
    client.read_mode = ReadMode(Consistency.FOLLOWER)
    return replies.OK


def readwrite(client: ClientState, args: list[bytes]) -> bytes:
    """READWRITE: return to the initial read mode."""
    client.read_mode = ReadMode()
    return replies.OK


def parse_seconds(text: bytes) -> float | None:
    """The number of seconds in `text`; None if it is invalid or negative."""
    try:
        seconds = float(text)
    except ValueError:
        return None
    return seconds if seconds >= 0 and math.isfinite(seconds) else None


def _text_of(mode: ReadMode) -> bytes:
    name = mode.consistency.name.lower()
    return f"{name} {mode.max_staleness_s:g}".encode() if mode.consistency is Consistency.STALE else name.encode()


COMMANDS = (
    ConnectionCommand(
        name="READMODE",
        usage="READMODE [linearizable | lease | follower | stale seconds]",
        summary="Set the consistency of the reads of this connection.",
        group="cluster",
        run=readmode,
        max_args=2,
    ),
    ConnectionCommand("READONLY", "READONLY", "The same as READMODE follower.", "cluster", readonly),
    ConnectionCommand("READWRITE", "READWRITE", "The same as READMODE linearizable.", "cluster", readwrite),
)
