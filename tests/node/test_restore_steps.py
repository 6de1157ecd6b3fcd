"""While a large state is replaced in steps, the node still replies to its leader (§5.1)."""

from collections.abc import Iterable, Iterator

from tests.node.snapshotlab import ThreePieceMachine
from tests.node.test_install_snapshot import piece, snapshot_of
from tests.support.node_lab import Lab, ManualSnapshotStore
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, AppendEntriesReply
from tfraft.node.reporting.status import EventKind
from tfraft.store.envelope import CommandEnvelope


class StepwiseMachine(ThreePieceMachine):
    """A state machine that is restored in 20 steps, and records its calls in order."""

    def __init__(self) -> None:
        super().__init__()
        self.seen: list[str] = []

    def apply(self, command: bytes) -> bytes:
        self.seen.append("apply")
        return b"+OK\r\n"

    def restoring(self, pieces: Iterable[bytes]) -> Iterator[None]:
        for number in range(20):
            self.seen.append(f"step {number}")
            yield


def installing(machine: StepwiseMachine) -> tuple[Lab, ManualSnapshotStore]:
    """A server whose state machine has executed the first step of restoring the leader's snapshot up to index 10."""
    store = ManualSnapshotStore()
    lab = Lab(snapshots=store, machine=machine)
    lab.receive(piece(*snapshot_of(10), 0))
    lab.saved()
    store.writers[0].written()
    store.writers[0].finished()
    lab.loop.turn()
    assert machine.seen == ["step 0"]
    return lab, store


def test_a_node_that_restores_a_snapshot_answers_its_leader_and_applies_no_entries() -> None:
    machine = StepwiseMachine()
    lab, _ = installing(machine)
    entry = Entry(1, EntryKind.COMMAND, CommandEnvelope(1, b"").encode())
    lab.node.receive(AppendEntries(1, "b", 10, 1, Entries.of(entry), leader_commit=11))
    for _ in range(2):  # The save of the snapshot's base, then that of the entry.
        _, on_saved = lab.disk.saves.pop(0)
        on_saved(None)
        lab.loop.turn()
        lab.loop.turn()
    assert ("b@b:1", AppendEntriesReply(1, "a", True, match_index=11, prev_log_index=10)) in lab.take_sent()
    steps = [f"step {number}" for number in range(20)]
    assert machine.seen == steps[: len(machine.seen)]
    lab.loop.run()
    assert machine.seen == [*steps, "apply"]


def test_a_node_that_halts_stops_restoring_a_snapshot() -> None:
    machine = StepwiseMachine()
    lab, _ = installing(machine)
    lab.node.halt()
    lab.loop.run()
    assert machine.seen == ["step 0"]
    assert EventKind.STORAGE_FAILED not in [kind for kind, _ in lab.take_events()]
