"""Step 1 of the course: typical mistakes are found and explained, and correct solutions of any style pass."""

import pytest

from tests.course.solutions import answer, changed, checked, explained, line_of
from tests.docs.blocks import the_block
from tfraft.course import election as rules

MISTAKES = {
    "the term stays": ("me.current_term += 1", "pass", rules.NEW_TERM, "me.request_votes()"),
    "no vote for itself": ("me.voted_for = me.server_id", "pass", rules.VOTES_FOR_ITSELF, "me.request_votes()"),
    "nobody is asked": ("me.request_votes()", "pass", rules.ASKS_FOR_VOTES, "pass"),
    "votes of the last attempt count": (
        "me.votes_granted = {me.server_id}",
        "me.votes_granted.add(me.server_id)",
        rules.ONLY_MAJORITY_LEADS,
        'me.role = "leader"',
    ),
    "requests of old terms are granted": (
        "request.term < me.current_term",
        "False",
        rules.REFUSES_OLD_TERMS,
        "return True",
    ),
    "two votes in one term": (
        "me.voted_for not in (None, request.candidate_id)",
        "False",
        rules.VOTES_ONCE,
        "return True",
    ),
    "the vote is forgotten": (
        "me.voted_for = request.candidate_id",
        "pass",
        rules.REMEMBERS_VOTE,
        "me.voted_for = None",
    ),
    "logs are not compared": (
        "(request.last_log_term, request.last_log_index) < (me.last_log_term, me.last_log_index)",
        "False",
        rules.COMPARES_LOGS,
        "return True",
    ),
    "the longer log wins": (
        "(request.last_log_term, request.last_log_index) < (me.last_log_term, me.last_log_index)",
        "request.last_log_index < me.last_log_index",
        rules.COMPARES_LOGS,
        "return True",
    ),
    "only longer logs get votes": (
        "(request.last_log_term, request.last_log_index) < (me.last_log_term, me.last_log_index)",
        "(request.last_log_term, request.last_log_index) <= (me.last_log_term, me.last_log_index)",
        rules.VOTES_IF_IT_CAN,
        "return False",
    ),
    "the vote of an old term stands in the way": (
        "        me.voted_for = None",
        "        pass",
        rules.VOTES_IF_IT_CAN,
        "return False",
    ),
    "an old leader goes on": ('        me.role = "follower"', "        pass", rules.FOLLOWS, "return True"),
    "a higher term in an answer is ignored": ("    see_term(me, reply.term)\n", "", rules.ADOPTS_TERM, None),
    "refusals count as votes": (" and reply.vote_granted", "", rules.ONLY_MAJORITY_LEADS, 'me.role = "leader"'),
    "votes of old terms count": (
        " and reply.term == me.current_term",
        "",
        rules.ONLY_MAJORITY_LEADS,
        'me.role = "leader"',
    ),
    "half is enough": ("> len(me.servers)", ">= len(me.servers)", rules.ONLY_MAJORITY_LEADS, 'me.role = "leader"'),
    "all must agree": ("2 * len(me.votes_granted) >", "1 + len(me.votes_granted) >", rules.MAJORITY_LEADS, None),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_typical_election_mistake_is_reported_with_its_rule_and_line(mistake, tmp_path):
    before, after, rule, line = MISTAKES[mistake]
    report = checked(tmp_path, "election", changed("election", before, after))
    assert report.failure.mistake.rule == rule
    assert line is None or line_of(tmp_path, "election", report) == line
    assert len(explained(tmp_path, "election", report)) <= 15


def test_scenes_find_each_typical_mistake_without_random_clusters(tmp_path):
    for before, after, _, _ in MISTAKES.values():
        assert checked(tmp_path, "election", changed("election", before, after), 0).failed


WITHOUT_HELPERS = """
def on_election_timeout(me):
    me.role, me.voted_for = "candidate", me.server_id
    me.current_term = me.current_term + 1
    me.votes_granted = set()
    me.request_votes()

def on_request_vote(me, request):
    if request.term > me.current_term:
        me.current_term, me.role, me.voted_for = request.term, "follower", None
    if request.term == me.current_term and (me.voted_for is None or me.voted_for == request.candidate_id):
        if request.last_log_term > me.last_log_term or (
            request.last_log_term == me.last_log_term and request.last_log_index >= me.last_log_index
        ):
            me.voted_for = request.candidate_id
            return True

def on_request_vote_reply(me, reply):
    if reply.term > me.current_term:
        me.current_term, me.role, me.voted_for = reply.term, "follower", None
        return
    if me.role != "candidate" or reply.term < me.current_term or not reply.vote_granted:
        return
    me.votes_granted |= {reply.server_id}
    if len(me.votes_granted) + 1 >= len(me.servers) // 2 + 1:
        me.role = "leader"
"""
WITH_OBJECTS = '''
from collections import defaultdict

class Ballots:
    """Counts by server and term, and does not use me.votes_granted."""

    def __init__(self):
        self.voters = defaultdict(set)

    def add(self, me, voter):
        self.voters[me.server_id, me.current_term].add(voter)
        return len(self.voters[me.server_id, me.current_term]) * 2 > len(me.servers)

BALLOTS = Ballots()

def follow(me, message):
    if newer := message.term > me.current_term:
        me.voted_for = None
        me.role = "follower"
        me.current_term = message.term
    return newer

def on_election_timeout(me):
    me.current_term += 1
    me.voted_for = me.server_id
    BALLOTS.add(me, me.server_id)
    me.role = "candidate"
    me.request_votes()

def on_request_vote(me, request):
    follow(me, request)
    end = lambda log: (log.last_log_term, log.last_log_index)
    may = me.voted_for in {None, request.candidate_id} and me.current_term == request.term and end(request) >= end(me)
    me.voted_for = request.candidate_id if may else me.voted_for
    return may

def on_request_vote_reply(me, reply):
    if not follow(me, reply) and reply.vote_granted and reply.term == me.current_term and me.role == "candidate":
        if BALLOTS.add(me, reply.server_id):
            me.role = "leader"
'''


@pytest.mark.parametrize(
    "style",
    [answer("election"), *(pytest.param(style, marks=pytest.mark.slow) for style in (WITHOUT_HELPERS, WITH_OBJECTS))],
)
def test_correct_election_passes_200_seeds_in_any_style(style, tmp_path):
    report = checked(tmp_path, "election", style, 200)
    assert (report.failure, report.grade) == (None, 100)


def test_course_page_shows_the_current_explanation_of_a_mistake(tmp_path):
    report = checked(tmp_path, "election", changed("election", "> len(me.servers)", ">= len(me.servers)"), 0)
    assert the_block("docs/learn.md", "What happened").text.splitlines() == explained(tmp_path, "election", report)
