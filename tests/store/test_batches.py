"""A batch of plain SETs is executed in a faster way than other commands, with the same results."""

import pytest

from tfraft.store import Store, codec
from tfraft.support.batch_format import join_commands, replies_in

SETS = ["SET a 1", "SET new 2", "SET a 3", "SET h 4", "SET b 8", "SET b 5", "SET s 6", "SET a 7"]


def encoded(line):
    return codec.encode(line.encode().split())


def outcome(before, lines, *, as_batch, during_snapshot):
    """The replies, the state, the history, and a snapshot that may have begun before `lines`."""
    store = Store()
    store.feed.keep(100_000, 0, 0)
    for line in ("MSET a 0 b 0", "HSET h f 1", "XGROUP CREATE s g $ MKSTREAM", *before):
        store.apply(encoded(line))
    pieces = store.snapshot()
    first = [next(pieces)] if during_snapshot else []
    commands = list(map(encoded, lines))
    replies = replies_in(store.apply(join_commands(commands))) if as_batch else list(map(store.apply, commands))
    store.apply(encoded("SET last 1"))
    records = list(store.feed.after(store.feed.oldest_revision, 100))
    groups = sorted({record[1] for record in records})
    history = [(record[0], groups.index(record[1]), *record[2:]) for record in records]
    return replies, store.digest(), store.query(encoded("DBSIZE")), history, [*first, *pieces]


@pytest.mark.parametrize("during_snapshot", [False, True])
@pytest.mark.parametrize(
    "before",
    [[], ["DEL a"], ["EXPIRE a 10"], ["SWAPDB 0 1"], ["TF.BLOCK XREADGROUP GROUP g c BLOCK 0 STREAMS s > t 1 >=1"]],
)
@pytest.mark.parametrize("more", [[], ["SET a 8 NX"], ["APPEND a 9"], ["SET a " + "x" * 2_000]])
def test_batch_has_the_effects_of_its_commands(before, more, during_snapshot):
    in_batch, alone = (
        outcome(before, SETS + more, as_batch=as_batch, during_snapshot=during_snapshot) for as_batch in (True, False)
    )
    assert in_batch == alone


def test_history_of_batches_is_trimmed_between_them(store):
    store.feed.keep(10_000, 0, 0)
    for _ in range(100):
        store.apply(join_commands(list(map(encoded, SETS))))
    oldest = store.feed.oldest_revision
    assert (oldest > 0, oldest % len(SETS), len(store.feed.after(oldest, 1_000))) == (True, 0, 800 - oldest)


def test_listeners_get_the_records_of_a_turn_together_and_in_order(store):
    published = []
    store.feed.keep(100_000, 0, 0)
    store.feed.listeners.append(lambda records: published.append(list(records)))
    for command in (encoded("SET first 1"), join_commands(list(map(encoded, SETS))), encoded("SET last 1")):
        store.apply(command)
    store.feed.publish()
    store.feed.publish()
    assert published == [list(store.feed.after(0, 100))]


def test_batch_on_a_draft_leaves_the_store_unchanged(store, run):
    run("SET a 0")
    store.draft(0).apply(join_commands(list(map(encoded, SETS))))
    assert run("GET a") == b"$1\r\n0\r\n"
