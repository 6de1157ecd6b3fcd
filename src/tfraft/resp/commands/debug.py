"""DEBUG: the subcommands that are useful for debugging, and for the tests of client libraries.

None of them affects other clients: DEBUG SLEEP stops the whole server in Redis, but only one connection here.
"""

from collections.abc import Callable
from typing import Final

from tfraft.adapters.security.rank import Rank
from tfraft.core.requests import ClientQuery
from tfraft.resp.commands.declaration import ClusterReply, ConnectionDeclarations, DelayedReply, Order
from tfraft.resp.commands.read_mode import parse_seconds
from tfraft.resp.commands.texts import verbatim
from tfraft.resp.reply_queue import Then
from tfraft.resp.state import ClientState
from tfraft.store import codec, replies
from tfraft.store.failures import CommandFailed
from tfraft.store.selection import in_database

command = ConnectionDeclarations("server", "@server")
command.container(
    "DEBUG",
    "A container for commands that the tests of client libraries use.",
    flags="admin noscript loading stale unmonitored",
    rank=Rank.ADMIN,
    help_flags="noscript loading stale fast",
    categories="",
)

MAX_SLEEP_S: Final = 60.0

_NOT_A_TIME: Final = b"ERR value is not a number of seconds from 0 on"
_NO_SUCH_KEY: Final = b"-ERR no such key\r\n"
_NO_SUCH_TYPE: Final = (
    b"ERR Wrong protocol type name. Please use one of the following: "
    b"string|integer|double|null|array|set|map|attrib|verbatim|true|false|bignum"
)

_NUMBERS: Final = [replies.integer(number) for number in range(3)]
_ATTRIBUTE: Final = b"|1\r\n$14\r\nkey-popularity\r\n*2\r\n$7\r\nkey:123\r\n:90\r\n"
_EXAMPLES: Final = {
    b"string": replies.bulk(b"Hello World"),
    b"integer": replies.integer(12345),
    b"double": b",3.141\r\n",
    b"null": replies.NIL,
    b"array": replies.array(_NUMBERS),
    b"set": b"~3\r\n" + b"".join(_NUMBERS),
    b"map": b"%3\r\n" + b"".join(number + replies.boolean(number == _NUMBERS[1]) for number in _NUMBERS),
    b"attrib": replies.bulk(b"Some real reply following the attribute"),
    b"verbatim": verbatim("This is a verbatim\nstring"),
    b"true": replies.TRUE,
    b"false": replies.FALSE,
    b"bignum": b"(1234567999999999999999999999999999999\r\n",
}
"""The replies to DEBUG PROTOCOL, by the name of the type."""


def _has_slept(client: ClientState, args: list[bytes]) -> bool:
    """Whether DEBUG SLEEP has waited long enough. The first call starts the timer."""
    seconds = parse_seconds(args[2])
    return not seconds or client.has_waited(min(seconds, MAX_SLEEP_S))


@command(
    "DEBUG SLEEP seconds",
    arity=3,
    flags="noscript loading stale fast",
    rank=Rank.ADMIN,
    order=Order.LAST,
    is_due=_has_slept,
)
def sleep(client: ClientState, args: list[bytes]) -> DelayedReply:
    """Block this connection for up to 60 s. Other connections are not affected.

    Within a transaction, it does not wait."""
    seconds = parse_seconds(args[2])
    if seconds is None:
        raise CommandFailed(_NOT_A_TIME)

    def after_sleep(fill: Callable[[bytes], None]) -> None:
        client.server.gateway.slow_log.add_words("DEBUG", args, min(seconds, MAX_SLEEP_S), client.address_and_name)
        fill(replies.OK)

    return DelayedReply(after_sleep, lambda: replies.OK)


@command("DEBUG OBJECT key", arity=3, flags="noscript loading stale fast no_multi", rank=Rank.ADMIN, order=Order.READ)
def object_(client: ClientState, args: list[bytes]) -> ClusterReply:
    """Return how Redis would encode a value.

    The other fields of the reply are constant."""
    return _query_cluster(client, [b"OBJECT", b"ENCODING", args[2]], _object_description)


def _object_description(reply: bytes) -> bytes:
    encoding = replies.parse(reply)
    if encoding is None:
        return _NO_SUCH_KEY
    if not isinstance(encoding, bytes):
        return reply
    return replies.simple(b"Value at:0x0 refcount:1 encoding:%b" % encoding)


@command("DEBUG DIGEST", arity=2, flags="noscript loading stale fast no_multi", rank=Rank.ADMIN, order=Order.READ)
def digest(client: ClientState, args: list[bytes]) -> ClusterReply:
    """Return a digest of all keys, equal to that of a Redis with the same data."""
    return _query_cluster(client, [b"TF.DIGEST"], lambda reply: reply)


@command.like(digest, "DEBUG DIGEST-VALUE key [key …]", arity=-3)
def digest_value(client: ClientState, args: list[bytes]) -> ClusterReply:
    """Return the digests of single values."""
    return _query_cluster(client, [b"TF.DIGEST", *args[2:]], lambda reply: reply)


def _query_cluster(client: ClientState, query: list[bytes], then: Then) -> ClusterReply:
    return ClusterReply(ClientQuery(codec.encode(in_database(client.database, query))), then)


@command("DEBUG RELOAD [option …]", arity=-2, flags="noscript loading stale fast", rank=Rank.ADMIN)
def reload(client: ClientState, args: list[bytes]) -> bytes:
    """No effect: all data is already on disk."""
    return replies.OK


@command("DEBUG LOADAOF", arity=2, flags="noscript loading stale fast", rank=Rank.ADMIN)
def loadaof(client: ClientState, args: list[bytes]) -> bytes:
    """No effect: all data is already on disk."""
    return replies.OK


@command("DEBUG SET-ACTIVE-EXPIRE (0 | 1)", arity=3, flags="noscript loading stale fast", rank=Rank.ADMIN)
def set_active_expire(client: ClientState, args: list[bytes]) -> bytes:
    """No effect: expired keys are never returned."""
    return replies.OK


@command("DEBUG QUICKLIST-PACKED-THRESHOLD size", arity=3, flags="noscript loading stale fast", rank=Rank.ADMIN)
def quicklist_packed_threshold(client: ClientState, args: list[bytes]) -> bytes:
    """No effect: lists have one encoding."""
    return replies.OK


@command("DEBUG PROTOCOL type", arity=3, flags="noscript loading stale fast", rank=Rank.ADMIN)
def protocol(client: ClientState, args: list[bytes]) -> bytes:
    """Return a reply of this type."""
    name = args[2].lower()
    if name not in _EXAMPLES:
        raise CommandFailed(_NO_SUCH_TYPE)
    attribute = b"" if client.in_resp2 or name != b"attrib" else _ATTRIBUTE
    return attribute + _EXAMPLES[name]
