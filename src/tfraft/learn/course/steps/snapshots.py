"""Step 4, snapshots: how a student's servers compact their logs, and install the snapshot of a leader.

The file has the step's rules, the cluster that checks them, the scenes and the hints. The package `course` defines
scene, and `guarantees.py` has `violates` and `suspects`.
"""

import random
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import product
from typing import ClassVar, Final

from tfraft.learn.course.server import (
    FOLLOWER,
    LEADER,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    Message,
    Server,
    Snapshot,
)
from tfraft.learn.course.steps.guarantees import CheckedWorld, harm
from tfraft.learn.course.steps.runs import CourseScene
from tfraft.learn.course.steps.world import Sent
from tfraft.learn.course.student import Call, Guarantee, Rule
from tfraft.learn.course.student_api import Compactor, Me, Received

SAVES_FIRST: Final = Rule("Entries may be discarded only if a saved snapshot has them.", "§5.1", Guarantee.DURABILITY)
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
    "When the log is long, a server saves a snapshot and discards the entries that it covers.",
    "§5.1",
    Guarantee.PROGRESS,
)
KEEPS_LATER: Final = Rule(
    "Entries after the last one of a snapshot stay in the log: others rely on them.", "§5.1", Guarantee.DURABILITY
)
SENDS_IF_NEEDED: Final = Rule(
    "A leader sends its snapshot when it has discarded the next entry that a follower needs, and otherwise entries.",
    "§5.1",
    Guarantee.PROGRESS,
)
NEVER_BACK: Final = Rule(
    "A snapshot that arrives late must not take the state back.", "§5.1", Guarantee.STATE_MACHINE_SAFETY
)
REPLACES_STATE: Final = Rule(
    "me.state is the state after the entry at me.commit_index. A newer snapshot replaces both.",
    "§5.1",
    Guarantee.STATE_MACHINE_SAFETY,
)
INSTALLS: Final = Rule(
    "A follower that acknowledges a snapshot has all that it covers, and its log goes on from there.",
    "§5.1",
    Guarantee.DURABILITY,
)
DELETES_CONFLICTS: Final = Rule(
    "If the log has another entry in the place of the snapshot's last one, the whole log is deleted.",
    "§5.1",
    Guarantee.LOG_MATCHING,
)
LONG_LOG: Final = 20
"""The number of committed entries at which a server must compact its log. It may do so earlier."""


class Snapshots(CheckedWorld):
    """A cluster whose snapshots are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("take_snapshot", "needs_snapshot", "on_install_snapshot")
    api: ClassVar[type[Me]] = Compactor

    def snapshot(self, server_id: str) -> None:
        """Let a server take a snapshot."""
        self.act("snapshot", server_id)

    def special_action(self, rng: random.Random) -> tuple[str, ...]:
        """A snapshot."""
        return "snapshot", rng.choice(list(self.servers))

    def finish(self, *groups: str) -> None:
        """Make the leader's log long while a follower is away, take snapshots, and then run the liveness checks."""
        leader = max(self.servers.values(), key=lambda server: (server.current_term, server.role == LEADER))
        self.act("writes", leader.server_id)
        followers = leader.others[: len(self.servers) // 2]
        self.catch_up(leader.server_id, *followers, followers[0])
        self.snapshot(leader.server_id)
        self.snapshot(followers[0])
        super().finish(*reversed(groups))

    def _writes(self, server_id: str) -> None:
        server = self.servers[server_id]
        if server.role == LEADER:
            first = server.last_index + 1
            server.log += [Entry(server.current_term, f"x={index}") for index in range(first, first + LONG_LOG)]
            self.report_action("ClientRequest", server, f"clients send {LONG_LOG} commands to {server_id}", "§3.5")

    def _snapshot(self, server_id: str) -> None:
        server = self.servers[server_id]
        if server.commit_index <= server.base_index:
            return
        text = f"{server_id} takes a snapshot; {server.commit_index} of its {server.last_index} entries are committed"
        if server.role != LEADER:
            server.next_index = {}
        with self.calling("take_snapshot", server) as (call, before):
            self.report_action("Snapshot", server, text, "§5.1")
        # A leader may keep what a follower still needs.
        discardable_index = min([server.commit_index, *(index - 1 for index in server.next_index.values())])
        has_discarded = server.base_index != before.base_index
        if not has_discarded and discardable_index - before.base_index >= LONG_LOG:
            facts = f"{server_id} has {len(server.log)} entries in its log, and has discarded none"
            self.violates(call, DISCARDS, facts, call.wrote("log") or call.decided())
            raise harm(DISCARDS, f"the log of {server_id} grows until its disk is full")

    def _send(self, leader_id: str, target: str, max_entries: str) -> None:
        leader = self.servers[leader_id]
        if leader.role != LEADER or target == leader_id:
            return
        with self.calling("needs_snapshot", leader, target) as (call, _):
            next_index = leader.next_index[target]
            snapshot = leader.snapshot
        is_needed = next_index <= leader.base_index
        if call.answer != is_needed:
            facts = (
                f"{target} needs entry {next_index}, {leader_id} has discarded those up to {leader.base_index}, and "
            )
            record = self.violates if is_needed else self.suspects
            record(call, SENDS_IF_NEEDED, f"{facts}needs_snapshot() returns {call.result}", call.decided())
        if call.answer and snapshot is not None:
            self.post(leader, target, leader.snapshot_request(snapshot))
        elif not is_needed:
            super()._send(leader_id, target, max_entries)

    def _send_snapshot(self, leader_id: str, target: str, last_index: str) -> None:
        """Send a correct snapshot up to `last_index`, whether or not the student's code has taken one."""
        leader = self.servers[leader_id]
        index = int(last_index)
        if leader.role == LEADER and index <= leader.commit_index:
            term = self.history.committed[index].term
            self.post(leader, target, InstallSnapshot(leader.current_term, leader_id, index, term, _state_at(index)))

    def _receive(self, sent: Sent) -> None:
        server = self.servers[sent.target]
        request = sent.message
        if not isinstance(request, InstallSnapshot):
            before = server.commit_index
            super()._receive(sent)
            for index in range(before + 1, server.commit_index + 1):
                _apply(server.state, index)
            return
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
        """Call the student's function, and check that the server has what it acknowledges."""
        name = server.server_id
        index = request.last_index
        received = replace(request, state=dict(request.state))
        with self.calling("on_install_snapshot", server, Received(received), message=request) as (call, before):
            text = f"{name}, which has committed {before.commit_index} entries, gets a snapshot up to entry {index}"
            self.report_action("HandleInstallSnapshotRequest", server, text, "§5.1", sent)
            if server.commit_index < before.commit_index:
                facts = (
                    f"{name} had committed entry {before.commit_index}, and goes back to entry {server.commit_index}"
                )
                self.violates(call, NEVER_BACK, facts, call.compared("snapshot_index", "commit_index"))
            if server.snapshot is not None and server.snapshot.last_index == server.base_index:
                server.base_term = server.snapshot.last_term
            if server.base_index < index and server.term_at(index) != request.last_term:
                facts = f"{name} acknowledges the snapshot, but its log neither has entry {index} nor begins after it"
                self.violates(call, INSTALLS, facts, None if call.assigned else call.decided())

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """Ignore entries that the snapshot covers."""
        return super().store_entries(server, request.after_snapshot(server.base_index, server.base_term), sent)

    # --- Rules ---

    def observe(self, server: Server) -> None:
        """Also raises Broken if the state is not the result of the committed entries."""
        name = server.server_id
        index = server.commit_index
        if server.state != _state_at(index):
            has = f"{name} has the state {server.state!r:.60}, where {index} entries give {_state_at(index)}"
            raise harm(REPLACES_STATE, f"clients read wrong data: {has}")
        saved = server.snapshot.last_index if server.snapshot else 0
        if server.base_index > saved:
            raise harm(
                SAVES_FIRST,
                f"entry {saved + 1} is neither in the log of {name} nor in its snapshot: a restart loses it",
            )
        if server.snapshot is not None and server.snapshot.state != _state_at(saved):
            wrong = f"{server.snapshot.state!r:.60} instead of {_state_at(saved)}"
            raise harm(STATE_FITS, f"{name} after a restart, and each server that gets its snapshot, has {wrong}")
        super().observe(server)

    def check_call(self, server: Server, before: Server, call: Call, message: Message | None) -> None:
        """Check the snapshot, the state and the log, whichever function has changed them."""
        name = server.server_id
        snapshot = server.snapshot
        if snapshot is not None and snapshot is not before.snapshot:
            self._check_snapshot(server, snapshot, call)
        saved = 0 if snapshot is None else snapshot.last_index
        if server.base_index > saved:
            facts = f"{name} has discarded {server.base_index} entries, and has saved a snapshot of {saved}"
            line = call.wrote("log" if server.base_index > before.base_index else "save_snapshot")
            self.violates(call, SAVES_FIRST, facts, line if snapshot is not before.snapshot else None)
        if server.state != _state_at(server.commit_index) or server.base_index > server.commit_index:
            facts = f"{name} has the state {server.state!r:.60} and commit_index {server.commit_index}"
            facts += f", and its log begins with entry {server.base_index + 1}"
            is_state_right = server.state == _state_at(max(before.commit_index, server.base_index))
            wrong_field = "commit_index" if is_state_right else "state"
            self.violates(call, REPLACES_STATE, facts, call.wrote(wrong_field))
        if server.log != before.log:
            self._check_later_entries(server, before, call, message)
        super().check_call(server, before, call, message)

    def _check_snapshot(self, server: Server, snapshot: Snapshot, call: Call) -> None:
        index = snapshot.last_index
        line = call.wrote("save_snapshot")
        ends = f"{server.server_id}'s snapshot ends with entry {index}"
        entry = self.history.committed.get(index)
        if entry is None and index:
            self.violates(
                call, ONLY_COMMITTED, f"{ends}, which is not committed", call.tested("last_log_index") or line
            )
        elif entry is not None and snapshot.last_term != entry.term:
            self.violates(
                call, KNOWS_LAST_TERM, f"{ends} of term {entry.term}, and records term {snapshot.last_term}", line
            )
        elif snapshot.state != _state_at(index):
            self.violates(call, STATE_FITS, f"{ends}, x={index}, and has the state {snapshot.state!r:.60}", line)

    def _check_later_entries(self, server: Server, before: Server, call: Call, message: Message | None) -> None:
        """The entries after the snapshot stay, unless the snapshot shows that they are of an old leader."""
        name = server.server_id
        if isinstance(message, InstallSnapshot) and message.last_index > before.base_index:
            entry = before.entry_at(message.last_index)
            if entry is None or entry.term != message.last_term:
                if server.base_index >= message.last_index and server.log:
                    facts = f"{name} had another entry {message.last_index} than the snapshot, and keeps later ones"
                    self.violates(
                        call, DELETES_CONFLICTS, facts, call.tested("delete_from") or call.skipped("delete_from")
                    )
                return
        if server.last_index < before.last_index:
            facts = f"{name}'s log ended with entry {before.last_index}, and ends with entry {server.last_index} now"
            line = call.tested("delete_from")
            self.violates(call, KEEPS_LATER, facts, call.outline.condition_of(line) or line)


def _apply(state: dict[str, str], index: int) -> None:
    """Entry 3 is the command x=3. Odd entries also set the key `odd`, and even ones delete it."""
    state["x"] = str(index)
    if state.pop("odd", None) is None:
        state["odd"] = "yes"


def _state_at(index: int) -> dict[str, str]:
    """The state after the entries up to this index."""
    if index == 0:
        return {}
    if index % 2 == 1:
        return {"x": str(index), "odd": "yes"}
    return {"x": str(index)}


# --- The scenes that show typical mistakes, and the hints ---


def _all_committed(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1", times=2)
    world.replicate("s1", "s2", 2)
    world.snapshot("s2")
    world.snapshot("s1")
    world.write("s1")
    world.replicate("s1", "s2")


def _some_committed(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    for _ in range(2):
        world.write("s1")
        world.snapshot("s1")
        world.act("writes", "s1")
        world.replicate("s1", "s2", max_entries=5)


def _a_slow_follower(world: Snapshots) -> None:
    world.elect("s1")
    world.write("s1", times=2)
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


def _a_snapshot_after_entries(world: Snapshots) -> None:
    """The snapshot arrives again when s3 has committed later entries, but has no newer snapshot."""
    world.elect("s1")
    world.write("s1", copied_to=["s2"])
    world.send("s1", "s3")
    world.snapshot("s1")
    world.send("s1", "s3")
    world.deliver("s1", "s3")
    world.deliver("s3", "s1")
    for _ in range(3):
        world.write("s1", copied_to=["s3"])
    for _ in range(2):
        world.copy("s1", "s3")
    world.snapshot("s3")
    world.copy("s1", "s3")


def _more_than_the_snapshot(world: Snapshots) -> None:
    """s3 has acknowledged three entries, but the reply is slow, and the leader sends a snapshot of two, twice."""
    world.elect("s1")
    world.write("s1", times=3)
    world.send("s1", "s3")
    world.deliver("s1", "s3")
    world.send("s1", "s2", 2)
    world.deliver_among(("s1", "s2"))
    world.snapshot("s1")
    world.send("s1", "s3")
    world.deliver_twice("s1", "s3")
    world.deliver_all()


def _as_much_as_the_snapshot(world: Snapshots) -> None:
    """Each snapshot has one entry more than s3 has committed. The first time, s3 has that entry."""
    world.elect("s1")
    world.write("s1")
    world.send("s1", "s3")
    world.deliver("s1", "s3")
    world.lose_all()
    for _ in range(3):
        world.catch_up("s1", "s2")
        world.snapshot("s1")
        world.replicate("s1", "s3")
        world.write("s1")


def _other_entries(world: Snapshots) -> None:
    world.elect("s1", "s2")
    world.write("s1", copied_to=["s2"])
    world.snapshot("s1")
    world.write("s1", copied_to=["s2"])
    world.lose_all()
    world.replicate("s1", "s3")


def _a_follower_leads(world: Snapshots) -> None:
    """The last entry of each snapshot has an older term than the last entry of the log."""
    _a_slow_follower(world)
    world.catch_up("s1", "s2")
    world.elect("s3", "s2")
    world.write("s3")
    world.snapshot("s3")
    world.send("s3", "s2")
    world.deliver_last("s3", "s2")
    world.snapshot("s2")


def _all_snapshots() -> Iterator[CourseScene]:
    """For many logs of s3, send each snapshot of the leader, and then all older ones.

    In half of the runs, s3 has first committed the entries that match the leader's."""
    leader = (1, 2, 2, 4)

    def play(committed: int, index: int, world: Snapshots) -> None:
        world.elect("s1", "s2")
        world.write("s1", copied_to=["s2"])
        world.act("send_from", "s1", "s3", "0", str(committed + 1))
        world.deliver_last("s1", "s3")
        for _ in range(2):  # The second time, s3 has later entries, and the last one is not committed.
            for last_index in range(index, 0, -1):
                world.act("send_snapshot", "s1", "s3", str(last_index))
                world.deliver_last("s1", "s3")
            world.write("s1")
            world.act("send_from", "s1", "s3", "9", str(index + 1))
            world.deliver_last("s1", "s3")

    for terms in ("1", "111111", "133", "1222", "122222", "12333", "1224", "122444"):
        log = tuple(map(int, terms))
        matching = sum(ours == theirs for ours, theirs in zip(leader, log, strict=False))
        for committed, index in product((0, matching), range(1, 6)):
            yield CourseScene("", partial(play, committed, index), (leader, leader, log), checks_progress=False)


SCENES: Final = (
    CourseScene("servers take snapshots of all that they have", _all_committed),
    CourseScene("a leader takes a snapshot, and its last entry is not committed", _some_committed),
    CourseScene("a follower needs entries that are discarded", _a_slow_follower),
    CourseScene("a snapshot arrives after a newer one", _a_late_snapshot),
    CourseScene("a snapshot arrives after newer entries", _a_snapshot_after_entries),
    CourseScene("a follower has entries after the snapshot", _more_than_the_snapshot),
    CourseScene("a snapshot has only one new entry", _as_much_as_the_snapshot),
    CourseScene("a follower has entries of an old leader", _other_entries, ((1, 2), (1, 2), (1, 1, 1, 1))),
    CourseScene(
        "logs and snapshots differ in many ways", _other_entries, ((1, 2), (1, 2), (1,)), tuple(_all_snapshots())
    ),
    CourseScene("a server with a snapshot becomes the leader", _a_follower_leads),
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
