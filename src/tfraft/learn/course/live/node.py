"""A node of a live cluster that runs the real store, with the student's functions as its Raft.

The file of step 3 continues the files of steps 1 and 2, so its functions replace theirs. All these functions assume a
log that begins with entry 1, so `server.log` always begins there. An entry that a snapshot covers is replaced by a
placeholder without a command. `StudentNode.view` gives the log without these placeholders.
"""

import json
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace
from pathlib import Path
from time import process_time
from typing import Any, Final

from tfraft.errors import PackageMissing
from tfraft.learn.course.server import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    InstallSnapshot,
    Message,
    RequestVote,
    RequestVoteReply,
    Server,
)
from tfraft.learn.course.steps.membership import USES_LATEST
from tfraft.learn.course.steps.order import STEPS
from tfraft.learn.course.steps.persistence import APPENDS_COMMAND
from tfraft.learn.course.steps.snapshots import SAVES_FIRST, SENDS_IF_NEEDED
from tfraft.learn.course.steps.world import Sent
from tfraft.learn.course.student import Broken, Call, Student
from tfraft.learn.course.student_api import Compactor, Durable, Me, MembershipMe, Received
from tfraft.store import codec, replies
from tfraft.store.store import Store
from tfraft.support.record import record

FILES: Final = tuple(STEPS)
"""The steps whose functions a node runs."""
FIXED_CLUSTER: Final = Path(__file__).parents[1] / "files" / "fixed_cluster.py"
"""Default functions for a student who has not written the steps about snapshots and membership."""
COMPACTED_AFTER: Final = 20
"""The number of committed entries in the log at which a server takes a snapshot. Small, so that students see one."""
_MAX_ENTRIES: Final = 100
"""Maximum number of entries in a message."""
_CONFIGURATION_PREFIX: Final = "servers "


class Functions:
    """The student's functions, from the files of some steps. Raises Broken if one cannot be loaded."""

    def __init__(self, files: Mapping[str, Path]) -> None:
        self._students: dict[str, Student] = {}
        self._load(FIXED_CLUSTER, ("needs_snapshot", *STEPS["membership"].world.functions))
        for step in FILES:
            if step in files:
                self._load(files[step], STEPS[step].world.functions)

    def _load(self, path: Path, functions: Sequence[str]) -> None:
        student = Student(path, functions)
        try:
            student.begin()
        except Broken as broken:
            raise Broken(replace(broken.mistake, facts=f"{path.name}: {broken.mistake.facts}")) from None
        self._students |= dict.fromkeys(functions, student)

    def __contains__(self, name: str) -> bool:
        return name in self._students

    def restart(self, me: Me, saved: Any) -> None:
        """Call `on_restart` with a copy of the saved value."""
        self.call("on_restart", me, self._students["on_restart"].read_back(saved, me))

    def call(self, name: str, me: Me, *arguments: Any) -> Call:
        """Call a function. Raises Broken if it raises, or does not end."""
        return self._students[name].call(name, me, *arguments)


@record
class TimedCommand:
    """A command of the store, and the log time in milliseconds since 1970."""

    time_ms: int
    words: Sequence[bytes]

    def encode(self) -> str:
        """The text that the student's code gets as a command, such as `1735689600000 ["SET", "a", "1"]`."""
        return f"{self.time_ms} {json.dumps([word.decode('utf-8', 'surrogateescape') for word in self.words])}"

    @staticmethod
    def decode(text: str) -> TimedCommand | None:
        """The inverse of `encode`. None for entries without a command of the store."""
        time_ms, _, words = text.partition(" ")
        if not time_ms.isdecimal():
            return None
        return TimedCommand(int(time_ms), [word.encode("utf-8", "surrogateescape") for word in json.loads(words)])


OnAction = Callable[[str, Server, str, str, Sent | None], None]
"""Called after each action, with its name in raft.tla, the server, a sentence, a section, and the received message."""


class StudentNode:
    """A server with the student's functions.

    `post` sends a message to another server, and `on_applied` is called with the index, the entry and the reply when an
    entry was applied. All methods raise Broken if the student's code cannot continue."""

    def __init__(
        self,
        server_id: str,
        servers: tuple[str, ...],
        functions: Functions,
        post: Callable[[Server, str, Message], None],
        on_applied: Callable[[int, Entry, bytes], None],
        on_action: OnAction,
    ) -> None:
        self.server = Server(server_id, servers, [], 0, first_servers=servers)
        self.base_index = 0
        """The index of the last entry that was discarded."""
        self.leader_id: str | None = None
        self.store = Store(script_clock=process_time)
        self.has_contact = False
        """Whether it has received a leader's request or granted a vote since its election timer was restarted."""
        self._applied = 0
        self._voters: set[str] = set()
        self._voters_term = 0
        self._functions = functions
        self._post = post
        self._on_applied = on_applied
        self._on_action = on_action

    @property
    def view(self) -> Server:
        """The server with a log that begins after the snapshot."""
        server = self.server
        base = self.base_index
        return replace(server, log=server.log[base:], base_index=base, base_term=server.term_at(base) or 0)

    def restart(self) -> None:
        """Restart from the disk, which has the value that the student's code has saved, and the snapshot."""
        old = self.server
        # `me.voted_for` accepts only known servers, so include the vote that on_restart will restore.
        servers = tuple({*old.first_servers, *old.servers, old.voted_for or old.server_id})
        server = Server(old.server_id, servers, log=[], current_term=0, first_servers=old.first_servers)
        self.server = server
        server.disk = old.disk
        server.snapshot = old.snapshot
        self.base_index = 0
        self._applied = 0
        self.leader_id = None
        self.store = Store(script_clock=process_time)
        if "on_restart" not in self._functions:  # Before step 3, nothing is lost.
            server.current_term = old.current_term
            server.voted_for = old.voted_for
            server.log = old.log
        elif server.disk is not None:
            self._functions.restart(Durable(server), server.disk)
        server.log = [_with_servers(entry) for entry in server.log]
        if (snapshot := server.snapshot) is not None:
            self._restore(snapshot.state)
            if server.term_at(snapshot.last_index) != snapshot.last_term:
                server.log = []
            self._compact_to(snapshot.last_index, snapshot.last_term, tuple(snapshot.state["servers"]))
            server.commit_index = snapshot.last_index
            self._applied = snapshot.last_index
        self._update_configuration()
        self.report_action("Restart", f"{server.server_id} starts in term {server.current_term}", "§3.8")

    # --- Timers and client requests ---

    def time_out(self) -> None:
        """The election timeout has elapsed."""
        server = self.server
        if server.role == LEADER or server.server_id not in server.servers:
            return
        me = Durable(server)
        self._functions.call("on_election_timeout", me)
        self.leader_id = None
        self.report_action(
            "Timeout", f"{server.server_id} times out: it is a {server.role} in term {server.current_term}", "§3.4"
        )
        for request in me._requests[-1:]:
            for target in server.others:
                self._post(server, target, request)

    def send_entries(self) -> None:
        """Send each follower the entries that it lacks, or a heartbeat."""
        if self.server.role == LEADER:
            for target in self.server.others:
                self._send(target)

    def write(self, command: str) -> int:
        """Append a command to the log of this leader, and return its index."""
        server = self.server
        expected = server.last_index + 1
        if "on_client_request" in self._functions:
            call = self._functions.call("on_client_request", Durable(server), command)
            if server.last_index != expected or server.log[-1].command != command:
                raise call.breaks(APPENDS_COMMAND, f"{server.server_id} has not appended {command!r} to its log", "log")
        else:
            server.log.append(Entry(server.current_term, command))
        server.log[-1] = _with_servers(server.log[-1])
        text = f"{server.server_id} appends {describe_entry(server.log[-1])} as entry {expected}"
        self._update_configuration()
        self.report_action("ClientRequest", text, "§3.5")
        self.send_entries()
        return expected

    def change(self, servers: set[str]) -> int | None:
        """Change the configuration, and return the index of the entry; None if the student's code refuses that."""
        if not self._functions.call("may_change", MembershipMe(self.server), set(servers)).result:
            return None
        return self.write(_CONFIGURATION_PREFIX + " ".join(sorted(servers)))

    # --- Messages ---

    def receive(self, sent: Sent) -> None:
        """A message has arrived."""
        server = self.server
        match sent.message:
            case RequestVote() as request:
                # The candidate may have been added by an entry that is not here yet.
                server.servers = tuple({*server.servers, request.candidate_id})
                granted = self._functions.call("on_request_vote", Durable(server), Received(request)).answer
                self._update_configuration()
                self.has_contact |= granted
                verb = "votes for" if granted else "refuses its vote to"
                text = f"{server.server_id} {verb} {request.candidate_id} in term {request.term}"
                self.report_action("HandleRequestVoteRequest", text, "§3.4", sent)
                self._post(server, sent.source, RequestVoteReply(server.current_term, server.server_id, granted))
            case RequestVoteReply() as reply:
                self._on_vote(reply, sent)
            case AppendEntries() | InstallSnapshot() as request:
                self._adopt_term(request.term)
                if request.term < server.current_term:
                    answer = AppendEntriesReply(server.current_term, server.server_id, success=False, match_index=0)
                else:
                    server.role = FOLLOWER
                    self.leader_id = request.leader_id
                    self.has_contact = True
                    if isinstance(request, AppendEntries):
                        answer = self._on_entries(request, sent)
                    else:
                        answer = self._on_snapshot(request, sent)
                self._post(server, sent.source, answer)
            case AppendEntriesReply() as reply:
                self._adopt_term(reply.term)
                if server.role == LEADER and reply.term == server.current_term and sent.source in server.next_index:
                    self._on_entries_reply(reply, sent)

    def _on_vote(self, reply: RequestVoteReply, sent: Sent) -> None:
        server = self.server
        role_before = server.role
        self._functions.call("on_request_vote_reply", Durable(server), Received(reply))
        answer = "vote" if reply.vote_granted else "refusal"
        text = f"{server.server_id} receives the {answer} of {reply.server_id} from term {reply.term}"
        # The code of step 1 may count votes in its own way, but that of step 5 needs them as a set.
        if self._voters_term != server.current_term:
            self._voters_term = server.current_term
            self._voters = {server.server_id}
        if reply.vote_granted and reply.term == server.current_term:
            self._voters.add(reply.server_id)
        is_new_leader = server.role == LEADER and role_before != LEADER
        if is_new_leader:
            me = MembershipMe(replace(server, votes_granted=self._voters))
            if not self._functions.call("has_won", me).result:
                server.role = CANDIDATE
                is_new_leader = False
        self.report_action("HandleRequestVoteResponse", text, "§3.4", sent)
        if is_new_leader:
            self.leader_id = server.server_id
            server.next_index = dict.fromkeys(server.others, server.last_index + 1)
            server.match_index = dict.fromkeys(server.others, 0)
            self.report_action(
                "BecomeLeader", f"{server.server_id} becomes the leader of term {server.current_term}", "§3.4"
            )
            # Append a no-op: only an entry of the leader's own term commits the entries of earlier terms (§3.6.2).
            self.write("")

    def _on_entries(self, request: AppendEntries, sent: Sent) -> AppendEntriesReply:
        server = self.server
        request = request.after_snapshot(self.base_index, server.term_at(self.base_index) or 0)
        call = self._functions.call("on_append_entries", Durable(server), Received(request))
        success = call.answer
        server.commit_index = max(server.commit_index, self._applied)  # The rule in Figure 3.1 can lower it.
        last = request.prev_log_index + len(request.entries)
        self._update_configuration()
        what = f"entries up to {last}" if request.entries else "a heartbeat"
        verb = "accepts" if success else "refuses"
        text = f"{server.server_id} {verb} {what} of {request.leader_id}"
        self.report_action("HandleAppendEntriesRequest", text, "§3.5", sent)
        self._apply()
        return AppendEntriesReply(server.current_term, server.server_id, success, last if success else 0)

    def _on_entries_reply(self, reply: AppendEntriesReply, sent: Sent) -> None:
        server = self.server
        before = server.commit_index
        self._functions.call("on_append_entries_reply", Durable(server), Received(reply))
        self._functions.call("advance_commit_index", Durable(server))
        # The functions of step 3 count all servers. Lower the commit index until step 5, which counts only members,
        # agrees.
        while server.commit_index > before and not self._is_committed(server.commit_index):
            server.commit_index -= 1
        self.report_action("HandleAppendEntriesResponse", "", "§3.5", sent)
        if server.commit_index > before:
            self.report_action(
                "AdvanceCommitIndex", f"{server.server_id} commits entry {server.commit_index}", "§3.6.2"
            )
            self._apply()
        if self._functions.call("steps_down", MembershipMe(server)).result:
            server.role = FOLLOWER
            self.report_action("StepDown", f"{server.server_id} steps down: it is removed", "§4.2.2")
        elif not reply.success or server.next_index[sent.source] <= server.last_index:
            self._send(sent.source)

    def _on_snapshot(self, request: InstallSnapshot, sent: Sent) -> AppendEntriesReply:
        server = self.server
        view = self.view
        self._functions.call("on_install_snapshot", Compactor(view), Received(request))
        if view.commit_index > server.commit_index:
            self._restore(view.state)
            self._applied = view.commit_index
        self._use_snapshot_of(view, tuple(request.state["servers"]))
        text = f"{server.server_id} gets {request.leader_id}'s snapshot up to entry {request.last_index}"
        self.report_action("HandleInstallSnapshotRequest", text, "§5.1", sent)
        return AppendEntriesReply(server.current_term, server.server_id, success=True, match_index=request.last_index)

    def _send(self, target: str) -> None:
        server = self.server
        base = self.base_index
        next_index = server.next_index[target]
        call = self._functions.call("needs_snapshot", Compactor(self.view), target)
        if next_index <= base and not call.answer:
            facts = f"{target} needs entry {next_index}, {server.server_id} has discarded those up to {base}"
            raise call.breaks(SENDS_IF_NEEDED, f"{facts}, and needs_snapshot() has returned {call.result!r:.60}")
        if call.result and (snapshot := server.snapshot) is not None:
            self._post(server, target, server.snapshot_request(snapshot))
        else:
            self._post(server, target, server.entries_request(next_index, _MAX_ENTRIES))

    def _adopt_term(self, term: int) -> None:
        server = self.server
        if term > server.current_term:
            server.current_term = term
            server.role = FOLLOWER
            server.voted_for = None
            self.leader_id = None
            self.report_action("UpdateTerm", f"{server.server_id} has seen term {term}", "§3.3")

    # --- The log, the configuration and the store ---

    def _is_committed(self, index: int) -> bool:
        server = self.server
        is_own = server.term_at(index) == server.current_term
        return is_own and self._functions.call("is_committed", MembershipMe(server), index).answer

    def _update_configuration(self) -> None:
        """Use the configuration that the student's code finds in the log."""
        server = self.server
        call = self._functions.call("configuration", MembershipMe(server))
        if not isinstance(call.result, Collection) or not call.result or isinstance(call.result, str):
            raise call.breaks(USES_LATEST, f"configuration() has returned {call.result!r:.60}")
        server.servers = tuple(sorted(call.result))
        if server.role == LEADER:
            server.next_index = {follower: server.next_index.get(follower, 1) for follower in server.others}
            server.match_index = {follower: server.match_index.get(follower, 0) for follower in server.others}

    def _apply(self) -> None:
        server = self.server
        while self._applied < min(server.commit_index, server.last_index):
            self._applied += 1
            entry = server.log[self._applied - 1]
            reply = b""
            if command := TimedCommand.decode(entry.command):
                self.store.advance(command.time_ms)
                try:
                    reply = self.store.apply(codec.encode(list(command.words)))
                except PackageMissing as error:  # All nodes are in this process, so all lack it.
                    reply = replies.error(f"ERR {error}".encode())
            self._on_applied(self._applied, entry, reply)
        if self._applied - self.base_index >= COMPACTED_AFTER and "take_snapshot" in self._functions:
            self._compact()

    def _compact(self) -> None:
        view = self.view
        before = view.last_index
        log = self.server.log[: self._applied]
        servers = next((entry.servers for entry in reversed(log) if entry.servers), self.server.first_servers)
        view.state = {"store": b"".join(self.store.snapshot()), "servers": servers}  # type: ignore[dict-item]
        call = self._functions.call("take_snapshot", Compactor(view))
        if view.snapshot is None or view.snapshot.last_index < view.base_index:
            raise call.breaks(SAVES_FIRST, f"{view.server_id} has saved no snapshot of what it discards", "log")
        self._use_snapshot_of(view, servers)
        self.report_action("Snapshot", f"{view.server_id} takes a snapshot; its log had {before} entries", "§5.1")

    def _use_snapshot_of(self, view: Server, servers: tuple[str, ...]) -> None:
        """Use the log and the snapshot of `view`, which the student's code has changed."""
        server = self.server
        server.snapshot = view.snapshot
        server.commit_index = view.commit_index
        placeholders = [Entry(0, "")] * (view.base_index - self.base_index)
        server.log = server.log[: self.base_index] + placeholders + view.log
        if view.base_index > self.base_index and view.snapshot is not None:
            keeps_entries = view.base_index < view.snapshot.last_index
            self._compact_to(view.base_index, view.base_term if keeps_entries else view.snapshot.last_term, servers)
        self._update_configuration()

    def _compact_to(self, index: int, term: int, servers: tuple[str, ...]) -> None:
        """Reduce the entries up to `index` to what later entries need: the last term, and the configuration."""
        covered = [Entry(term, "")] * (index - 1)
        self.server.log[:index] = [*covered, Entry(term, "", servers)]
        self.base_index = index

    def _restore(self, state: Mapping[str, Any]) -> None:
        self.store = Store(script_clock=process_time)
        self.store.restore([state["store"]])

    def report_action(self, action: str, text: str, section: str = "", message: Sent | None = None) -> None:
        """Report an action of this server."""
        self._on_action(action, self.view, text, section, message)


def describe_entry(entry: Entry) -> str:
    """A short text for an entry."""
    command = TimedCommand.decode(entry.command)
    if command is None:
        return entry.command or "no-op"
    return " ".join(word.decode("utf-8", "replace") for word in command.words)[:60]


def _with_servers(entry: Entry) -> Entry:
    """The entry with its configuration, if it has one. The student's code gets and saves only the command."""
    if entry.servers or not entry.command.startswith(_CONFIGURATION_PREFIX):
        return entry
    return replace(entry, servers=tuple(entry.command.removeprefix(_CONFIGURATION_PREFIX).split()))
