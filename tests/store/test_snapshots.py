"""Snapshots of the store: its state at one index, in pieces, while commands continue (ch. 5)."""

from collections.abc import Callable, Iterator

import msgspec
import pytest

from tests.support.systems import takes_long
from tfraft.errors import CorruptState, ForeignData, TfRaftError
from tfraft.store import Store, codec
from tfraft.store.snapshots.snapshot import rows_of
from tfraft.store.snapshots.snapshot_pieces import PIECE_BYTES, SnapshotGivenUp, StreamReader, write_stream
from tfraft.store.state.database import Database
from tfraft.store.types import moments
from tfraft.store.types.values import HashValue, SetValue

Run = Callable[[str], bytes]


@pytest.fixture(params=[moments.LARGE, 1], ids=["copied", "changes recorded"])
def _size(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Run the test with small hashes and sets, which are copied, and with large ones, whose changes are recorded."""
    monkeypatch.setattr(moments, "LARGE", request.param)


def restored(*pieces: bytes) -> Store:
    """A store with other data before it is restored."""
    store = Store()
    store.apply(codec.encode([b"SET", b"old", b"gone"]))
    store.restore(pieces)
    return store


@pytest.fixture
def filled(store: Store, run: Run) -> Store:
    """A store with keys of each type."""
    run("SET string ''")
    run("HSET hash b 1 a 2")
    run("SSET set z y x")
    run("SET other v")
    run("EXPIRE other 100")
    return store


def test_a_restored_store_equals_the_original(filled: Store) -> None:
    copy = restored(*filled.snapshot())
    assert copy.digest() == filled.digest()
    assert b"".join(copy.snapshot()) == b"".join(filled.snapshot())


def test_an_empty_store_has_a_snapshot(store: Store) -> None:
    assert restored(*store.snapshot()).digest() == store.digest()


def test_a_snapshot_keeps_the_insertion_order_of_fields_and_members(filled: Store) -> None:
    """Commands that depend on the order must behave the same on a server that started from a snapshot."""
    reader = StreamReader(filled.snapshot())
    reader.header(b"tf-raft store", 3, msgspec.msgpack.Decoder())
    decoder = msgspec.msgpack.Decoder(list[tuple[bytes, msgspec.Raw, int | None]] | int)
    rows: dict[bytes, object] = {key: content for key, content, _ in reader.rows(decoder)}
    reader.end()
    assert list(rows) == list(filled._shared.database_0.keys())
    assert rows[b"hash"] == msgspec.Raw(msgspec.msgpack.encode({b"b": b"1", b"a": b"2"}))
    assert rows[b"set"] == msgspec.Raw(msgspec.msgpack.encode([b"z", b"y", b"x"]))


CHANGES = [
    "SET string new",
    "SET new v",
    "SET hash 'no hash'",
    "DEL string",
    "DEL hash set other",
    "HSET hash a new",
    "HSET hash c 3",
    "HSET new f v",
    "HDEL hash a",
    "HDEL hash a b",
    "SSET set w",
    "SSET new m",
    "SDEL set z",
    "SDEL set x y z",
    "RENAME hash moved",
    "COPY set copied",
    "EXPIRE hash 10",
    "EXPIRE string 10",
    "PERSIST other",
    "FLUSHALL",
]


@takes_long
@pytest.mark.usefixtures("_size")
@pytest.mark.parametrize("change", CHANGES)
def test_a_snapshot_contains_the_state_at_its_first_piece(filled: Store, run: Run, change: str) -> None:
    """§5.1: the snapshot contains none of the commands that are applied while it is written."""
    digest = filled.digest()
    pieces = filled.snapshot()
    first = next(pieces)
    run(change)
    run("HSET hash once more")
    run("DEL hash set")
    run("SSET hash once more")
    assert restored(first, *pieces).digest() == digest


@takes_long
@pytest.mark.usefixtures("_size")
@pytest.mark.parametrize("change", CHANGES)
def test_changes_during_a_snapshot_stay_in_the_store(filled: Store, run: Run, change: str) -> None:
    other = restored(*filled.snapshot())
    pieces = filled.snapshot()
    next(pieces)
    other.apply(codec.encode([word.strip("'").encode() for word in change.split(maxsplit=change.count(" "))]))
    filled.apply(codec.encode([word.strip("'").encode() for word in change.split(maxsplit=change.count(" "))]))
    assert filled.digest() == other.digest()
    assert list(pieces)
    assert filled.digest() == other.digest()


@pytest.mark.usefixtures("_size")
@pytest.mark.parametrize("name", ["RENAME", "RENAMENX", "COPY"])
def test_a_snapshot_contains_renamed_and_copied_values_as_they_were(filled: Store, run: Run, name: str) -> None:
    digest = filled.digest()
    pieces = filled.snapshot()
    first = next(pieces)
    for line in (f"{name} hash moved:hash", "HSET moved:hash a new", f"{name} set moved:set", "SSET moved:set new"):
        run(line)
    assert restored(first, *pieces).digest() == digest


def test_a_snapshot_does_not_begin_before_its_first_piece_is_requested(filled: Store, run: Run) -> None:
    pieces = filled.snapshot()
    run("SET string new")
    assert restored(*pieces).digest() == filled.digest()


def test_a_query_during_a_snapshot_returns_the_current_state(filled: Store, run: Run) -> None:
    pieces = filled.snapshot()
    next(pieces)
    run("HSET hash a new")
    assert filled.query(codec.encode([b"HGET", b"hash", b"a"])) == b"$3\r\nnew\r\n"
    assert filled.query(codec.encode([b"DBSIZE"])) == b":4\r\n"
    assert filled.query(codec.encode([b"KEYS", b"*"])).startswith(b"*4\r\n")


def test_a_second_snapshot_cancels_the_first(filled: Store, run: Run) -> None:
    """Only one state is preserved at a time, so the first snapshot would contain later changes."""
    first = filled.snapshot()
    next(first)
    run("HSET hash a between")
    digest, second = filled.digest(), filled.snapshot()
    pieces = [next(second)]
    run("HSET hash a after")
    with pytest.raises(SnapshotGivenUp, match="another snapshot has been started"):
        next(first)
    run("HSET hash b after")
    assert restored(*pieces, *second).digest() == digest


def test_a_store_that_is_restored_during_a_snapshot_does_not_change_the_snapshot(filled: Store, run: Run) -> None:
    digest, pieces = filled.digest(), filled.snapshot()
    first = next(pieces)
    filled.restore(Store().snapshot())
    run("HSET hash a new")
    assert restored(first, *pieces).digest() == digest


def test_a_snapshot_can_be_closed_and_started_again(filled: Store, run: Run) -> None:
    pieces = filled.snapshot()
    next(pieces)
    run("HSET hash a new")
    pieces.close()
    run("HSET hash b new")
    assert restored(*filled.snapshot()).digest() == filled.digest()


def test_the_memory_of_an_abandoned_snapshot_is_freed_in_steps(
    store: Store, run: Run, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tfraft.store.state.buckets.FREED_AT_ONCE", 10)
    for number in range(100):
        run(f"SET {number} before")
    freed: list[Iterator[None]] = []
    store.free_in_steps(freed.append)
    pieces = store.snapshot()
    next(pieces)
    for number in range(100):
        run(f"SET {number} after")
    pieces.close()
    assert len(list(freed[0])) == 10


def test_flushing_large_values_in_steps_does_not_change_a_snapshot(store, run, monkeypatch):
    monkeypatch.setattr("tfraft.store.state.buckets.FREED_AT_ONCE", 2)
    for line in ("RPUSH list a b c", "ZADD zset 1 a 2 b 3 c", "SET string a"):
        run(line)
    before = store.digest()
    freed = []
    store.free_in_steps(freed.append)
    pieces = store.snapshot()
    first = next(pieces)
    run("FLUSHALL")
    assert list(freed[0])
    assert restored(first, *pieces).digest() == before


@pytest.fixture
def large(store: Store) -> Store:
    """A store whose hash and set fill several pieces each."""
    for number in range(3000):
        store.apply(codec.encode([b"SET", b"string:%d" % number, bytes(100)]))
        store.apply(codec.encode([b"HSET", b"hash", b"field:%d" % number, bytes(100)]))
        store.apply(codec.encode([b"SSET", b"set", b"member:%d" % number + bytes(100)]))
    return store


@takes_long
def test_the_pieces_of_a_snapshot_have_a_bounded_size_even_for_a_large_value(large: Store) -> None:
    pieces = list(large.snapshot())
    assert len(pieces) > 12
    assert max(map(len, pieces)) < 2 * PIECE_BYTES
    assert restored(*pieces).digest() == large.digest()
    assert b"".join(restored(*pieces).snapshot()) == b"".join(pieces)


@pytest.mark.ci
def test_a_snapshot_of_a_large_value_does_not_contain_changes_between_its_pieces(large: Store) -> None:
    """The test covers a first change after each piece."""
    for begin in range(len(list(large.snapshot()))):
        digest, pieces = large.digest(), []
        for number, piece in enumerate(large.snapshot()):
            pieces.append(piece)
            if number >= begin:
                large.apply(codec.encode([b"HSET", b"hash", b"new:%d:%d" % (begin, number), b"v"]))
                large.apply(codec.encode([b"SSET", b"set", b"new:%d:%d" % (begin, number)]))
        assert restored(*pieces).digest() == digest


def database_of_each_type() -> Database:
    database = Database()
    database.put(b"string", b"v")
    database.put(b"hash", HashValue({b"f": b"v"}))
    database.put(b"set", SetValue({b"m": None}))
    return database


@pytest.mark.parametrize("key", [b"hash", b"set"])
def test_a_value_is_copied_before_a_change_once_for_each_snapshot(key: bytes) -> None:
    """Otherwise every write to a large hash would copy it."""
    database = database_of_each_type()
    stored = database.get(key)
    assert database.for_change(key) is stored
    frozen = database.freeze()
    assert database.get(key) is stored
    copy = database.for_change(key)
    assert copy == stored
    assert type(copy) is type(stored)
    assert copy is not stored
    assert database.for_change(key) is copy
    database.freeze()
    assert database.for_change(key) is not copy
    database.thaw(frozen)
    assert database.is_frozen(frozen) is False
    assert database.for_change(key) is not copy


def test_a_value_is_not_copied_after_the_snapshot_has_written_it() -> None:
    database = database_of_each_type()
    stored = database.get(b"hash")
    assert len(list(rows_of(database.freeze()))) == 3
    assert database.for_change(b"hash") is stored


@pytest.mark.parametrize("given_up", [True, False])
def test_a_value_is_not_copied_after_the_snapshot_is_complete_or_closed(filled: Store, given_up: bool) -> None:
    database = filled._shared.database_0
    stored = database.get(b"hash")
    pieces = filled.snapshot()
    next(pieces)
    if given_up:
        pieces.close()
        assert database.for_change(b"hash") is stored
    else:
        assert list(pieces)
        assert database.for_change(b"hash") is stored


def test_a_missing_key_cannot_be_changed_or_removed_during_a_snapshot() -> None:
    database = database_of_each_type()
    database.freeze()
    assert database.for_change(b"nothing") is None
    assert database.remove(b"nothing") is False
    assert len(database) == 3


def stream(*rows: object, kind: bytes = b"tf-raft store", version: int = 3, head: object = (0, {})) -> bytes:
    return b"".join(write_stream(kind, version, head, ((1, row) for row in rows)))


EMPTY_STREAM = stream()
NUMBER = msgspec.msgpack.Decoder(int)
ROW_FRAME = 8 + len(msgspec.msgpack.encode([]))


@pytest.mark.parametrize(
    ("snapshot", "error", "text"),
    [
        (b"", CorruptState, "truncated: expected 8 more bytes, found 0"),
        (EMPTY_STREAM[:-1], CorruptState, "truncated"),
        (EMPTY_STREAM + b"\0", CorruptState, "bytes after its end"),
        (stream() + stream(), CorruptState, "bytes after its end"),
        (EMPTY_STREAM[:10] + b"\xff" + EMPTY_STREAM[11:], CorruptState, "checksum"),
        (stream(*[(b"%d" % n, bytes(PIECE_BYTES), None) for n in range(3)])[:-9], CorruptState, "truncated"),
        (stream((b"k", 1, None)), CorruptState, "damaged: Expected"),
        (stream((b"k", b"v")), CorruptState, "damaged: Expected"),
        (stream((b"k", b"v", -0.5)), CorruptState, "damaged: Expected"),
        (stream(head=0), CorruptState, "damaged: Expected"),
        (stream(head=(0, {b"place": 1})), CorruptState, "damaged: Expected"),
        (stream((b"k", b"v", None), (b"h", {}, None)), CorruptState, "no members, or members of two types, in b'h'"),
        (stream((b"k", b"v", None), (b"s", [], None)), CorruptState, "no members, or members of two types, in b's'"),
        (
            stream((b"k", {b"f": b"v"}, None), (b"k", [b"m"], None)),
            CorruptState,
            "no members, or members of two types, in b'k'",
        ),
        (
            stream((b"k", b"v", None), (b"k", [b"m"], None)),
            CorruptState,
            "no members, or members of two types, in b'k'",
        ),
        (stream(version=2), ForeignData, "in version 4, found b'tf-raft store' in version 2"),
        (stream(version=5), ForeignData, "in version 4, found b'tf-raft store' in version 5"),
        (stream(kind=b"other"), ForeignData, "found b'other'"),
    ],
)
def test_a_damaged_or_foreign_snapshot_is_refused_and_nothing_changes(
    filled: Store, snapshot: bytes, error: type[TfRaftError], text: str
) -> None:
    digest = filled.digest()
    with pytest.raises(error, match=text):
        filled.restore([snapshot])
    assert filled.digest() == digest


def test_a_missing_piece_is_detected() -> None:
    """The checksums of the other pieces are still correct."""
    rows = [(PIECE_BYTES, (b"%d" % number, bytes(PIECE_BYTES), None)) for number in range(3)]
    header, *parts = write_stream(b"tf-raft store", 3, (0, {}), rows)
    with pytest.raises(CorruptState, match="expected 3 rows, found 2"):
        Store().restore([header, *parts[1:]])


def test_a_header_with_a_value_of_the_wrong_type_is_corrupt() -> None:
    body = msgspec.msgpack.encode((b"kind", 1, b"no number"))
    [piece, *_] = write_stream(b"kind", 1, b"no number", [])
    assert body in piece
    with pytest.raises(CorruptState, match="Expected `int`"):
        StreamReader([piece]).header(b"kind", 1, NUMBER)


def test_a_stream_reader_requests_only_the_pieces_that_it_needs() -> None:
    """Thus only one or two pieces of a snapshot are in memory, whatever its size."""
    given = 0

    def counted(pieces: Iterator[bytes]) -> Iterator[bytes]:
        nonlocal given
        for piece in pieces:
            given += 1
            yield piece

    reader = StreamReader(counted(write_stream(b"kind", 1, 5, ((PIECE_BYTES, number) for number in range(100)))))
    assert (reader.header(b"kind", 1, NUMBER), given) == (5, 1)
    rows = reader.rows(msgspec.msgpack.Decoder(list[int] | int))
    assert [(next(rows), given) for _ in range(3)] == [(0, 2), (1, 3), (2, 4)]


def test_rows_are_not_read_before_their_piece_is_requested() -> None:
    """Thus each bucket is only preserved until it is written."""
    taken = []

    def rows() -> Iterator[tuple[int, int]]:
        for number in range(100):
            taken.append(number)
            yield PIECE_BYTES // 2, number

    pieces = write_stream(b"kind", 1, 0, rows())
    next(pieces)
    assert taken == []
    next(pieces)
    assert taken == [0, 1]
