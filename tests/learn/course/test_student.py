"""Whatever the file of a student does, the check ends and reports the line."""

import os
import signal
import subprocess
import sys
import time

import pytest

from tests.learn.course.solutions import changed, checked, explained, line_of
from tests.support.systems import takes_long
from tfraft.learn.course import student as rules
from tfraft.learn.course import time_limit
from tfraft.learn.course.check_process import check_apart
from tfraft.learn.course.steps.check import check
from tfraft.learn.course.steps.order import STEPS

START = "me.request_votes()"


@pytest.mark.ci
@pytest.mark.parametrize(
    ("code", "rule", "facts"),
    [
        ("while me.role:\n        me.role", rules.ENDS, "is this loop endless?"),
        ("1 / 0", rules.RAISES_NOTHING, "ZeroDivisionError: division by zero"),
        ("raise SystemExit", rules.RAISES_NOTHING, "SystemExit"),
        ("input()", rules.RAISES_NOTHING, "on s1 has raised"),
        ("me.curent_term", rules.USES_WHAT_EXISTS, "did you mean current_term?"),
        ("me.servers = 3", rules.USES_WHAT_EXISTS, "me.servers cannot be changed"),
        ("me.request_votes = 3", rules.USES_WHAT_EXISTS, "me.request_votes cannot be changed"),
        ('me.current_term = "2"', rules.USES_WHAT_EXISTS, "me.current_term must be a whole number, not '2'"),
        ('me.role = "Leader"', rules.USES_WHAT_EXISTS, "not 'Leader'"),
        ("me.votes_granted = 1", rules.USES_WHAT_EXISTS, "must be a set of server ids"),
        ("me.voted_for = True", rules.USES_WHAT_EXISTS, "must be the id of a server, or None"),
        ("me.voted_for = []", rules.USES_WHAT_EXISTS, "must be the id of a server, or None"),
    ],
)
def test_line_that_raises_is_reported(code, rule, facts, tmp_path):
    report = checked(tmp_path, "election", changed("election", START, code), 0)
    assert report.failure.mistake.rule == rule
    assert facts in report.failure.mistake.facts
    assert line_of(tmp_path, "election", report) in code


@takes_long
def test_exception_without_a_message_is_reported_without_a_colon(tmp_path):
    report = checked(tmp_path, "election", changed("election", START, "raise MemoryError"), 0)
    assert "Your code: on_election_timeout() on s1 has raised MemoryError." in explained(tmp_path, "election", report)


def test_check_reports_each_scene_and_each_random_cluster(tmp_path):
    path = tmp_path / "election.py"
    path.write_text(STEPS["election"].answer)
    results = []
    check(STEPS["election"], path, seeds=2, on_result=lambda *result: results.append(result))
    titles = [scene.title for scene in STEPS["election"].scenes] + ["random cluster 1", "random cluster 2"]
    assert results == [(title, True) for title in titles]


def test_unknown_field_of_a_message_is_reported_with_a_suggestion(tmp_path):
    code = changed("election", "me.voted_for = request.candidate_id", "me.voted_for = request.candidate")
    report = checked(tmp_path, "election", code, 0)
    assert "did you mean candidate_id?" in report.failure.mistake.facts


def test_vote_that_is_not_a_bool_is_reported(tmp_path):
    report = checked(tmp_path, "election", changed("election", "return True", 'return "yes"'), 0)
    assert "on_request_vote() has returned 'yes'" in report.failure.mistake.facts


def test_syntax_error_is_reported_with_its_line(tmp_path):
    report = checked(
        tmp_path, "election", changed("election", "def on_request_vote(me, request):", "def on_request_vote(me")
    )
    assert report.failure.mistake.rule == rules.IS_PYTHON
    assert report.failure.mistake.line


def test_missing_function_is_reported(tmp_path):
    report = checked(tmp_path, "election", changed("election", "def on_request_vote(", "def on_vote("))
    assert report.failure.mistake.facts == "there is no function on_request_vote()"


def test_report_contains_the_output_of_the_failed_run(tmp_path):
    code = changed("election", START, 'print("no votes for", me)')
    assert checked(tmp_path, "election", code, 0).failure.printed.startswith("no votes for <s1: candidate in term 1>\n")


@pytest.mark.ci
def test_check_gives_the_same_report_each_time(tmp_path):
    code = changed("election", "me.voted_for not in (None, request.candidate_id)", "random.random() < 0.1")
    first, second = (checked(tmp_path, "election", f"import random\n{code}") for _ in range(2))
    assert first == second


@pytest.mark.process
def test_endless_loop_is_stopped_and_its_line_reported(tmp_path):
    path = tmp_path / "élection.py"
    path.write_text(changed("election", START, "while True: pass"), encoding="utf-8")
    report = check_apart(STEPS["election"], path, 0, run_timeout_s=0.5)
    assert path.read_text(encoding="utf-8").splitlines()[report.failure.mistake.line - 1].strip() == "while True: pass"
    assert report.grade == 0


@pytest.mark.process
@pytest.mark.parametrize("code", ["__import__('threading').Event().wait()", "sum(range(10**15))"])
def test_code_that_waits_for_ever_or_loops_in_c_is_stopped_and_its_line_reported(code, tmp_path, monkeypatch):
    monkeypatch.setattr(time_limit, "_STUCK_S", 2)
    (tmp_path / "election.py").write_text(changed("election", START, code))
    report = check_apart(STEPS["election"], tmp_path / "election.py", 0, run_timeout_s=0.5)
    assert line_of(tmp_path, "election", report) == code


@pytest.mark.process
def test_code_that_is_only_slow_is_not_asked_about_an_endless_loop(tmp_path):
    (tmp_path / "election.py").write_text(changed("election", START, f"sum(range(10**6)); {START}"))
    mistake = check_apart(STEPS["election"], tmp_path / "election.py", 10**6, time_limit_s=3).failure.mistake
    assert mistake.facts == "its calls kept returning, but the time was used up (--time-limit 3)"
    assert "endless" not in mistake.advice


SUSPENDED = """
import io, os, signal, threading
from tfraft.learn.course.time_limit import TimeLimit

class Stacks(io.FileIO):
    def seek(self, place): pass
    def truncate(self): has_looked.set()

has_looked = threading.Event()
TimeLimit(1.0, 1.0, Stacks(1, "w"))
os.kill(os.getpid(), signal.SIGSTOP)
for _ in range(2):
    has_looked.clear()
    has_looked.wait()
os._exit(0)
"""


@pytest.mark.process
@pytest.mark.skipif(not hasattr(signal, "SIGSTOP"), reason="a process cannot be suspended here")
def test_time_in_which_the_process_does_not_run_is_not_counted():
    """Nor may the stack be written afterwards: that crashed the check of correct solutions."""
    with subprocess.Popen([sys.executable, "-c", SUSPENDED], stdout=subprocess.PIPE) as process:
        os.waitpid(process.pid, os.WUNTRACED)
        time.sleep(1.2)  # The subject of the test. Any longer pause has the same result.
        process.send_signal(signal.SIGCONT)
        assert (process.stdout.read(), process.wait()) == (b"", 0)


@pytest.mark.parametrize(
    "code",
    [
        'from datetime import datetime; print(datetime.now().strftime("%H:%M:%S"))',
        'import time; time.strptime("2024", "%Y")',
        'import sys; sys.stdout.reconfigure(encoding="utf-8"); sys.stdout.buffer.write(b"\\xff")',
        'import io, sys; sys.stdout = io.TextIOWrapper(sys.stdout.buffer, encoding="utf-8"); print(1)',
        "import pickle; assert pickle.loads(pickle.dumps(on_request_vote)) is on_request_vote",
        "import inspect, sys; assert 'def ' in inspect.getsource(sys.modules[__name__])",
        "assert __spec__.name == __name__ and __package__ == '' and __builtins__['len'] is len",
    ],
)
def test_file_can_do_what_an_imported_module_can(code, tmp_path):
    assert checked(tmp_path, "election", changed("election", START, f"{START}; {code}"), 0).failure is None


@takes_long
def test_report_contains_what_was_written_to_the_standard_error(tmp_path):
    code = changed("election", START, 'import sys; print("no votes", file=sys.stderr)')
    assert checked(tmp_path, "election", code, 0).failure.printed.startswith("no votes\n")


@pytest.mark.process
def test_code_that_ends_the_process_fails(tmp_path):
    (tmp_path / "election.py").write_text("import os\nos._exit(3)")
    report = check_apart(STEPS["election"], tmp_path / "election.py", 0)
    assert report.failure.mistake.facts == "it has ended the process with exit code 3"
    assert explained(tmp_path, "election", report)


@pytest.mark.process
def test_file_may_have_the_name_of_a_module_and_import_its_neighbours(tmp_path):
    (tmp_path / "helpers.py").write_text("def own(me): return {me.server_id}")
    code = changed("election", "{me.server_id}", "own(me)")
    (tmp_path / "random.py").write_text(f"from helpers import own\n{code}")
    assert check_apart(STEPS["election"], tmp_path / "random.py", 3).failure is None


def test_invalid_values_set_by_the_code_are_reported(tmp_path):
    code = changed(
        "log", "    follower = reply.server_id\n", "    follower = reply.server_id\n    me.next_index['s3'] = 'x'\n"
    )
    report = checked(tmp_path, "log", code, 0)
    assert "s1 has next_index['s3'] = 'x'" in report.failure.mistake.facts


def test_binary_file_is_reported(tmp_path):
    (tmp_path / "election.py").write_bytes(b"x = '\xff'\n")
    assert check(STEPS["election"], tmp_path / "election.py", 0).failure.mistake.facts


@pytest.mark.parametrize("step", STEPS)
def test_initial_file_of_each_step_fails_by_a_rule_of_that_step(step, tmp_path):
    report = checked(tmp_path, step, STEPS[step].start, 0)
    assert report.failure.mistake.rule not in (rules.HAS_FUNCTIONS, rules.IS_PYTHON, rules.RAISES_NOTHING, rules.ENDS)
    assert report.grade == 0


@takes_long
def test_report_names_the_broken_rules_and_whether_safety_is_among_them(tmp_path):
    unsafe = checked(tmp_path, "election", changed("election", "> len(me.servers)", ">= len(me.servers)"), 0)
    incomplete = checked(tmp_path, "election", STEPS["election"].start, 0)
    assert [rule.guarantee for rule in unsafe.broken_rules] == [rules.Guarantee.ELECTION_SAFETY]
    assert (unsafe.is_unsafe, incomplete.is_unsafe) == (True, False)


def test_misspelt_field_is_reported_when_it_matters(tmp_path):
    report = checked(tmp_path, "election", changed("election", "me.voted_for = req", "me.votedfor = req"), 0)
    assert report.failure.mistake.facts.endswith("The code sets me.votedfor; did you mean voted_for?")
    assert line_of(tmp_path, "election", report) == "me.votedfor = request.candidate_id"


@pytest.mark.ci
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
def test_file_from_any_editor_gets_the_same_explanation(encoding, tmp_path):
    code = changed("election", START, "1 / 0") + "# für §3.4\n"
    report = checked(tmp_path, "election", code, 0)
    expected = explained(tmp_path, "election", report)
    (tmp_path / "election.py").write_bytes(code.replace("\n", "\r\n").encode(encoding))
    assert explained(tmp_path, "election", check(STEPS["election"], tmp_path / "election.py", 0)) == expected


@pytest.mark.parametrize("encoding", ["cp1252", "utf-16-le"])
def test_code_in_another_encoding_is_explained_by_its_encoding(encoding, tmp_path):
    (tmp_path / "election.py").write_bytes("größe = 1\n".encode(encoding))
    assert "is not in UTF-8" in str(
        explained(tmp_path, "election", check(STEPS["election"], tmp_path / "election.py", 0))
    )
