"""SAVE, LASTSAVE and related commands. A snapshot of this server takes the role of the RDB file of Redis.

No write depends on a snapshot for durability, since every write is in the log. A snapshot lets the server trim the log
and start sooner.
"""

from collections.abc import Callable

from tfraft.adapters.security.rank import Rank
from tfraft.core.base import Snapshot
from tfraft.errors import TfRaftError
from tfraft.node.snapshotting.snapshots import LastSave, SnapshotTaker
from tfraft.resp.commands.declaration import ConnectionDeclarations, DelayedReply, Order
from tfraft.resp.state import ClientState, ServerState
from tfraft.store import replies
from tfraft.store.failures import BadSyntax, CommandFailed

command = ConnectionDeclarations("server")


def last_save(server: ServerState) -> LastSave:
    """The latest snapshot of the server. As in Redis, the start of the server counts as its first save."""
    taker = server.gateway.snapshots
    return LastSave(server.started_at_wall_s, 0) if taker is None else taker.last_save


@command("LASTSAVE", arity=1, flags="loading stale fast", rank=Rank.READ, categories="@admin @dangerous")
def lastsave(client: ClientState, args: list[bytes]) -> bytes:
    """Return the time of the latest snapshot of this server, or of its start, in seconds since 1970."""
    return replies.integer(int(last_save(client.server).time_s))


@command("SAVE", arity=1, flags="admin noscript no_async_loading no_multi", rank=Rank.ADMIN, order=Order.LAST)
def save(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Take a snapshot on this server, and reply when it is durable. Other clients do not wait."""
    taker = _start_snapshot(client.server)

    def start(fill: Callable[[bytes], None]) -> None:
        taker.take_now(lambda outcome: fill(_reply_to(outcome)))

    return DelayedReply(start, lambda: replies.OK)


def _reply_to(outcome: Snapshot | TfRaftError) -> bytes:
    return replies.OK if isinstance(outcome, Snapshot) else replies.error(f"ERR {outcome}".encode())


@command("BGSAVE [SCHEDULE]", arity=-1, flags="admin noscript no_async_loading", rank=Rank.ADMIN, order=Order.LAST)
def bgsave(client: ClientState, args: list[bytes]) -> bytes:
    """Start a snapshot on this server."""
    if [word.upper() for word in args[1:]] not in ([], [b"SCHEDULE"]):
        raise BadSyntax
    _start_snapshot(client.server).take_now(lambda outcome: None)
    return replies.simple(b"Background saving started")


@command("BGREWRITEAOF", arity=1, flags="admin noscript no_async_loading", rank=Rank.ADMIN, order=Order.LAST)
def bgrewriteaof(client: ClientState, args: list[bytes]) -> bytes:
    """The same as BGSAVE: the log is trimmed after a snapshot."""
    bgsave(client, args)
    return replies.simple(b"Background append only file rewriting started")


@command("SHUTDOWN [option …]", arity=-1, flags="admin noscript loading stale no_multi allow_busy", rank=Rank.ADMIN)
def shutdown(client: ClientState, args: list[bytes]) -> bytes:
    """Return an error: stop a server with SIGTERM."""
    raise CommandFailed(b"ERR SHUTDOWN is not supported: stop the server with SIGTERM, or with its service manager")


def _start_snapshot(server: ServerState) -> SnapshotTaker:
    """Start a snapshot, even if nothing has changed: tools wait until LASTSAVE changes."""
    taker = server.gateway.snapshots
    if taker is None:
        raise CommandFailed(b"ERR this server keeps no snapshots")
    if not taker.take_early():
        raise CommandFailed(b"ERR the state of this server is being changed; try again")
    return taker
