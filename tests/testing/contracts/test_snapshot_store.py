"""The contract of SnapshotStore, for each of our adapters. To test a new adapter, add it to ADAPTERS."""

from collections.abc import Callable
from functools import cache, partial
from pathlib import Path

import pytest

from tfraft import FileSnapshotStore, MemoryDisk, MemorySnapshotStore
from tfraft.testing.contracts import SnapshotStoreContract
from tfraft.testing.contracts.snapshot_store import NewStore, base_at, finish, found, made, run, snapshot_of

ADAPTERS: dict[str, Callable[[Path], NewStore]] = {
    "memory": lambda path: partial(MemorySnapshotStore, MemoryDisk()),
    "files": lambda path: partial(FileSnapshotStore, path),
    "files with a name": lambda path: partial(FileSnapshotStore, path, "n1"),
}


class TestOurs(SnapshotStoreContract):
    @pytest.fixture(params=ADAPTERS, autouse=True)
    def adapter(self, request):
        self.on_disk = cache(ADAPTERS[request.param])

    def create(self, directory):
        return self.on_disk(directory)()

    def test_a_snapshot_that_was_passed_over_can_be_followed_by_an_earlier_one(self, new_store):
        run(new_store, lambda store: made(store, 9, b"later"))
        store = new_store()
        assert store.stored() == [base_at(9)]
        store.pass_over(base_at(9))
        assert (store.stored(), store.load()) == ([], None)
        store.close()
        run(new_store, lambda store: made(store, 7, b"earlier"))
        assert found(new_store) == (snapshot_of(7, b"earlier"), b"earlier")

    def test_the_refusal_of_a_snapshot_names_its_index_and_size(self, new_store):
        _, refused = run(new_store, lambda store: finish(store.create(base_at(7)), snapshot_of(7, b"data")))
        assert str(refused).startswith("the received snapshot of index 7 has 0 bytes and checksum ")
