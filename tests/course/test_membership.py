"""Step 5 of the course: typical mistakes are found and explained, and correct solutions of any style pass."""

import pytest

from tests.course.solutions import answer, changed, checked, explained, line_of
from tfraft.course import membership as rules

LATEST = "    index = me.last_log_index\n"
MISTAKES = {
    "only committed configurations count": (
        LATEST,
        "    index = me.commit_index\n",
        rules.USES_LATEST,
        "return me.servers_at(latest(me))",
    ),
    "the first configuration counts for ever": (
        LATEST,
        "    index = 0\n",
        rules.USES_LATEST,
        "return me.servers_at(latest(me))",
    ),
    "many servers change at once": (
        "len(servers ^ configuration(me)) != 1",
        "servers == configuration(me)",
        rules.ONE_AT_A_TIME,
        "return me.term_at(me.commit_index) == me.current_term",
    ),
    "only the size is compared": (
        "len(servers ^ configuration(me)) != 1",
        "abs(len(servers) - len(configuration(me))) > 1",
        rules.ONE_AT_A_TIME,
        "return me.term_at(me.commit_index) == me.current_term",
    ),
    "a change begins before the last one is committed": (
        "    if latest(me) > me.commit_index:\n        return False\n",
        "",
        rules.WAITS_FOR_LAST_CHANGE,
        "return me.term_at(me.commit_index) == me.current_term",
    ),
    "a new leader changes the configuration at once": (
        "return me.term_at(me.commit_index) == me.current_term",
        "return True",
        rules.WAITS_FOR_OWN_ENTRY,
        "return True",
    ),
    "votes are compared with the first size": (
        "return is_majority(me, me.votes_granted)",
        "return len(me.votes_granted) >= 2",
        rules.MAJORITY_WINS,
        "return len(me.votes_granted) >= 2",
    ),
    "a removed leader counts itself": (
        "    return is_majority(me, stored | {me.server_id})",
        "    return 2 * (len(stored & configuration(me)) + 1) > len(configuration(me))",
        rules.MAJORITY_COMMITS,
        "return 2 * (len(stored & configuration(me)) + 1) > len(configuration(me))",
    ),
    "removed servers are counted": (
        "len(servers & members)",
        "len(servers)",
        rules.MAJORITY_COMMITS,
        "return is_majority(me, stored | {me.server_id})",
    ),
    "a leader gives up before its removal is committed": (
        " and latest(me) <= me.commit_index",
        "",
        rules.REMOVED_LEADER_ENDS,
        "return me.server_id not in configuration(me)",
    ),
    "a removed leader goes on": (
        "return me.server_id not in configuration(me) and latest(me) <= me.commit_index",
        "return False",
        rules.REMOVED_LEADER_ENDS,
        "return False",
    ),
    "an answer is missing": (
        "return is_majority(me, me.votes_granted)",
        "is_majority(me, me.votes_granted)",
        rules.ANSWERS_YES_OR_NO,
        "is_majority(me, me.votes_granted)",
    ),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_typical_membership_mistake_is_reported_with_its_rule_and_line(mistake, tmp_path):
    before, after, rule, line = MISTAKES[mistake]
    report = checked(tmp_path, "membership", changed("membership", before, after), 0)
    assert report.failure.mistake.rule == rule
    assert line_of(tmp_path, "membership", report) == line
    assert len(explained(tmp_path, "membership", report)) <= 15


WITH_LISTS = """
def history(me):
    entries = [(index, me.servers_at(index)) for index in range(me.last_log_index + 1)]
    return [(index, servers) for index, servers in entries if servers]

def configuration(me):
    return sorted(history(me)[-1][1])

def may_change(me, servers):
    index, current = history(me)[-1]
    added, removed = servers - current, current - servers
    is_free = index <= me.commit_index and me.current_term == me.term_at(me.commit_index)
    return is_free and len(added) + len(removed) == 1

def has_won(me):
    members = configuration(me)
    return sum(member in me.votes_granted for member in members) >= len(members) // 2 + 1

def is_committed(me, index):
    members = configuration(me)
    have = [member == me.server_id or me.match_index[member] >= index for member in members]
    return have.count(True) > have.count(False)

def steps_down(me):
    index, current = history(me)[-1]
    return not (me.server_id in current or index > me.commit_index)
"""


@pytest.mark.slow
@pytest.mark.parametrize("style", [answer("membership"), WITH_LISTS])
def test_correct_membership_passes_200_seeds_in_any_style(style, tmp_path):
    report = checked(tmp_path, "membership", style, 200)
    assert (report.failure, report.grade) == (None, 100)
