"""Property: a store with overdue keys answers like one of cluster version 7, which removes expired keys at once."""

import random
import shlex
from collections import defaultdict

import pytest

from tests.properties import test_replicas as corpus
from tests.properties.test_replicas import small_limits  # noqa: F401
from tests.support.systems import TAKES_SECONDS
from tfraft.store import Store, codec, draft, replies
from tfraft.store.registry import COMMANDS, is_read, resolve
from tfraft.store.state import database

pytestmark = TAKES_SECONDS

DIFFERENT = {b"DBSIZE", b"TF.KEYSPACE", b"TF.VERSIONS", b"TF.ACQUIRE", b"RANDOMKEY", b"HRANDFIELD", b"SRANDMEMBER"}
DIFFERENT |= {b"ZRANDMEMBER", b"SPOP", b"SCAN", b"HSCAN"}
"""These count overdue keys, or depend on their number or on that of all changes."""


def words_of(line):
    return [word.encode() for word in shlex.split(line)]


def store_of(version):
    store = Store()
    store._shared.version = version  # The setter would also take the scripts away from the store.
    return store


def ask(store, *words):
    return store.query(codec.encode(list(words)))


def content_of(store, key, number=0):
    return [ask(store, b"TF.IN", b"%d" % number, name, key) for name in (b"DUMP", b"PEXPIRETIME")]


def contents_of(store):
    found = ((number, key) for number, keys in store._shared.databases.items() for key in keys.keys())  # noqa: SIM118
    return {(number, key): content_of(store, key, number) for number, key in found}


# --- Each command, on each kind of overdue key ---

VALUES = {
    "string": ["SET K 7"],
    "log": ["PFADD K a b"],
    "hash": ["HSET K site 1 m1 2 code 3 a 4"],
    "set": ["SADD K m1 m2 a"],
    "list": ["RPUSH K 1 2 a"],
    "zset": ["GEOADD K 1 1 m1 2 2 a"],
    "stream": ["XADD K 1-1 f v", "XGROUP CREATE K workers 0", "XREADGROUP GROUP workers c STREAMS K >"],
}
EXPIRIES = [(kind, ["PEXPIRE K 5"]) for kind in VALUES] + [
    ("hash", ["HPEXPIRE K 5 FIELDS 4 site m1 code a"]),
    ("hash", ["HPEXPIRE K 5 FIELDS 2 site m1", "HPEXPIRE K 5000 FIELDS 1 a"]),
    ("hash", ["HPEXPIRE K 3 FIELDS 1 site", "PEXPIRE K 5"]),
]
SPECIAL = """
GETEX k|HGETEX k FIELDS 1 site|SORT k ALPHA|BITFIELD k GET u8 0|XREAD STREAMS k 0|TF.RENEW k site 100|TF.RENEW k a 100
HSETEX k FXX PX 9 FIELDS 1 site 1|HPEXPIRE k 0 FIELDS 2 a code|HDEL k a code|PEXPIRE k 0|RENAME k k|SET k v KEEPTTL
XGROUP CREATE k workers 0 MKSTREAM|SET k v PXAT 5|TF.DIGEST|HSCAN k 0 COUNT 99|SCAN 0 COUNT 99|HRANDFIELD k 99
"""
HASH_WRITES = corpus.templates("""
HPERSIST k FIELDS 1 f|HGETEX k PERSIST FIELDS 1 f|HGETEX k PX 5 FIELDS 1 f|HPEXPIRE k 5 XX FIELDS 1 f|RENAME k new
HPEXPIRE k 0 FIELDS 1 f|HSETEX k FNX PX 5 FIELDS 1 f 3|HSETEX k KEEPTTL FIELDS 1 f 3|COPY k new|TF.RENEW k f 5|HDEL k f
""")


def commands_of(source):
    if source == "examples":
        commands = [words_of(command.example) for command in COMMANDS.values() if not command.internal]
    elif source == "options":
        chance = random.Random(1)
        commands = [corpus.words_of(chance, line) for line in corpus.WRITES + corpus.RARE_WRITES + corpus.READS]
    else:
        return [words_of(line) for line in corpus.templates(SPECIAL)]
    return [words for words in commands if words[0] not in DIFFERENT and not isinstance(resolve(words), bytes)]


def cases_of(words):
    """Lists of commands, after which one or both of the first two keys of a command are about to expire."""
    keys = list(dict.fromkeys(resolve(words).keys_in(words)))[:2] or [b"k"]
    for kind, expiry in EXPIRIES:
        for expiring in {tuple(keys), tuple(keys[:1]), tuple(keys[1:] or keys)}:
            lines = [(key, line) for key in keys for line in VALUES[kind] + (expiry if key in expiring else [])]
            yield [[key if word == b"K" else word for word in line.encode().split()] for key, line in lines]


def prepare(store, commands):
    time_ms = store.first_database.time_ms
    for keys in store._shared.databases.values():
        for key in [key for index in keys.bucket_indexes() for key in keys.keys_at(index)]:
            keys.remove(key)  # FLUSHALL would take a hundred times as long.
    store.advance(time_ms + 1)
    for words in commands:
        store.apply(codec.encode(words))
    store.advance(time_ms + 10)


@pytest.mark.parametrize(
    "source", ["special", *(pytest.param(name, marks=pytest.mark.ci) for name in ("examples", "options"))]
)
def test_each_command_treats_overdue_keys_and_fields_as_missing(source, monkeypatch):
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 0)
    old, new = store_of(7), store_of(8)
    for words in commands_of(source):
        for case in cases_of(words):
            prepare(old, case)
            prepare(new, case)
            assert new.first_database.has_overdue
            if is_read(words):
                changes = new.changes
                assert ask(new, *words) == ask(old, *words), (words, case)
                assert new.changes == changes, (words, case)
            assert new.apply(codec.encode(words)) == old.apply(codec.encode(words)), (words, case)
            assert contents_of(new) == contents_of(old), (words, case)


@pytest.mark.parametrize("line", HASH_WRITES)
def test_a_hash_that_has_lost_its_deadlines_acts_like_its_copy_from_a_snapshot(line, monkeypatch):
    """The two have different classes."""
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", 0)
    store, restored = Store(), Store()
    prepare(store, map(words_of, ["HSETEX k PX 99 FIELDS 1 f 1", "HSET k f 2", "SET other v PX 1"]))
    restored.restore(store.snapshot())
    for one in store, restored:
        one.apply(codec.encode(words_of(line)))
    assert restored.digest() == store.digest()


# --- Random histories ---

EXPIRING = corpus.templates("""
PEXPIRE <any> <time>|HPEXPIRE <hash> <time> FIELDS 3 <member> <member> <member>|TF.RENEW <hash> <member> <time>
HSETEX <hash> PX <time> FIELDS 3 <member> 1 <member> 2 <member> 3|HPEXPIRE <hash> 0 FIELDS 2 <member> <member>
HSETEX tf-raft:lock:a PX <time> FIELDS 1 <member> 1|HSETEX one PX 9999 FIELDS 1 f 1|HSET one f 2|HPERSIST one FIELDS 1 f
""")
BALLAST = [f"SET b{number} v PX 1" for number in range(40)]
BALLAST += [f"HSETEX h{number} PX 1 FIELDS 1 f v" for number in range(40)]
"""They expire first, and so keep other keys overdue."""
KEYS = [f"{kind} {number}".encode() for kind in corpus.TYPES for number in range(2)]


def history_of(seed, length):
    """Pairs of log time and a command."""
    chance = random.Random(seed)
    time_ms = 1000
    for number in range(length):
        if number % 100 == 0:
            yield from ((time_ms, codec.encode(words_of(line))) for line in BALLAST)
        time_ms += chance.choice([0, 0, 0, 1, 1, 60, 1500])
        words = corpus.words_of(chance, chance.choice(EXPIRING)) if chance.random() < 0.3 else corpus.command(chance)
        command = codec.encode(words)
        if not any(name in command for name in (*DIFFERENT, b"EVAL", b"TF.WAIT")):
            yield time_ms, command


def step(store, time_ms, command):
    if time_ms > store.first_database.time_ms:
        store.advance(time_ms)
    return store.apply(command)


@pytest.fixture(params=[0, 1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 30))])
def history(request, monkeypatch, small_limits):  # noqa: F811
    monkeypatch.setattr(database, "EXPIRED_AT_ONCE", request.param % 3)
    monkeypatch.setattr(database, "FREED_AT_ONCE", 1)
    monkeypatch.setattr(draft, "OVERLAID_FROM", 3)
    return list(history_of(request.param, 500))


def test_replies_are_those_of_version_7(history):
    old, new = store_of(7), store_of(8)
    for time_ms, command in history:
        corpus.assert_same_reply(step(new, time_ms, command), step(old, time_ms, command), command)
    assert contents_of(new) == contents_of(old)


def test_a_replica_that_reads_and_takes_snapshots_has_the_same_state(history):
    store, replica = Store(), corpus.Replica(random.Random(0))
    for time_ms, command in history:
        store.advance(time_ms)
        corpus.assert_same_reply(replica.apply(time_ms, command), store.apply(command), command)
        assert replica.store.first_database.extra_removals == store.first_database.extra_removals, command
    replica.finish_snapshot()
    assert replica.store.digest() == store.digest()
    assert corpus.fingerprint_of(replica.store) == corpus.fingerprint_of(store)


def test_a_draft_has_the_same_reply_and_revision(history):
    store = Store()
    for time_ms, command in history:
        copy = store.draft(time_ms)
        reply = copy.apply(command)
        revision = copy.first_database.revision
        corpus.assert_same_reply(step(store, time_ms, command), reply, command)
        assert store.first_database.revision == revision, command


def test_a_key_never_has_one_version_with_two_contents(history):
    """WATCH relies on that."""
    store = Store()
    contents = {}
    for time_ms, command in history:
        step(store, time_ms, command)
        for key in KEYS[:6]:  # Reading a stream changes its consumers, but not its version.
            content = content_of(store, key)
            assert contents.setdefault((key, store.first_database.version_of(key)), content) == content, command


def test_all_keys_are_removed_in_the_end_after_the_same_writes(history):
    """A late expiry may be merged with another one, or be overtaken by a flush."""
    ends = []
    for store in store_of(7), store_of(8):
        records = []
        store.feed.listeners.append(records.extend)
        for time_ms, command in history:
            step(store, time_ms, command)
            store.feed.publish()
        for later_ms in range(10_000, 11_000):
            store.advance(time_ms + later_ms)
        events = defaultdict(list)
        for _, _, number, key, _, event in records:
            if event not in (b"expired", b"hexpired", b"del", b"flushdb"):
                events[number, key].append(event)
        ends.append((replies.parse(ask(store, b"DBSIZE")), events))
    assert ends[0] == ends[1]
