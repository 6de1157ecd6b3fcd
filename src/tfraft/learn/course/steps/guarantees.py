"""Raft's guarantees, checked after every action and after every call of the student's code, whichever function it was.

There are two kinds of checks. `CommitHistory` notices harm: two leaders in a term, a committed entry that is lost, two
servers that apply different entries. That ends a run. But harm needs bad luck, and comes long after its cause. So
`CheckedWorld` also checks after each call that the messages that have arrived justify the server's state: no
leadership without the votes, no commit without the acknowledgements. The state is never compared with a solution. A
broken rule is recorded, and the run continues, so that the harm can show.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, Final

from tfraft.learn.course.server import (
    LEADER,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Message,
    RequestVoteReply,
    Server,
)
from tfraft.learn.course.steps.liveness import ProgressCheck
from tfraft.learn.course.steps.world import EMPTY, CourseWorld, Evidence, Logs, Observer, Sent
from tfraft.learn.course.student import Broken, Call, Guarantee, Mistake, Rule, Student
from tfraft.learn.course.student_api import Me
from tfraft.support.sentences import join_names

ONE_LEADER: Final = Rule("Each term has at most one leader.", "§3.4", Guarantee.ELECTION_SAFETY)
LEADERS_ARE_COMPLETE: Final = Rule("A leader has all committed entries.", "§3.6", Guarantee.LEADER_COMPLETENESS)
SAME_ENTRIES: Final = Rule("Servers apply the same entry at the same index.", "§3.6", Guarantee.STATE_MACHINE_SAFETY)

TERM_GROWS: Final = Rule("The term of a server never goes down.", "§3.3", Guarantee.ELECTION_SAFETY)
KEEPS_TERM: Final = Rule("Only a timeout or a message with a higher term changes the term.", "§3.3", Guarantee.PROGRESS)
REMEMBERS_VOTE: Final = Rule(
    "A server remembers its vote until the term ends, so that it votes only once.", "§3.4", Guarantee.ELECTION_SAFETY
)
ONLY_MAJORITY_LEADS: Final = Rule(
    "A candidate leads only when a majority has voted for it in its current term. Each server counts once.",
    "§3.4",
    Guarantee.ELECTION_SAFETY,
)
KEEPS_ROLE: Final = Rule("A leader gives up only when it sees a higher term.", "§3.3", Guarantee.PROGRESS)
LEADER_APPENDS: Final = Rule(
    "A leader never deletes or replaces its entries, and appends only entries of its own term.",
    "§3.5",
    Guarantee.LEADER_APPEND_ONLY,
)
KEEPS_LOG: Final = Rule("Only a leader's request changes the log of another server.", "§3.5", Guarantee.DURABILITY)
COMMIT_GROWS: Final = Rule(
    "What is committed stays committed, even if an older message arrives late.", "§3.5", Guarantee.STATE_MACHINE_SAFETY
)
COMMITS_WHAT_MATCHES: Final = Rule(
    "A follower commits only what the leader has committed, and only up to the last entry that a request confirms. "
    "Later entries may differ from the leader's.",
    "§3.5",
    Guarantee.STATE_MACHINE_SAFETY,
)
NEEDS_MAJORITY: Final = Rule(
    "An entry is committed only when a majority of the servers has it, the leader included.",
    "§3.5",
    Guarantee.LEADER_COMPLETENESS,
)
OWN_TERM_ONLY: Final = Rule(
    "A leader counts copies only for entries of its own term. Older ones can still be overwritten, see Figure 3.7; "
    "they are committed together with a newer one.",
    "§3.6.2",
    Guarantee.LEADER_COMPLETENESS,
)
KNOWS_MATCH: Final = Rule(
    "match_index is never higher than what the follower has acknowledged.", "§3.5", Guarantee.LEADER_COMPLETENESS
)
NEXT_IS_VALID: Final = Rule(
    "next_index is the index of the next entry to send: from 1 to the one after the leader's last entry.",
    "§3.5",
    Guarantee.PROGRESS,
)
_MAY_RAISE_THE_TERM: Final = ("on_election_timeout", "on_restart")
_MAY_CHANGE_THE_LOG: Final = ("on_append_entries", "on_install_snapshot", "on_restart", "take_snapshot")
"""The student's functions whose changes of the log are checked by the rules of their own steps."""


class CommitHistory:
    """The leaders and the committed entries of a run."""

    def __init__(self) -> None:
        self.leaders: dict[int, str] = {}
        self.committed: dict[int, Entry] = {}
        self._committed_by: dict[int, tuple[str, int]] = {}
        """The server that first committed each entry, and its term at that time."""

    def observe(self, server: Server) -> None:
        """Add the state of a server. Raises Broken if a guarantee no longer holds."""
        name = server.server_id
        term = server.current_term
        if server.role == LEADER and (other := self.leaders.setdefault(term, name)) != name:
            raise harm(ONE_LEADER, f"there are two leaders in term {term}: {other} and {name}")
        if server.commit_index > server.last_index:
            raise harm(SAME_ENTRIES, f"{name} has to apply entry {server.commit_index}, which is not in its log")
        for index, entry in enumerate(server.log, server.base_index + 1):
            if index > server.commit_index:
                break
            if (first := self.committed.get(index)) is None:
                self.committed[index] = entry
                self._committed_by[index] = (name, term)
            elif first is not entry and first != entry:
                other = f"{name} has {entry.command} of term {entry.term} in its place"
                raise harm(SAME_ENTRIES, f"a write is lost: {self._described(index)}, and {other}")
        if server.role == LEADER:
            for index in range(max(server.commit_index, server.base_index) + 1, len(self.committed) + 1):
                if self.committed.get(index) not in (None, server.entry_at(index)):
                    self._check_lost(server, index)

    def _check_lost(self, leader: Server, index: int) -> None:
        # A leader of an older term than the commit may lack the entry: it is only out of date.
        if self._committed_by[index][1] <= leader.current_term:
            without = f"{leader.server_id} leads term {leader.current_term} without it"
            raise harm(LEADERS_ARE_COMPLETE, f"a write is lost: {self._described(index)}, and {without}")

    def _described(self, index: int) -> str:
        entry = self.committed[index]
        return f"{self._committed_by[index][0]} has committed entry {index} ({entry.command}, term {entry.term})"


def harm(rule: Rule, text: str) -> Broken:
    """The error that ends a run in which a guarantee no longer holds."""
    return Broken(Mistake(rule, text, harm=text))


class CheckedWorld(CourseWorld):
    """A cluster that calls the student's functions, and checks the guarantees."""

    def __init__(self, student: Student, logs: Logs = EMPTY, observer: Observer | None = None) -> None:
        self.history = CommitHistory()
        self.votes: dict[tuple[str, int], str] = {}
        """The candidate for which a server has voted in a term."""
        self._voters: dict[tuple[str, int], set[str]] = {}
        """The servers whose votes have reached a candidate in a term."""
        self._acknowledged: dict[tuple[str, int], dict[str, int]] = {}
        """For a leader and its term, the highest index of each follower's replies that have reached it."""
        self._me_by_server: dict[str, Me] = {}
        super().__init__(student, logs, observer)

    def do(self, what: str, *arguments: str) -> None:
        """Perform an action, and check the server at which it has happened."""
        sent = self.in_flight.get(int(arguments[0])) if what in ("arrival", "copy") else None
        if sent is not None:
            self._record_reply(sent)
        super().do(what, *arguments)
        server_id = arguments[0] if sent is None else sent.target
        if server := self.servers.get(server_id):
            self.observe(server)

    def observe(self, server: Server) -> None:
        """Raises Broken if the server shows that harm is done."""
        self.history.observe(server)

    def _record_reply(self, sent: Sent) -> None:
        message = sent.message
        if isinstance(message, AppendEntriesReply) and message.success:
            known = self._acknowledged.setdefault((sent.target, message.term), {})
            known[sent.source] = max(known.get(sent.source, 0), message.match_index)
        elif isinstance(message, RequestVoteReply) and message.vote_granted:
            self._voters.setdefault((sent.target, message.term), set()).add(sent.source)

    def voters(self, server: Server) -> list[str]:
        """The servers whose votes in its current term have reached this one, including itself."""
        return sorted({server.server_id, *self._voters.get((server.server_id, server.current_term), ())})

    def acknowledged(self, leader: Server) -> dict[str, int]:
        """The highest index that each follower has acknowledged to this leader."""
        return self._acknowledged.get((leader.server_id, leader.current_term), {})

    def copies(self, leader: Server, index: int) -> int:
        """The number of servers that have an entry: the leader itself, and the followers that have acknowledged it."""
        own_copies = 1 if index <= leader.last_index else 0
        return own_copies + sum(match >= index for match in self.acknowledged(leader).values())

    def _recover(self, group: str, max_entries: str = "1000") -> None:
        ProgressCheck(self, group, max_entries).check()

    # --- Calls ---

    def me(self, server: Server) -> Any:
        """`me` for a server: the same object until it restarts."""
        me = self._me_by_server.get(server.server_id)
        if me is None or me._server is not server:
            me = self.api(server)
            self._me_by_server[server.server_id] = me
        return me

    @contextmanager
    def calling(
        self, function: str, server: Server, *arguments: Any, message: Message | None = None
    ) -> Iterator[tuple[Call, Server]]:
        """Call a function of the student.

        The `with` block checks the rules of that function. After the block, `check_call` checks the rules for all
        calls. Both get a copy of the server from before the call, which shares its dicts and sets, but not its log."""
        before = replace(server, log=server.log[:])
        call = self.student.call(function, self.me(server), *arguments)
        yield call, before
        self.check_call(server, before, call, message)

    def violates(self, call: Call, rule: Rule, facts: str, line: int | None = None, near: int | None = None) -> None:
        """Record a mistake, if it is the first one, or the first that endangers safety. The run continues.

        `line` is the wrong line. If code is missing, `near` is a line of the incomplete function."""
        if not self.evidence or (rule.is_safety and not self.evidence[-1].mistake.rule.is_safety):
            mistake = call.mistake(rule, facts, line, near)
            self.evidence.append(Evidence(mistake, call, len(self.performed), self.reports))

    def suspects(self, call: Call, rule: Rule, facts: str, line: int | None = None) -> None:
        """Record a suspicion: something that the code has left undone. It counts only if the cluster gets stuck."""
        first = next((earlier for earlier in self.suspicions if earlier.mistake.rule is rule), None)
        if first is None:
            first = Evidence(call.mistake(rule, facts, line), call, actions=0, reports=self.reports)
        self.suspicions.append(first)

    # --- The rules for all calls ---

    def check_call(self, server: Server, before: Server, call: Call, message: Message | None) -> None:
        """Check what any function may have changed."""
        if (server.current_term, server.role, server.voted_for) != (before.current_term, before.role, before.voted_for):
            self._check_term_and_role(server, before, call, message)
        if server.log != before.log and call.function not in _MAY_CHANGE_THE_LOG:
            self._check_log(server, before, call)
        if server.commit_index < before.commit_index:
            self._check_lower_commit(server, before, call, message)
        elif server.commit_index > before.commit_index:
            self._check_commit(server, before, call)
        if server.role == before.role == LEADER:
            self._check_indexes(server, call)

    def _check_term_and_role(self, server: Server, before: Server, call: Call, message: Message | None) -> None:
        name = server.server_id
        term = server.current_term
        if term < before.current_term:
            facts = f"{name} goes back from term {before.current_term} to term {term}"
            self.violates(call, TERM_GROWS, facts, call.wrote("current_term"))
        message_term = message.term if message else 0
        if term > max(before.current_term, message_term) and call.function not in _MAY_RAISE_THE_TERM:
            facts = f"{name} goes from term {before.current_term} to term {term}, which no message had"
            self.violates(call, KEEPS_TERM, facts, call.wrote("current_term"))
        vote = self.votes.get((name, term))
        # A server may also keep an earlier value, or record the winner of the term.
        harmless_votes = (vote, before.voted_for or vote, self.history.leaders.get(term, vote))
        if vote and server.voted_for not in harmless_votes:
            facts = f"{name} has voted for {vote} in term {term}, and sets its voted_for to {server.voted_for}"
            self.violates(call, REMEMBERS_VOTE, facts, call.wrote("voted_for"))
        has_led = before.role == LEADER and before.current_term == term
        voters = self.voters(server)
        if server.role == LEADER and not has_led and not server.is_majority(len(voters)):
            facts = f"{name} has {len(voters)} of {len(server.servers)} votes in term {term} ({join_names(voters)})"
            line = call.wrote("current_term") if before.role == LEADER else call.allowed("role")
            self.violates(call, ONLY_MAJORITY_LEADS, f"{facts}, and is the leader", line)
        if has_led and server.role != LEADER:
            facts = f"{name} was the leader of term {term}, and is a {server.role} in it now"
            self.violates(call, KEEPS_ROLE, facts, call.wrote("role"))

    def _check_log(self, server: Server, before: Server, call: Call) -> None:
        facts = f"{server.server_id}'s log {describe_change(before.log, server.log)}"
        kept = server.log[: len(before.log)]
        added = server.log[len(before.log) :]
        if server.role != LEADER:
            self.violates(call, KEEPS_LOG, facts, call.wrote("log"))
        elif kept != before.log or any(entry.term != server.current_term for entry in added):
            self.violates(call, LEADER_APPENDS, facts, call.wrote("log"))

    def _check_lower_commit(self, server: Server, before: Server, call: Call, message: Message | None) -> None:
        # The rule in Figure 3.1 assumes that a request has all remaining entries of the leader. With fewer entries,
        # that rule lowers the commit index, which is no mistake of the student.
        follows_figure = (
            isinstance(message, AppendEntries)
            and message.leader_commit > before.commit_index
            and server.commit_index == message.prev_log_index + len(message.entries)
        )
        if not follows_figure:
            name = server.server_id
            old = before.commit_index
            new = server.commit_index
            facts = f"{name}'s commit_index goes from {old} to {new}"
            self.violates(call, COMMIT_GROWS, facts, call.computed("commit_index"))
            raise harm(COMMIT_GROWS, f"{name} has applied entry {old}, and clients that have read it there lose it")

    def _check_commit(self, server: Server, before: Server, call: Call) -> None:
        name = server.server_id
        index = server.commit_index
        term = server.current_term
        first = self.history.committed.get(index)
        if first is not None and first.term == server.term_at(index):
            return
        if server.role != LEADER:
            facts = f"{name}'s commit_index goes from {before.commit_index} to {index}, and "
            if index > server.last_index:
                facts += f"its log has {server.last_index} entries"
            elif first:
                facts += f"its entry {index} is not the leader's"
            else:
                facts += f"no leader has committed entry {index}"
            self.violates(call, COMMITS_WHAT_MATCHES, facts, call.computed("commit_index"))
        elif not server.is_majority(copies := self.copies(server, index)):
            facts = f"{name} commits entry {index}, which {copies} of {len(server.servers)} servers are known to have"
            line = call.tested("servers", "match_index") or call.computed("commit_index")
            if set(server.match_index) - set(server.servers):  # An earlier call has added something that is counted.
                facts += ". Is each key of match_index the id of a server?"
                line = None
            self.violates(call, NEEDS_MAJORITY, facts, line)
        elif server.term_at(index) != term and copies < len(server.servers):
            # The copies of a later entry count for this one, too.
            own_entries = (later for later in range(index, server.last_index + 1) if server.term_at(later) == term)
            first_own_entry = next(own_entries, server.last_index + 1)
            if not server.is_majority(self.copies(server, first_own_entry)):
                facts = f"{name} leads in term {term}, and commits entry {index} of term {server.term_at(index)}"
                line = call.tested("term_at", "current_term") or call.allowed("commit_index")
                self.violates(call, OWN_TERM_ONLY, facts, line)

    def _check_indexes(self, server: Server, call: Call) -> None:
        name = server.server_id
        acknowledged = self.acknowledged(server)
        for follower in server.others:
            next_index = server.next_index.get(follower)
            match_index = server.match_index.get(follower)
            if type(match_index) is not int or match_index > acknowledged.get(follower, 0):
                facts = f"{name} has match_index[{follower!r}] = {match_index!r:.60}, and {follower} has acknowledged "
                facts += f"entry {acknowledged[follower]}" if acknowledged.get(follower) else "nothing"
                self.violates(call, KNOWS_MATCH, facts, call.computed("match_index"))
            if type(next_index) is not int or not 1 <= next_index <= server.last_index + 1:
                facts = f"{name} has next_index[{follower!r}] = {next_index!r:.60}, and {server.last_index} entries"
                self.violates(call, NEXT_IS_VALID, facts, call.computed("next_index"))


def describe_change(before: list[Entry], after: list[Entry]) -> str:
    """How a log has changed, by the terms of its entries."""
    return f"had the terms {_terms_of(before)}, and has {_terms_of(after)} now"


def _terms_of(log: list[Entry]) -> str:
    return " ".join(str(entry.term) for entry in log) or "(empty)"
