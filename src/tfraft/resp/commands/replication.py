"""WAIT and ROLE: the progress of replication.

Every answered write is on a majority of the servers. A server that is not the leader knows only of this majority.
"""

import re
from collections.abc import Callable
from functools import partial

from tfraft.node.status import NodeStatus
from tfraft.resp.commands.declaration import Declarations, DelayedReply, Order
from tfraft.resp.state import ClientState
from tfraft.security.rank import Rank
from tfraft.store import replies
from tfraft.store.failures import CommandFailed, NotAnInteger

command = Declarations("generic", "@connection")

_INTEGER = re.compile(rb"0|-?[1-9][0-9]{0,17}")
_LOOK_AGAIN_S = 0.005


def holders(status: NodeStatus, index: int) -> int:
    """The number of servers besides the leader that certainly have the log up to the committed `index`."""
    if status.peers:
        return sum(peer.match_index >= index for peer in status.peers)
    return len(status.voters) // 2


@command("WAIT numreplicas timeout", arity=3, flags="blocking", rank=Rank.READ, order=Order.LAST)
def wait(client: ClientState, args: list[bytes]) -> bytes | DelayedReply:
    """Wait until this many other servers have stored all previous writes.

    It returns their number."""
    if not _INTEGER.fullmatch(args[1]):
        raise NotAnInteger
    if not _INTEGER.fullmatch(args[2]):
        raise CommandFailed(b"ERR timeout is not an integer or out of range")
    wanted, timeout_ms = int(args[1]), int(args[2])
    if timeout_ms < 0:
        raise CommandFailed(b"ERR timeout is negative")
    status = client.server.gateway.status()
    index = status.commit_index
    count = holders(status, index)
    if count >= wanted or client.transaction is not None:
        return replies.integer(count)
    deadline_s = client.server.loop.time() + timeout_ms / 1000 if timeout_ms else None
    start = partial(_look, client, index, wanted, deadline_s)
    return DelayedReply(start, lambda: replies.integer(holders(client.server.gateway.status(), index)))


@command("WAITAOF numlocal numreplicas timeout", arity=4, flags="blocking", rank=Rank.READ, order=Order.LAST)
def waitaof(client: ClientState, args: list[bytes]) -> bytes | DelayedReply:
    """Wait until this many servers have all previous writes on disk.

    It also returns whether this server stores its log on disk, which it then does before each confirmation."""
    if args[1] not in (b"0", b"1"):
        raise CommandFailed(b"ERR value is out of range, value must between 0 and 1")
    if args[1] == b"1" and not client.server.durable:
        raise CommandFailed(b"ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled.")
    local = replies.integer(client.server.durable)

    def both(count: bytes) -> bytes:
        return replies.array([local, count])

    reply = wait(client, args[1:])
    if isinstance(reply, bytes):
        return both(reply)
    return DelayedReply(lambda fill: reply.start(lambda count: fill(both(count))), lambda: both(reply.at_once()))


def _look(
    client: ClientState, index: int, wanted: int, deadline_s: float | None, fill: Callable[[bytes], None]
) -> None:
    status, loop = client.server.gateway.status(), client.server.loop
    count = holders(status, index)
    # The number rises only at a leader. Elsewhere, a command without a timeout would wait forever.
    is_over = not status.peers if deadline_s is None else loop.time() >= deadline_s
    if count >= wanted or is_over or client.is_closing:
        fill(replies.integer(count))
    else:
        loop.call_later(_LOOK_AGAIN_S, _look, client, index, wanted, deadline_s, fill)


@command(
    "ROLE", arity=1, flags="noscript loading stale fast", rank=Rank.READ, group="server", categories="@admin @dangerous"
)
def role(client: ClientState, args: list[bytes]) -> bytes:
    """Return the role of this server in replication.

    It is master on every server, since each accepts writes."""
    status = client.server.gateway.status()
    others = []
    for peer in status.peers:
        host, _, port = {**status.voters, **status.learners}.get(peer.server_id, "").rpartition(":")
        words = (host, port, str(peer.match_index))
        others.append(replies.array([replies.bulk(word.encode()) for word in words]))
    return replies.array([replies.bulk(b"master"), replies.integer(status.commit_index), replies.array(others)])
