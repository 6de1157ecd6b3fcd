"""Step 5, membership: which servers a student's Raft counts while servers are added and removed.

The student's functions only answer questions. The cluster compares their answers with the correct ones, and continues
with those."""

import random
import re
from typing import Any, ClassVar, Final

from tfraft.course.runs import CourseScene
from tfraft.course.server import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    RequestVoteReply,
    Server,
)
from tfraft.course.student import Call, Guarantee, Rule, Student
from tfraft.course.student_api import Member
from tfraft.course.world import EMPTY, CourseWorld, Logs, Observer, Sent

FIRST_SERVERS: Final = 3
"""The number of initial members. The other servers can be added."""

ANSWERS_YES_OR_NO: Final = Rule("may_change, has_won, is_committed and steps_down return True or False.")
USES_LATEST: Final = Rule(
    "A server uses the latest configuration in its log, committed or not.", "§4.1", Guarantee.ELECTION_SAFETY
)
ONE_AT_A_TIME: Final = Rule(
    "One server at a time is added or removed. Otherwise an old and a new majority may have no server in common.",
    "§4.1",
    Guarantee.ELECTION_SAFETY,
)
WAITS_FOR_LAST_CHANGE: Final = Rule(
    "A change begins only when the configuration before it is committed.", "§4.1", Guarantee.ELECTION_SAFETY
)
WAITS_FOR_OWN_ENTRY: Final = Rule(
    "A leader changes the configuration only after it has committed an entry of its own term. Until then, a change "
    "of an earlier leader may still come back.",
    "§4.1",
    Guarantee.ELECTION_SAFETY,
)
ALLOWS_CHANGES: Final = Rule("A leader accepts a change if nothing speaks against it.", "§4.1", Guarantee.PROGRESS)
MAJORITY_WINS: Final = Rule(
    "A candidate needs the votes of a majority of its latest configuration.", "§4.1", Guarantee.ELECTION_SAFETY
)
MAJORITY_COMMITS: Final = Rule(
    "An entry is committed when a majority of the latest configuration has it. A leader that is being removed does not "
    "count itself.",
    "§4.2.2",
    Guarantee.LEADER_COMPLETENESS,
)
REMOVED_LEADER_ENDS: Final = Rule(
    "A leader that is removed goes on until its removal is committed, and no longer.", "§4.2.2", Guarantee.PROGRESS
)
_FEWEST: Final = 2


class Membership(CourseWorld):
    """A cluster whose configurations are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("configuration", "may_change", "has_won", "is_committed", "steps_down")
    starts_empty = True

    def __init__(self, student: Student, logs: Logs = EMPTY, observer: Observer | None = None) -> None:
        super().__init__(student, logs, observer)
        for server in self.servers.values():
            server.servers = server.first_servers = tuple(self.servers)[:FIRST_SERVERS]

    def change(self, leader_id: str, what: str) -> None:
        """An operator asks the leader for a change, such as "+s4" or "-s1+s4"."""
        self.act("change", leader_id, what)

    def random_action(self, rng: random.Random) -> tuple[str, ...]:
        """A random action, which is sometimes a membership change."""
        leaders = [server.server_id for server in self.servers.values() if server.role == LEADER]
        if not leaders or rng.random() < 0.85:
            return super().random_action(rng)
        changes = rng.sample(list(self.servers), rng.choice((1, 1, 1, 2)))
        leader = rng.choice(leaders)
        members = self.servers[leader].servers
        return "change", leader, "".join(f"{'-' if server in members else '+'}{server}" for server in changes)

    def _timeout(self, server_id: str) -> None:
        if server_id in self.servers[server_id].servers:
            super()._timeout(server_id)

    def _change(self, leader_id: str, what: str) -> None:
        leader = self.servers[leader_id]
        changes = [(sign, server) for sign, server in re.findall(r"([+-])(\w+)", what) if server in self.servers]
        servers = set(leader.servers) | {server for sign, server in changes if sign == "+"}
        servers -= {server for sign, server in changes if sign == "-"}
        if leader.role != LEADER or len(servers) < _FEWEST or servers == set(leader.servers):
            return
        self.report_action("Tell", leader, f"{leader_id} is asked to change the servers to {_names(servers)}", "§4.1")
        if self._may_change(leader, servers):
            leader.log.append(Entry(leader.current_term, f"servers {_names(servers)}", tuple(sorted(servers))))
            self._use_latest(leader)

    # --- Questions to the student's code ---

    def _ask(self, server: Server, function: str, *arguments: Any) -> tuple[bool, Call]:
        call = self.student.call(function, Member(server), *arguments)
        if type(call.result) is not bool:
            raise call.breaks(ANSWERS_YES_OR_NO, f"{function}() has returned {call.result!r:.60}")
        return call.result, call

    def _use_latest(self, server: Server) -> None:
        """Update the configuration of a server after a change of its log."""
        latest = _latest(server)
        right = server.log[latest - 1].servers if latest else server.first_servers
        assert right is not None
        if right != server.servers:
            text = f"{server.server_id} has the configuration {_names(right)} in entry {latest}"
            self.report_action("ChangeConfiguration", server, text, "§4.1")
        server.servers = right
        call = self.student.call("configuration", Member(server))
        result = call.result
        if type(result) not in (set, frozenset, list, tuple) or set(result) != set(right):
            shown = _names(result) if type(result) is set else f"{result!r:.60}"
            facts = f"{server.server_id}'s latest configuration is {_names(right)}, and configuration() returns {shown}"
            raise call.breaks(USES_LATEST, facts)

    def _may_change(self, leader: Server, servers: set[str]) -> bool:
        changed, latest = len(servers ^ set(leader.servers)), _latest(leader)
        has_committed = leader.term_at(leader.commit_index) == leader.current_term
        right = changed == 1 and latest <= leader.commit_index and has_committed
        allowed, call = self._ask(leader, "may_change", set(servers))
        begins = f"{leader.server_id} begins a change from {_names(leader.servers)} to {_names(servers)}"
        if allowed and changed > 1:
            raise call.breaks(ONE_AT_A_TIME, begins)
        if allowed and latest > leader.commit_index:
            facts = f"{begins}, while entry {latest} with the last change is not committed"
            raise call.breaks(WAITS_FOR_LAST_CHANGE, facts)
        if allowed and not has_committed:
            facts = f"{begins}, and has committed nothing in its term {leader.current_term}"
            raise call.breaks(WAITS_FOR_OWN_ENTRY, facts)
        if right and not allowed:
            facts = f"{leader.server_id} refuses a change from {_names(leader.servers)} to {_names(servers)}"
            raise call.breaks(ALLOWS_CHANGES, facts)
        return right

    def on_request_vote_reply(self, server: Server, reply: RequestVoteReply, sent: Sent) -> None:
        """Ask whether the votes are enough."""
        self.adopt_term(server, reply.term)
        if server.role != CANDIDATE or reply.term != server.current_term or not reply.vote_granted:
            return
        server.votes_granted.add(reply.server_id)
        has_won, call = self._ask(server, "has_won")
        right = server.is_majority(len(server.votes_granted & set(server.servers)))
        if has_won is not right:
            votes = f"{server.server_id} has the votes of {_names(server.votes_granted)}"
            facts = f"{votes}, its configuration is {_names(server.servers)}, and has_won() returns {has_won}"
            raise call.breaks(MAJORITY_WINS, facts)
        if right:
            server.role = LEADER
            self.become_leader(server, sent)

    def become_leader(self, server: Server, sent: Sent) -> None:
        """A leader keeps indexes for all servers, as any of them may be added."""
        super().become_leader(server, sent)
        others = [other for other in self.servers if other != server.server_id]
        server.next_index = dict.fromkeys(others, server.last_index + 1)
        server.match_index = dict.fromkeys(others, 0)

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """Store entries, which may add or remove a configuration."""
        success = super().store_entries(server, request, sent)
        self._use_latest(server)
        return success

    def new_commit_index(self, server: Server) -> int:
        """Ask for each new entry of the leader's term whether it is committed, starting with the last one."""
        for index in range(server.last_index, server.commit_index, -1):
            if server.term_at(index) != server.current_term:
                break
            is_committed, call = self._ask(server, "is_committed", index)
            owners = {other for other, match in server.match_index.items() if match >= index} | {server.server_id}
            right = server.is_majority(len(owners & set(server.servers)))
            if is_committed is not right:
                facts = f"entry {index} is on {_names(owners)}, and {server.server_id}'s configuration is "
                facts += f"{_names(server.servers)}; is_committed() returns {is_committed}"
                raise call.breaks(MAJORITY_COMMITS, facts)
            if right:
                self.report_action("AdvanceCommitIndex", server, f"{server.server_id} commits entry {index}", "§3.6.2")
                return index
        return server.commit_index

    def process_reply(self, server: Server, reply: AppendEntriesReply, sent: Sent) -> None:
        """After each reply, ask whether a removed leader steps down."""
        super().process_reply(server, reply, sent)
        steps_down, call = self._ask(server, "steps_down")
        latest = _latest(server)
        right = server.server_id not in server.servers and latest <= server.commit_index
        if steps_down is not right:
            state = "committed" if latest <= server.commit_index else "not committed"
            facts = f"{server.server_id}'s latest configuration is {_names(server.servers)}, which is {state}"
            raise call.breaks(REMOVED_LEADER_ENDS, f"{facts}, and steps_down() returns {steps_down}")
        if right:
            server.role = FOLLOWER
            self.report_action("StepDown", server, f"{server.server_id} steps down: it is removed", "§4.2.2")


def _latest(server: Server) -> int:
    """The index of the latest configuration in the log; 0 for the first one."""
    return next((index for index in range(server.last_index, 0, -1) if server.log[index - 1].servers is not None), 0)


def _names(servers: Any) -> str:
    return " ".join(sorted(servers, key=str)) or "(none)"


# --- The scenes that show typical mistakes, and the hints ---


def _lead(world: Membership) -> None:
    """s1 leads, and has committed an entry of its term."""
    world.elect("s1")
    world.write("s1")
    world.replicate("s1", "s2")


def _a_server_is_added(world: Membership) -> None:
    _lead(world)
    world.change("s1", "+s4")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3")
    world.replicate("s1", "s4", 3)
    world.elect("s4")


def _two_at_once(world: Membership) -> None:
    _lead(world)
    world.change("s1", "+s4+s5")
    world.change("s1", "-s3+s4")


def _two_in_a_row(world: Membership) -> None:
    _lead(world)
    world.change("s1", "+s4")
    world.change("s1", "+s5")


def _a_new_leader(world: Membership) -> None:
    """It has committed entries, but none of its own term."""
    _lead(world)
    world.replicate("s1", "s2")
    world.elect("s2")
    world.change("s2", "+s4")


def _the_leader_is_removed(world: Membership) -> None:
    _lead(world)
    world.change("s1", "-s1")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3")


def _a_change_is_undone(world: Membership) -> None:
    """Only s1 has the entry with the change, and the next leader replaces it."""
    _lead(world)
    world.replicate("s1", "s3", 2)
    world.change("s1", "+s4")
    world.timeout("s2")
    world.deliver("s2", "s3")
    world.deliver("s3", "s2")
    world.lose_all()
    world.write("s2")
    world.replicate("s2", "s1", 3)


def _a_removed_server_answers(world: Membership) -> None:
    """s3 has the entry, but is no longer a member."""
    _lead(world)
    world.change("s1", "+s4")
    world.replicate("s1", "s2")
    world.replicate("s1", "s3", 2)
    world.change("s1", "-s3")
    world.send("s1", "s3")
    world.deliver_all()


SCENES: Final = (
    CourseScene("a fourth server is added", _a_server_is_added, ((),) * 4),
    CourseScene("an operator wants to change two servers at once", _two_at_once, ((),) * 5),
    CourseScene("an operator wants a second change before the first is committed", _two_in_a_row, ((),) * 5),
    CourseScene("a new leader is asked for a change", _a_new_leader, ((),) * 4),
    CourseScene("the leader is removed", _the_leader_is_removed),
    CourseScene("a new leader deletes the entry with a change", _a_change_is_undone, ((),) * 4),
    CourseScene("a server that is being removed has the entry", _a_removed_server_answers, ((),) * 4),
)
HINTS: Final = (
    "Start with a function that finds the index of the latest configuration: go back from me.last_log_index until "
    "me.servers_at(index) is not None. Index 0 always has one.",
    "A configuration counts as soon as it is in the log. me.commit_index plays no part in configuration(me).",
    "has_won and is_committed are the same question: are more than half of the members among those that agree? With "
    "sets, `me.votes_granted & configuration(me)` are the members among the voters.",
    "In is_committed the leader has the entry, too, but it counts only if it is a member. The same holds for servers "
    "that are in me.match_index and no longer in the configuration.",
    "may_change has three conditions: one server more or less, the latest configuration is committed, and so is an "
    "entry of your own term. For the last one, look at the term of the entry at me.commit_index.",
    "A leader that removes itself must still replicate that entry. steps_down is True only when it is committed.",
)
