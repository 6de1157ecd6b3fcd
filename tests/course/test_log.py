"""Step 2 of the course: typical mistakes are found and explained, and correct solutions of any style pass."""

import pytest

from tests.course.solutions import answer, changed, checked, explained, line_of
from tfraft.course import log as rules

COMMIT = "max(me.commit_index, min(request.leader_commit, index))"
STORE = """        if me.term_at(index) != entry.term:
            me.delete_from(index)
            me.append(entry)
"""
MISTAKES = {
    "the entry before is not compared": (
        "me.term_at(request.prev_log_index) != request.prev_log_term",
        "False",
        rules.NEEDS_ENTRY_BEFORE,
        "return True",
    ),
    "only the length is compared": (
        "me.term_at(request.prev_log_index) != request.prev_log_term",
        "me.last_log_index < request.prev_log_index",
        rules.NEEDS_ENTRY_BEFORE,
        "return True",
    ),
    "each request cuts the log": (
        "    index = request.prev_log_index\n",
        "    index = request.prev_log_index\n    me.delete_from(index + 1)\n",
        rules.KEEPS_THE_REST,
        "me.delete_from(index + 1)",
    ),
    "entries are appended wherever the log ends": (
        STORE,
        "        me.append(entry)\n",
        rules.STORES_ENTRIES,
        "me.append(entry)",
    ),
    "a conflict deletes nothing": (
        "            me.delete_from(index)\n",
        "",
        rules.STORES_ENTRIES,
        "me.append(entry)",
    ),
    "a follower commits its whole log": (
        COMMIT,
        "max(me.commit_index, min(request.leader_commit, me.last_log_index))",
        rules.COMMITS_WHAT_MATCHES,
        "me.commit_index = max(me.commit_index, min(request.leader_commit, me.last_log_index))",
    ),
    "a follower never commits": (f"    me.commit_index = {COMMIT}\n", "", rules.LEARNS_COMMIT, "return True"),
    "a late heartbeat takes commits back": (
        COMMIT,
        "min(request.leader_commit, index)",
        rules.COMMIT_GROWS,
        "me.commit_index = min(request.leader_commit, index)",
    ),
    "a late reply lowers match_index": (
        "max(me.match_index[follower], reply.match_index)",
        "reply.match_index",
        rules.MATCH_GROWS,
        "me.next_index[follower] = me.match_index[follower] + 1",
    ),
    "the leader assumes that followers have everything": (
        "max(me.match_index[follower], reply.match_index)",
        "me.last_log_index",
        rules.KNOWS_MATCH,
        None,
    ),
    "next_index never falls": (
        "max(1, me.next_index[follower] - 1)",
        "me.next_index[follower]",
        rules.NEXT_FALLS,
        "me.next_index[follower] = me.next_index[follower]",
    ),
    "next_index falls below 1": (
        "max(1, me.next_index[follower] - 1)",
        "me.next_index[follower] - 1",
        rules.NEXT_IS_VALID,
        "me.next_index[follower] = me.next_index[follower] - 1",
    ),
    "entries of older terms are counted": (
        " and me.term_at(index) == me.current_term",
        "",
        rules.OWN_TERM_ONLY,
        "me.commit_index = index",
    ),
    "half of the servers are enough": (
        "2 * stored > len(me.servers)",
        "2 * stored >= len(me.servers)",
        rules.NEEDS_MAJORITY,
        "me.commit_index = index",
    ),
    "the leader does not count itself": ("1 + sum(", "sum(", rules.COMMITS_WHAT_IT_CAN, None),
    "one more entry at a time is committed": (
        "range(me.last_log_index, me.commit_index, -1)",
        "range(me.commit_index + 1, min(me.last_log_index, me.commit_index + 1) + 1)",
        rules.COMMITS_WHAT_IT_CAN,
        None,
    ),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_typical_log_mistake_is_reported_with_its_rule_and_line(mistake, tmp_path):
    before, after, rule, line = MISTAKES[mistake]
    report = checked(tmp_path, "log", changed("log", before, after), 0)
    assert report.failure.mistake.rule == rule
    assert line is None or line_of(tmp_path, "log", report) == line
    assert len(explained(tmp_path, "log", report)) <= 15


WITH_WHOLE_LISTS = """
def on_append_entries(me, request):
    prev = request.prev_log_index
    if prev > me.last_log_index:
        return False
    if me.term_at(prev) != request.prev_log_term:
        me.delete_from(prev)
        return False
    new = list(request.entries)
    same = 0
    while same < len(new) and me.term_at(prev + 1 + same) == new[same].term:
        same += 1
    if same < len(new):
        me.delete_from(prev + 1 + same)
        for entry in new[same:]:
            me.append(entry)
    known = min(request.leader_commit, prev + len(new))
    if known > me.commit_index:
        me.commit_index = known
    return True

def on_append_entries_reply(me, reply):
    who = reply.server_id
    if not reply.success:
        me.next_index[who] = max(me.match_index[who] + 1, me.next_index[who] // 2)
    elif reply.match_index > me.match_index[who]:
        me.match_index[who] = reply.match_index
        me.next_index[who] = reply.match_index + 1

def advance_commit_index(me):
    stored = sorted([me.last_log_index, *me.match_index.values()], reverse=True)
    median = stored[len(me.servers) // 2]
    if median > me.commit_index and me.term_at(median) == me.current_term:
        me.commit_index = median
"""


@pytest.mark.parametrize("style", [answer("log"), WITH_WHOLE_LISTS])
def test_correct_log_passes_200_seeds_in_any_style(style, tmp_path):
    report = checked(tmp_path, "log", style, 200)
    assert (report.failure, report.grade) == (None, 100)
