"""Commands on a part of a long string do not copy it, and everything else sees an ordinary string."""

import tracemalloc

import pytest

from tests.support.script_lab import Leader
from tests.support.systems import takes_long
from tfraft.store import Store, codec, replies
from tfraft.store.reply_sizes import sizes_of_keys
from tfraft.store.transactions import transaction
from tfraft.store.watching import KeyPattern, changes_after

TEXT = "0123456789" * 100_000


@pytest.fixture
def store():
    """The key `long` has TEXT, after a change."""
    store = Store()
    store.feed.keep(10 * len(TEXT), 0, 0)
    store.apply(codec.encode([b"SET", b"long", TEXT[:-1].encode()]))
    store.apply(codec.encode([b"APPEND", b"long", b"9"]))
    return store


def peak_bytes(work):
    tracemalloc.start()
    try:
        work()
        return tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize(
    "line",
    [
        "APPEND long x",
        "SETRANGE long 65535 xy",
        "SETBIT long 0 1",
        "BITFIELD long INCRBY u8 500000 1",
        "STRLEN long",
        "GETRANGE long 65530 65540",
        "GETBIT long 7",
        "BITFIELD_RO long GET u8 0",
        "BITCOUNT long 5 9",
        "BITPOS long 1 5 9",
        "SET long x NX",
        "RENAME long other",
        "EXPIRE long 10",
        "TYPE long",
        "MEMORY USAGE long",
    ],
)
def test_command_does_not_copy_a_long_string(run, line):
    assert peak_bytes(lambda: run(line)) < len(TEXT) / 3


@pytest.mark.parametrize("line", ["SETBIT long 0 0", "BITFIELD long SET u8 0 48", "APPEND long ''"])
def test_write_that_changes_nothing_does_not_copy_a_string_that_was_set_as_a_whole(run, line):
    run(f"SET long {TEXT}")
    assert peak_bytes(lambda: run(line)) < len(TEXT) / 3


@pytest.mark.parametrize(
    "line", ["BITOP OR result" + " long" * 50, "SORT names BY * ALPHA", "SORT names BY nosort GET * STORE result"]
)
def test_long_string_that_a_command_uses_many_times_is_copied_once(run, line):
    run("RPUSH names" + " long" * 50)
    assert peak_bytes(lambda: run(line)) < 15 * len(TEXT)


@takes_long
@pytest.mark.parametrize(
    "line",
    [
        "GET long",
        "MGET long long",
        "GETRANGE long 32760 98310",
        "SET long x GET",
        "DELEX long IFEQ {}",
        "TF.LOCK RELEASE 1 long {} 0",
        "TF.LOCK RENEW 1 long {} 0",
        "DUMP long",
        "DEL long",
        "TYPE long",
        "OBJECT ENCODING long",
        "MEMORY USAGE long",
        "TF.DIGEST long",
        "INCR long",
        "LPOP long",
    ],
)
def test_reply_is_the_same_as_for_a_string_that_was_set_as_a_whole(run, line):
    reply = run(line.format(TEXT))
    run(f"SET long {TEXT}")
    assert [reply] == [run(line.format(TEXT))]


def test_copy_of_a_long_string_has_memory_of_its_own(run):
    assert peak_bytes(lambda: run("COPY long other")) >= len(TEXT)


def test_gap_before_a_distant_part_is_filled_with_zeros(run):
    run("SETRANGE new 100000 x")
    assert run("GET new") == replies.bulk(bytes(100_000) + b"x")


def test_snapshot_keeps_the_string_of_its_beginning(store, run):
    digest, pieces, restored = store.digest(), store.snapshot(), Store()
    first = next(pieces)
    run("SETRANGE long 0 x")
    restored.restore([first, *pieces])
    assert restored.digest() == digest


def test_draft_does_not_change_the_real_string(store, ask):
    store.draft(0).apply(codec.encode(b"SETRANGE long 0 x".split()))
    assert ask("GETRANGE long 0 1") == "01"


def test_draft_counts_the_whole_length_of_a_changed_string(store):
    draft = store.draft(0)
    draft.apply(codec.encode(b"SETRANGE long 0 x".split()))
    assert draft.first_database.shared.held_bytes == 64 + len(TEXT)


def test_limits_for_replies_see_the_length_of_a_long_string(store):
    request = codec.encode(transaction([], [codec.encode([b"GET", b"long"])]))
    sizes = [
        *sizes_of_keys(store.first_database, request),
        store.string_bytes(0, [b"long"]),
        store.item_bytes(0, b"long"),
    ]
    assert sizes == [len(TEXT)] * 3


@pytest.mark.lua
def test_stopped_script_leaves_a_long_string_unchanged(store, ask):
    leader = Leader(store, tick_s=0.001, script_time_limit_s=0.01)
    leader.evaluate("redis.call('SETRANGE', 'long', 0, 'x') while true do end")
    assert ask("GETRANGE long 0 1") == "01"


def test_watch_gets_each_version_of_a_long_string(store, run):
    run("SETRANGE long 0 x")
    run("SETRANGE long 1 y")
    groups = changes_after(store.first_database, KeyPattern.of(b"long"), 2).groups
    values = [replies.parse(group)[0][-1].decode() for group in groups]
    assert values == ["x" + TEXT[1:], "xy" + TEXT[2:]]


def test_bitfield_that_undoes_its_change_does_not_count_as_a_change(store, run):
    changes = store.changes
    run("BITFIELD long INCRBY u8 0 1 INCRBY u8 0 -1")
    assert store.changes == changes
