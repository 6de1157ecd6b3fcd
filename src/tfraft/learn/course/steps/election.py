"""Step 1, election: what a student's server must do when it times out, is asked for its vote, and gets votes.

The file has the step's rules, the cluster that checks them, the scenes and the hints. The package `course` defines
scene, and `guarantees.py` has `violates` and `suspects`.
"""

from collections.abc import Collection
from typing import ClassVar, Final

from tfraft.learn.course.server import CANDIDATE, FOLLOWER, LEADER, Message, RequestVote, RequestVoteReply, Server
from tfraft.learn.course.steps.guarantees import REMEMBERS_VOTE, CheckedWorld
from tfraft.learn.course.steps.runs import CourseScene
from tfraft.learn.course.steps.world import Sent
from tfraft.learn.course.student import Call, Guarantee, Rule
from tfraft.learn.course.student_api import Me, Received, Voter
from tfraft.support.sentences import join_names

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
FOLLOWS: Final = Rule("A server that sees a higher term becomes a follower.", "§3.3", Guarantee.PROGRESS)
FORGETS_OLD_VOTE: Final = Rule("A server that adopts a term has not voted in it yet.", "§3.3", Guarantee.PROGRESS)
KEEPS_VOTE_FREE: Final = Rule(
    "A server that refuses a candidate can still vote for another one.", "§3.4", Guarantee.PROGRESS
)
STAYS_CANDIDATE: Final = Rule("A candidate waits for votes until its term is over.", "§3.4", Guarantee.PROGRESS)
REFUSES_OLD_TERMS: Final = Rule("A server votes only in its current term.", "§3.3", Guarantee.ELECTION_SAFETY)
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
VOTES_IF_IT_CAN: Final = Rule(
    "In each term a server votes for the first candidate that asks and whose log is up-to-date.",
    "§3.4",
    Guarantee.PROGRESS,
)
COUNTS_ONLY_VOTES: Final = Rule(
    "A candidate counts only votes that were granted in its current term, and each of them once.",
    "§3.4",
    Guarantee.ELECTION_SAFETY,
)
MAJORITY_LEADS: Final = Rule("A candidate with the votes of a majority becomes the leader.", "§3.4", Guarantee.PROGRESS)


class Election(CheckedWorld):
    """A cluster whose elections are the student's."""

    functions: ClassVar[tuple[str, ...]] = ("on_election_timeout", "on_request_vote", "on_request_vote_reply")
    api: ClassVar[type[Me]] = Voter

    def on_election_timeout(self, server: Server) -> None:
        """Call the student's function, and send its request."""
        with self.calling("on_election_timeout", server) as (call, before):
            name = server.server_id
            term = server.current_term
            requests = self.me(server)._requests
            self.report_action("Timeout", server, f"{name} times out: it is a {server.role} in term {term}", "§3.4")
            if term == before.current_term and requests:
                self.violates(
                    call, NEW_TERM, f"{name} asks for votes, and is still in term {term}", call.wrote("current_term")
                )
            elif term == before.current_term:
                self.suspects(call, NEW_TERM, f"{name} has timed out, and is still in term {term}", call.decided())
            elif server.role != CANDIDATE:
                self.violates(
                    call, BECOMES_CANDIDATE, f"{name} has timed out, and is a {server.role}", call.wrote("role")
                )
            elif not requests:
                self.suspects(call, ASKS_FOR_VOTES, f"{name} is a candidate, and me.request_votes() was not called")
            elif requests[-1].term != term:
                facts = f"{name} asks for votes in term {requests[-1].term}, and is a candidate in term {term}"
                self.suspects(call, ASKS_FOR_VOTES, facts, call.wrote("request_votes"))
            if requests and server.role == CANDIDATE:
                if server.voted_for != name:
                    facts = f"{name} is a candidate in term {term}, and its voted_for is {server.voted_for}"
                    self.violates(call, VOTES_FOR_ITSELF, facts, call.wrote("voted_for"))
                self._record_vote(call, server, term, name)
        self.broadcast(server, requests[-1:])

    def on_request_vote(self, server: Server, request: RequestVote, sent: Sent) -> bool:
        """Call the student's function, and check the vote."""
        with self.calling("on_request_vote", server, Received(request), message=request) as (call, before):
            self.report_vote(server, request, call.answer, sent)
            self._check_term(server, before, request, call)
            if call.answer:
                self._check_vote(server, request, call)
            else:
                self._check_refusal(server, before, request, call)
        return call.answer

    def on_request_vote_reply(self, server: Server, reply: RequestVoteReply, sent: Sent) -> None:
        """Call the student's function, which may make the server the leader."""
        with self.calling("on_request_vote_reply", server, Received(reply), message=reply) as (call, before):
            name = server.server_id
            term = server.current_term
            answer = "vote" if reply.vote_granted else "refusal"
            text = f"{name} receives the {answer} of {reply.server_id} from term {reply.term}"
            self.report_action("HandleRequestVoteResponse", server, text, "§3.4", sent)
            if before.role == CANDIDATE or term != before.current_term:  # Other roles may ignore the reply.
                self._check_term(server, before, reply, call)
            if before.role == CANDIDATE and server.role == FOLLOWER and term == before.current_term:
                facts = f"{name} was a candidate in term {term}, and is a follower in it now"
                self.suspects(call, STAYS_CANDIDATE, facts, call.allowed("role"))
            elif server.role == CANDIDATE and server.is_majority(len(voters := self.voters(server))):
                facts = f"{name} has {len(voters)} of {len(server.servers)} votes in term {term} ({join_names(voters)})"
                is_counted = set(voters) <= set(server.votes_granted or ()) or not call.wrote("votes_granted")
                line = call.decided() if is_counted else None
                self.violates(call, MAJORITY_LEADS, f"{facts}, and does not lead", line)

    def check_call(self, server: Server, before: Server, call: Call, message: Message | None) -> None:
        """Also check the votes that a candidate has collected, and initialize a new leader."""
        votes: Collection[object] = server.votes_granted or ()
        if server.role != FOLLOWER and before.role != LEADER and not isinstance(votes, dict):
            voters = self.voters(server)
            counted = [voter for voter in votes if isinstance(voter, str)]
            if len(counted) > len(voters) or not set(counted) <= set(voters):
                names = join_names(sorted(counted))
                facts = f"{server.server_id} counts the votes of {names} in term {server.current_term}"
                line = call.wrote("votes_granted")
                # A vote that counts twice is the fault of the line that adds it. For any other, a condition is missing.
                if line and call.function == "on_request_vote_reply" and not set(counted) <= set(voters):
                    line = call.outline.guard_of(line)
                self.violates(call, COUNTS_ONLY_VOTES, f"{facts}, and has got those of {join_names(voters)}", line)
            elif server.role == LEADER and len(votes) > len(voters) and not server.is_majority(len(voters)):
                # Objects such as replies make each copy of a vote count. The test for a majority is not to blame.
                facts = f"{server.server_id} has the votes of {join_names(voters)}, but {len(votes)} items in "
                self.violates(call, COUNTS_ONLY_VOTES, f"{facts}votes_granted", call.wrote("votes_granted"))
        super().check_call(server, before, call, message)
        if server.role == LEADER and before.role != LEADER:
            self.become_leader(server, None)

    # --- Rules ---

    def _check_term(self, server: Server, before: Server, message: RequestVote | RequestVoteReply, call: Call) -> None:
        """§3.3: a server that sees a higher term adopts it, and becomes a follower."""
        name = server.server_id
        term = server.current_term
        if before.current_term <= term < message.term:
            facts = f"{name} has received a message of term {message.term}, and is still in term {term}"
            self.violates(call, ADOPTS_TERM, facts, call.wrote("current_term"))
        elif term > before.current_term and server.role != FOLLOWER:
            facts = f"{name} has seen term {term} for the first time, and is a {server.role} in it"
            self.violates(call, FOLLOWS, facts, call.wrote("role"), call.wrote("current_term"))

    def _check_vote(self, server: Server, request: RequestVote, call: Call) -> None:
        name = server.server_id
        candidate = request.candidate_id
        term = request.term
        if term < server.current_term:
            facts = f"{name} is in term {server.current_term}, and votes for {candidate} in term {term}"
            self.violates(call, REFUSES_OLD_TERMS, facts, call.outline.guard_of(call.wrote("voted_for")))
        self._record_vote(call, server, term, candidate)
        candidate_log_end = (request.last_log_term, request.last_log_index)
        if candidate_log_end < server.log_end:
            voter_end = _log_end_text(server.log_end)
            facts = f"{name}, whose log ends with {voter_end}, votes for {candidate}, whose log ends with "
            self.violates(
                call,
                COMPARES_LOGS,
                facts + _log_end_text(candidate_log_end),
                call.tested("last_log_term", "last_log_index"),
            )
        if server.voted_for != candidate:
            facts = f"{name} votes for {candidate} in term {term}, and its voted_for is {server.voted_for}"
            line = call.wrote("voted_for")
            is_reset = line and call.outline.condition_of(line) == call.outline.condition_of(call.wrote("current_term"))
            if is_reset and server.voted_for is None:
                line = None  # That line correctly clears the vote for a new term. The assignment is missing.
            self.violates(call, REMEMBERS_VOTE, facts, line)

    def _record_vote(self, call: Call, server: Server, term: int, candidate: str) -> None:
        name = server.server_id
        if (earlier := self.votes.setdefault((name, term), candidate)) != candidate:
            facts = f"{name} votes for {candidate} in term {term}, but has voted for {earlier} in that term"
            self.violates(call, VOTES_ONCE, facts, call.tested("voted_for"))

    def _check_refusal(self, server: Server, before: Server, request: RequestVote, call: Call) -> None:
        name = server.server_id
        candidate = request.candidate_id
        term = request.term
        candidate_log_end = (request.last_log_term, request.last_log_index)
        may_refuse = term < server.current_term or (name, term) in self.votes or candidate_log_end < server.log_end
        if server.voted_for == candidate and before.voted_for != candidate:
            if call.result is None and not may_refuse:
                facts = f"{name} sets its voted_for to {candidate}, but returns None, which is a refusal"
                self.violates(call, VOTES_IF_IT_CAN, f"{facts}. Is `return True` missing?")
            facts = f"{name} refuses {candidate}, and sets its voted_for to {candidate} all the same"
            self.violates(call, KEEPS_VOTE_FREE, facts, call.wrote("voted_for"))
        if may_refuse:
            return
        facts = f"{name} has not voted in term {term}, and refuses {candidate}, whose log is up-to-date"
        if term > before.current_term and server.voted_for not in (None, candidate):
            facts += f"; its voted_for is still {server.voted_for}"
            self.violates(call, FORGETS_OLD_VOTE, facts, call.wrote("voted_for"), call.wrote("current_term"))
        elif term == before.current_term and before.voted_for is not None:  # It may have given up its vote, to be safe.
            self.suspects(call, VOTES_IF_IT_CAN, facts)
        else:
            self.violates(call, VOTES_IF_IT_CAN, facts, call.decided() if call.can_say_yes() else None)


def _log_end_text(log_end: tuple[int, int]) -> str:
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
    world.deliver_all()


def _a_rival_of_the_leader(world: Election) -> None:
    """The request of s3 is slow, and reaches the others when s1 leads in the same term."""
    world.timeout("s3")
    world.elect("s1", "s2")
    world.catch_up("s1", "s2")
    world.deliver("s3", "s2")
    world.deliver_all()


def _a_voter_times_out(world: Election) -> None:
    """The same request reaches s2 before and after s2 times out."""
    world.timeout("s1")
    world.deliver_twice("s1", "s2")
    world.elect("s2", "s3")
    world.deliver_all()


def _a_refusal(world: Election) -> None:
    world.timeout("s1")
    world.timeout("s2")
    world.deliver("s1", "s2")
    world.deliver_last("s2", "s1")
    world.elect("s3")


def _a_late_request(world: Election) -> None:
    """The voter has voted for the same candidate in the next term, so `voted_for` alone is not enough to decide."""
    world.timeout("s1")
    world.timeout("s1")
    world.deliver_last("s1", "s3")
    world.deliver("s1", "s3")


def _a_request_from_the_past(world: Election) -> None:
    """A request of an old term reaches a leader, and a follower that has not voted in its current term."""
    world.timeout("s1")
    world.timeout("s2")
    world.elect("s2", "s3", "s4")
    world.send("s2", "s5")
    world.deliver_last("s2", "s5")
    for server in ("s5", "s2", "s3"):
        world.deliver("s1", server)
    world.deliver_all()


def _a_late_vote(world: Election) -> None:
    """In term 2 a vote of term 1 does not count."""
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.timeout("s1")
    world.deliver("s2", "s1")
    world.elect("s1", "s3")


def _a_second_attempt(world: Election) -> None:
    """Votes of the first attempt must be gone in the second one."""
    world.elect("s1", "s2")
    world.elect("s1", "s3")


def _votes_after_a_defeat(world: Election) -> None:
    """s1 has one of the two votes that it needs when its term ends. The other one arrives after that."""
    world.elect("s1", "s2")
    world.deliver("s1", "s3")
    world.timeout("s2")
    world.deliver_last("s2", "s1")
    world.deliver("s3", "s1")
    world.deliver_all()
    world.elect("s1", "s4")


def _a_vote_twice(world: Election) -> None:
    world.timeout("s1")
    world.deliver("s1", "s2")
    world.deliver_twice("s2", "s1")
    world.deliver("s1", "s3")
    world.deliver("s3", "s1")


def _a_request_between_two_votes(world: Election) -> None:
    """The candidate s1 refuses a request of an old term and one of its own term, and must keep its votes."""
    world.timeout("s5")
    world.timeout("s1")
    world.elect("s1", "s2")
    world.timeout("s5")
    world.deliver("s5", "s1")
    world.deliver("s5", "s1")
    world.deliver_among(("s1", "s5"))
    world.deliver_among(("s1", "s3"))


def _half_the_votes(world: Election) -> None:
    world.elect("s1", "s2")


def _an_old_leader(world: Election) -> None:
    world.elect("s1")
    world.timeout("s2")
    world.deliver("s2", "s1")
    world.timeout("s2")
    world.elect("s2", "s3")


def _an_answer_with_a_higher_term(world: Election) -> None:
    """The reply is one term ahead of the candidate, and the second time many terms."""
    for timeouts in (2, 8):
        for _ in range(timeouts):
            world.timeout("s2")
        world.lose_all()
        world.elect("s1", "s2")


def _logs(world: Election) -> None:
    """Each server asks every other server for its vote."""
    for candidate in world.servers:
        world.timeout(candidate)
        for other in world.servers:
            world.deliver_last(candidate, other)
        world.lose_all()


def _an_outdated_log(world: Election) -> None:
    """s3 misses a committed entry, and asks twice. s2 then needs its vote."""
    world.elect("s1")
    world.write("s1", copied_to=["s2"])
    world.timeout("s3")
    world.deliver_twice("s3", "s2")
    world.deliver_all()


def _a_long_outdated_log(world: Election) -> None:
    """s1 has two entries that no other server has got. It misses a committed entry of the next term, and asks s3."""
    world.elect("s1")
    world.write("s1", times=2)
    world.elect("s2")
    world.write("s2", copied_to=["s3"])
    world.elect("s1", "s3")


def _nothing(world: Election) -> None:
    """Only the check of progress follows."""


SCENES: Final = (
    CourseScene("one server times out, and is elected", _one_candidate),
    CourseScene("a later election has a new term and new votes", _a_new_term),
    CourseScene("two candidates ask for votes in the same term", _two_candidates),
    CourseScene("a request arrives when its term has a leader", _a_rival_of_the_leader),
    CourseScene("a server votes, and then times out", _a_voter_times_out),
    CourseScene("a candidate is refused", _a_refusal),
    CourseScene("a request arrives when its term is over", _a_late_request),
    CourseScene("a request of an old term reaches a leader", _a_request_from_the_past, ((),) * 5),
    CourseScene("a vote arrives when its term is over", _a_late_vote),
    CourseScene("a vote arrives when the candidate has given up", _votes_after_a_defeat, ((),) * 5),
    CourseScene("a candidate tries again in the next term", _a_second_attempt, ((),) * 5),
    CourseScene("a vote arrives twice", _a_vote_twice, ((),) * 5),
    CourseScene("a candidate is asked for its vote", _a_request_between_two_votes, ((),) * 5),
    CourseScene("two of four servers are no majority", _half_the_votes, ((),) * 4),
    CourseScene("a leader is asked for a vote in a higher term", _an_old_leader),
    CourseScene("a candidate gets an answer with a higher term", _an_answer_with_a_higher_term),
    CourseScene("a candidate lacks a committed entry", _an_outdated_log),
    CourseScene("a candidate with a longer log lacks a committed entry", _a_long_outdated_log),
    CourseScene(
        "candidates have logs of different age and length", _logs, ((1, 1, 1, 1), (1, 2), (1, 1), (1, 2, 2), (1, 1, 3))
    ),
    CourseScene("a log is much longer, but older", _logs, ((1,) * 130, (1, 2), (1, 2))),
    CourseScene("only a short log is up-to-date", _nothing, ((1, 1, 1, 1), (1, 2), (1,))),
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
