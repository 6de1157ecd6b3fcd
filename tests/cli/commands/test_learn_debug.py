"""One scene of a whole node in the terminal."""

import json
import os
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from tests.learn.course.final.nodes import ANSWER, FIGURE_8, JAVASCRIPT, edited, needs_node
from tests.support.systems import needs_unix
from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.course.syllabus import NODE

COMMIT = "            commit(me, index)"
PRINTS = edited(NODE.answer, *FIGURE_8, COMMIT, f'            print("count\\x1b", index)\n{COMMIT}')


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "node.py").write_text(PRINTS)
    return tmp_path


@pytest.fixture
def check(capsys):
    def output_of(*arguments):
        return run(["learn", "check", "node", *arguments]), "".join(capsys.readouterr())

    return output_of


def test_scene_list_has_the_names_by_milestone(check):
    assert check("--scene", "list")[1].startswith("Milestone 1, elections:\n  a-leader-is-elected\n")


@pytest.mark.parametrize(
    ("arguments", "text"),
    [
        (("--scene", "nothing"), "there is no scene 'nothing'"),
        (("--scene", "leader"), "fits several scenes: a-leader-is-elected, "),
        (("--server", "s1"), "--server needs --save-input"),
    ],
)
def test_wrong_option_is_refused(check, arguments, text):
    code, output = check(*arguments)
    assert (code, text in output) == (ExitCode.USAGE, True)


@pytest.mark.ci
def test_verbose_shows_each_print_as_text_in_its_event(check):
    event = r"s1 receives Appended from s2 .*\n +\| count\\x1b 2\n +reply to c1 #2: 2\n.*\n +\^\^\^ likely cause"
    assert re.search(event, check("--scene", "Figure 8", "--verbose")[1])


@pytest.mark.slow
def test_command_at_the_end_of_a_failure_repeats_it(check):
    whole = check()[1]
    code, again = check(*shlex.split(whole.splitlines()[-2].partition("check node")[2]))
    assert (code, again.partition("What happened")[2]) == (ExitCode.VIOLATION, whole.partition("What happened")[2])


@pytest.mark.slow
def test_single_scene_gives_no_grade_and_does_not_finish_the_step(check, folder, capsys):
    (folder / "node.py").write_text(ANSWER)
    value = json.loads(check("--scene", "random-cluster-3", "--json")[1])["value"]
    run(["learn"])
    assert (value["passed"], value["grade"], "✓" in capsys.readouterr().out) == (["random cluster 3"], None, False)


@pytest.mark.slow
def test_saved_input_of_a_python_node_is_a_script_that_repeats_the_failure(check):
    check("--scene", "figure-8", "--save-input", "repeat.py")
    assert "confirmed write lost" in subprocess.check_output([sys.executable, "repeat.py"], text=True, timeout=120)


@pytest.mark.slow
def test_saved_input_does_not_replace_a_source_file(check, folder):
    code, _ = check("--scene", "figure-8", "--save-input", "node.py")
    assert (code, (folder / "node.py").read_text()) == (ExitCode.USAGE, PRINTS)


@needs_node
@pytest.mark.slow
def test_saved_input_repeats_the_wrong_commit_outside_of_the_check(check, folder):
    (folder / "node.js").write_text(edited(JAVASCRIPT, " && this.termAt(index) === this.term", ""), encoding="utf-8")
    output = check("node.js", "--scene", "figure-8", "--save-input", "input.jsonl")[1]
    number = int(re.search(r"likely cause is on s1, in the event with the id (\d+)", output)[1])
    command = re.search("Repeat the run of s1: (.*)", output)[1]
    answers = list(map(json.loads, subprocess.check_output(["sh", "-c", command], timeout=120).splitlines()))
    before, after = [answer for answer in answers if answer["id"] <= number][-2:]
    assert after["commit_index"] > before["commit_index"]


@pytest.mark.process
@pytest.mark.parametrize("options", [(), ("--scene", "figure-8")])
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
@needs_unix("sending a signal to one process")
def test_signal_ends_the_node_that_hangs(options, number):
    os.mkfifo("pid")
    hangs = "sh -c 'read line; echo $$ > pid; exec sleep 600'"
    command = [sys.executable, "-m", "tfraft", "learn", "check", "node", "--command", hangs, *options]
    with subprocess.Popen(command, preexec_fn=lambda: signal.signal(number, signal.SIG_DFL)) as process:
        node = int(Path("pid").read_text())
        process.send_signal(number)
    with pytest.raises(ProcessLookupError):
        os.kill(node, signal.SIGKILL)
