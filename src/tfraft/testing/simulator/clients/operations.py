"""The operations of clients. By default, all clients access the same few keys, and never use a value twice.

Other workloads are defined in `workloads.py`.
"""

from typing import Final

from tfraft.core.requests import ClientQuery, ClientRequest, Consistency
from tfraft.store import codec, replies
from tfraft.store.transactions import transaction
from tfraft.support.batch_format import join_commands, replies_in
from tfraft.support.record import record
from tfraft.testing.judge.history import Reply, Words
from tfraft.testing.simulator.ledger import result_of_method
from tfraft.testing.simulator.random_streams import Draw, pick

STRINGS: Final = (b"a", b"b", b"c")
FIELDS: Final = ((b"h", b"x"), (b"h", b"y"))
MEMBERS: Final = ((b"s", b"p"), (b"s", b"q"))
KEYS: Final = (*((key,) for key in STRINGS), *FIELDS, *MEMBERS)
"""A key, a hash and a field, or a set and a member."""

READ_OF: Final = {b"a": b"GET", b"b": b"GET", b"c": b"GET", b"h": b"HGET", b"s": b"SHAS"}
WRITE_OF: Final = {b"a": b"SET", b"b": b"SET", b"c": b"SET", b"h": b"HSET", b"s": b"SSET"}
DELETE_OF: Final = {b"a": b"DEL", b"b": b"DEL", b"c": b"DEL", b"h": b"HDEL", b"s": b"SDEL"}


CONSISTENCIES: Final = (
    Consistency.LINEARIZABLE,
    Consistency.LINEARIZABLE,
    Consistency.LINEARIZABLE,
    Consistency.LEASE,
    Consistency.FOLLOWER,
    Consistency.FOLLOWER,
    Consistency.STALE,
)
"""The consistency of reads. Repeated values are more likely."""
MAX_STALENESS_S: Final = (0.0, 0.05, 0.5, 3.0)

READS: Final = frozenset((b"GET", b"HGET", b"HGETALL", b"HRANDFIELD", b"SHAS", b"SMEMBERS", b"SRANDMEMBER"))


@record
class ClientOperation:
    """An operation of a client: one command, or several that are executed atomically; and the consistency of a read."""

    commands: tuple[Words, ...]
    consistency: Consistency = Consistency.LINEARIZABLE
    max_staleness_s: float = 0.0
    scripts: tuple[Words, ...] = ()
    """The commands that are sent instead of the single command, if any. The last one has its effect and its reply."""
    is_batch: bool = False
    """Whether the `scripts` are sent in a TF.EACH, a batch of independent commands, instead of a transaction."""

    @property
    def is_read(self) -> bool:
        """Whether it only reads."""
        return all(words[0] in READS for words in self.commands)

    @property
    def is_stale(self) -> bool:
        """Whether it may return old data. Such reads are not recorded in the history."""
        return self.consistency is Consistency.STALE

    def request(self) -> ClientRequest | ClientQuery:
        """The request to a node."""
        if self.is_read:
            return ClientQuery(self.command(), self.consistency, self.max_staleness_s)
        return ClientRequest(self.command())

    def command(self) -> bytes:
        """The encoded command for the state machine."""
        encoded = [codec.encode(list(words)) for words in self.scripts or self.commands]
        if self.is_batch:
            return join_commands(encoded)
        return encoded[0] if len(encoded) == 1 else codec.encode(transaction([], encoded))

    def is_refused_for_shortage(self, response: bytes) -> bool:
        """Whether the response says that its script was refused for lack of memory or disk space."""
        reply = self._parsed(response)
        last = reply[-1] if isinstance(reply, list) and len(self.scripts) > 1 else reply
        return bool(self.scripts) and not self.is_read and is_shortage(last)

    def waits_for_migration(self, response: bytes) -> bool:
        """Whether the response says that its method was not executed, because the object is being migrated."""
        if not self._calls_method:
            return False
        reply = self._parsed(response)
        last = reply[-1] if isinstance(reply, list) else reply
        return isinstance(last, replies.ErrorReply) and last.code == "TRYAGAIN"

    def replies_in(self, response: bytes) -> tuple[Reply, ...]:
        """The reply to each command, in the format of the history."""
        reply = self._parsed(response)
        if self._calls_method:
            last = reply[-1] if isinstance(reply, list) else reply
            return (as_recorded(result_of_method(last)),)
        if len(self.scripts or self.commands) > 1 and isinstance(reply, list):
            return tuple(map(as_recorded, reply[-len(self.commands) :]))
        return (as_recorded(reply),) * len(self.commands)

    @property
    def _calls_method(self) -> bool:
        return bool(self.scripts) and self.scripts[-1][0].startswith(b"EVALMETHOD")

    def _parsed(self, response: bytes) -> replies.Reply:
        if self.is_batch:
            return [replies.parse(part) for part in replies_in(response)]
        return replies.parse(response)


def is_shortage(reply: replies.Reply) -> bool:
    """Whether this is the error for a lack of memory or disk space."""
    return isinstance(reply, replies.ErrorReply) and (reply.code == "OOM" or "has no room" in reply.message)


def read_of(key: tuple[bytes, ...]) -> ClientOperation:
    """A read of `key`."""
    return ClientOperation(((READ_OF[key[0]], *key),))


def write_of(key: tuple[bytes, ...], value: bytes) -> ClientOperation:
    """A write of `value` to `key`. For a member of a set, the value is ignored."""
    name = WRITE_OF[key[0]]
    return ClientOperation(((name, *key) if name == b"SSET" else (name, *key, value),))


def random_register_operation(draw: Draw, value: bytes) -> ClientOperation:
    """A random operation: half are reads, and one in ten is a deletion."""
    key = pick(draw, KEYS)
    kind = draw()
    if kind < 0.5:
        return read_with(draw, *read_of(key).commands)
    return write_of(key, value) if kind < 0.9 else ClientOperation(((DELETE_OF[key[0]], *key),))


def random_register_read(draw: Draw, value: bytes) -> ClientOperation:
    """A random read."""
    return read_with(draw, *read_of(pick(draw, KEYS)).commands)


def read_with(draw: Draw, *commands: Words) -> ClientOperation:
    """A read with these commands and a random consistency."""
    return ClientOperation(commands, pick(draw, CONSISTENCIES), pick(draw, MAX_STALENESS_S))


def as_recorded(reply: replies.Reply) -> Reply:
    """Convert a reply to the format of the history. An unexpected type becomes text that matches no possible reply."""
    match reply:
        case replies.Simple(text):
            return text.encode()
        case bytes() | int() | None:
            return reply
        case list():
            return tuple(member if isinstance(member, bytes) else repr(member).encode() for member in reply)
        case float() | replies.ErrorReply():
            return repr(reply).encode()
