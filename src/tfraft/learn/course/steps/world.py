"""A small cluster that performs one action at a time, and a plain Raft for everything that the student does not write.

An action is a transition of raft.tla: an election timeout, a message that arrives, a client's request. Nothing happens
without an action, and there is no clock, so any message may arrive late, twice or never. A step of the course
replaces some of the functions `on_…` with the student's, surrounded by its rules (see guarantees.py).

Every action has a number, and a message is identified by the action that has sent it. Therefore, a list of actions can
be replayed without some of them: those that are no longer possible have no effect.
"""

import random
from collections.abc import Collection, Iterable, Sequence
from typing import ClassVar, Final, Protocol

from tfraft.learn.course.server import (
    CANDIDATE,
    FOLLOWER,
    LEADER,
    AppendEntries,
    AppendEntriesReply,
    Entry,
    Message,
    RequestVote,
    RequestVoteReply,
    Server,
)
from tfraft.learn.course.student import USES_WHAT_EXISTS, Broken, Call, Mistake, Student
from tfraft.learn.course.student_api import Me
from tfraft.support.record import record


@record
class Action:
    """An action of the cluster. `CourseWorld` performs it by calling its method `_<what>` with `arguments`."""

    number: int
    what: str
    arguments: tuple[str, ...]


@record
class Sent:
    """A message in flight. `number` is unique in a run, and the same when the run is replayed."""

    number: int
    source: str
    target: str
    message: Message


@record
class Evidence:
    """A mistake, the call that made it, and when that happened.

    `actions` counts the actions until then, and `reports` the calls of the observer."""

    mistake: Mistake
    call: Call
    actions: int
    reports: int


class Observer(Protocol):
    """Is notified of every action, for a story or a trace."""

    def on_action(self, action: str, server: Server, text: str, section: str, message: Sent | None) -> None:
        """`action` is a name from raft.tla, and `server` has the state after it."""


Logs = tuple[tuple[int, ...], ...]
"""The logs at the start of a run: for each server, the terms of its entries."""

EMPTY: Final[Logs] = ((), (), ())
VALUE_ERRORS: Final = (ArithmeticError, AttributeError, LookupError, TypeError, ValueError)
"""What a cluster raises after the student's code has put an invalid value into a dict or a list."""
_MAX_MESSAGES: Final = 10_000
"""Maximum number of messages that one action sends. Message numbers begin at the action's number times this."""


class CourseWorld:
    """A cluster of servers with these logs. Raises Broken when harm is done, or the student's code cannot continue."""

    functions: ClassVar[tuple[str, ...]] = ()
    """The functions in the student's file."""
    api: ClassVar[type[Me]] = Me
    """The class of `me` in these functions."""
    starts_empty: ClassVar[bool] = False
    """Whether all logs are empty at first."""

    def __init__(self, student: Student, logs: Logs = EMPTY, observer: Observer | None = None) -> None:
        ids = tuple(f"s{number}" for number in range(1, len(logs) + 1))
        term = max((max(log, default=0) for log in logs), default=0)
        student.begin()
        self.student = student
        self.logs = logs
        self.servers: dict[str, Server] = {}
        self.in_flight: dict[int, Sent] = {}
        self.performed: list[Action] = []
        self.evidence: list[Evidence] = []
        """The evidence for the first mistake. If that mistake does not endanger safety, also for the first that
        does."""
        self.suspicions: list[Evidence] = []
        """What the code has left undone. It is a mistake only if the cluster then makes no progress."""
        self.reports = 0
        """The number of actions that were reported to the observer."""
        self._observer = observer
        self._next_message = 0
        for server_id, log in zip(ids, logs, strict=True):
            entries = [Entry(entry_term, f"x={index}") for index, entry_term in enumerate(log, 1)]
            self.servers[server_id] = Server(server_id, ids, entries, term)
            terms = " ".join(map(str, log))
            text = f"{server_id} starts with a log whose entries have the terms {terms}" if log else ""
            self.report_action("Restart", self.servers[server_id], text)

    # --- Actions ---

    def replay(self, actions: Iterable[Action]) -> None:
        """Perform these actions, except for those that are no longer possible."""
        for action in actions:
            self._perform(action)

    def act(self, what: str, *arguments: str) -> None:
        """Perform a new action."""
        self._perform(Action(len(self.performed) + 1, what, arguments))

    def _perform(self, action: Action) -> None:
        if any(argument.startswith("s") and argument not in self.servers for argument in action.arguments):
            return  # It was recorded in a larger cluster.
        self.performed.append(action)
        self._next_message = action.number * _MAX_MESSAGES
        try:
            self.do(action.what, *action.arguments)
        except VALUE_ERRORS as error:
            # No line is named: any earlier call may have set the value.
            raise Broken(Mistake(USES_WHAT_EXISTS, describe_value_error(error))) from error

    def do(self, what: str, *arguments: str) -> None:
        """Call the method `_<what>`, such as `_arrival`, as a part of the present action."""
        getattr(self, f"_{what}")(*arguments)

    def finish(self, *groups: str) -> None:
        """End a run: check that the cluster makes progress with each of these sets of servers (see liveness.py)."""
        for group in groups:
            self.act("recover", group)

    def timeout(self, server_id: str) -> None:
        """The election timeout of a server elapses."""
        self.act("timeout", server_id)

    def deliver(self, source: str, target: str) -> None:
        """The oldest message from `source` to `target` arrives."""
        self._act_on("arrival", self.between(source, target)[:1])

    def deliver_last(self, source: str, target: str) -> None:
        """The newest message from `source` to `target` overtakes the others."""
        self._act_on("arrival", self.between(source, target)[-1:])

    def copy(self, source: str, target: str) -> None:
        """A copy of the oldest message arrives."""
        self._act_on("copy", self.between(source, target)[:1])

    def deliver_twice(self, source: str, target: str) -> None:
        """The oldest message arrives, and then a copy of it."""
        self.copy(source, target)
        self.deliver(source, target)

    def deliver_all(self) -> None:
        """All messages arrive, and those that are sent because of them."""
        while self.in_flight:
            self._act_on("arrival", list(self.in_flight.values())[:1])

    def deliver_among(self, group: Collection[str]) -> None:
        """All messages between these servers arrive, and those that are sent because of them."""
        while True:
            among = [sent for sent in self.in_flight.values() if sent.source in group and sent.target in group]
            if not among:
                return
            self._act_on("arrival", among)

    def lose_all(self) -> None:
        """Everything in flight is lost."""
        self._act_on("loss", list(self.in_flight.values()))

    def write(self, leader_id: str, *, times: int = 1, copied_to: Sequence[str] = ()) -> None:
        """A client sends commands to a leader, which then brings the followers in `copied_to` up to date."""
        for _ in range(times):
            self.act("write", leader_id)
        self.catch_up(leader_id, *copied_to)

    def send(self, leader_id: str, target: str, max_entries: int = 9) -> None:
        """A leader sends AppendEntries with at most this many entries; without any, it is a heartbeat."""
        self.act("send", leader_id, target, str(max_entries))

    def replicate(self, leader_id: str, target: str, times: int = 1, max_entries: int = 9) -> None:
        """A leader sends AppendEntries this many times. All requests and replies arrive."""
        for _ in range(times):
            self.send(leader_id, target, max_entries)
            self.deliver_all()

    def catch_up(self, leader_id: str, *targets: str) -> None:
        """A leader sends entries to each target until the target has its whole log. Other messages stay in flight."""
        leader = self.servers[leader_id]
        for target in targets:
            for _ in range(leader.last_index + 2):
                self.send(leader_id, target, leader.last_index)
                self.deliver_last(leader_id, target)
                self.deliver_last(target, leader_id)
                if leader.role != LEADER or leader.match_index.get(target) == leader.last_index:
                    break

    def elect(self, server_id: str, *voters: str) -> None:
        """The server starts an election. All its messages arrive, or only those to and from these voters."""
        self.timeout(server_id)
        for voter in voters:
            self.deliver_last(server_id, voter)
            self.deliver_last(voter, server_id)
        if not voters:
            self.deliver_all()

    def may_campaign(self, server: Server) -> bool:
        """Whether the server has an election timer."""
        return True

    def between(self, source: str, target: str) -> list[Sent]:
        """The messages in flight from `source` to `target`, the oldest first."""
        return [sent for sent in self.in_flight.values() if (sent.source, sent.target) == (source, target)]

    def random_action(self, rng: random.Random) -> tuple[str, ...]:
        """A random action: usually the arrival of a message, in any order."""
        if rng.random() < 0.06 and (special := self.special_action(rng)):
            return special
        if self.in_flight and rng.random() < 0.8:
            what = rng.choices(("arrival", "copy", "loss"), (10, 1, 1))[0]
            return what, str(rng.choice(list(self.in_flight)))
        leaders = [server.server_id for server in self.servers.values() if server.role == LEADER]
        if not leaders or rng.random() < 0.3:
            return "timeout", rng.choice(list(self.servers))
        leader = rng.choice(leaders)
        if rng.random() < 0.3:
            return "write", leader
        follower = rng.choice(self.servers[leader].others)
        max_entries = rng.choice(("0", "1", "9", "9"))
        return "send", leader, follower, max_entries

    def special_action(self, rng: random.Random) -> tuple[str, ...]:
        """A random action that only this step has, such as a restart; empty if there is none."""
        return ()

    def _act_on(self, what: str, messages: Sequence[Sent]) -> None:
        for sent in messages:
            self.act(what, str(sent.number))

    # --- What an action does ---

    def _timeout(self, server_id: str) -> None:
        server = self.servers[server_id]
        if server.role != LEADER and self.may_campaign(server):
            self.on_election_timeout(server)

    def _arrival(self, number: str) -> None:
        if sent := self.in_flight.pop(int(number), None):
            self._receive(sent)

    def _copy(self, number: str) -> None:
        if sent := self.in_flight.get(int(number)):
            self._receive(sent)

    def _loss(self, number: str) -> None:
        self.in_flight.pop(int(number), None)

    def _write(self, server_id: str) -> None:
        server = self.servers[server_id]
        if server.role == LEADER:
            self.on_client_request(server, f"x={server.last_index + 1}")

    def _send(self, leader_id: str, target: str, max_entries: str) -> None:
        leader = self.servers[leader_id]
        if leader.role == LEADER and target != leader_id:
            self._send_from(leader_id, target, max_entries, str(leader.next_index[target]))

    def _send_from(self, leader_id: str, target: str, max_entries: str, first: str) -> None:
        leader = self.servers[leader_id]
        next_index = int(first)
        if leader.role == LEADER and next_index <= leader.last_index + 1:
            self.post(leader, target, leader.entries_request(next_index, int(max_entries)))

    def _receive(self, sent: Sent) -> None:
        server = self.servers[sent.target]
        match sent.message:
            case RequestVote() as request:
                granted = self.on_request_vote(server, request, sent)
                self.post(server, sent.source, RequestVoteReply(server.current_term, server.server_id, granted))
            case RequestVoteReply() as reply:
                self.on_request_vote_reply(server, reply, sent)
            case AppendEntries() as request:
                success = self.on_append_entries(server, request, sent)
                confirmed = request.prev_log_index + len(request.entries) if success else 0
                answer = AppendEntriesReply(server.current_term, server.server_id, success, confirmed)
                self.post(server, sent.source, answer)
            case AppendEntriesReply() as reply:
                self.on_append_entries_reply(server, reply, sent)

    # --- A plain Raft, for what the student does not write ---

    def on_election_timeout(self, server: Server) -> None:
        """§3.4: a new term, a vote for itself, and a request to all others."""
        server.current_term += 1
        server.role = CANDIDATE
        server.voted_for = server.server_id
        server.votes_granted = {server.server_id}
        self.report_action(
            "Timeout", server, f"{server.server_id} starts an election in term {server.current_term}", "§3.4"
        )
        last_term, last_index = server.log_end
        request = RequestVote(server.current_term, server.server_id, last_index, last_term)
        self.broadcast(server, [request])

    def on_request_vote(self, server: Server, request: RequestVote, sent: Sent) -> bool:
        """§3.4 and §3.6.1: whether the server votes for the candidate."""
        self.adopt_term(server, request.term)
        is_free = server.voted_for in (None, request.candidate_id)
        is_current = request.term == server.current_term
        is_up_to_date = (request.last_log_term, request.last_log_index) >= server.log_end
        granted = is_current and is_free and is_up_to_date
        if granted:
            server.voted_for = request.candidate_id
        self.report_vote(server, request, granted, sent)
        return granted

    def on_request_vote_reply(self, server: Server, reply: RequestVoteReply, sent: Sent) -> None:
        """§3.4: a majority of votes makes a leader."""
        self.adopt_term(server, reply.term)
        if server.role == CANDIDATE and reply.term == server.current_term and reply.vote_granted:
            server.votes_granted.add(reply.server_id)
            if self.has_won(server):
                server.role = LEADER
                self.become_leader(server, sent)

    def on_client_request(self, server: Server, command: str) -> None:
        """§3.5: a leader appends the command of a client."""
        server.log.append(Entry(server.current_term, command))
        self.report_write(server, command)

    def on_append_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """§3.5: store the entries, and return whether the log matches the leader's up to the end of the request."""
        self.adopt_term(server, request.term)
        if request.term < server.current_term:
            self.report_action("HandleAppendEntriesRequest", server, "", "", sent)
            return False
        server.role = FOLLOWER
        return self.store_entries(server, request, sent)

    def store_entries(self, server: Server, request: AppendEntries, sent: Sent) -> bool:
        """Process a request from the leader of the current term."""
        success = server.term_at(request.prev_log_index) == request.prev_log_term
        if success:
            server.log = log_after(server.log, request, server.base_index)
            confirmed = request.prev_log_index + len(request.entries)
            server.commit_index = max(server.commit_index, min(request.leader_commit, confirmed))
        self.report_entries(server, request, success, sent)
        return success

    def on_append_entries_reply(self, server: Server, reply: AppendEntriesReply, sent: Sent) -> None:
        """§3.5 and §3.6.2: record which entries a follower has, and which are committed."""
        self.adopt_term(server, reply.term)
        if server.role == LEADER and reply.term == server.current_term:
            self.process_reply(server, reply, sent)

    def process_reply(self, server: Server, reply: AppendEntriesReply, sent: Sent) -> None:
        """Process a reply from the current term."""
        follower = reply.server_id
        if reply.success:
            server.match_index[follower] = max(server.match_index[follower], reply.match_index)
            server.next_index[follower] = server.match_index[follower] + 1
        else:
            server.next_index[follower] = max(server.match_index[follower] + 1, server.next_index[follower] - 1)
        self.report_action("HandleAppendEntriesResponse", server, "", "", sent)
        if (index := self.new_commit_index(server)) > server.commit_index:
            server.commit_index = index
            self.report_commit(server)

    def new_commit_index(self, server: Server) -> int:
        """The new commit index of a leader: the last entry of its own term that a majority has (§3.6.2)."""
        for index in range(server.last_index, server.commit_index, -1):
            if server.term_at(index) == server.current_term and self.is_on_majority(server, index):
                return index
        return server.commit_index

    def is_on_majority(self, leader: Server, index: int) -> bool:
        """Whether a majority has the entry at `index`, as far as the leader knows."""
        return leader.is_majority(1 + sum(leader.match_index[follower] >= index for follower in leader.others))

    def has_won(self, candidate: Server) -> bool:
        """Whether a candidate has the votes of a majority."""
        return candidate.is_majority(len(candidate.votes_granted))

    def adopt_term(self, server: Server, term: int) -> None:
        """§3.3: a higher term is adopted, and the server is a follower in it."""
        if term > server.current_term:
            server.current_term = term
            server.role = FOLLOWER
            server.voted_for = None
            self.report_action("UpdateTerm", server, f"{server.server_id} has seen term {term}", "§3.3")

    def become_leader(self, server: Server, sent: Sent | None) -> None:
        """Initialize what a new leader records about the others (Figure 3.1)."""
        server.next_index = dict.fromkeys(server.others, server.last_index + 1)
        server.match_index = dict.fromkeys(server.others, 0)
        text = f"{server.server_id} becomes the leader of term {server.current_term}"
        self.report_action("BecomeLeader", server, text, "§3.4", sent)

    # --- Messages and observers ---

    def broadcast(self, server: Server, messages: Sequence[Message]) -> None:
        """Send messages to all others."""
        for message in messages:
            for target in server.others:
                self.post(server, target, message)

    def post(self, server: Server, target: str, message: Message) -> None:
        """Send a message."""
        sent = Sent(self._next_message, server.server_id, target, message)
        self._next_message += 1
        self.in_flight[sent.number] = sent
        kind = type(message).__name__
        self.report_action("Reply" if "Reply" in kind else kind, server, "", "", sent)

    def report_action(
        self, action: str, server: Server, text: str, section: str = "", message: Sent | None = None
    ) -> None:
        """Report an action to the observer."""
        self.reports += 1
        if self._observer is not None:
            self._observer.on_action(action, server, text, section, message)

    def report_write(self, server: Server, command: str) -> None:
        """Report the request of a client to the observer."""
        text = f"a client sends {command} to {server.server_id}, the leader of term {server.current_term}"
        self.report_action("ClientRequest", server, text, "§3.5")

    def report_commit(self, server: Server) -> None:
        """Report the new commit index of a leader to the observer."""
        text = f"{server.server_id} commits its log up to entry {server.commit_index}"
        self.report_action("AdvanceCommitIndex", server, text, "§3.6.2")

    def report_entries(self, server: Server, request: AppendEntries, success: bool, sent: Sent) -> None:
        """Report to the observer whether a follower has accepted a request."""
        first = request.prev_log_index + 1
        last = request.prev_log_index + len(request.entries)
        if last < first:
            what = "a heartbeat"
        elif last == first:
            what = f"entry {first}"
        else:
            what = f"entries {first} to {last}"
        verb = "accepts" if success else "refuses"
        after = f", after entry {first - 1} of term {request.prev_log_term}" if first > 1 else ""
        text = f"{server.server_id} {verb} {what} of {request.leader_id}{after}"
        self.report_action("HandleAppendEntriesRequest", server, text, "§3.5", sent)

    def report_vote(self, server: Server, request: RequestVote, granted: bool, sent: Sent) -> None:
        """Report a vote or a refusal to the observer."""
        verb = "votes for" if granted else "refuses its vote to"
        text = f"{server.server_id} {verb} {request.candidate_id} in term {request.term}"
        self.report_action("HandleRequestVoteRequest", server, text, "§3.4", sent)


def describe_value_error(error: Exception) -> str:
    """The facts of the mistake that has led to one of VALUE_ERRORS."""
    return f"the cluster cannot go on with what your code has set ({type(error).__name__}: {error})"


def log_after(log: list[Entry], request: AppendEntries, base_index: int = 0) -> list[Entry]:
    """The log of a follower that has accepted the request: only a conflict deletes entries (§3.5).

    The first entry of `log` follows `base_index`."""
    for number, entry in enumerate(request.entries):
        position = request.prev_log_index + number - base_index
        if position >= len(log) or log[position].term != entry.term:
            return [*log[:position], *request.entries[number:]]
    return log
