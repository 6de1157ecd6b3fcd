"""READMODE, READONLY and READWRITE: set the consistency of the reads of a connection (§6.4)."""

import math

from tfraft.adapters.security.rank import Rank
from tfraft.core.requests import Consistency
from tfraft.resp.commands.declaration import ConnectionDeclarations
from tfraft.resp.state import ClientState, ReadMode
from tfraft.store import replies
from tfraft.store.failures import CommandFailed

command = ConnectionDeclarations("cluster", "@connection")

_MODES = {consistency.name.encode(): consistency for consistency in Consistency}
_USAGE = b"ERR READMODE takes linearizable, lease, follower, or stale and a number of seconds"


@command(
    "READMODE [linearizable | lease | follower | stale seconds]",
    arity=-1,
    max_args=2,
    flags="noscript loading stale fast",
    rank=Rank.READ,
    categories="@cluster",
)
def readmode(client: ClientState, args: list[bytes]) -> bytes:
    """Set the consistency of the reads of this connection.

    Without an argument, it returns the current mode."""
    if len(args) == 1:
        return replies.bulk(_text_of(client.read_mode))
    consistency = _MODES.get(args[1].upper())
    needs_seconds = consistency is Consistency.STALE
    has_seconds = len(args) == 3
    if consistency is None or has_seconds != needs_seconds:
        raise CommandFailed(_USAGE)
    seconds = parse_seconds(args[2]) if has_seconds else 0.0
    if seconds is None:
        raise CommandFailed(_USAGE)
    client.read_mode = ReadMode(consistency, seconds)
    return replies.OK


@command("READONLY", arity=1, flags="loading stale fast", rank=Rank.READ)
def readonly(client: ClientState, args: list[bytes]) -> bytes:
    """The same as READMODE follower.

    This server then answers reads itself, at a read index that it gets from the leader."""
    client.read_mode = ReadMode(Consistency.FOLLOWER)
    return replies.OK


@command("READWRITE", arity=1, flags="loading stale fast", rank=Rank.READ)
def readwrite(client: ClientState, args: list[bytes]) -> bytes:
    """The same as READMODE linearizable."""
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
