"""Property: nothing that can be observed depends on whether a string is kept in chunks."""

import random

import pytest

from tfraft.store import MAX_VALUE_BYTES, Store, codec, long_string
from tfraft.store.snapshots.fingerprint import Fingerprint
from tfraft.store.transactions import transaction
from tfraft.store.watching import KeyPattern, changes_after, page_of_contents
from tfraft.support.batch_format import join_commands

CHUNK_BYTES = 1024
CHANGES = [
    "APPEND KEY TEXT",
    "SETRANGE KEY OFFSET TEXT",
    "SETBIT KEY BIT 1",
    "SETBIT KEY BIT 0",
    "BITFIELD KEY INCRBY i13 BIT 77 GET u8 BIT OVERFLOW FAIL SET u4 BIT 16",
    "BITFIELD KEY INCRBY u8 9000 1 INCRBY u8 9000 -1",
]
OTHERS = """
GET KEY; GETEX KEY PX 500; GETDEL KEY; GETSET KEY TEXT; MGET KEY KEY; STRLEN KEY; GETRANGE KEY INDEX INDEX
SET KEY TEXT; SET KEY TEXT GET; SET KEY TEXT NX; SET KEY TEXT XX KEEPTTL; SET KEY TEXT IFEQ SAME
DELEX KEY IFNE SAME; INCR KEY; INCRBYFLOAT KEY 1; INCREX KEY; LCS KEY KEY LEN; GETBIT KEY BIT; BITCOUNT KEY
BITCOUNT KEY INDEX INDEX BIT; BITPOS KEY 0 INDEX; BITPOS KEY 1 INDEX INDEX; BITFIELD_RO KEY GET i64 BIT
BITOP XOR KEY KEY KEY KEY; PFADD KEY x; PFCOUNT KEY; DEL KEY; TYPE KEY; SCAN 0 TYPE string; RENAME KEY KEY
COPY KEY KEY REPLACE; MOVE KEY 1; TF.IN 1 MOVE KEY 0; DUMP KEY; PEXPIRE KEY 500; OBJECT ENCODING KEY
MEMORY USAGE KEY; TF.DIGEST; TF.DIGEST KEY; TF.VERSIONS KEY; TF.LOCK RENEW 1 KEY SAME 500
TF.LOCK RELEASE 1 KEY SAME; SORT names BY * ALPHA GET *; SORT names BY *; SORT names ALPHA GET * STORE sorted
LRANGE sorted 0 -1; LLEN KEY; HDEL KEY x; SREM KEY x; ZCARD KEY; XLEN KEY; SORT KEY; LPOP KEY; ZUNION 1 KEY
""".strip().replace("\n", "; ").split("; ")  # fmt: skip


def any_command(chance, store, chunk_bytes):
    def offset():
        return max(0, chance.randrange(4) * chunk_bytes + chance.choice([-2, -1, 0, 1, chance.randrange(chunk_bytes)]))

    key = chance.choice([b"a", b"b", b"c"])
    first_key = iter([key])
    makers = {
        "KEY": lambda: next(first_key, chance.choice([b"a", b"b", b"c"])),
        "TEXT": lambda: chance.randbytes(chance.choice([0, 1, 3, offset()])),
        "SAME": lambda: store.query(codec.encode([b"GET", key])).partition(b"\r\n")[2][:-2],
        "OFFSET": lambda: b"%d" % offset(),
        "BIT": lambda: b"%d" % (8 * offset() + chance.randrange(8)),
        "INDEX": lambda: b"%d" % (chance.choice([1, -1]) * offset()),
    }
    template = chance.choice(chance.choice([CHANGES, OTHERS]))
    return codec.encode([makers.get(word, word.encode)() for word in template.split()])


def observations(seed, chunk_bytes=CHUNK_BYTES, rounds=20):
    """Everything that clients, watches, drafts, snapshots and limits see during random commands."""
    chance, store, everything = random.Random(seed), Store(), KeyPattern.of(b"*")
    store.feed.keep(20 * chunk_bytes, 0, 0)
    store.apply(codec.encode(b"RPUSH names a b a c".split()))
    for step in range(rounds):
        store.advance(100 * step)
        revision, snapshot, draft = store.first_database.revision, store.snapshot(), store.draft(0)
        yield next(snapshot)
        yield [draft.apply(any_command(chance, draft, chunk_bytes)) for _ in range(5)]
        yield draft.first_database.shared.held_bytes
        yield [store.apply(any_command(chance, store, chunk_bytes)) for _ in range(10)]
        batch = [any_command(chance, store, chunk_bytes) for _ in range(3)]
        yield store.apply(chance.choice([join_commands(batch), codec.encode(transaction([], batch))]))
        yield list(snapshot)
        yield changes_after(store.first_database, everything, revision)
        yield page_of_contents(store.first_database, everything, 0)
        fingerprint = Fingerprint()
        list(store.fingerprint(fingerprint))
        yield str(fingerprint), store.digest(), store.string_bytes(0, [b"a", b"b"]), store.item_bytes(0, b"c")
        if chance.random() < 0.1:
            store.restore(list(store.snapshot()))


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.ci) for seed in range(1, 5))])
def test_strings_in_chunks_behave_like_whole_ones(seed, monkeypatch):
    monkeypatch.setattr(long_string, "CHUNK_BYTES", MAX_VALUE_BYTES)
    expected = list(observations(seed))
    monkeypatch.setattr(long_string, "CHUNK_BYTES", CHUNK_BYTES)
    for position, observed in enumerate(observations(seed)):
        is_same = observed == expected[position]  # Pytest would take minutes to show the difference.
        assert is_same, f"observation {position}"


def test_changes_and_parts_agree_with_a_bytearray(monkeypatch):
    monkeypatch.setattr(long_string, "CHUNK_BYTES", 4)
    chance = random.Random(0)
    for _ in range(300):
        value = chance.randbytes(chance.randrange(10))
        expected = bytearray(value)
        for _ in range(4):
            offset, part = chance.randrange(20), chance.randbytes(chance.randrange(1, 10))
            value = long_string.overwrite_range(value, offset, part)
            expected = expected.ljust(offset, b"\0")
            expected[offset : offset + len(part)] = part
            some = slice(chance.randrange(32), chance.randrange(32))
            assert (bytes(value), len(value), value[some]) == (expected, len(expected), expected[some])
