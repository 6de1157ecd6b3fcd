"""What watches get from the change feed of a store."""

import pytest

from tests.support.systems import takes_long
from tfraft.client.conversion import value_of
from tfraft.store import Store, codec, watching
from tfraft.store.failures import CommandFailed
from tfraft.store.transactions import transaction
from tfraft.store.watching import KeyPattern, changes_after, page_of_contents
from tfraft.support.batch_format import join_commands

LIMIT_BYTES = 100_000


@pytest.fixture
def store():
    store = Store()
    store.feed.keep(LIMIT_BYTES, 0, 0)
    return store


def encoded(*lines):
    return [codec.encode(line.encode().split()) for line in lines]


def groups_after(store, revision=0, pattern=b"*"):
    """Each group as a list of texts with kind, key, type and value; None for a reset."""
    found = changes_after(store.first_database, KeyPattern.of(pattern), revision)
    if found is None:
        return None
    return [[b" ".join(filter(None, row[1:])).decode() for row in value_of(group)] for group in found.groups]


def fill(store, count, value=b"v"):
    for number in range(count):
        store.apply(codec.encode([b"SET", b"other:%d" % number, value]))
        store.feed.publish()


@pytest.mark.parametrize(
    ("line", "group"),
    [
        ("SET k 1 EX 10", ["changed k string 1"]),
        ("INCR s", ["changed s string 2"]),
        ("HDEL h f", ["changed h hash"]),
        ("HDEL h f g", ["deleted h none"]),
        ("SADD k m", ["changed k set"]),
        ("XADD k * f v", ["changed k stream"]),
        ("DEL s nothing", ["deleted s none"]),
        ("EXPIRE s -1", ["deleted s none"]),
        ("RENAME s k", ["deleted s none", "changed k string 1"]),
        ("MOVE s 1", ["deleted s none"]),
        ("MSET a 1 b 2 a 3", ["changed b string 2", "changed a string 3"]),
        ("FLUSHALL", ["reset none"]),
        ("EXPIRE s 10", None),
        ("HEXPIRE h 10 FIELDS 1 f", None),
        ("SETNX s 2", None),
        ("TF.IN 1 SET k 1", None),
        ("TF.IN 1 FLUSHDB", None),
        ("SWAPDB 1 2", None),
    ],
)
def test_command_yields_one_group_if_it_changes_values_of_the_first_database(store, run, line, group):
    run("HSET h f 1 g 2")
    run("SET s 1")
    run(line)
    assert groups_after(store, 2) == ([group] if group else [])


def test_transaction_is_one_group_and_each_command_of_a_batch_has_its_own(store):
    inner = codec.encode(transaction([], encoded("SET b 1", "SET c 1")))
    store.apply(join_commands([*encoded("SET a 1"), inner, *encoded("DEL a")]))
    assert groups_after(store) == [
        ["changed a string 1"],
        ["changed b string 1", "changed c string 1"],
        ["deleted a none"],
    ]


def test_served_waiter_and_returned_item_have_groups_of_their_own(store, run):
    run("TF.BLOCK BLPOP q 0 ticket 1 >=1")
    run("RPUSH q job")
    run("TF.RETURN ticket")
    assert groups_after(store) == [["changed q list"], ["deleted q none"], ["changed q list"]]


def test_keys_and_fields_expire(store, run):
    for line in ("SET s 1 PX 10", "HSET h f 1 g 2", "HPEXPIRE h 20 FIELDS 1 f", "HPEXPIRE h 30 FIELDS 1 g"):
        run(line)
    for time_ms in (10, 20, 30):
        store.advance(time_ms)
    assert groups_after(store, 4) == [["expired s none"], ["changed h hash"], ["expired h none"]]


@pytest.mark.parametrize(
    ("pattern", "keys"),
    [(b"a", ["a"]), (b"a*", ["a", "ab", "a*"]), (b"a\\*", ["a*"]), (b"*b", ["ab", "b"]), (b"[b]", ["b"]), (b"x", [])],
)
def test_pattern_selects_keys(store, run, pattern, keys):
    run("MSET a 1 ab 1 a* 1 b 1" + (" '' 1" if keys else ""))
    assert [text.split()[1] for group in groups_after(store, 0, pattern) for text in group] == keys


def test_pattern_that_is_too_long_is_refused():
    with pytest.raises(CommandFailed):
        KeyPattern.of(b"x" * 70_000)


def test_revision_within_a_group_continues_with_its_rest(store, run):
    run("MSET a 1 b 2")
    assert groups_after(store, 1) == [["changed b string 2"]]


def test_revision_from_the_future_needs_a_reset(store):
    assert groups_after(store, 1) is None


def test_swapping_the_first_database_ends_the_history(store, run):
    run("SET a 1")
    run("SWAPDB 0 1")
    revision = store.first_database.revision
    run("SET b 1")
    assert (groups_after(store, 1), groups_after(store, revision)) == (None, [["changed b string 1"]])


def test_snapshot_ends_the_history_at_its_revision(store, run):
    other = Store()
    other.apply(encoded("MSET a 1 b 2")[0])
    store.restore(other.snapshot())
    run("SET c 3")
    assert (groups_after(store, 1), groups_after(store, 2)) == (None, [["changed c string 3"]])


@takes_long
@pytest.mark.parametrize("swap_after", [None, 400])
def test_history_has_all_changes_after_its_oldest_revision(store, run, swap_after):
    if swap_after:
        fill(store, swap_after)
        run("SWAPDB 0 1")
    fill(store, 8_000)
    oldest = store.feed.oldest_revision
    assert groups_after(store, oldest - 1) is None
    assert 3_000 < len(groups_after(store, oldest)) == store.first_database.revision - oldest < 5_000


@takes_long
@pytest.mark.parametrize("revision", [0, 255, 256, 257, 700, 999])
@pytest.mark.parametrize("count", [1, 256, 600])
def test_packed_and_recent_records_continue_each_other(store, revision, count):
    fill(store, 1_000)
    keys = [b"other:%d" % number for number in range(1_000)]
    assert store.feed.after(revision, count).keys() == keys[revision : revision + count]


def test_packed_records_keep_their_contents(store, run):
    for line in ("HSET h f 1", "EXPIRE h 10", "DEL h", "SET s " + "x" * 2_000):
        run(line)
    before = groups_after(store)
    fill(store, 1_000)
    assert groups_after(store)[: len(before)] == before


def test_snapshot_with_the_same_revision_keeps_a_packed_history(store):
    fill(store, 256)
    store.feed.publish()
    store.restore(list(store.snapshot()))
    assert len(groups_after(store)) == 256


def test_swap_in_the_turn_before_packing_ends_the_history(store, run):
    fill(store, 256)
    run("SWAPDB 0 1")
    store.feed.publish()
    assert (groups_after(store, 255), groups_after(store, store.first_database.revision)) == (None, [])


def test_transaction_beyond_the_limit_of_the_history_is_delivered(store, run):
    run("MSET " + " ".join(f"k{number} 1" for number in range(8_000)))
    store.feed.publish()
    store.feed.publish()
    assert [len(group) for group in groups_after(store)] == [8_000]


def test_large_strings_displace_only_each_other(store, run):
    run("SET flag on")
    fill(store, 100, b"x" * 10_000)
    assert groups_after(store, 0, b"flag") == groups_after(store) == [["changed flag string on"]]
    assert groups_after(store, 1) is None
    assert groups_after(store, 100) == [["changed other:99 string " + "x" * 10_000]]


@pytest.mark.parametrize(("limit", "size"), [("SEARCHED_AT_ONCE", 2), ("ANSWER_BYTES", 10)])
def test_long_answer_ends_after_a_whole_group(store, run, monkeypatch, limit, size):
    monkeypatch.setattr(watching, limit, size)
    run("MSET a 1 b 1 c 1")
    run("SET d 1")
    found = changes_after(store.first_database, KeyPattern.of(b"*"), 0)
    assert ([len(value_of(group)) for group in found.groups], found.revision) == ([3], 3)


def test_pages_have_each_matching_key_once(store, run, monkeypatch):
    monkeypatch.setattr(watching, "SEARCHED_AT_ONCE", 10)
    fill(store, 50)
    run("SADD other:set m")
    run("SET else 1")
    rows, position, pages = [], 0, 0
    while position >= 0:
        page, position = page_of_contents(store.first_database, KeyPattern.of(b"other:*"), position)
        rows, pages = rows + value_of(page), pages + 1
    assert sorted((row[2], row[4]) for row in rows) == sorted(
        [(b"other:set", None), *((b"other:%d" % number, b"v") for number in range(50))]
    )
    assert pages > 4


def test_contents_of_one_key_have_one_page(store, run):
    fill(store, 5)
    pages = [page_of_contents(store.first_database, KeyPattern.of(key), 0) for key in (b"other:1", b"none")]
    assert [(value_of(page), end) for page, end in pages] == [
        ([[5, b"changed", b"other:1", b"string", b"v"]], -1),
        ([], -1),
    ]


def test_listeners_get_each_record_once(store, run):
    published = []
    store.feed.listeners.append(lambda records: published.append(records.keys()))
    run("MSET a 1 b 2")
    store.feed.publish()
    store.feed.publish()
    run("DEL a")
    store.feed.publish()
    assert published == [[b"a", b"b"], [b"a"]]
