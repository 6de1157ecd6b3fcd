"""DEBUG: the subcommands that tests of client libraries and people debugging a problem use.

None of them affects other clients: DEBUG SLEEP stops the whole server in Redis, but only one connection here.
"""

from typing import Final

from tfraft.core.requests import ClientQuery
from tfraft.resp.commands.clients import verbatim
from tfraft.resp.commands.declaration import ClusterReply, ConnectionCommand, Order, RunCommand, container
from tfraft.resp.commands.reading import parse_seconds
from tfraft.resp.reply_queue import Then
from tfraft.resp.state import ClientState
from tfraft.store import codec, replies
from tfraft.store.selection import in_database

MAX_SLEEP_S: Final = 60.0

_NOT_A_TIME: Final = b"-ERR value is not a number of seconds from 0 on\r\n"
_NO_SUCH_KEY: Final = b"-ERR no such key\r\n"
_NO_SUCH_TYPE: Final = (
    b"-ERR Wrong protocol type name. Please use one of the following: "
    b"string|integer|double|null|array|set|map|attrib|verbatim|true|false|bignum\r\n"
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


def has_slept(client: ClientState, args: list[bytes]) -> bool:
    """Whether the time of DEBUG SLEEP is over. It starts with the first call."""
    seconds = parse_seconds(args[2])
    return not seconds or client.has_waited(min(seconds, MAX_SLEEP_S))


def sleep(client: ClientState, args: list[bytes]) -> bytes:
    """DEBUG SLEEP: reply after this connection has been idle for the given time. Does not wait within a transaction."""
    return _NOT_A_TIME if parse_seconds(args[2]) is None else replies.OK


def protocol(client: ClientState, args: list[bytes]) -> bytes:
    """DEBUG PROTOCOL: return an example of the given reply type."""
    name = args[2].lower()
    before = b"" if client.in_resp2 or name != b"attrib" else _ATTRIBUTE
    return before + _EXAMPLES[name] if name in _EXAMPLES else _NO_SUCH_TYPE


def object_(client: ClientState, args: list[bytes]) -> ClusterReply:
    """DEBUG OBJECT: return the encoding of a value in the format of Redis; the other fields are constant."""
    return _ask(client, [b"OBJECT", b"ENCODING", args[2]], _described)


def _described(reply: bytes) -> bytes:
    encoding = replies.parse(reply)
    if encoding is None:
        return _NO_SUCH_KEY
    if not isinstance(encoding, bytes):
        return reply
    return replies.simple(b"Value at:0x0 refcount:1 encoding:%b lru:0 lru_seconds_idle:0" % encoding)


def digest(client: ClientState, args: list[bytes]) -> ClusterReply:
    """DEBUG DIGEST and DEBUG DIGEST-VALUE: return the same digests as a Redis with the same keys."""
    return _ask(client, [b"TF.DIGEST", *args[2:]], lambda reply: reply)


def _ask(client: ClientState, query: list[bytes], then: Then) -> ClusterReply:
    return ClusterReply(ClientQuery(codec.encode(in_database(client.database, query))), then, lambda: replies.NIL)


def without_effect(client: ClientState, args: list[bytes]) -> bytes:
    """DEBUG RELOAD, DEBUG LOADAOF and DEBUG SET-ACTIVE-EXPIRE: return OK without effect."""
    return replies.OK


def _member(
    usage: str, summary: str, run: RunCommand, least: int = 0, most: int | None = 0, order: Order = Order.FREE
) -> ConnectionCommand:
    name = "|".join(usage.split()[:2])
    return ConnectionCommand(name, usage, summary, "server", run, least, most, order)


_SLEEP = ConnectionCommand(
    name="DEBUG|SLEEP",
    usage="DEBUG SLEEP seconds",
    summary="Block this connection for up to 60 s. Other connections are not affected.",
    group="server",
    run=sleep,
    min_args=1,
    max_args=1,
    order=Order.LAST,
    is_due=has_slept,
)
_OF_KEYS = (
    _member("DEBUG OBJECT key", "Return how Redis would encode a value.", object_, 1, 1, Order.READ),
    _member(
        "DEBUG DIGEST",
        "Return a digest of all keys, equal to that of a Redis with the same data.",
        digest,
        order=Order.READ,
    ),
    _member("DEBUG DIGEST-VALUE key [key …]", "Return the digests of single values.", digest, 1, None, Order.READ),
)
_WITHOUT_EFFECT = (
    _member("DEBUG RELOAD [option …]", "No effect: all data is already on disk.", without_effect, 0, None),
    _member("DEBUG LOADAOF", "No effect: all data is already on disk.", without_effect),
    _member("DEBUG SET-ACTIVE-EXPIRE (0 | 1)", "No effect: expired keys are never returned.", without_effect, 1, 1),
)

COMMANDS = (
    container(
        "DEBUG",
        "A container for commands that the tests of client libraries use.",
        "server",
        (
            _SLEEP,
            *_OF_KEYS,
            *_WITHOUT_EFFECT,
            _member("DEBUG PROTOCOL type", "Return a reply of this type.", protocol, 1, 1),
        ),
    ),
)
