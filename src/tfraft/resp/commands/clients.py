"""CLIENT LIST, CLIENT INFO and CLIENT KILL: list and close connections."""

import asyncio
import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import islice
from typing import Final

from tfraft.resp.blocked_clients import TIMED_OUT, UNBLOCKED
from tfraft.resp.commands.acl import names_of_users
from tfraft.resp.commands.declaration import ConnectionCommand, DelayedReply
from tfraft.resp.protocol.reading import size_of
from tfraft.resp.pubsub import SubscriptionKind
from tfraft.resp.state import ClientState
from tfraft.store import replies
from tfraft.store.numbers import parse_integer
from tfraft.store.replies import NOT_AN_INTEGER

_ID = re.compile(rb"[1-9][0-9]{0,18}")
_UNBLOCKED = {b"TIMEOUT": TIMED_OUT, b"ERROR": UNBLOCKED}
_LINES_PER_STEP: Final = 200
_TYPES = (b"NORMAL", b"MASTER", b"REPLICA", b"SLAVE", b"PUBSUB")

Filter = Callable[[ClientState], bool]


def verbatim(text: str) -> bytes:
    """A text as a verbatim string, which tools display unchanged."""
    encoded = text.encode()
    return b"=%d\r\ntxt:%b\r\n" % (len(encoded) + 4, encoded)


def info(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT INFO: return the line of CLIENT LIST for this connection."""
    return verbatim(_line(client, args) + "\n")


def list_(client: ClientState, args: list[bytes]) -> bytes | DelayedReply:
    """CLIENT LIST: return one line for each connection, optionally only those of a type or with certain ids."""
    shown: Iterable[ClientState] = client.server.clients.values()
    options = args[2:]
    if len(options) == 2 and options[0].upper() == b"TYPE":
        if options[1].upper() not in _TYPES:
            return replies.error(b"ERR Unknown client type '%b'" % options[1])
        shown = [one for one in shown if _has_type(one, options[1])]
    elif len(options) > 1 and options[0].upper() == b"ID":
        if not all(map(_ID.fullmatch, options[1:])):
            return b"-ERR Invalid client ID\r\n"
        found = (client.server.clients.get(int(option)) for option in options[1:])
        shown = [one for one in found if one is not None]
    elif options:
        return replies.SYNTAX_ERROR
    lines = (_line(one, args if one is client else ()) + "\n" for one in list(shown))
    return DelayedReply(partial(_join_in_steps, client.server.loop, lines), lambda: verbatim("".join(lines)))


def _join_in_steps(
    loop: asyncio.AbstractEventLoop, lines: Iterator[str], on_reply: Callable[[bytes], None], so_far: str = ""
) -> None:
    """Pass the text of all lines to `on_reply`. Thousands take 40 ms, so other clients are served meanwhile."""
    some = list(islice(lines, _LINES_PER_STEP))
    so_far += "".join(some)
    if len(some) < _LINES_PER_STEP:
        on_reply(verbatim(so_far))
    else:
        loop.call_soon(_join_in_steps, loop, lines, on_reply, so_far)


def _line(client: ClientState, args: Sequence[bytes] = ()) -> str:
    """The line for one connection; `args` is the command that it is executing."""
    now_s, identity, transaction = client.server.loop.time(), client.identity, client.transaction
    unsent_bytes, queued_bytes = client.replies.unsent_bytes, transaction.size_bytes if transaction else 0
    fields = {
        "id": identity.connection_id,
        "addr": identity.address,
        "laddr": identity.local_address,
        "fd": identity.descriptor,
        "name": client.name.decode(),
        "age": int(now_s - identity.connected_at_s),
        "idle": int(now_s - client.last_received_s),
        "flags": _flags(client),
        "db": client.database,
        "sub": client.subscriptions.count(SubscriptionKind.CHANNEL),
        "psub": client.subscriptions.count(SubscriptionKind.PATTERN),
        "ssub": client.subscriptions.count(SubscriptionKind.SHARD_CHANNEL),
        "multi": -1 if transaction is None else len(transaction.commands),
        "qbuf": size_of(args),
        "qbuf-free": 0,
        "argv-mem": sum(map(len, args)),
        "multi-mem": queued_bytes,
        "rbs": 0,  # There is no reply buffer apart from the unsent replies.
        "rbp": 0,
        "obl": 0,
        "oll": client.replies.pending,
        "omem": unsent_bytes,
        "tot-mem": size_of(args) + queued_bytes + unsent_bytes,
        "events": "r",
        "cmd": client.last_command.lower().replace(" ", "|") or "NULL",
        "user": client.user_name,
        "redir": -1 if client.tracking is None else client.tracking.redirect,
        "resp": 2 if client.in_resp2 else 3,
        "lib-name": identity.library.get(b"LIB-NAME", b"").decode(),
        "lib-ver": identity.library.get(b"LIB-VER", b"").decode(),
    }
    return " ".join(f"{name}={value}" for name, value in fields.items())


def _flags(client: ClientState) -> str:
    listens = "O" if client.subscriptions.count(SubscriptionKind.MONITOR) else "P" * client.subscriptions.are_any
    is_blocked = client.blocking is not None and client.blocking.is_blocked
    tracks = "" if client.tracking is None else "t" + "B" * client.tracking.is_broadcast
    return listens + "x" * (client.transaction is not None) + "b" * is_blocked + tracks or "N"


def _has_type(client: ClientState, name: bytes) -> bool:
    """Whether the client has this type. No client is a master or replica here."""
    return name.upper() == (b"PUBSUB" if "P" in _flags(client) else b"NORMAL")


_BAD_AGE: Final = b"-ERR maxage is not an integer or out of range\r\n"
_NO_AGE: Final = b"-ERR maxage should be greater than 0\r\n"


def kill(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT KILL: close the connection from an address, or all that match the filters, and return their number."""
    if len(args) == 3:
        address = args[2].decode(errors="replace")
        found = [one for one in client.server.clients.values() if one.identity.address == address]
        if not found:
            return b"-ERR No such client\r\n"
        _end(client, found)
        return replies.OK
    filters = _filters(client, args[2:])
    if isinstance(filters, bytes):
        return filters
    found = [one for one in client.server.clients.values() if all(chosen(one) for chosen in filters)]
    _end(client, found)
    return replies.integer(len(found))


def unblock(client: ClientState, args: list[bytes]) -> bytes:
    """CLIENT UNBLOCK: end the waiting of another client, with the reply of a timeout or an error. Returns 1 if it was
    waiting, else 0."""
    reply = _UNBLOCKED.get(args[3].upper() if len(args) > 3 else b"TIMEOUT")
    if reply is None:
        return b"-ERR CLIENT UNBLOCK reason should be TIMEOUT or ERROR\r\n"
    number = parse_integer(args[2])
    if number is None:
        return NOT_AN_INTEGER
    found = client.server.clients.get(number)
    if found is None or found.blocking is None or not found.blocking.is_blocked:
        return replies.integer(0)
    found.blocking.end(reply)
    return replies.integer(1)


def _end(client: ClientState, found: list[ClientState]) -> None:
    for one in found:
        if one is client:
            client.close()  # The caller still gets its reply.
        else:
            one.abort()


def _filters(client: ClientState, options: list[bytes]) -> list[Filter] | bytes:
    """The filters for the connections to close, or the error reply."""
    if len(options) % 2:
        return replies.SYNTAX_ERROR
    filters: list[Filter] = []
    may_end_caller = False
    for name, value in zip(options[::2], options[1::2], strict=True):
        if name.upper() == b"SKIPME":
            if value.upper() not in (b"YES", b"NO"):
                return replies.SYNTAX_ERROR
            may_end_caller = value.upper() == b"NO"
            continue
        chosen = _filter(client, name.upper(), value)
        if isinstance(chosen, bytes):
            return chosen
        filters.append(chosen)
    return filters if may_end_caller else [*filters, lambda one: one is not client]


def _filter(client: ClientState, name: bytes, value: bytes) -> Filter | bytes:
    text = value.decode(errors="replace")
    match name:
        case b"ID":
            if not _ID.fullmatch(value):
                return b"-ERR client-id should be greater than 0\r\n"
            return lambda one: one.connection_id == int(value)
        case b"TYPE":
            if value.upper() not in _TYPES:
                return replies.error(b"ERR Unknown client type '%b'" % value)
            return lambda one: _has_type(one, value)
        case b"ADDR":
            return lambda one: one.identity.address == text
        case b"LADDR":
            return lambda one: one.identity.local_address == text
        case b"USER":
            if text not in names_of_users(client.server):
                return replies.error(b"ERR No such user '%b'" % value)
            return lambda one: one.user_name == text
        case b"MAXAGE":
            seconds = parse_integer(value)
            if seconds is None or seconds < 1:
                return _BAD_AGE if seconds is None else _NO_AGE
            latest_s = client.server.loop.time() - seconds
            return lambda one: one.identity.connected_at_s <= latest_s
        case _:
            return replies.SYNTAX_ERROR


COMMANDS = (
    ConnectionCommand("CLIENT|INFO", "CLIENT INFO", "Return information about this connection.", "connection", info),
    ConnectionCommand(
        name="CLIENT|LIST",
        usage="CLIENT LIST [TYPE type | ID id …]",
        summary="Return information about all connections.",
        group="connection",
        run=list_,
        max_args=None,
    ),
    ConnectionCommand(
        name="CLIENT|KILL",
        usage="CLIENT KILL (address | option value …)",
        summary="Close connections, selected by ID, TYPE, ADDR, LADDR, USER, MAXAGE, SKIPME.",
        group="connection",
        run=kill,
        min_args=1,
        max_args=None,
    ),
    ConnectionCommand(
        name="CLIENT|UNBLOCK",
        usage="CLIENT UNBLOCK id [TIMEOUT | ERROR]",
        summary="End the waiting of another client in BLPOP and similar commands. Returns 1, or 0 if it did not wait.",
        group="connection",
        run=unblock,
        min_args=1,
        max_args=2,
    ),
)
