"""Step 4, snapshots: how a student's servers compact their logs, and install the snapshot of a leader."""

import random
from typing import ClassVar, Final

from tfraft.course.runs import CourseScene
from tfraft.course.server import (
    FOLLOWER,
    LEADER,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    Server,
    Snapshot,
)
from tfraft.course.student import Call, Guarantee, Rule
from tfraft.course.student_api import Compactor, Received
from tfraft.course.world import CourseWorld, Sent
from tfraft.record import record

SAVES_FIRST: Final = Rule(
    "Entries may be discarded only if a snapshot has them. take_snapshot() saves one.", "§5.1", Guarantee.DURABILITY
)
ONLY_COMMITTED: Final = Rule(
    "A snapshot ends at the latest with the last committed entry. Later ones may still be replaced.",
    "§5.1",
    Guarantee.STATE_MACHINE_SAFETY,
)
KNOWS_LAST_TERM: Final = Rule(
    "A snapshot records the term of its last entry, with which the next AppendEntries is compared.",
    "§5.1",
    Guarantee.LOG_MATCHING,
)
STATE_FITS: Final = Rule("A snapshot has the state after its last entry.", "§5.1", Guarantee.STATE_MACHINE_SAFETY)
DISCARDS: Final = Rule(
    "The entries that a snapshot covers are discarded, and the log begins after them.", "§5.1", Guarantee.PROGRESS
)
KEEPS_LATER: Final = Rule(
    "Entries after the last one of a snapshot stay in the log: others rely on them.", "§5.1", Guarantee.DURABILITY
)
CHANGES_NOTHING_ELSE: Final = Rule(
    "Taking a snapshot changes neither the state nor the commit index.", "§5.1", Guarantee.STATE_MACHINE_SAFETY
)
SENDS_IF_NEEDED: Final = Rule(
    "A leader sends its snapshot if, and only if, it has discarded the next entry that a follower needs.",
    "§5.1",
    Guarantee.PROGRESS,
)
NEVER_BACK: Final = Rule(
    "A snapshot that arrives late must not take the state back.", "§5.1", Guarantee.STATE_MACHINE_SAFETY
)
REPLACES_STATE: Final = Rule(
    "A newer snapshot replaces the state, and all its entries are committed.", "§5.1", Guarantee.STATE_MACHINE_SAFETY
)
SAVES_INSTALLED: Final = Rule(
    "A snapshot of the leader is saved with its last index and term, like an own one.", "§5.1", Guarantee.DURABILITY
)
DELETES_CONFLICTS: Final = Rule(
    "If the log has another entry in the place of the snapshot's last one, the whole log is deleted.",
    "§5.1",
    Guarantee.LOG_MATCHING,
)


@record
class _Before:
    """The state of a server before a call."""

    log: dict[int, Entry]
    commit_index: int
    state: dict[str, str]
    base_index: int
    last_index: int


class Snapshots(CourseWorld):
    """A cluster whose snapshots are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("take_snapshot", "needs_snapshot", "on_install_snapshot")

    def snapshot(self, server_id: str) -> None:
        """Let a server take a snapshot."""
        self.act("snapshot", server_id)

    def random_action(self, rng: random.Random) -> tuple[str, ...]:
        """A random action, which is sometimes a snapshot."""
        return ("snapshot", rng.choice(list(self.servers))) if rng.random() < 0.08 else super().random_action(rng)

    def _snapshot(self, server_id: str) -> None:
        server = self.servers[server_id]
        if server.commit_index == server.base_index:
            return
        before = _before(server)
        call = self.student.call("take_snapshot", Compactor(server))
        text = f"{server_id} takes a snapshot; its log had {before.last_index} entries, {server.commit_index} committed"
        self.report_action("Snapshot", server, text, "§5.1")
        _check_snapshot(server, before, call)

    def _send(self, leader_id: str, target: str, most: str) -> None:
        leader = self.servers[leader_id]
        if leader.role != LEADER:
            return
        call = self.student.call("needs_snapshot", Compactor(leader), target)
        following = leader.next_index[target]
        if call.result is not (following <= leader.base_index):
            facts = f"{target} needs entry {following}, {leader_id} has discarded those up to {leader.base_index}"
            raise call.breaks(SENDS_IF_NEEDED, f"{facts}, and needs_snapshot() has returned {call.result!r:.60}")
        if leader.snapshot is None or not call.result:
            super()._send(leader_id, target, most)
            return
        last = leader.snapshot
        message = InstallSnapshot(leader.current_term, leader_id, last.last_index, last.last_term, last.state)
        self.post(leader, target, message)

    def _receive(self, sent: Sent) -> None:
        if not isinstance(sent.message, InstallSnapshot):
            super()._receive(sent)
            return
        server, request = self.servers[sent.target], sent.message
        self.adopt_term(server, request.term)
        is_current = request.term == server.current_term
        if is_current:
            server.role = FOLLOWER
            self.on_install_snapshot(server, request, sent)
        match_index = request.last_index if is_current else 0
        self.post(
            server, sent.source, AppendEntriesReply(server.current_term, server.server_id, is_current, match_index)
        )

    def on_install_snapshot(self, server: Server, request: InstallSnapshot, sent: Sent) -> None:
        """Call the student's function, and check the state and the log."""
        before = _before(server)
        call = self.student.call("on_install_snapshot", Compactor(server), Received(request))
        text = f"{server.server_id} gets {request.leader_id}'s snapshot up to entry {request.last_index}"
        self.report_action("HandleInstallSnapshotRequest", server, text, "§5.1", sent)
        if request.last_index <= before.commit_index:
            _check_old_snapshot(server, before, request, call)
        else:
            _check_new_snapshot(server, before, request, call)

    # --- The log of the course, which begins after the snapshot ---

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """Ignore entries that the snapshot covers, and apply what is committed."""
        covered = max(0, server.base_index - request.prev_log_index)
        if covered:
            entries = request.entries[covered:]
            request = AppendEntries(
                request.term, request.leader_id, server.base_index, server.base_term, entries, request.leader_commit
            )
        success = super().store_entries(server, request, sent)
        server.state = _state_at(server.commit_index)
        return success

    def process_reply(self, server: Server, reply: AppendEntriesReply, sent: Sent) -> None:
        """Apply what is committed."""
        super().process_reply(server, reply, sent)
        server.state = _state_at(server.commit_index)


def _before(server: Server) -> _Before:
    log = dict(enumerate(server.log, server.base_index + 1))
    return _Before(log, server.commit_index, dict(server.state), server.base_index, server.last_index)


def _state_at(index: int) -> dict[str, str]:
    """Entry 3 is the command x=3."""
    return {"x": str(index)} if index else {}


def _check_snapshot(server: Server, before: _Before, call: Call) -> None:
    name, snapshot = server.server_id, server.snapshot
    if snapshot is None or snapshot.last_index == before.base_index:
        raise call.breaks(SAVES_FIRST, f"{name} has not called me.save_snapshot() for new entries")
    index = snapshot.last_index
    if index > before.commit_index:
        facts = f"{name}'s snapshot ends with entry {index}, and entry {before.commit_index} is the last committed one"
        raise call.breaks(ONLY_COMMITTED, facts, "save_snapshot")
    term = before.log[index].term if index in before.log else None
    if snapshot.last_term != term:
        facts = f"{name}'s snapshot ends with entry {index} of term {term}, and records term {snapshot.last_term!r:.20}"
        raise call.breaks(KNOWS_LAST_TERM, facts, "save_snapshot")
    if snapshot.state != _state_at(index):
        facts = f"{name}'s snapshot ends with entry {index}, x={index}, and has the state {snapshot.state!r:.60}"
        raise call.breaks(STATE_FITS, facts, "save_snapshot")
    if (server.commit_index, server.state) != (before.commit_index, before.state):
        raise call.breaks(
            CHANGES_NOTHING_ELSE, f"{name} has another state or commit index now", "state", "commit_index"
        )
    _check_rest(server, before, index, call)


def _check_rest(server: Server, before: _Before, index: int, call: Call) -> None:
    """The log begins after the snapshot, and has the entries that it had there."""
    name = server.server_id
    if server.base_index < index:
        facts = f"{name}'s snapshot has entry {index}, and its log still begins with entry {server.base_index + 1}"
        raise call.breaks(DISCARDS, facts, "log")
    if server.base_index > index or server.last_index != max(index, before.last_index):
        facts = f"{name}'s snapshot ends with entry {index}; its log had entry {before.last_index}, and ends at "
        raise call.breaks(KEEPS_LATER, f"{facts}{server.last_index} now", "log")


def _check_old_snapshot(server: Server, before: _Before, request: InstallSnapshot, call: Call) -> None:
    name = server.server_id
    facts = f"{name} had committed entry {before.commit_index}, got a snapshot up to entry {request.last_index}"
    if server.commit_index != before.commit_index or server.state != before.state:
        now = f"and has the state {server.state!r:.60} and commit_index {server.commit_index}"
        raise call.breaks(NEVER_BACK, f"{facts}, {now}", "state", "commit_index")
    if server.snapshot is not None and server.snapshot.last_index < server.base_index:
        raise call.breaks(NEVER_BACK, f"{facts}, and has saved it over a newer one", "save_snapshot")
    if server.last_index != before.last_index or server.base_index > max(before.base_index, request.last_index):
        raise call.breaks(KEEPS_LATER, f"{facts}, and has lost entries after that", "log")


def _check_new_snapshot(server: Server, before: _Before, request: InstallSnapshot, call: Call) -> None:
    name, index = server.server_id, request.last_index
    facts = f"{name} got a snapshot up to entry {index}"
    if server.commit_index != index or server.state != request.state:
        now = f"and has the state {server.state!r:.60} and commit_index {server.commit_index}"
        raise call.breaks(REPLACES_STATE, f"{facts}, {now}", "state", "commit_index")
    if server.snapshot != Snapshot(index, request.last_term, request.state):
        raise call.breaks(
            SAVES_INSTALLED, f"{facts} of term {request.last_term}, and has not saved that", "save_snapshot"
        )
    if index in before.log and before.log[index].term == request.last_term:
        _check_rest(server, before, index, call)
    elif server.last_index != index:
        facts += f" of term {request.last_term}, had another entry there, and still has {len(server.log)} entries"
        raise call.breaks(DELETES_CONFLICTS, facts, "log")
    elif server.base_index != index:
        raise call.breaks(DISCARDS, f"{facts}, and its log begins with entry {server.base_index + 1}", "log")
    server.base_term = request.last_term


# --- The scenes that show typical mistakes, and the hints ---


def _all_committed(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.write("s1")
    world.replicate("s1", "s2", 2)
    world.snapshot("s2")
    world.snapshot("s1")
    world.write("s1")
    world.replicate("s1", "s2")


def _some_committed(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.write("s1")
    world.snapshot("s1")


def _a_slow_follower(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.snapshot("s1")
    world.replicate("s1", "s3")
    world.write("s1")
    world.replicate("s1", "s3")


def _a_late_snapshot(world: Snapshots) -> None:
    """The first snapshot arrives after the second one."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.snapshot("s1")
    world.send("s1", "s3")
    world.write("s1")
    world.send("s1", "s2")
    world.deliver("s1", "s2")
    world.deliver("s2", "s1")
    world.snapshot("s1")
    world.send("s1", "s3")
    world.deliver_last("s1", "s3")
    world.deliver("s1", "s3")


def _more_than_the_snapshot(world: Snapshots) -> None:
    """s3 has confirmed three entries, but the leader has not received the reply, and sends a snapshot of two."""
    world.elect("s1")
    for _ in range(3):
        world.write("s1")
    world.send("s1", "s3")
    world.deliver("s1", "s3")
    world.lose_all()
    world.send("s1", "s2", 2)
    world.deliver_all()
    world.snapshot("s1")
    world.replicate("s1", "s3")


def _other_entries(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.snapshot("s1")
    world.replicate("s1", "s3")


SCENES: Final = (
    CourseScene("servers take snapshots of all that they have", _all_committed),
    CourseScene("a leader takes a snapshot, and its last entry is not committed", _some_committed),
    CourseScene("a follower needs entries that are discarded", _a_slow_follower),
    CourseScene("a snapshot arrives after a newer one", _a_late_snapshot),
    CourseScene("a follower has entries after the snapshot", _more_than_the_snapshot),
    CourseScene("a follower has entries of an old leader", _other_entries, ((1, 2), (1, 2), (1, 1, 1, 1))),
)
HINTS: Final = (
    "take_snapshot has three parts: find the last entry that the state contains, save the snapshot, and only then "
    "discard the entries up to there.",
    "me.state contains the entries up to me.commit_index, not up to me.last_log_index. me.term_at() has the term.",
    "A leader can send entry n only if its log still has it. It has discarded all entries up to me.snapshot_index.",
    "on_install_snapshot first asks whether the snapshot is news: if you have committed its last entry already, it "
    "changes nothing.",
    "A snapshot may end in the middle of your log. If your entry at request.last_index has the term request.last_term, "
    "what follows it is still good. Otherwise none of your entries is: delete them from me.snapshot_index + 1 on.",
)
