"""Step 5, membership: which servers a student's Raft counts while servers are added and removed.

The student's functions only answer questions, and the cluster acts on the answers. Each "yes" must be safe. A
leader may be more careful than necessary with changes, but not refuse them for ever."""

import random
import re
from collections.abc import Collection, Sequence
from typing import Any, ClassVar, Final

from tfraft.learn.course.server import (
    FOLLOWER,
    LEADER,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Message,
    Server,
)
from tfraft.learn.course.steps.guarantees import CheckedWorld, harm
from tfraft.learn.course.steps.runs import CourseScene
from tfraft.learn.course.steps.world import EMPTY, Logs, Observer, Sent
from tfraft.learn.course.student import Broken, Call, Guarantee, Rule, Student
from tfraft.learn.course.student_api import MembershipMe

FIRST_SERVERS: Final = 3
"""The number of initial members. The other servers can be added."""

HAS_CONFIGURATION: Final = Rule("configuration() returns a set of server ids.")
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
    Guarantee.LEADER_COMPLETENESS,
)
ALLOWS_CHANGES: Final = Rule("A leader accepts a change if nothing speaks against it.", "§4.1", Guarantee.PROGRESS)
MAJORITY_WINS: Final = Rule(
    "A candidate needs the votes of a majority of its latest configuration. Even its own counts only as a member.",
    "§4.2.2",
    Guarantee.ELECTION_SAFETY,
)
MAJORITY_COMMITS: Final = Rule(
    "An entry is committed only when a majority of the latest configuration has it. A leader that is being removed "
    "does not count itself.",
    "§4.2.2",
    Guarantee.LEADER_COMPLETENESS,
)
MAJORITY_IS_ENOUGH: Final = Rule(
    "A majority of the latest configuration is enough to win an election, and to commit an entry.",
    "§4.1",
    Guarantee.PROGRESS,
)
REMOVED_LEADER_ENDS: Final = Rule(
    "A leader that is removed goes on until its removal is committed, and no longer.", "§4.2.2", Guarantee.PROGRESS
)
_MIN_SERVERS: Final = 2


class Membership(CheckedWorld):
    """A cluster whose configurations are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("configuration", "may_change", "has_won", "is_committed", "steps_down")
    api = MembershipMe
    starts_empty = True

    def __init__(self, student: Student, logs: Logs = EMPTY, observer: Observer | None = None) -> None:
        super().__init__(student, logs, observer)
        for server in self.servers.values():
            server.first_servers = tuple(self.servers)[:FIRST_SERVERS]
            server.servers = server.first_servers

    def change(self, leader_id: str, what: str) -> None:
        """An operator asks the leader for a change, such as "+s4" or "-s1+s4"."""
        self.act("change", leader_id, what)

    def special_action(self, rng: random.Random) -> tuple[str, ...]:
        """A membership change."""
        leaders = [server for server in self.servers.values() if server.role == LEADER]
        if not leaders:
            return ()
        leader = rng.choice(leaders)
        names = rng.sample(list(self.servers), rng.choice((1, 1, 1, 2)))
        changes = [f"-{name}" if name in leader.servers else f"+{name}" for name in names]
        return "change", leader.server_id, "".join(changes)

    def may_campaign(self, server: Server) -> bool:
        """Whether the server is a member, or its removal is not committed. Until then it may have to lead (§4.2.2)."""
        before = (entry.servers for entry in server.log if entry.servers)
        was_member = any(server.server_id in servers for servers in (server.first_servers, *before))
        return server.server_id in server.servers or (was_member and _configuration_index(server) > server.commit_index)

    def broadcast(self, server: Server, messages: Sequence[Message]) -> None:
        """A candidate also asks servers that are not in its configuration."""
        for message in messages:
            for target in self.servers:
                if target != server.server_id:
                    self.post(server, target, message)

    def _change(self, leader_id: str, what: str) -> None:
        leader = self.servers[leader_id]
        changes = [(sign, server) for sign, server in re.findall(r"([+-])(\w+)", what) if server in self.servers]
        servers = set(leader.servers) | {server for sign, server in changes if sign == "+"}
        servers -= {server for sign, server in changes if sign == "-"}
        if leader.role != LEADER or len(servers) < _MIN_SERVERS or servers == set(leader.servers):
            return
        self.report_action("Tell", leader, f"{leader_id} is asked to change the servers to {_names(servers)}", "§4.1")
        if self._checked_may_change(leader, servers):
            leader.log.append(Entry(leader.current_term, f"servers {_names(servers)}", tuple(sorted(servers))))
            self._update_configuration(leader)

    # --- Questions to the student's code ---

    def _ask(self, server: Server, function: str, *arguments: Any) -> Call:
        """Call a function that only answers a question. No checks follow, because this step's `me` is read-only."""
        return self.student.call(function, self.me(server), *arguments)

    def _update_configuration(self, server: Server) -> None:
        """Update the configuration of a server after a change of its log."""
        name = server.server_id
        latest = _configuration_index(server)
        call = self._ask(server, "configuration")
        expected = server.log[latest - 1].servers if latest else server.first_servers
        assert expected is not None
        result = call.result
        if not isinstance(result, Collection) or not result or not set(result) <= self.servers.keys():
            raise Broken(call.mistake(HAS_CONFIGURATION, f"it has returned {result!r:.60} on {name}", call.decided()))
        if set(result) != set(server.servers):
            server.servers = tuple(sorted(set(result)))
            self.report_action("ChangeConfiguration", server, f"{name} uses the configuration {_names(result)}", "§4.1")
        if set(result) != set(expected):
            facts = f"{name}'s latest configuration is {_names(expected)}, and configuration() returns {_names(result)}"
            self.violates(call, USES_LATEST, facts, call.tested("commit_index") or call.decided())

    def _checked_may_change(self, leader: Server, servers: set[str]) -> bool:
        """Return the answer of the student's may_change(). Records a mistake if the answer is wrong."""
        name = leader.server_id
        latest = _configuration_index(leader)
        call = self._ask(leader, "may_change", set(servers))
        change = f"a change from {_names(leader.servers)} to {_names(servers)}"
        if len(servers ^ set(leader.servers)) > 1:
            rule = ONE_AT_A_TIME
            reason = ""
            line = call.used_argument(1)
        elif latest > leader.commit_index:
            rule = WAITS_FOR_LAST_CHANGE
            reason = f", while entry {latest} with the last change is not committed"
            line = None
        elif leader.term_at(leader.commit_index) != leader.current_term:
            rule = WAITS_FOR_OWN_ENTRY
            reason = f", and has committed nothing in its term {leader.current_term}"
            line = call.tested("current_term", "term_at")
        else:
            # The change is safe, but a careful leader may still refuse it: until its log is committed and a new server
            # has caught up, or to keep at least three servers.
            up_to_date = {name} | {
                follower for follower, match in leader.match_index.items() if match == leader.last_index
            }
            added = servers - set(leader.servers)
            is_ready = added <= up_to_date and 2 * len(servers & up_to_date) > len(servers)
            must_accept = is_ready and leader.commit_index == leader.last_index and len(servers) > _MIN_SERVERS
            if not call.answer and must_accept:
                self.violates(
                    call, ALLOWS_CHANGES, f"{name} has committed its whole log, and refuses {change}", call.decided()
                )
                raise harm(ALLOWS_CHANGES, f"the operator cannot change the servers to {_names(servers)}")
            return call.answer
        if call.answer:
            self.violates(call, rule, f"{name} begins {change}{reason}", line)
        return call.answer

    def _checked_majority_answer(self, server: Server, call: Call, agreeing: set[str], rule: Rule, facts: str) -> bool:
        """Return the student's answer to whether `agreeing` is a majority. Records a mistake if it is wrong."""
        if call.answer != server.is_majority(len(agreeing & set(server.servers))):
            facts += f", {server.server_id}'s configuration is {_names(server.servers)}, and {call.function}() returns "
            self.violates(call, rule if call.answer else MAJORITY_IS_ENOUGH, f"{facts}{call.result}", call.decided())
        return call.answer

    def has_won(self, candidate: Server) -> bool:
        """Ask whether the votes are enough."""
        facts = f"{candidate.server_id} has the votes of {_names(candidate.votes_granted)}"
        call = self._ask(candidate, "has_won")
        return self._checked_majority_answer(candidate, call, candidate.votes_granted, MAJORITY_WINS, facts)

    def become_leader(self, server: Server, sent: Sent | None) -> None:
        """A leader keeps indexes for all servers, as any of them may be added."""
        super().become_leader(server, sent)
        others = [other for other in self.servers if other != server.server_id]
        server.next_index = dict.fromkeys(others, server.last_index + 1)
        server.match_index = dict.fromkeys(others, 0)

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """Store entries, which may add or remove a configuration."""
        success = super().store_entries(server, request, sent)
        self._update_configuration(server)
        return success

    def is_on_majority(self, leader: Server, index: int) -> bool:
        """Ask whether an entry of the leader's term is committed."""
        owners = {other for other, match in leader.match_index.items() if match >= index} | {leader.server_id}
        facts = f"entry {index} is on {_names(owners)}"
        call = self._ask(leader, "is_committed", index)
        return self._checked_majority_answer(leader, call, owners, MAJORITY_COMMITS, facts)

    def process_reply(self, server: Server, reply: AppendEntriesReply, sent: Sent) -> None:
        """After each reply, ask whether a removed leader steps down."""
        super().process_reply(server, reply, sent)
        name = server.server_id
        call = self._ask(server, "steps_down")
        is_committed = _configuration_index(server) <= server.commit_index
        is_removed = is_committed and name not in server.servers
        # A removed leader may first commit the entries that it has accepted since its removal.
        is_too_early = call.answer and not is_removed
        is_too_late = not call.answer and is_removed and server.commit_index == server.last_index
        if is_too_early or is_too_late:
            facts = (
                f"{name}'s latest configuration is {_names(server.servers)}, which is {'' if is_committed else 'not '}"
            )
            self.violates(
                call, REMOVED_LEADER_ENDS, f"{facts}committed, and steps_down() returns {call.result}", call.decided()
            )
            stays = f"{name} still leads a cluster that it is no member of, and cannot be shut down"
            result = "the cluster has no leader until the next election" if call.answer else stays
            raise harm(REMOVED_LEADER_ENDS, result)
        if call.answer:
            server.role = FOLLOWER
            self.report_action("StepDown", server, f"{name} steps down: it is removed", "§4.2.2")


def _configuration_index(server: Server) -> int:
    """The index of the latest configuration in the log; 0 for the initial configuration."""
    return next((index for index in range(server.last_index, 0, -1) if server.log[index - 1].servers is not None), 0)


def _names(servers: Any) -> str:
    return " ".join(sorted(servers, key=str)) or "(none)"


# --- The scenes that show typical mistakes, and the hints ---


def _lead(world: Membership) -> None:
    """s1 leads, and has committed an entry of its term. All servers have it, also those that may be added."""
    world.elect("s1")
    world.write("s1")
    world.catch_up("s1", *list(world.servers)[1:])


def _change(world: Membership, what: str) -> None:
    """A change that reaches all servers. Those that are no members answer first."""
    world.change("s1", what)
    world.catch_up("s1", *sorted(list(world.servers)[1:], key=lambda name: name in world.servers["s1"].servers))


def _a_server_is_added(world: Membership) -> None:
    _lead(world)
    _change(world, "+s4")
    world.elect("s4")


def _the_cluster_grows_and_shrinks(world: Membership) -> None:
    """The server that is removed last is down."""
    _lead(world)
    for what in ("+s4", "+s5", "-s2"):
        _change(world, what)
    world.write("s1", copied_to=["s3", "s4"])
    _change(world, "-s5")


def _five_servers(world: Membership) -> None:
    _lead(world)
    _change(world, "+s4")
    _change(world, "+s5")
    world.elect("s5")


def _followers_at_different_entries(world: Membership) -> None:
    _five_servers(world)
    for follower in ("s1", "s2"):
        world.write("s5", copied_to=[follower])
    world.write("s5", copied_to=["s3"])
    world.catch_up("s5", "s1", "s2", "s3", "s4")
    world.change("s5", "-s1")
    world.catch_up("s5", "s2", "s3")
    world.elect("s2", "s1")


def _two_at_once(world: Membership) -> None:
    _lead(world)
    for what in ("+s4+s5", "-s3+s4", "-s2-s3+s4", "-s3+s4+s5"):
        world.change("s1", what)


def _two_removed_at_once(world: Membership) -> None:
    _lead(world)
    _change(world, "+s4")
    _change(world, "+s5")
    world.change("s1", "-s4-s5")


def _two_in_a_row(world: Membership) -> None:
    """A second addition or removal follows the first change, also when that change is not the last entry."""
    _lead(world)
    world.change("s1", "+s4")
    for _ in range(2):
        for what in ("+s5", "-s2"):
            world.change("s1", what)
        world.write("s1")


def _a_new_leader(world: Membership) -> None:
    """The new leader has committed only entries of older terms.

    At first it has no entry of its own term, and then an uncommitted one."""
    _lead(world)
    world.replicate("s1", "s2")
    world.change("s1", "+s5")
    world.elect("s2", "s3")
    for _ in range(2):
        for what in ("+s4", "-s1"):
            world.change("s2", what)
        world.write("s2")


def _the_first_leader(world: Membership) -> None:
    """Nothing at all is committed."""
    world.elect("s1")
    world.change("s1", "+s4")
    world.catch_up("s1", "s4", "s2", "s3")
    world.change("s1", "-s3")


def _the_leader_is_removed(world: Membership) -> None:
    _lead(world)
    _change(world, "+s4")
    _change(world, "-s1")


def _a_later_leader_is_removed(world: Membership) -> None:
    """The removal is committed together with the next entry."""
    _a_server_is_added(world)
    world.write("s4", copied_to=["s1", "s2", "s3"])
    world.change("s4", "-s4")
    world.write("s4", copied_to=["s1", "s2", "s3"])


def _two_servers_remain(world: Membership) -> None:
    """The leader that is removed has an earlier entry to commit first, and a later one."""
    _lead(world)
    world.write("s1")
    world.change("s1", "-s1")
    world.write("s1")
    for _ in range(3):
        for follower in ("s2", "s3"):
            world.replicate("s1", follower, max_entries=1)


def _an_unconfirmed_removal(world: Membership) -> None:
    """All four servers have the entry that removes s1, but their replies are lost."""
    _lead(world)
    _change(world, "+s4")
    world.change("s1", "-s1")
    for follower in ("s2", "s3", "s4"):
        world.send("s1", follower)
        world.deliver("s1", follower)
    world.lose_all()


def _the_removed_leader_writes(world: Membership) -> None:
    """Only s2 gets the next entry, and then s3 is elected."""
    _an_unconfirmed_removal(world)
    world.write("s1", copied_to=["s2"])
    world.elect("s3", "s4")


def _a_change_comes_back(world: Membership) -> None:
    """s1 adds s5, which only s5 gets. The next leader removes s1, which only s3 gets. Then s1 is elected again."""
    _lead(world)
    _change(world, "+s4")
    world.catch_up("s1", "s2")
    world.change("s1", "+s5")
    world.catch_up("s1", "s5")
    world.elect("s2", "s3", "s4")
    world.lose_all()
    world.write("s2")
    world.change("s2", "-s1")
    world.catch_up("s2", "s3")
    world.send("s1", "s4")
    world.deliver_among(("s1", "s4"))
    world.elect("s1", "s4", "s5")


def _a_change_is_undone(world: Membership) -> None:
    """Only s1 has the entry with the change, and the next leader replaces it."""
    _lead(world)
    world.change("s1", "+s4")
    world.elect("s2", "s3")
    world.lose_all()
    world.write("s2", copied_to=["s1"])


def _a_removed_server_answers(world: Membership) -> None:
    """s3 has the entry, but is no longer a member."""
    _lead(world)
    _change(world, "+s4")
    world.change("s1", "-s3")
    world.catch_up("s1", "s3")


def _a_removed_server_votes(world: Membership) -> None:
    _lead(world)
    _change(world, "+s4")
    _change(world, "-s3")
    world.elect("s2", "s3")
    world.elect("s4", "s1")


def _a_removed_server_campaigns(world: Membership) -> None:
    """s1 loses its leadership, and must not count its own vote in the next election."""
    _an_unconfirmed_removal(world)
    world.timeout("s2")
    world.deliver("s2", "s1")
    world.lose_all()
    world.elect("s1", "s3")
    world.elect("s2", "s4")


def _an_election_during_a_change(world: Membership) -> None:
    """s2 has the entry that adds s4, and does not know whether it is committed: it needs three votes."""
    _lead(world)
    world.change("s1", "+s4")
    world.catch_up("s1", "s2")
    world.elect("s2", "s3", "s4")


_FOUR: Final = ((),) * 4
_FIVE: Final = ((),) * 5
SCENES: Final = (
    CourseScene("a fourth server is added", _a_server_is_added, _FOUR),
    CourseScene("the cluster grows to five servers", _five_servers, _FIVE),
    CourseScene("a later leader commits, and changes the cluster", _followers_at_different_entries, _FIVE),
    CourseScene("the cluster grows and shrinks", _the_cluster_grows_and_shrinks, _FIVE),
    CourseScene("an operator wants to change two servers at once", _two_at_once, _FIVE),
    CourseScene("an operator wants to remove two servers at once", _two_removed_at_once, _FIVE),
    CourseScene("an operator wants a second change before the first is committed", _two_in_a_row, _FIVE),
    CourseScene("a new leader is asked for a change", _a_new_leader, _FIVE),
    CourseScene("the first leader is asked for a change", _the_first_leader, _FOUR),
    CourseScene("the leader is removed", _the_leader_is_removed, _FOUR),
    CourseScene("a later leader is removed", _a_later_leader_is_removed, _FOUR),
    CourseScene("the leader is removed while clients write", _two_servers_remain),
    CourseScene("a leader that is being removed has an entry", _the_removed_leader_writes, _FOUR),
    CourseScene("the change of an earlier leader comes back", _a_change_comes_back, _FIVE),
    CourseScene("a new leader deletes the entry with a change", _a_change_is_undone, _FOUR),
    CourseScene("a server that is being removed has the entry", _a_removed_server_answers, _FOUR),
    CourseScene("a removed server votes", _a_removed_server_votes, _FOUR),
    CourseScene("a server that is being removed is a candidate", _a_removed_server_campaigns, _FOUR),
    CourseScene("an election is held during a change", _an_election_during_a_change, _FOUR),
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
