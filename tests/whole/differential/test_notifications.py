"""Each write has the keyspace notifications of Redis, in the same order, also in a transaction and in a script."""

from itertools import product
from types import SimpleNamespace

import pytest
from hypothesis import given, settings

from tests.whole.differential.grammar_keys import FAMILIES
from tests.whole.differential.lines import RIGHT, odd_lines
from tests.whole.differential.pair import Replicas
from tests.whole.differential.real_redis import Connection
from tests.whole.differential.start import COMPARED, FURNISHED
from tests.whole.differential.test_arguments import words
from tests.whole.differential.test_sequences import sequences
from tests.whole.differential.words import render
from tfraft.client.conversion import value_of
from tfraft.resp.notifications import KeyspaceNotifier
from tfraft.resp.pubsub import Subscribers, SubscriptionKind
from tfraft.store import COMMANDS, codec
from tfraft.store.transactions import transaction

pytestmark = pytest.mark.slow

CLASSES = "KEAn"
TYPE_OF = {"hash": "h", "set": "t", "list": "l", "sorted set": "z", "geo": "z", "stream": "x"}
KEYS = ["S", "h", "t", "l", "z", "x", "none"]
SCRIPT = b"return redis.pcall(unpack(ARGV))"
WRITES = [name for name in RIGHT if name.encode() in COMMANDS and "write" in COMMANDS[name.encode()].flags]


class Listener:
    def __init__(self):
        self.messages = []
        self.in_resp2, self.replies = False, SimpleNamespace(push=self.messages.append)


class Notified:
    """Redis and a follower of ours, each with a subscriber to all channels."""

    def __init__(self, redis, subscriber):
        self.redis, self.subscriber, self.ours = redis, subscriber, Listener()
        redis.call([b"FLUSHALL"])
        self.replicas, subscribers = Replicas(redis.now_ms()), Subscribers()
        subscribers.add(SubscriptionKind.PATTERN, b"*", self.ours)
        self.replicas.second.feed.keep(10_000, 0, 0)
        KeyspaceNotifier(SimpleNamespace(store=self.replicas.second), subscribers, CLASSES)

    def run(self, commands, how="alone"):
        """Run commands on both, and compare the notifications."""
        if how == "script":
            commands = [[b"EVAL", SCRIPT, b"0", *command] for command in commands]
        # Commands do not block in a transaction. Redis notices that a deadline has passed when the key is accessed.
        self.redis.call_all([[b"MULTI"], *commands, [b"EXEC"], [b"EXISTS", *commands[-1]]])
        for command in commands if how != "transaction" else [transaction([], [*map(codec.encode, commands)])]:
            self.replicas.apply(command)
        self.replicas.second.feed.publish()
        ours, self.ours.messages[:] = b"".join(self.ours.messages), []
        assert events_in(ours) == events_in(self.subscriber.pushed()), commands


def events_in(messages):
    return [line for line in messages.split(b"\r\n") if not line.startswith((b"$", b">", b"pmessage", b"*"))]


@pytest.fixture
def subscriber(redis, redis_socket):
    connection = Connection(redis_socket)
    connection.call([b"PSUBSCRIBE", b"*"])
    redis.call([b"CONFIG", b"SET", b"notify-keyspace-events", CLASSES.encode()])
    yield connection
    redis.call([b"CONFIG", b"SET", b"notify-keyspace-events", b""])
    connection.close()


@pytest.mark.parametrize("how", ["alone", "transaction", "script"])
@pytest.mark.parametrize("name", WRITES)
def test_write_has_the_notifications_of_redis(redis, subscriber, name, how):
    keys = KEYS if how == "alone" else [TYPE_OF.get(COMMANDS[name.encode()].group, "s")]
    pairs = product(keys, ["none", *keys] if "{other}" in RIGHT[name] else [""])
    usual = [[RIGHT[name].format(key=key, other=other)] for key, other in pairs]
    for lines in [*usual, odd_lines(name)]:
        both = Notified(redis, subscriber)
        both.run(FURNISHED)
        for line in lines:
            both.run([words(line)], how)


@pytest.mark.parametrize("key", KEYS[:-1])
def test_restore_has_the_notifications_of_redis(redis, subscriber, key):
    both = Notified(redis, subscriber)
    both.run(FURNISHED)
    payload = value_of(both.replicas.apply(words(f"DUMP {key}")))
    for time_ms, options in [(b"0", ""), (b"0", ""), (b"100000", "REPLACE"), *[(b"1", "REPLACE ABSTTL")] * 2]:
        both.run([[b"RESTORE", b"copy", time_ms, payload, *words(options)]])


@pytest.mark.parametrize("how", ["alone", "script"])
@pytest.mark.parametrize(
    "lines",
    [
        "COPY h h DB 1|COPY l h DB 1 REPLACE|MOVE S 2|MOVE h 1|SWAPDB 0 1|FLUSHALL",
        "BLPOP none l 0|BRPOP l 0|BLMOVE l m LEFT RIGHT 0|BRPOPLPUSH m m 0|BLMPOP 0 1 m LEFT COUNT 9",
        "BZPOPMIN z 0|BZPOPMAX z 0|BZMPOP 0 1 z MIN COUNT 99",
        "PFADD p a|PFADD p a|PFADD q|PFMERGE r p q|PFMERGE r p",
        "XGROUP CREATE y g $ MKSTREAM|XGROUP SETID y g 0|XGROUP CREATECONSUMER y g c|XGROUP DELCONSUMER y g c|"
        "XGROUP DELCONSUMER y g c|XREADGROUP GROUP g d STREAMS y >|XAUTOCLAIM y g e 0 0|XGROUP DESTROY y g",
    ],
)
def test_other_writes_have_the_notifications_of_redis(redis, subscriber, lines, how):
    both = Notified(redis, subscriber)
    both.run(FURNISHED)
    for line in lines.split("|"):
        both.run([words(line)], how)


@pytest.mark.parametrize("family", FAMILIES)
def test_any_sequence_of_commands_has_the_notifications_of_redis(redis, subscriber, family):
    # SPOP takes other members.
    @given(commands=sequences([name for name in (*FAMILIES[family], b"SET", b"SADD") if name != b"SPOP"]))
    @settings(COMPARED, max_examples=20)
    def check(commands):
        both = Notified(redis, subscriber)
        for position, command in enumerate(commands):
            both.run([render(command, position)])

    check()
