"""A shortcut for the usual request: an ordinary write or a GET, from a client that waits for each reply.

`dispatch` asks in turn whether each feature applies to a request, and how it must be ordered among the open ones. This
file checks at once that none applies, and otherwise leaves the request to `dispatch`. That saves a tenth of the
leader's instructions for a SET. A new feature that affects ordinary commands needs a condition here.
"""

from typing import Final

from tfraft.resp.dispatch import dispatch
from tfraft.resp.pipelined_writes import ORDINARY_WRITES, RETURNING_SHAPES
from tfraft.resp.reply_queue import ReplySlot
from tfraft.resp.state import ClientState, ReplyMode
from tfraft.security.rank import Rank
from tfraft.store import codec
from tfraft.store.registry import SHORT_BYTES

_USUAL: Final = {**ORDINARY_WRITES, (b"GET", 2): "GET"}
_ON: Final = ReplyMode.ON
_WRITE: Final = Rank.WRITE


def dispatch_alone(client: ClientState, args: list[bytes]) -> bool:
    """Like `dispatch`, if the client has no other request that is open or unprocessed."""
    name = _USUAL.get(shape := (args[0], len(args)))
    server = client.server
    if (
        name is None
        or client.transaction is not None
        or client.tracking is not None
        or client.last_run is not None
        or client.database
        or client.reply_mode is not _ON
        or client.subscriptions.are_any
        or (client.authentication is not None and client.authentication.rank < _WRITE)
        or server.pause is not None
        or server.gateway.upgrade is not None
        or server.subscribers.has_monitors
        or server.notifier.has_misses
        or sum(map(len, args)) > SHORT_BYTES
    ):
        return dispatch(client, args)
    client.last_command = name
    server.statistics.calls[name] += 1
    slot = ReplySlot(client.replies, name, client.in_resp2, False)
    if name == "GET":
        client.send_read(codec.encode(args), slot)
    else:
        client.replies.open_writes += 1
        counter = RETURNING_SHAPES.get(shape)
        server.gateway.write([codec.encode(args)], slot.on_write, counter(args) if counter else 0)
    return True
