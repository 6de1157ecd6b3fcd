"""A node in another language gets the same verdict, and a clear message if its process fails."""

import subprocess
import sys

import pytest

from tests.learn.course.final.nodes import JAVASCRIPT, edited, failures_in, needs_node
from tests.project.docs.blocks import the_block
from tfraft.learn.course.final import command
from tfraft.learn.course.final.advice import explain_failure
from tfraft.learn.course.final.command import CommandProgram
from tfraft.learn.course.final.scenarios.scenes import SCENES
from tfraft.learn.course.final.verdict import check_node
from tfraft.learn.course.printed import capture_output

pytestmark = [pytest.mark.slow, pytest.mark.process]

ANSWERS = """
import json, os, sys, time
for line in sys.stdin:
    event = json.loads(line)
    answer = {{"id": event["id"], "role": "follower", "term": 0}}
    if event["id"] == 2:
        {}
    print(json.dumps(answer), flush=True)
"""


def javascript(tmp_path, *changes):
    (tmp_path / "node.js").write_text(edited(JAVASCRIPT, *changes), encoding="utf-8")
    return ["node", str(tmp_path / "node.js")]


def first_failure(words, title=SCENES[0].title, build=()):
    with CommandProgram(words, build=build) as program, capture_output():
        return explain_failure(next(failures_in(next(scene for scene in SCENES if scene.title == title), program)))


@needs_node
@pytest.mark.timeout(900)
def test_solution_in_javascript_passes(tmp_path):
    with CommandProgram(javascript(tmp_path)) as program:
        assert check_node(program, seeds=2).failure is None


@needs_node
@pytest.mark.parametrize(
    ("before", "after", "scene", "symptom"),
    [
        (
            " || (this.votedFor ?? candidate) !== candidate",
            "",
            "two candidates ask the same server",
            "two leaders in one term",
        ),
        ("if (entries.length) this.persist();", "", "all servers crash", "confirmed write lost"),
        ("number > (this.sessions.get(client)?.number ?? 0)", "true", "a request is sent again", "executed twice"),
    ],
)
def test_mistake_in_javascript_gets_its_symptom(tmp_path, before, after, scene, symptom):
    assert first_failure(javascript(tmp_path, before, after), scene).mistake.symptom == symptom


@needs_node
def test_memory_of_a_process_is_no_disk(tmp_path):
    keeps = (
        "saved ?? {",
        "(saved && globalThis[this.id]) ?? {",
        "this.save({",
        "this.save(1); globalThis[this.id] = ({",
    )
    assert first_failure(javascript(tmp_path, *keeps), "all servers crash").mistake.rule.is_safety


@needs_node
def test_example_of_the_page_is_what_the_solution_answers(tmp_path):
    lines = the_block("docs/node-protocol.md", '{"type"').text.splitlines(keepends=True)
    done = subprocess.run(javascript(tmp_path), input="".join(lines[::2]), capture_output=True, text=True, timeout=120)
    assert done.stdout == "".join(lines[1::2]).replace(" ", "")


@pytest.mark.parametrize(
    ("code", "facts"),
    [
        ("1 / 0", "it has ended with exit code 1 at the event 'start' on s2: ZeroDivisionError: division by zero"),
        ("print('hello')", "it has printed 'hello' at the event 'start' on s2, which is not an answer"),
        ("print(json.dumps(event['servers']))", """it has printed '["s1", "s2", "s3"]' at"""),
        ("os.write(1, bytes([255, 10]))", "which is not an answer"),
        ("answer['id'] = 1", "its id is 1, not 2: does each event get exactly one line?"),
        ("answer['action'] = []", "unknown field `action`"),
        ("answer['role'] = 'Leader'", "Invalid enum value 'Leader'"),
        ("answer['actions'] = [dict(type='send', to='c1', message=1)]", "a client gets a `reply`"),
        ("answer['actions'] = [dict(type='set_timer', name='a', ms=0.15)]", "`ms` is in milliseconds"),
        ("answer['log'] = []", "its commit index the number of committed entries"),
        ("print('x' * 5_000_000)", "has more than 4,194,304 bytes"),
    ],
)
def test_failure_of_the_process_is_named(code, facts):
    assert facts in first_failure([sys.executable, "-S", "-c", ANSWERS.format(code)]).mistake.facts


def test_mistake_has_the_exit_code_by_which_the_grader_knows_a_killed_process():
    assert first_failure([sys.executable, "-S", "-c", ANSWERS.format("os._exit(7)")]).mistake.exit_code == 7


def test_process_that_does_not_answer_is_ended_with_the_process_that_it_has_started(monkeypatch):
    monkeypatch.setattr(command, "ANSWER_S", 1.5)
    hangs = ANSWERS.format("answer['actions'] = [dict(type='set_timer', name='a', ms=1)]")
    hangs += "    if 'actions' in answer: time.sleep(600)\n"
    starts = "import subprocess, sys; subprocess.run([sys.executable, '-S', '-c', sys.argv[1]])"
    mistake = first_failure([sys.executable, "-S", "-c", starts, hangs]).mistake
    assert mistake.facts == "it has not answered for 1.5 s at the event 'timer' on s2"
    assert "flushed" in mistake.advice


def test_process_that_is_only_slow_is_not_asked_about_an_endless_loop(monkeypatch):
    monkeypatch.setattr(command, "_SLOW_S", 0.5)
    slow = ANSWERS.format("pass").replace("    print(", "    time.sleep(0.4); print(")
    mistake = first_failure([sys.executable, "-S", "-c", slow]).mistake
    assert mistake.facts.startswith("it has kept answering")
    assert "endless" not in mistake.advice


def test_standard_error_is_shown_with_its_server():
    failure = first_failure([sys.executable, "-S", "-c", ANSWERS.format("print('hello', file=sys.stderr)")])
    assert failure.printed.endswith("s2: hello\n")


@needs_node
def test_syntax_error_in_javascript_is_shown_with_its_line(tmp_path):
    (tmp_path / "node.js").write_text("\n\nif (}\n", encoding="utf-8")
    printed = first_failure(["node", str(tmp_path / "node.js")]).printed
    assert "node.js:3\n" in printed
    assert "node:internal" not in printed


def test_long_crash_report_keeps_its_beginning_and_its_end():
    crashes = ANSWERS.format("sys.exit(' '.join(map(str, range(1, 31))).replace(' ', chr(10)))")
    printed = first_failure([sys.executable, "-S", "-c", crashes]).printed
    assert [line.split()[-1] for line in printed.splitlines()] == ["1", "2", "3", "4", "5", "…", "27", "28", "29", "30"]


def test_failed_build_is_reported_with_its_error():
    failure = first_failure(["./missing"], build=[sys.executable, "-S", "-c", "raise SystemExit('error: no main')"])
    assert failure.mistake.facts.endswith("has failed: error: no main")
