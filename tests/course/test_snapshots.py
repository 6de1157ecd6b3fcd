"""Step 4 of the course: typical mistakes are found and explained, and correct solutions of any style pass."""

import pytest

from tests.course.solutions import answer, changed, checked, explained, line_of
from tfraft.course import snapshots as rules

SAVE = "    me.save_snapshot(index, me.term_at(index), me.state)\n"
INSTALL = "    me.save_snapshot(request.last_index, request.last_term, request.state)\n"
MISTAKES = {
    "entries are discarded without a snapshot": (SAVE, "", rules.SAVES_FIRST, "me.discard_through(index)"),
    "uncommitted entries are in the snapshot": (
        "index = me.commit_index",
        "index = me.last_log_index",
        rules.ONLY_COMMITTED,
        "me.save_snapshot(index, me.term_at(index), me.state)",
    ),
    "the term is read after the entries are gone": (
        SAVE + "    me.discard_through(index)\n",
        "    me.discard_through(index + 1)\n    me.save_snapshot(index, me.term_at(index) or 0, me.state)\n",
        rules.KNOWS_LAST_TERM,
        "me.save_snapshot(index, me.term_at(index) or 0, me.state)",
    ),
    "the log stays": ("    me.discard_through(index)\n", "", rules.DISCARDS, SAVE.strip()),
    "the whole log goes": (
        "    me.discard_through(index)\n",
        "    me.discard_through(me.last_log_index)\n",
        rules.KEEPS_LATER,
        "me.discard_through(me.last_log_index)",
    ),
    "the leader believes to have the last discarded entry": (
        "<= me.snapshot_index",
        "< me.snapshot_index",
        rules.SENDS_IF_NEEDED,
        "return me.next_index[server] < me.snapshot_index",
    ),
    "an old snapshot takes the state back": (
        "    if request.last_index <= me.commit_index:\n        return\n",
        "",
        rules.NEVER_BACK,
        "me.state = request.state",
    ),
    "entries after the snapshot are lost": (
        "    if me.term_at(request.last_index) != request.last_term:\n    ",
        "",
        rules.KEEPS_LATER,
        "me.discard_through(request.last_index)",
    ),
    "entries of an old leader stay": (
        "    if me.term_at(request.last_index) != request.last_term:\n        me.delete_from(me.snapshot_index + 1)\n",
        "",
        rules.DELETES_CONFLICTS,
        "me.discard_through(request.last_index)",
    ),
    "the state is not replaced": ("    me.state = request.state\n", "", rules.REPLACES_STATE, None),
    "the commit index stays behind": ("    me.commit_index = request.last_index\n", "", rules.REPLACES_STATE, None),
    "the snapshot of the leader is not saved": (INSTALL, "", rules.SAVES_INSTALLED, None),
}


@pytest.mark.parametrize("mistake", MISTAKES)
def test_typical_snapshot_mistake_is_reported_with_its_rule_and_line(mistake, tmp_path):
    before, after, rule, line = MISTAKES[mistake]
    report = checked(tmp_path, "snapshots", changed("snapshots", before, after), 0)
    assert report.failure.mistake.rule == rule
    assert line is None or line_of(tmp_path, "snapshots", report) == line
    assert len(explained(tmp_path, "snapshots", report)) <= 15


DELETES_FIRST = """
def take_snapshot(me):
    last, term = me.commit_index, me.term_at(me.commit_index)
    me.discard_through(last)
    me.save_snapshot(last, term, dict(me.state))

def needs_snapshot(me, server):
    return me.term_at(me.next_index[server] - 1) is None or me.next_index[server] == me.snapshot_index > 0

def on_install_snapshot(me, request):
    if request.last_index > me.commit_index:
        keep = me.last_log_index >= request.last_index and me.term_at(request.last_index) == request.last_term
        if not keep and me.last_log_index > me.snapshot_index:
            me.delete_from(me.snapshot_index + 1)
        me.state, me.commit_index = request.state, request.last_index
        me.save_snapshot(me.commit_index, request.last_term, me.state)
        me.discard_through(me.commit_index)
"""


@pytest.mark.parametrize("style", [answer("snapshots"), DELETES_FIRST])
def test_correct_snapshots_pass_200_seeds_in_any_style(style, tmp_path):
    report = checked(tmp_path, "snapshots", style, 200)
    assert (report.failure, report.grade) == (None, 100)
