"""Step 1, election: what a student's server must do when it times out, is asked for its vote, and gets votes."""

from typing import ClassVar, Final

from tfraft.course.runs import CourseScene
from tfraft.course.server import CANDIDATE, FOLLOWER, LEADER, RequestVote, RequestVoteReply, Server
from tfraft.course.student import Call, Guarantee, Rule, Student
from tfraft.course.student_api import Received, Voter
from tfraft.course.world import EMPTY, CourseWorld, Logs, Observer, Sent
from tfraft.record import record

NEW_TERM: Final = Rule(
    "Each election has a new term: a candidate first increments its term.", "§3.4", Guarantee.PROGRESS
)
BECOMES_CANDIDATE: Final = Rule("A server that times out becomes a candidate.", "§3.4", Guarantee.PROGRESS)
VOTES_FOR_ITSELF: Final = Rule(
    "A candidate votes for itself, and so for no other in its term.", "§3.4", Guarantee.ELECTION_SAFETY
)
ASKS_FOR_VOTES: Final = Rule(
    "A candidate asks all other servers for their votes, in its new term.", "§3.4", Guarantee.PROGRESS
)
ADOPTS_TERM: Final = Rule("A server that sees a higher term adopts it.", "§3.3", Guarantee.PROGRESS)
KEEPS_TERM: Final = Rule(
    "A message changes a server's term only if it has a higher one.", "§3.3", Guarantee.ELECTION_SAFETY
)
FOLLOWS: Final = Rule("A server that sees a higher term becomes a follower.", "§3.3", Guarantee.ELECTION_SAFETY)
KEEPS_ROLE: Final = Rule(
    "A request or an answer ends a server's role only if it has a higher term.", "§3.3", Guarantee.PROGRESS
)
ANSWERS_YES_OR_NO: Final = Rule("on_request_vote() returns True to vote for the candidate, and False to refuse.")
REFUSES_OLD_TERMS: Final = Rule("A server refuses requests of older terms.", "§3.3", Guarantee.ELECTION_SAFETY)
VOTES_ONCE: Final = Rule(
    "A server votes once in a term. Otherwise two servers could lead in the same term.",
    "§3.4",
    Guarantee.ELECTION_SAFETY,
)
COMPARES_LOGS: Final = Rule(
    "A vote goes only to a log that is at least as up-to-date: the later last term wins, then the longer log.",
    "§3.6.1",
    Guarantee.LEADER_COMPLETENESS,
)
REMEMBERS_VOTE: Final = Rule(
    "A server remembers its vote, so that it votes only once in a term.", "§3.4", Guarantee.ELECTION_SAFETY
)
VOTES_IF_IT_CAN: Final = Rule(
    "In each term a server votes for the first candidate that asks and whose log is up-to-date.",
    "§3.4",
    Guarantee.PROGRESS,
)
MAJORITY_LEADS: Final = Rule("A candidate with the votes of a majority becomes the leader.", "§3.4", Guarantee.PROGRESS)
ONLY_MAJORITY_LEADS: Final = Rule(
    "A candidate leads only when a majority has voted for it in its current term. Each server counts once.",
    "§3.4",
    Guarantee.ELECTION_SAFETY,
)


@record
class _Before:
    """The state of a server before a call."""

    term: int
    role: str


class Election(CourseWorld):
    """A cluster whose elections are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("on_election_timeout", "on_request_vote", "on_request_vote_reply")

    def __init__(self, student: Student, logs: Logs = EMPTY, observer: Observer | None = None) -> None:
        self.votes: dict[tuple[str, int], str] = {}
        """The candidate for which a server has voted in a term."""
        self._arrived: dict[tuple[str, int], set[str]] = {}
        """The servers whose votes have reached a candidate in a term."""
        super().__init__(student, logs, observer)

    def voter(self, server: Server) -> Voter:
        """`me` for a call."""
        return Voter(server)

    def on_election_timeout(self, server: Server) -> None:
        """Call the student's function, and check that it starts an election."""
        before = server.current_term
        me = self.voter(server)
        call = self.student.call("on_election_timeout", me)
        name, term, requests = server.server_id, server.current_term, me._requests
        self.report_action("Timeout", server, f"{name} times out: it is a {server.role} in term {term}", "§3.4")
        if term <= before:
            raise call.breaks(NEW_TERM, f"on_election_timeout() has left {name} in term {before}", "current_term")
        if server.role != CANDIDATE:
            raise call.breaks(BECOMES_CANDIDATE, f"{name} has timed out, and is a {server.role}", "role")
        if server.voted_for != name:
            facts = f"{name} is a candidate in term {term}, and its voted_for is {server.voted_for}"
            raise call.breaks(VOTES_FOR_ITSELF, facts, "voted_for")
        if not requests:
            raise call.breaks(ASKS_FOR_VOTES, f"{name} is a candidate, and me.request_votes() was not called")
        if requests[-1].term != term:
            facts = f"{name} asks for votes in term {requests[-1].term}, and is a candidate in term {term}"
            raise call.breaks(ASKS_FOR_VOTES, facts, "request_votes")
        self.votes[name, term] = name
        self.broadcast(server, requests[-1:])

    def on_request_vote(self, server: Server, request: RequestVote, sent: Sent) -> bool:
        """Call the student's function, and check the vote."""
        before = _Before(server.current_term, server.role)
        call = self.student.call("on_request_vote", self.voter(server), Received(request))
        granted = call.result
        if granted is not None and type(granted) is not bool:
            raise call.breaks(ANSWERS_YES_OR_NO, f"on_request_vote() has returned {granted!r:.60}")
        self.report_vote(server, request, bool(granted), sent)
        _check_term(server, before, request, call)
        if server.role == LEADER and before.role != LEADER:
            raise call.breaks(ONLY_MAJORITY_LEADS, f"{server.server_id} leads because it was asked for a vote", "role")
        if granted:
            self._check_vote(server, request, call)
            self.votes[server.server_id, request.term] = request.candidate_id
        else:
            self._check_refusal(server, request, call)
        return bool(granted)

    def on_request_vote_reply(self, server: Server, reply: RequestVoteReply, sent: Sent) -> None:
        """Call the student's function, and check that the server leads if it has a majority, and only then."""
        before = _Before(server.current_term, server.role)
        if reply.vote_granted:
            self._arrived.setdefault((server.server_id, reply.term), set()).add(reply.server_id)
        call = self.student.call("on_request_vote_reply", self.voter(server), Received(reply))
        answer = "vote" if reply.vote_granted else "refusal"
        text = f"{server.server_id} receives the {answer} of {reply.server_id} from term {reply.term}"
        self.report_action("HandleRequestVoteResponse", server, text, "§3.4", sent)
        _check_term(server, before, reply, call)
        self._check_majority(server, before, call)
        if server.role == LEADER and before.role != LEADER:
            self.become_leader(server, sent)

    # --- Rules ---

    def _check_vote(self, server: Server, request: RequestVote, call: Call) -> None:
        name, candidate, term = server.server_id, request.candidate_id, request.term
        if term < server.current_term:
            facts = f"{name} is in term {server.current_term}, and votes for {candidate} in term {term}"
            raise call.breaks(REFUSES_OLD_TERMS, facts)
        if (earlier := self.votes.get((name, term), candidate)) != candidate:
            facts = f"{name} votes for {candidate} in term {term}, but has voted for {earlier} in that term"
            raise call.breaks(VOTES_ONCE, facts)
        theirs = (request.last_log_term, request.last_log_index)
        if theirs < server.log_end:
            ours = f"{name}, whose log ends with {_end(server.log_end)}"
            raise call.breaks(COMPARES_LOGS, f"{ours}, votes for {candidate}, whose log ends with {_end(theirs)}")
        if server.voted_for != candidate:
            facts = f"{name} votes for {candidate} in term {term}, and its voted_for is {server.voted_for}"
            raise call.breaks(REMEMBERS_VOTE, facts, "voted_for")

    def _check_refusal(self, server: Server, request: RequestVote, call: Call) -> None:
        """A server that can vote must do so. Otherwise the cluster may stay without a leader."""
        name, candidate, term = server.server_id, request.candidate_id, request.term
        theirs = (request.last_log_term, request.last_log_index)
        if term < server.current_term or (name, term) in self.votes or theirs < server.log_end:
            return
        facts = f"{name} has not voted in term {term}, and refuses {candidate}, whose log is up-to-date"
        if server.voted_for is not None:
            facts += f"; its voted_for is {server.voted_for}"
        raise call.breaks(VOTES_IF_IT_CAN, facts)

    def _check_majority(self, server: Server, before: _Before, call: Call) -> None:
        name, term = server.server_id, server.current_term
        votes = self._arrived.get((name, term), set()) | {name}
        has_won = before.role == CANDIDATE and before.term == term and server.is_majority(len(votes))
        facts = f"{name} has {len(votes)} of {len(server.servers)} votes in term {term} ({' '.join(sorted(votes))})"
        if server.role == LEADER and before.role != LEADER and not has_won:
            if before.role == FOLLOWER:
                facts = f"{name} is no candidate in term {term}"
            raise call.breaks(ONLY_MAJORITY_LEADS, f"{facts}, and becomes the leader", "role")
        if server.role != LEADER and has_won:
            raise call.breaks(MAJORITY_LEADS, f"{facts}, and does not lead")


def _check_term(server: Server, before: _Before, message: RequestVote | RequestVoteReply, call: Call) -> None:
    """§3.3: a higher term is adopted, by a follower; any other message changes neither term nor role."""
    name, term = server.server_id, server.current_term
    if message.term > before.term:
        if term < message.term:
            facts = f"{name} has received a message of term {message.term}, and is still in term {term}"
            raise call.breaks(ADOPTS_TERM, facts, "current_term")
        if server.role != FOLLOWER:
            facts = f"{name} has seen term {message.term} for the first time, and is a {server.role} in it"
            raise call.breaks(FOLLOWS, facts, "role")
    if term != max(before.term, message.term):
        facts = (
            f"{name} was in term {before.term}, received a message of term {message.term}, and is in term {term} now"
        )
        raise call.breaks(KEEPS_TERM, facts, "current_term")
    if message.term <= before.term and server.role not in (before.role, LEADER):
        facts = (
            f"{name} was a {before.role} in term {term}, and became a {server.role} by a message of term {message.term}"
        )
        raise call.breaks(KEEPS_ROLE, facts, "role")


def _end(log_end: tuple[int, int]) -> str:
    term, index = log_end
    return f"entry {index} of term {term}" if index else "no entry"


# --- The scenes that show typical mistakes, and the hints ---


def _one_candidate(world: Election) -> None:
    world.elect("s1")


def _a_new_term(world: Election) -> None:
    """A vote in term 1 must not prevent one in term 2."""
    world.elect("s1")
    world.elect("s2")
    world.elect("s3")


def _two_candidates(world: Election) -> None:
    world.timeout("s1")
    world.timeout("s2")
    world.deliver("s1", "s3")
    world.deliver("s2", "s3")


def _a_refusal(world: Election) -> None:
    world.timeout("s1")
    world.timeout("s2")
    world.deliver("s1", "s2")
    world.deliver_last("s2", "s1")


def _a_late_request(world: Election) -> None:
    """The voter has voted for the same candidate in the next term, so `voted_for` alone is not enough to decide."""
    world.timeout("s1")
    world.timeout("s1")
    world.deliver_last("s1", "s3")
    world.deliver("s1", "s3")


def _a_late_vote(world: Election) -> None:
    """In term 2 a vote of term 1 does not count."""
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.timeout("s1")
    world.deliver("s2", "s1")


def _a_second_attempt(world: Election) -> None:
    """Votes of the first attempt must be gone in the second one."""
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.deliver("s2", "s1")
    world.timeout("s1")
    world.deliver_last("s1", "s3")
    world.deliver("s3", "s1")


def _a_vote_twice(world: Election) -> None:
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.deliver_twice("s2", "s1")


def _half_the_votes(world: Election) -> None:
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.deliver("s2", "s1")


def _an_old_leader(world: Election) -> None:
    world.elect("s1")
    world.timeout("s2")
    world.deliver("s2", "s1")


def _an_answer_with_a_higher_term(world: Election) -> None:
    world.timeout("s2")
    world.timeout("s2")
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.deliver_last("s2", "s1")


def _logs(world: Election) -> None:
    """s1 has the longest log, but s2 has the later last term. s3 has an early end of s1's log."""
    for candidate, others in {"s1": ("s2", "s3"), "s2": ("s1", "s3"), "s3": ("s1", "s2")}.items():
        world.timeout(candidate)
        for other in others:
            world.deliver_last(candidate, other)
        world.lose_all()


SCENES: Final = (
    CourseScene("one server times out, and is elected", _one_candidate),
    CourseScene("a later election has a new term and new votes", _a_new_term),
    CourseScene("two candidates ask for votes in the same term", _two_candidates),
    CourseScene("a candidate is refused", _a_refusal),
    CourseScene("a request arrives when its term is over", _a_late_request),
    CourseScene("a vote arrives when its term is over", _a_late_vote),
    CourseScene("a candidate tries again in the next term", _a_second_attempt, ((),) * 5),
    CourseScene("a vote arrives twice", _a_vote_twice, ((),) * 5),
    CourseScene("two of four servers are no majority", _half_the_votes, ((),) * 4),
    CourseScene("a leader is asked for a vote in a higher term", _an_old_leader),
    CourseScene("a candidate gets an answer with a higher term", _an_answer_with_a_higher_term),
    CourseScene("candidates have logs of different age and length", _logs, ((1, 1, 1, 1), (1, 2), (1, 1))),
)
HINTS: Final = (
    "Start with on_election_timeout. Section 3.4 lists what a new candidate does: it increments its term, votes for "
    "itself, and asks the others. Its votes_granted then holds its own vote and nothing else.",
    "Both on_request_vote and on_request_vote_reply can bring a higher term. Handle that first, the same way in both: "
    "take the term over, become a follower, and forget voted_for, which belongs to the older term.",
    "on_request_vote has three reasons to refuse: the request's term is older than yours, you have voted for another "
    "candidate in this term, or the candidate's log is behind yours.",
    "To compare logs, compare the terms of their last entries; only if they are equal, compare the lengths. Python "
    "compares pairs like that: (last_log_term, last_log_index).",
    "An answer counts only if you are still a candidate, it is a vote, and its term is your current term. Old answers "
    "arrive late, after you have started another election.",
    "A majority is more than half of all servers, you included: 2 of 3, 3 of 4, 3 of 5.",
)
