"""The contract of the port SnapshotStore: the tests that every adapter for snapshots must pass.

The base of a snapshot is the index and term of its last entry, with the configuration at that index.
"""

import asyncio
import threading
from collections.abc import Awaitable, Callable
from contextlib import closing
from functools import partial
from pathlib import Path

import pytest

from tfraft.adapters.checksum import crc32c
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.errors import CorruptSnapshot, StorageFailed, TfRaftError
from tfraft.ports import SnapshotStore, SnapshotWriter
from tfraft.testing.contracts.damage import each_damage
from tfraft.testing.recorder import answer_of

NewStore = Callable[[], SnapshotStore]
"""Creates a store for the next run of the same server, on the same disk."""

PIECES = [b"sessions", b"", b"x" * 100_000, bytes(range(256)) * 300]
DATA = b"".join(PIECES)
VOTERS = Configuration.of({"n1": "h:1", "n2": "h:2"}, ["n3"], removed=["n0"])


def base_at(index: int, term: int = 2) -> Base:
    return Base(index, term, VOTERS, index // 2)


def snapshot_of(index: int, data: bytes) -> Snapshot:
    return Snapshot(base_at(index), len(data), crc32c(data))


async def write(writer: SnapshotWriter, *pieces: bytes) -> None:
    for piece in pieces:
        assert await answer_of(partial(writer.write, piece)) is None


async def finish(writer: SnapshotWriter, expected: Snapshot | None = None) -> Snapshot | TfRaftError:
    return await answer_of(partial(writer.finish, expected))


async def made(store: SnapshotStore, index: int, *pieces: bytes) -> Snapshot:
    """Write and finish a snapshot that consists of these pieces, and return it."""
    writer = store.create(base_at(index))
    await write(writer, *pieces)
    snapshot = await finish(writer)
    assert isinstance(snapshot, Snapshot)
    return snapshot


async def read(store: SnapshotStore, snapshot: Snapshot, offset: int, size: int) -> bytes | None:
    return await answer_of(partial(store.read, snapshot, offset, size))


def run[T](new_store: NewStore, use: Callable[[SnapshotStore], Awaitable[T]]) -> tuple[Snapshot | None, T]:
    """Simulate one run of a server: load a new store, call `use`, and close the store.

    Returns the snapshot that was loaded, and the result of `use`."""

    async def one_run() -> tuple[Snapshot | None, T]:
        with closing(new_store()) as store:
            return store.load(), await use(store)

    return asyncio.run(one_run())


async def all_of(store: SnapshotStore, snapshot: Snapshot) -> bytes:
    """The data of `snapshot` in one piece."""
    return b"".join(store.pieces(snapshot))


def found(new_store: NewStore) -> tuple[Snapshot | None, bytes]:
    """The latest snapshot and its bytes, loaded in a separate run."""

    async def do_nothing(store: SnapshotStore) -> None:
        pass

    latest, _ = run(new_store, do_nothing)
    if latest is None:
        return None, b""
    _, data = run(new_store, lambda store: all_of(store, latest))
    return latest, data


class SnapshotStoreContract:
    """The tests of a `SnapshotStore`. A subclass defines `create_snapshots`, or `create`."""

    def create(self, directory: Path) -> SnapshotStore:
        """A new store that has not loaded yet. Each call with the same `directory` is a restart of one server."""
        raise NotImplementedError(f"{type(self).__name__} needs a method create(self, directory)")

    def create_snapshots(self, directory: Path) -> SnapshotStore:
        """The same, for a class whose `create` makes the state manager."""
        return self.create(directory)

    @pytest.fixture
    def new_store(self, tmp_path: Path) -> NewStore:
        return partial(self.create_snapshots, tmp_path)

    def test_a_new_store_has_no_snapshot(self, new_store: NewStore) -> None:
        assert found(new_store) == (None, b"")

    def test_base_size_and_checksum_of_a_snapshot_survive_a_restart(self, new_store: NewStore) -> None:
        """§5.1: the base contains the last index and term, and the configuration as of that index."""
        _, written = run(new_store, lambda store: made(store, 7, *PIECES))
        assert written == snapshot_of(7, DATA)
        assert found(new_store) == (snapshot_of(7, DATA), DATA)

    def test_a_damaged_snapshot_is_neither_missing_nor_read(self, new_store: NewStore, tmp_path: Path) -> None:
        """`load` or `pieces` must raise CorruptSnapshot, unless the snapshot is still complete."""
        run(new_store, lambda store: made(store, 7, *PIECES))
        for damage in each_damage(tmp_path):
            try:
                loaded = found(new_store)
            except Exception:  # With any error, the snapshot is not used.
                continue
            if loaded != (snapshot_of(7, DATA), DATA):
                pytest.fail(f"with {damage}, the snapshot is missing or wrong. The store must raise CorruptSnapshot.")

    def test_a_snapshot_can_be_empty(self, new_store: NewStore) -> None:
        run(new_store, lambda store: made(store, 7))
        assert found(new_store) == (snapshot_of(7, b""), b"")

    def test_all_fields_of_a_base_survive_a_restart(self, new_store: NewStore) -> None:
        base = Base(2**63, 2**64 - 1, Configuration.of({"ñ": 'a"b'}, {"x": ""}, {"y": "z"}, ["gone"]), 2**62)

        async def make(store: SnapshotStore) -> Snapshot | TfRaftError:
            return await finish(store.create(base))

        run(new_store, make)
        assert found(new_store)[0] == Snapshot(base, 0, 0)

    def test_any_part_of_a_snapshot_can_be_read(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> None:
            latest = await made(store, 7, *PIECES)
            for offset, size in [(0, 10), (5, 100_000), (len(DATA) - 3, 3), (0, len(DATA)), (17, 0)]:
                assert await read(store, latest, offset, size) == DATA[offset : offset + size]
            assert await read(store, latest, len(DATA) - 3, 100) == DATA[-3:]
            assert await read(store, latest, len(DATA), 100) == b""

        run(new_store, use)

    def test_an_outdated_snapshot_cannot_be_read(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> None:
            assert await read(store, snapshot_of(7, DATA), 0, 10) is None
            older = await made(store, 7, *PIECES)
            await made(store, 8, b"newer")
            assert await read(store, older, 0, 10) is None
            assert await read(store, snapshot_of(8, b"other"), 0, 10) is None
            with pytest.raises(CorruptSnapshot):
                list(store.pieces(older))

        run(new_store, use)

    def test_the_pieces_of_the_latest_snapshot_are_complete(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> bytes:
            return await all_of(store, await made(store, 7, *PIECES * 20))

        assert run(new_store, use)[1] == DATA * 20

    def test_an_unfinished_snapshot_does_not_replace_the_latest(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> None:
            latest = await made(store, 7, b"old")
            writer = store.create(base_at(9))
            await write(writer, *PIECES)
            assert await read(store, latest, 0, 3) == b"old"

        run(new_store, use)
        assert found(new_store) == (snapshot_of(7, b"old"), b"old")

    def test_a_snapshot_replaces_the_previous_one(self, new_store: NewStore) -> None:
        for index in (7, 8, 8, 20):
            run(new_store, lambda store, index=index: made(store, index, b"%d" % index))  # type: ignore[misc]
            assert found(new_store) == (snapshot_of(index, b"%d" % index), b"%d" % index)

    def test_a_snapshot_older_than_the_latest_is_discarded(self, new_store: NewStore) -> None:
        """The latest snapshot never becomes an older one."""

        async def use(store: SnapshotStore) -> Snapshot:
            await made(store, 20, b"latest")
            return await made(store, 19, b"older")

        assert run(new_store, use)[1] == snapshot_of(20, b"latest")
        assert found(new_store) == (snapshot_of(20, b"latest"), b"latest")

    def test_a_local_snapshot_and_one_of_a_leader_can_be_written_concurrently(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> list[Snapshot | TfRaftError]:
            local = store.create(base_at(9))
            from_leader = store.create(base_at(9))
            await write(local, b"a")
            await write(from_leader, b"x")
            await write(local, b"b")
            return [await finish(from_leader), await finish(local)]

        assert run(new_store, use)[1] == [snapshot_of(9, b"x"), snapshot_of(9, b"ab")]
        assert found(new_store) == (snapshot_of(9, b"ab"), b"ab")

    def test_a_snapshot_with_the_expected_checksum_is_installed(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> Snapshot | TfRaftError:
            writer = store.create(base_at(7))
            await write(writer, *PIECES)
            return await finish(writer, snapshot_of(7, DATA))

        assert run(new_store, use)[1] == snapshot_of(7, DATA)

    @pytest.mark.parametrize(
        "other", [snapshot_of(7, DATA + b"!"), snapshot_of(7, b"?" + DATA[1:]), Snapshot(base_at(7), len(DATA) + 1, 0)]
    )
    def test_a_snapshot_with_another_size_or_checksum_is_refused(self, new_store: NewStore, other: Snapshot) -> None:
        async def use(store: SnapshotStore) -> Snapshot | TfRaftError:
            await made(store, 5, b"latest")
            writer = store.create(base_at(7))
            await write(writer, *PIECES)
            return await finish(writer, other)

        _, refused = run(new_store, use)
        assert isinstance(refused, CorruptSnapshot)
        assert found(new_store) == (snapshot_of(5, b"latest"), b"latest")

    def test_an_aborted_snapshot_does_not_replace_the_latest_and_accepts_no_more_data(
        self, new_store: NewStore
    ) -> None:
        async def use(store: SnapshotStore) -> list[object]:
            await made(store, 5, b"latest")
            writer = store.create(base_at(7))
            await write(writer, *PIECES)
            writer.abort()
            writer.abort()
            return [await answer_of(partial(writer.write, b"more")), await finish(writer)]

        _, answers = run(new_store, use)
        assert all(isinstance(answer, StorageFailed) for answer in answers)
        assert found(new_store) == (snapshot_of(5, b"latest"), b"latest")

    def test_abort_after_finish_has_no_effect(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> bytes | None:
            writer = store.create(base_at(7))
            await write(writer, DATA)
            snapshot = await finish(writer)
            writer.abort()
            assert isinstance(snapshot, Snapshot)
            return await read(store, snapshot, 0, len(DATA))

        assert run(new_store, use)[1] == DATA
        assert found(new_store) == (snapshot_of(7, DATA), DATA)

    def test_callbacks_are_called_once_and_on_the_event_loop(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> None:
            calls: asyncio.Queue[tuple[int, object]] = asyncio.Queue()

            def on_answer(answer: object) -> None:
                calls.put_nowait((threading.get_ident(), answer))

            writer = store.create(base_at(7))
            operations: list[Callable[[], None]] = [
                lambda: writer.write(DATA, on_answer),
                lambda: writer.finish(None, on_answer),
                lambda: store.read(snapshot_of(7, DATA), 0, 1, on_answer),
            ]
            for operation, answer in zip(operations, [None, snapshot_of(7, DATA), DATA[:1]], strict=True):
                operation()
                assert await asyncio.wait_for(calls.get(), 60) == (threading.get_ident(), answer)
            store.close()
            # A second call would happen now.
            await asyncio.sleep(0)
            assert calls.empty()

        run(new_store, use)

    def test_a_closed_store_refuses_all_operations_and_keeps_its_snapshot(self, new_store: NewStore) -> None:
        async def use(store: SnapshotStore) -> None:
            latest = await made(store, 7, DATA)
            unfinished = store.create(base_at(8))
            await write(unfinished, b"begun")
            store.close()
            store.close()
            assert isinstance(await answer_of(partial(unfinished.write, b"more")), StorageFailed)
            assert isinstance(await finish(unfinished), StorageFailed)
            assert isinstance(await finish(store.create(base_at(9))), StorageFailed)
            assert await read(store, latest, 0, 1) is None
            unfinished.abort()

        run(new_store, use)
        assert found(new_store) == (snapshot_of(7, DATA), DATA)
