"""The search finds mistakes that no scene aims at, whether or not the node shows its log and its vote."""

from pathlib import Path

import pytest

from tests.learn.course.final.nodes import ANSWER, edited, failures_in
from tests.support.systems import TAKES_SECONDS
from tfraft.cli.main import main
from tfraft.errors import SettingError
from tfraft.learn.course.debugger.targets import DebugTarget
from tfraft.learn.course.final.program import FileProgram
from tfraft.learn.course.final.search.faults import faults_for
from tfraft.learn.course.final.search.histories import HISTORIES
from tfraft.learn.course.final.search.plan import MAY_HAVE_MOVED, FailureSearch
from tfraft.learn.course.syllabus import NODE, NODE_WITH_SNAPSHOTS, check_step

pytestmark = TAKES_SECONDS

WITH_SNAPSHOTS = Path(__file__).with_name("node_with_snapshots.py").read_text()
NEW_TERM = '        me.current_term, me.role, me.voted_for = term, "follower", None\n'
TAKE_SNAPSHOT = "    me.snapshot = me.applied, term_at(me, me.applied), dict(me.values), dict(me.sessions)\n"
CUT_LOG = "*me.log[base - me.base + 1 :]]\n"
MISTAKES = {
    "a snapshot sets the term without a comparison": (
        "    if term == me.current_term:",
        '    if kind == "snapshot":\n        me.current_term = term\n    if term == me.current_term:',
    ),
    "an old snapshot gets no reply": (
        "    if end > me.applied:",
        "    if end <= me.applied:\n        return\n    if end > me.applied:",
    ),
    "the shorter log is saved before the snapshot": (
        *(TAKE_SNAPSHOT, ""),
        *(CUT_LOG, f"{CUT_LOG}    save(me)\n{TAKE_SNAPSHOT}"),
    ),
    "a snapshot has the term of the last entry in the log": (
        "me.applied, term_at(me, me.applied), dict",
        "me.applied, me.log[-1][0], dict",
    ),
    "a snapshot is saved before the entries that follow it": (
        CUT_LOG,
        f"{CUT_LOG}    me.save((me.current_term, me.voted_for, me.base, me.log[:1], me.snapshot))\n",
    ),
    "a second snapshot cuts the log at its index, not at its place": (
        "me.log[end - me.base :] if",
        "(me.log[end:] or [(term, None)]) if",
    ),
    "a snapshot is confirmed with the last index of the log": (
        'send(me, leader, "confirmed", end)\n\n\ndef on_confirmed',
        'send(me, leader, "confirmed", last_index(me))\n\n\ndef on_confirmed',
    ),
    "a snapshot leaves out empty values": (
        "dict(me.values), dict(me.sessions)",
        "{key: value for key, value in me.values.items() if value}, dict(me.sessions)",
    ),
    "the vote is cleared before the term is saved": (
        NEW_TERM,
        f"        me.voted_for = None\n        save(me)\n{NEW_TERM}",
    ),
}


@pytest.fixture
def path(tmp_path):
    return tmp_path / "node.py"


def with_mistake(mistake, shows_state):
    code = edited(WITH_SNAPSHOTS, *MISTAKES[mistake]) + f"SHOWS_LOG = {shows_state}\n"
    return code if shows_state else code.replace("voted_for", "vote")


@pytest.mark.slow
@pytest.mark.parametrize("shows_state", [False, True])
@pytest.mark.parametrize("mistake", MISTAKES)
def test_mistake_that_no_scene_aims_at_is_found(path, mistake, shows_state):
    path.write_text(with_mistake(mistake, shows_state))
    report = check_step(NODE_WITH_SNAPSHOTS, path, 0)
    assert report.grade < 100


@pytest.mark.slow
def test_failure_of_the_search_is_played_again_by_its_title(path):
    path.write_text(with_mistake("the shorter log is saved before the snapshot", shows_state=False))
    failure = check_step(NODE_WITH_SNAPSHOTS, path, 0).failure
    scene, seed = DebugTarget(str(path)).scene_named(failure.title)
    assert (scene.title, any(failures_in(scene, FileProgram(path), seed))) == (failure.title, True)


@pytest.mark.slow
def test_pass_of_one_run_of_the_search_asks_for_the_whole_check(path, capsys):
    path.write_text(ANSWER)
    main(["learn", "check", "node", str(path), "--scene", "search-history-2-call-6-crash-1"])
    assert MAY_HAVE_MOVED in capsys.readouterr().out


def test_search_does_not_run_after_a_scene_has_failed(path):
    path.write_text(f"{ANSWER}\ndef on_request(*_): pass\n")
    assert check_step(NODE, path, 0).searched == 0


def test_runs_with_a_fault_come_shortest_first(path):
    path.write_text(ANSWER)
    program = FileProgram(path)
    calls = []
    for scene in FailureSearch(has_snapshots=False).scenes():
        if ", call " in scene.title:
            calls.append(int(scene.title.split(", ")[1].removeprefix("call ")))
        elif scene.title in ("search: history 1", "search: history 9"):
            list(failures_in(scene, program))
    assert calls == sorted(calls) != []


def test_each_save_and_each_group_of_sends_is_followed_by_a_crash():
    faults = faults_for(["save 0", "save 0", "send", "send", "answer"])
    assert faults == ["old messages", "loss", "crash 1", "crash 2", "crash 4", "crash 5"]


@pytest.mark.parametrize("name", ["search-history-999", "search-history-1-call-3-fire", "search-history-0"])
def test_name_of_no_run_is_refused(name):
    with pytest.raises(SettingError, match="there is no scene"):
        DebugTarget("node.py").scene_named(name)


@pytest.mark.parametrize("name", ["search-history-1-call-99999-loss", "search-with-snapshots-history-2-call-9-crash-9"])
def test_fault_that_no_longer_fits_the_node_is_no_failure(path, name):
    path.write_text(WITH_SNAPSHOTS)
    assert not any(failures_in(FailureSearch.scene_named(name), FileProgram(path)))


@pytest.mark.slow
def test_search_reports_the_progress_of_each_run(path):
    path.write_text(ANSWER)
    lines = []
    report = check_step(NODE, path, 0, on_progress=lines.append)
    faults = report.searched - len(HISTORIES)
    assert (len(lines), lines[-1]) == (report.searched, f"All scenes pass. Search: fault {faults} of {faults}")
