"""Step 3, persistence: what a student's server must have saved before others may rely on it.

A server makes promises: a candidacy, a vote, acknowledged entries, and as a leader its own copy of what it commits.
After each new promise and each save, the student's `on_restart` builds a second server from the contents of the disk,
the *restarted copy*. This copy must keep all promises, and takes no part in the run. Real restarts alone would find a
missing save only if one happened at the right moment, and the harm would show far from the line that has caused it.

The check never looks for fields in the saved value, so students may save in any format. It also does not require a save
after every change: a term or an entry on which no other server relies yet may be lost.

`Persistence.check_call` finds the promises of a call, and `_check_disk` compares them with the restarted copy, and
chooses the line to blame. A `Call` is one finished call of a student's function; `call.wrote(name)` is the line in
which it last wrote that field, or called that method of `me`. The scenes and hints of the step are at the end.

Some scenes of steps 1 and 2 give the servers logs to begin with (`self.logs`). The student's code has never saved
those, so such runs have no random restarts, and their promises are not checked.
"""

import ast
import random
import re
from dataclasses import dataclass, field, replace
from typing import Any, ClassVar, Final

from tfraft.learn.course.server import FOLLOWER, LEADER, AppendEntries, Entry, Message, Server
from tfraft.learn.course.source import reads_attribute
from tfraft.learn.course.steps import election, log
from tfraft.learn.course.steps.election import Election
from tfraft.learn.course.steps.guarantees import describe_change
from tfraft.learn.course.steps.log import Replication
from tfraft.learn.course.steps.runs import CourseScene
from tfraft.learn.course.steps.world import EMPTY, Logs, Observer
from tfraft.learn.course.student import Call, Guarantee, Rule, Student
from tfraft.learn.course.student_api import Durable, Me

SAVES_TERM: Final = Rule(
    "A server saves its term before others rely on it. Otherwise it could vote twice, or follow an old leader.",
    "§3.8",
    Guarantee.ELECTION_SAFETY,
)
SAVES_VOTE: Final = Rule(
    "A server saves its vote before others rely on it. Otherwise it could vote twice in a term.",
    "§3.8",
    Guarantee.ELECTION_SAFETY,
)
SAVES_LOG: Final = Rule(
    "A server saves entries before others rely on them. Otherwise committed ones could be lost.",
    "§3.8",
    Guarantee.DURABILITY,
)
STARTS_AS_FOLLOWER: Final = Rule("A server that starts again is a follower.", "§3.4", Guarantee.ELECTION_SAFETY)
RESTORES_LOG: Final = Rule("A server starts again with a log that it has had.", "§3.8", Guarantee.LOG_MATCHING)
APPENDS_COMMAND: Final = Rule("A leader appends the command of a client to its log, once.", "§3.5", Guarantee.PROGRESS)
_SAVES: Final = {"current_term": SAVES_TERM, "voted_for": SAVES_VOTE, "log": SAVES_LOG}
"""For each field of `Server` that must survive a restart, the rule that its loss breaks."""


@dataclass(slots=True)
class _Promises:
    """The term and the entries of a server that others rely on.

    Votes are not here, but in `Persistence.votes`, which the checks of step 1 fill.
    `appended_by` is the last call that changed the log, and `saved_by` the last call that saved."""

    term: int = 0
    entries: list[Entry] = field(default_factory=list)
    logs: list[list[Entry]] = field(default_factory=lambda: [[]])
    """All logs that the server has had."""
    appended_by: Call | None = None
    saved_by: Call | None = None
    copy: tuple[Server, Call | None] | None = None
    """The last result of `_restarted_copy`."""


class Persistence(Election, Replication):
    """A cluster whose elections, logs and disks are the student's."""

    functions = (*Election.functions, *Replication.functions, "on_client_request", "on_restart")
    api: ClassVar[type[Me]] = Durable
    starts_empty = True

    def __init__(self, student: Student, logs: Logs = EMPTY, observer: Observer | None = None) -> None:
        super().__init__(student, logs, observer)
        self._promises = {name: _Promises() for name in self.servers}
        self._attributes_of_copy: dict[str, Any] = {}
        """The student's own attributes of `me` in a restarted copy. They are cleared for each new copy."""

    def restart(self, server_id: str) -> None:
        """Restart a server, which loses everything that was only in memory."""
        self.act("restart", server_id)

    def special_action(self, rng: random.Random) -> tuple[str, ...]:
        """A restart, unless the servers began with logs that the student's code has never saved."""
        return () if any(self.logs) else ("restart", rng.choice(list(self.servers)))

    def _restart(self, server_id: str) -> None:
        """The action "restart": replace the server by one that has only its disk, and check what on_restart did."""
        old = self.servers[server_id]
        server = replace(_empty(old, {}), disk=old.disk, state_at_save=old.state_at_save)
        self.servers[server_id] = server
        if old.disk is None:
            self.report_action("Restart", server, f"{server_id} stops, and starts again with nothing", "§3.8")
            return
        with self.calling("on_restart", server, self.student.read_back(old.disk, self.me(server))) as (call, _):
            text = f"{server_id} stops, and starts again in term {server.current_term} with {len(server.log)} entries"
            self.report_action("Restart", server, text, "§3.8")
            if server.role != FOLLOWER:
                facts = f"{server_id} starts again as a {server.role}"
                self.violates(call, STARTS_AS_FOLLOWER, facts, call.wrote("role"))
            # The start of any earlier log will do, because the latest changes need not have been saved.
            if all(server.log != had[: len(server.log)] for had in self._promises[server_id].logs):
                facts = f"{server_id}'s log {describe_change(old.log, server.log)}"
                self.violates(call, RESTORES_LOG, facts, call.wrote("log"))

    def on_client_request(self, server: Server, command: str) -> None:
        """Call the student's function, which appends the command."""
        with self.calling("on_client_request", server, command) as (call, before):
            self.report_write(server, command)
            count = sum(entry.command == command for entry in server.log[len(before.log) :])
            if count != 1:
                facts = f"{server.server_id} has appended {command!r} to its log {count} times"
                self.violates(call, APPENDS_COMMAND, facts, call.wrote("log"))

    # --- Promises ---

    def check_call(self, server: Server, before: Server, call: Call, message: Message | None) -> None:
        """Check the rules of the first two steps, and then that the disk has all that the server has promised."""
        super().check_call(server, before, call, message)
        if any(self.logs):  # The student's code has never saved the logs that the run began with.
            return
        name = server.server_id
        term = server.current_term
        promises = self._promises[server.server_id]
        if server.log[: len(promises.entries)] != promises.entries:  # A leader has replaced some.
            promises.entries = [old for old, new in zip(promises.entries, server.log, strict=False) if old == new]
        if server.log != before.log:
            promises.logs.append(server.log[:])
            promises.appended_by = call
        if server.disk is not before.disk:
            promises.saved_by = call
        # Find the promise of this call, if any: its text, the last entry that it covers, and the disk when it was made.
        promise = ""
        promised_index = 0
        disk = server.disk
        if call.function == "on_election_timeout" and self.me(server)._requests:
            promise = f"{name} asks for votes in term {term}"
            # The requests leave at me.request_votes(), so a save later in the same call comes too late.
            disk = server.disk_at_request
        elif call.function == "on_request_vote" and call.answer:
            promise = f"{name} votes for {server.voted_for} in term {term}"
        elif isinstance(message, AppendEntries) and call.answer:
            promised_index = message.prev_log_index + len(message.entries)
            acknowledged = f"entry {promised_index}" if promised_index else "a heartbeat"
            promise = f"{name} acknowledges {acknowledged} in term {term}"
        elif server.commit_index > before.commit_index and self._counts_itself(server):
            promise = f"{name} counts its own copy to commit entry {server.commit_index}"
            promised_index = server.commit_index
        is_new = False
        if promise:
            # A repeated acknowledgement needs no check. A promise without entries may be a new vote in a known term.
            is_new = term > promises.term or promised_index > len(promises.entries) or promised_index == 0
            promises.term = term
            promises.entries = max(promises.entries, server.log[:promised_index], key=len)
        if is_new and disk is not server.disk:  # The candidate has saved again after it asked for votes.
            self._check_disk(server, disk, promise, call)
        # Check each save, too: it replaces the whole disk, and may drop what was promised earlier.
        if is_new or server.disk is not before.disk:
            self._check_disk(server, server.disk, promise or f"{name} saves", call)

    def _counts_itself(self, server: Server) -> bool:
        """Whether this is a leader that needs its own copy for the majority at its commit index.

        Like a follower's copy, the leader's copy of an entry counts only when it is saved (§10.2.1)."""
        return server.role == LEADER and not server.is_majority(self.copies(server, server.commit_index) - 1)

    def _restarted_copy(self, server: Server, disk: Any) -> tuple[Server, Call | None]:
        """The server as it would be after a restart from this disk, and the call of on_restart."""
        promises = self._promises[server.server_id]
        # Reuse the last result if the disk is unchanged: most solutions save the same value after each heartbeat.
        # Other types are never reused, because the `==` of a student's class may ignore a change.
        if promises.copy is None or type(disk) not in (dict, list, tuple, str) or disk != promises.copy[0].disk:
            self._attributes_of_copy.clear()
            restarted = replace(_empty(server, self._attributes_of_copy), disk=disk)
            me = Durable(restarted)
            call = None if disk is None else self.student.call("on_restart", me, self.student.read_back(disk, me))
            promises.copy = restarted, call
        return promises.copy

    def _check_disk(self, server: Server, disk: Any, promise: str, call: Call) -> None:
        """Check that the server would keep its promises after a restart from this disk.

        `promise` begins the message of a violation, and `call` is the call that has promised or saved."""
        name = server.server_id
        promises = self._promises[server.server_id]
        restarted, restart = self._restarted_copy(server, disk)
        vote = self.votes.get((name, restarted.current_term))
        # A vote for itself or for the term's leader is accepted in place of the real one. Like that, it makes the
        # server refuse other candidates.
        if restarted.current_term < promises.term:
            lost = "current_term"
            state = f"in term {restarted.current_term}"
        elif vote and restarted.voted_for not in (vote, name, self.history.leaders.get(restarted.current_term, vote)):
            lost = "voted_for"
            state = f"with voted_for {restarted.voted_for}, not {vote}"
        elif restarted.log[: len(promises.entries)] != promises.entries:
            kept = sum(old == new for old, new in zip(promises.entries, restarted.log, strict=False))
            lost = "log"
            state = f"with {kept} of the {len(promises.entries)} entries that others rely on"
        else:
            return
        gets = "nothing was saved" if disk is None else f"on_restart() would get {_shown(disk)}"
        facts = f"{promise}; {gets}, and it would start again {state}"
        if disk is not server.disk:
            # The save comes after the request for votes.
            self.violates(call, _SAVES[lost], facts, call.wrote("request_votes"))
        elif restart is None or promises.saved_by is None or server.state_at_save[lost] != getattr(server, lost):
            # A save is missing after the change.
            changed_by = call
            if lost == "log" and promises.appended_by:
                changed_by = promises.appended_by
            self.violates(changed_by, _SAVES[lost], facts)
        elif not _saves_field(promises.saved_by, lost):
            # The save came in time, but has left out the field.
            self.violates(promises.saved_by, _SAVES[lost], facts, promises.saved_by.wrote("save"))
        else:
            # The field seems to be saved, so on_restart does not restore it.
            self.violates(restart, _SAVES[lost], facts, restart.wrote(lost))


def _empty(server: Server, own: dict[str, Any]) -> Server:
    """The server without anything that it had in memory."""
    return Server(server.server_id, server.servers, [], 0, own=own)


def _saves_field(call: Call, name: str) -> bool:
    """Whether the code that made the saved value has used this field.

    This is a guess from the source, and decides only which line is blamed. The field counts if the statement with
    me.save() reads it. If the value was made elsewhere, as in `me.save(state)`, any read during the call counts."""
    statements = call.outline.nodes[call.wrote("save") or 0]
    if any(reads_attribute(statement, name) for statement in statements):
        return True
    saved = (node.args for node in statements if isinstance(node, ast.Call) and reads_attribute(node.func, "save"))
    is_made_here = any(
        isinstance(value, ast.Dict | ast.Tuple | ast.List | ast.Attribute) for args in saved for value in args
    )
    return not is_made_here and call.tested(name) is not None


def _shown(disk: Any) -> str:
    """The start of a saved value for a message, with each entry shortened to its command."""
    return re.sub(r"Entry\(term=\d+, command=('[^']*'), servers=None\)", r"\1", repr(disk))[:70]


# --- The scenes that show typical mistakes, and the hints ---


def _election(world: Persistence) -> None:
    world.elect("s1")
    world.restart("s2")
    world.restart("s1")


def _a_voter_restarts(world: Persistence) -> None:
    """s3 knows the term before it votes: it has refused s2, whose log is behind."""
    world.elect("s1")
    world.write("s1", copied_to=["s3"])
    world.replicate("s1", "s3")
    world.elect("s2", "s3")
    world.timeout("s1")
    world.deliver_last("s1", "s3")
    world.restart("s3")
    world.deliver_all()


def _entries_are_replaced(world: Persistence) -> None:
    """One entry of s1 is replaced, in a term that s1 has already saved. Then two entries of s2 are replaced by one."""
    world.elect("s1")
    for leader, follower, writes in (("s1", "s2", 1), ("s2", "s3", 2)):
        world.write(leader, times=writes)
        world.timeout(follower)
        world.elect(follower, *(name for name in ("s3", "s4", "s5") if name != follower))
        world.lose_all()
        world.replicate(follower, leader, times=4, max_entries=0)
        world.write(follower, copied_to=[leader])
        world.restart(leader)


def _entries(world: Persistence) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.write("s1")
    world.replicate("s1", "s2")


def _heartbeat_of_a_new_term(world: Persistence) -> None:
    """s3 learns of the term from the leader, not from a candidate."""
    world.elect("s1", "s2")
    world.send("s1", "s3", 0)
    world.deliver_last("s1", "s3")


def _entries_then_votes(world: Persistence) -> None:
    """A vote that is saved must not replace the log on the disk."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3")
    world.elect("s2")


def _restarts(world: Persistence) -> None:
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")
    for server in ("s1", "s2", "s3"):
        world.restart(server)
    world.elect("s2")
    world.write("s2")
    world.replicate("s2", "s1")


def _restarts_twice(world: Persistence) -> None:
    """The disk must stay complete after a restart, and uncommitted entries must stay uncommitted."""
    world.elect("s1")
    world.write("s1", copied_to=["s2", "s2"])
    world.write("s1")
    for _ in range(2):
        world.restart("s1")
        world.restart("s2")
        world.elect("s3")


def _with_entries(scene: CourseScene) -> CourseScene:
    """The scene in a cluster whose servers have an entry that is committed, and one that is not.

    A scene that begins with logs of its own is left as it is."""

    def play(world: Persistence) -> None:
        world.elect("s1")
        world.write("s1")
        world.catch_up("s1", *world.servers["s1"].others)
        world.write("s1")
        for follower in world.servers["s1"].others:
            world.send("s1", follower)
            world.deliver("s1", follower)
        world.lose_all()
        world.restart("s1")
        scene.play(world)

    return scene if any(scene.logs) else replace(scene, play=play)


SCENES: Final = (
    CourseScene("servers stop during an election", _election),
    CourseScene("servers stop when they have new entries", _entries),
    CourseScene("a server stops after the first heartbeat of a term", _heartbeat_of_a_new_term),
    CourseScene("a server votes when it has entries, and stops", _entries_then_votes),
    CourseScene("a server votes in a term that it knew, and stops", _a_voter_restarts),
    CourseScene("a server stops after its entries were replaced", _entries_are_replaced, ((),) * 5),
    CourseScene("all servers stop, and start again", _restarts),
    CourseScene("servers stop twice", _restarts_twice),
    CourseScene("the scenes of step 1, with a disk", _election, also=tuple(map(_with_entries, election.SCENES))),
    CourseScene("the scenes of step 2, with a disk", _entries, also=log.SCENES),
)
HINTS: Final = (
    "Three things must survive: the current term, the vote in it, and the log (Figure 3.1, “persistent state”). The "
    "rest can be found out again.",
    "Write one function that saves all three, for example as a dict, and call it wherever it is needed. me.save() "
    "replaces what was saved before, so saving the vote alone would lose the log.",
    "Ask of each message what others will do because of it. A vote, a request for votes, and a success promise "
    "something. Save before they leave: before `return True`, and before me.request_votes().",
    "The leader counts itself when it counts copies of an entry. So it has to save a client's command as well.",
    "on_restart gets what you saved last. It sets me.current_term, me.voted_for and me.log from it.",
)
