"""The rows of a snapshot can be read one by one, as `tf-raft export` does."""

import pytest

from tfraft.errors import CorruptState
from tfraft.store import codec
from tfraft.store.sessions import Sessions, machine_pieces
from tfraft.store.store import rows_in


@pytest.fixture
def snapshot(store):
    store.apply(codec.encode([b"SET", b"a", b"1", b"PXAT", b"5000"]))
    return b"".join(Sessions(store).snapshot())


def test_rows_follow_the_sessions(snapshot):
    assert list(rows_in(machine_pieces([snapshot]), {})) == [(b"a", b"1", 5000)]


def test_an_incomplete_snapshot_is_refused(snapshot):
    with pytest.raises(CorruptState):
        list(rows_in(machine_pieces([snapshot[:-1]]), {}))
