"""Fingerprints are equal for equal states, whatever their history, and are computed while commands continue."""

from collections import deque
from collections.abc import Iterator

import pytest
from hypothesis import example, given

from tests.properties.test_store_model import HISTORY
from tests.store.conftest import Run
from tests.store.session_lab import Appender, apply, register
from tfraft.store import Store, codec
from tfraft.store.envelope import CommandEnvelope
from tfraft.store.sessions import Sessions
from tfraft.store.snapshots.fingerprint import MEMBERS_AT_ONCE, Fingerprint
from tfraft.store.snapshots.snapshot import in_order
from tfraft.store.snapshots.snapshot_pieces import SnapshotGivenUp
from tfraft.store.types import moments


def fingerprint_of(store: Store) -> str:
    fingerprint = Fingerprint()
    deque(store.fingerprint(fingerprint), maxlen=0)
    return str(fingerprint)


def store_after(history: list[list[bytes]]) -> Store:
    store = Store()
    for command in history:
        store.apply(codec.encode(command))
    return store


def data_and_changes(store):
    """Unlike `Store.digest`, this does not show which key was changed when."""
    database = store._shared.database_0
    return {key: (in_order(value), database.deadline_of(key)) for key, value in database.items()}, database.changes


SET_A, SET_B = [b"SET", b"a", b"1"], [b"SET", b"b", b"1"]


@given(HISTORY, HISTORY)
@example([SET_A, SET_B], [SET_B, SET_A])
def test_fingerprints_are_equal_exactly_if_the_data_and_the_numbers_of_changes_are(history, other):
    one, two = store_after(history), store_after(other)
    assert (fingerprint_of(one) == fingerprint_of(two)) == (data_and_changes(one) == data_and_changes(two))


@given(HISTORY)
def test_a_state_restored_from_a_snapshot_has_the_fingerprint_of_the_original(
    history: list[list[bytes]],
) -> None:
    store, copy = store_after(history), Store()
    copy.restore(store.snapshot())
    assert fingerprint_of(copy) == fingerprint_of(store)


@pytest.mark.parametrize("large", [moments.LARGE, 1])
def test_a_fingerprint_covers_the_state_at_its_first_step(
    store: Store, run: Run, large: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    """This includes a large set, which is not copied: only its changes are recorded."""
    monkeypatch.setattr(moments, "LARGE", large)
    for number in range(MEMBERS_AT_ONCE):
        run(f"SADD set {number}")
        run(f"SET key{number} {number}")
    before = fingerprint_of(store)
    fingerprint = Fingerprint()
    steps = store.fingerprint(fingerprint)
    next(steps)
    run("SADD set more")
    run("SREM set 7")
    run("SET key8 other")
    deque(steps, maxlen=0)
    assert str(fingerprint) == before != fingerprint_of(store)


def test_a_large_value_is_hashed_in_steps(store: Store, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    run(f"SET key {'x' * 1000}")
    expected = fingerprint_of(store)
    monkeypatch.setattr("tfraft.store.snapshots.fingerprint.BYTES_AT_ONCE", 100)
    fingerprint = Fingerprint()
    assert len(list(store.fingerprint(fingerprint))) == 11
    assert str(fingerprint) == expected


def test_the_fingerprint_includes_log_time_and_the_number_of_changes(store: Store, run: Run) -> None:
    """Random choices depend on both, and deadlines on log time, even if all keys are equal."""
    prints = [fingerprint_of(store)]
    store.advance(7)
    prints.append(fingerprint_of(store))
    run("SET key value")
    run("DEL key")
    prints.append(fingerprint_of(store))
    assert len(set(prints)) == 3


def test_a_snapshot_cancels_a_fingerprint_in_progress(store: Store, run: Run) -> None:
    for number in range(2 * MEMBERS_AT_ONCE):
        run(f"SET {number} x")
    digest = store.digest()
    steps = store.fingerprint(Fingerprint())
    next(steps)
    pieces = store.snapshot()
    first = next(pieces)
    with pytest.raises(SnapshotGivenUp):
        next(steps)
    with pytest.raises(SnapshotGivenUp):
        next(store.fingerprint(Fingerprint()))
    copy = Store()
    copy.restore([first, *pieces])
    assert copy.digest() == digest
    assert fingerprint_of(store)


def end_of(steps: Iterator[None]) -> object:
    """Run all steps of a fingerprint, and return its result."""
    while True:
        try:
            next(steps)
        except StopIteration as end:
            return end.value


def test_the_fingerprint_includes_sessions() -> None:
    """§6.3: a server that has lost one would execute a request twice."""
    one, two, three = (Sessions(Store()) for _ in range(3))
    register(one, 5, time_ms=10)
    register(two, 5, time_ms=10)
    register(three, 6, time_ms=10)
    assert end_of(one.fingerprint()) == end_of(two.fingerprint()) != end_of(three.fingerprint())
    pieces = one.snapshot()
    next(pieces)
    assert end_of(one.fingerprint()) is None, "a snapshot is in progress"


class Compared(Appender):
    """A state machine with a fingerprint but without log time."""

    def fingerprint(self, fingerprint: Fingerprint) -> Iterator[None]:
        """Add all commands in one step."""
        fingerprint.add(self.applied)
        yield


def test_the_fingerprint_includes_all_data_of_sessions_that_affects_later_requests() -> None:
    """§6.3: which request is executed again, what its response is, and which session ends next."""
    histories = [
        [CommandEnvelope(30, b"a"), CommandEnvelope(30, b"a")],
        [CommandEnvelope(31, b"a"), CommandEnvelope(30, b"a")],
        [CommandEnvelope(30, b"a", 5, 1), CommandEnvelope(30, b"a", 5, 2)],
        [CommandEnvelope(30, b"a", 5, 2), CommandEnvelope(30, b"a", 5, 1)],
        [CommandEnvelope(30, b"a", 5, 1), CommandEnvelope(30, b"a", 5, 3)],
        [CommandEnvelope(30, b"a", 5, 1), CommandEnvelope(30, b"a", 5, 2, 1)],
        [CommandEnvelope(30, b"a", 5, 1), CommandEnvelope(31, b"a", 5, 2)],
        [CommandEnvelope(30, b"a", 6, 1), CommandEnvelope(30, b"a", 6, 2)],
    ]
    prints = set()
    for history in histories:
        sessions = Sessions(Compared())
        for client_id in (5, 6):
            register(sessions, client_id, time_ms=10)
        for command in history:
            sessions.apply(command.encode())
        prints.add(end_of(sessions.fingerprint()))
    assert len(prints) == len(histories)


def test_the_fingerprint_includes_the_order_in_which_sessions_were_used() -> None:
    """§6.3: otherwise one server would end a different session than the others."""
    prints = set()
    for order in ((5, 6), (6, 5)):
        sessions = Sessions(Compared())
        for client_id in order:
            register(sessions, client_id)
        prints.add(end_of(sessions.fingerprint()))
    assert len(prints) == 2


def test_a_fingerprint_covers_the_sessions_at_its_first_step() -> None:
    """Servers compared at one index have each applied a different number of later commands."""
    sessions = Sessions(Compared())
    for client_id in (5, 6):
        register(sessions, client_id)
    before = end_of(sessions.fingerprint())
    steps = sessions.fingerprint()
    next(steps)
    apply(sessions, b"a", 5, 1)
    register(sessions, 7)
    assert end_of(steps) == before != end_of(sessions.fingerprint())


def test_sessions_have_no_fingerprint_if_their_state_machine_has_none(sessions: Sessions) -> None:
    with pytest.raises(StopIteration) as end:
        next(sessions.fingerprint())
    assert end.value.value is None
