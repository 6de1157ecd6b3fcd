"""Step 1, election: the scenes that show typical mistakes, and the hints."""

from typing import Final

from tfraft.course.election import Election
from tfraft.course.runs import CourseScene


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
