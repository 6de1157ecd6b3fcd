"""With --snapshots, the scenes accept correct designs and catch mistakes, whatever the threshold is."""

from pathlib import Path

import pytest

from tests.learn.course.final.nodes import ANSWER, edited, failures_in, with_group_commit
from tfraft.learn.course.final.advice import mistake_of
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.scenarios.cost import COST_SCENES, write_cost
from tfraft.learn.course.final.scenarios.snapshot_scenes import SNAPSHOT_SCENES
from tfraft.learn.course.syllabus import NODE, NODE_WITH_SNAPSHOTS, check_step

WITH_SNAPSHOTS = Path(__file__).with_name("node_with_snapshots.py").read_text()
IS_DUE = "me.applied - me.snapshot[0] >= THRESHOLD"
BY_TIMER = edited(
    WITH_SNAPSHOTS,
    *(IS_DUE, "False"),
    *("    me.others = [", '    me.set_timer("compact", 50 * THRESHOLD)\n    me.others = ['),
    "def on_timer(me, name):\n",
    'def on_timer(me, name):\n    if name == "compact":\n        me.set_timer(name, 50 * THRESHOLD)\n'
    "        take_snapshot(me)\n",
)
DESIGNS = {
    "plain": WITH_SNAPSHOTS,
    "shown log, no-op": WITH_SNAPSHOTS + "SHOWS_LOG = NO_OP = AFTER_EACH_ENTRY = True\n",
    "pipelined, small batches": WITH_SNAPSHOTS + "OPTIMISTIC, BATCH = True, 3\n",
    "only on heartbeats": WITH_SNAPSHOTS + "ONLY_ON_TIMER, BATCH = True, 10\n",
    "keeps entries": WITH_SNAPSHOTS + "SHOWS_LOG, KEPT = True, 30\n",
    "by bytes": edited(WITH_SNAPSHOTS, IS_DUE, "len(repr(me.log)) >= 45 * THRESHOLD"),
    "by timer": BY_TIMER,
    "saves later": edited(WITH_SNAPSHOTS, "+ 1 :]]\n    save(me)", "+ 1 :]]"),
    "group commit": edited(
        with_group_commit(WITH_SNAPSHOTS), "*state[:2], state[2][:]", "*state[:3], state[3][:], state[4]"
    ),
    "separate saves": Path(__file__).with_name("node_with_separate_saves.py").read_text(),
    "hidden state": Path(__file__).with_name("node_with_hidden_state.py").read_text(),
}
IS_NEW = "if end > me.applied:"
SUFFIX = "if end >= me.base and term_at(me, end) == term else"
MISTAKES = {
    "no sessions in the snapshot": ("dict(me.values), dict(me.sessions)", "dict(me.values), {}"),
    "no results in the snapshot": (", dict(me.sessions)", ", {c: (s[0], None) for c, s in me.sessions.items()}"),
    "sessions are not restored": ("dict(me.snapshot[3])", "{}"),
    "sessions are not installed": ("        me.sessions = dict(sessions)\n", ""),
    "values are not installed": ("        me.values = dict(values)\n", ""),
    "installed sessions are not saved": ("= end, snapshot", "= end, (*snapshot[:3], {})"),
    "an installed snapshot is not kept": ("= end, snapshot", "= end, (end, term, *me.snapshot[2:])"),
    "any snapshot is installed": (IS_NEW, "if True:"),
    "an old snapshot replaces the data": ("    " + IS_NEW, "    me.values = dict(values)\n    " + IS_NEW),
    "a snapshot is compared only with the last one": (
        *(IS_NEW, "if end > me.snapshot[0]:"),
        *("me.applied = end", "me.applied = max(me.applied, end)"),
    ),
    "a snapshot replaces the whole log": (SUFFIX, "if False else"),
    "conflicting entries stay": (SUFFIX, "if end <= last_index(me) else"),
    "a snapshot is skipped if the log is as long": (IS_NEW, "if end <= last_index(me): commit(me, end)\n    else:"),
    "a snapshot shares the values": ("dict(me.values), dict", "me.values, dict"),
    "an installed snapshot shares the values": ("me.values = dict(values)", "me.values = values"),
    "a restored snapshot shares the values": ("dict(me.snapshot[2])", "me.snapshot[2]"),
    "entries that are not applied are discarded": (", *me.log[base - me.base + 1 :]]", "]"),
    "the last index leaves the snapshot out": ("me.log[-1][0], last_index(me)", "me.log[-1][0], len(me.log)"),
    "an empty log has term 0": ("return me.log[-1][0],", "return me.log[-1][0] * (len(me.log) > 1),"),
    "a snapshot confirms the next entry": ('"confirmed", end)', '"confirmed", end + 1)'),
    "discarded entries are stored again": ("if index > me.base and term_at", "if index <= me.base or term_at"),
    "a snapshot has the current term": ("[(term_at(me, base), None)", "[(me.current_term, None)"),
    "an installed snapshot is not saved": ("dict(sessions)\n        save(me)", "dict(sessions)"),
    "no snapshot is sent": ('send(me, server, "snapshot", me.snapshot)', "pass"),
    "only the leader takes snapshots": (
        "            take_snapshot(me)",
        '            me.role == "leader" and take_snapshot(me)',
    ),
    "the leader waits for all followers": (
        "me.applied - KEPT)",
        'min(me.applied, *me.match_index.values()) if me.role == "leader" else me.applied)',
    ),
    "all requests are remembered": (
        "me.sessions[client] = n",
        'me.sessions[f"{client} {number}"] = me.sessions[client] = n',
    ),
    "each heartbeat has the whole log": ("    entries = me.log[", "    previous = me.base\n    entries = me.log["),
    "the leader goes back one entry per heartbeat": (
        "= max(index, me.match_index[follower] + 1)\n        if not ONLY_ON_TIMER:",
        "-= 1\n        if False:",
    ),
}


@pytest.fixture
def path(tmp_path):
    return tmp_path / "node.py"


def mistakes_in(path, code, threshold, scenes=(*COST_SCENES, *SNAPSHOT_SCENES[1:-1], SNAPSHOT_SCENES[0])):
    """By default without the scene that has random faults."""
    path.write_text(f"{code}THRESHOLD = {threshold}\n")
    program = FileProgram(path)
    return ((scene.title, mistake_of(failure)) for scene in scenes for failure in failures_in(scene, program))


def thresholds(usual, *others):
    return pytest.mark.parametrize(
        "threshold", [usual, *(pytest.param(one, marks=pytest.mark.campaign) for one in others)]
    )


@pytest.mark.slow
@thresholds(20, 1, 2, 7, 100)
@pytest.mark.parametrize("design", DESIGNS)
def test_correct_design_passes(path, design, threshold):
    assert next(mistakes_in(path, DESIGNS[design], threshold, (*SNAPSHOT_SCENES, *COST_SCENES)), None) is None


@pytest.mark.slow
@thresholds(3, 1000)
def test_node_that_shows_a_compacted_log_gets_100(path, threshold):
    path.write_text(f"{WITH_SNAPSHOTS}SHOWS_LOG, THRESHOLD = True, {threshold}\n")
    assert check_step(NODE_WITH_SNAPSHOTS, path, 5).failure is None


@pytest.mark.slow
@thresholds(20, 5, 64, 250)
@pytest.mark.parametrize("mistake", MISTAKES)
def test_mistake_fails_in_a_scene(path, mistake, threshold):
    assert any(mistakes_in(path, edited(WITH_SNAPSHOTS, *MISTAKES[mistake]), threshold))


def test_snapshot_without_sessions_executes_a_request_twice(path):
    code = edited(WITH_SNAPSHOTS, *MISTAKES["no sessions in the snapshot"])
    _, mistake = next(mistakes_in(path, code, 20, SNAPSHOT_SCENES[3:4]))
    assert mistake.symptom == "executed twice"
    assert mistake.advice.startswith("Does a snapshot have the last number and result of each client?")


def test_compacted_log_without_its_snapshot_index_is_told_to_show_that(path):
    code = edited(WITH_SNAPSHOTS, ", me.base) if SHOWS_LOG", ") if True")
    assert "snapshot_index" in next(mistakes_in(path, code, 2, COST_SCENES))[1].advice


@pytest.mark.slow
def test_node_without_snapshots_fails_only_their_milestone(path):
    path.write_text(NODE.answer)
    report = check_step(NODE_WITH_SNAPSHOTS, path, 0)
    assert (report.failed, report.is_unsafe) == ([scene.title for scene in SNAPSHOT_SCENES], False)


def test_write_of_the_solution_takes_a_request_and_a_reply_for_each_follower(path):
    path.write_text(ANSWER)
    assert write_cost(FileProgram(path)).messages == 4
