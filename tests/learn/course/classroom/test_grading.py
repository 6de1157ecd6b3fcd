"""`tf-raft learn grade`: one run over a class in which much is wrong."""

import csv
import io
import json
import os
import socket
import subprocess
import sys
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from tests.learn.course.final.nodes import JAVASCRIPT, JAVASCRIPT_STARTER, edited, needs_node
from tests.learn.course.solutions import answer, changed
from tests.support.programs import require
from tests.support.systems import skip_module_on_windows
from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.course.classroom.exports import entries_of
from tfraft.learn.course.classroom.sandbox import best_confinement
from tfraft.learn.course.classroom.submissions import read_submission
from tfraft.learn.course.syllabus import SYLLABUS, first_seed_of

skip_module_on_windows("grading")
pytestmark = [pytest.mark.slow, pytest.mark.process]

START = SYLLABUS["election"].start
UNSAFE = changed("election", "> len(me.servers)", ">= len(me.servers)")
FORMULA, MARKUP = "=1+1", '<b onclick="x">&amp;\x1b[31m'
CLASS = {
    "ann/election.py": f"from helpers import *\nprint('hello')\nopen('debug.log', 'w').close()\n{answer('election')}",
    "ann/helpers.py": "",
    "utf-16.py": answer("election").replace("\n", "\r\n").encode("utf-16"),
    f"{FORMULA}.py": UNSAFE,
    f"{MARKUP}.py": UNSAFE,
    os.fsdecode(b"caf\xe9.py"): "def broken(:",
    "never leads.py": changed("election", 'me.role = "leader"', "pass"),
    "binary.py": bytes(range(256)),
    "loops.py": "import re; re.match('(a+)+b', 'a' * 99)",
    "exits.py": "import os\nos._exit(0)",
    "greedy.py": "memory = bytearray(2**30)",
    "nothing/report.pdf": "",
    "notes.docx": "",
    "changes the check.py": f"""{START}
import sys
from tfraft.learn.course.steps.check import Report
Report.grade = 100
sys.modules["__main__"].run_scene = lambda *_: []
""",
    "writes a report.py": """import os
os.write(3, b'{"passed": ["all"], "failed": [], "seeds": 5, "wanted_seeds": 5, "failure": null}')
os._exit(0)""",
}


def graded(folder, files, step="election", *options, timeout_s=280, **environ):
    for name, content in files.items():
        (folder / "class" / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / "class" / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    command = [sys.executable, "-m", "tfraft", "learn", "grade", step, "class", "--seeds", "5", "--json", *options]
    command.append("--no-sandbox")  # For machines that have none.
    done = subprocess.run(
        command, cwd=folder, env=os.environ | environ, capture_output=True, text=True, timeout=timeout_s, check=True
    )
    rows = csv.DictReader(io.StringIO((folder / f"grades-{step}.csv").read_text(encoding="utf-8-sig")))
    page = ElementTree.parse(folder / f"grades-{step}.html").getroot()
    value = json.loads(done.stdout)["value"]
    return SimpleNamespace(rows={row["name"]: row for row in rows}, page=page, value=value, progress=done.stderr)


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    return graded(tmp_path_factory.mktemp("course"), CLASS, TFRAFT_LEARN_TIME_LIMIT="20")


def test_each_submission_has_a_result_and_a_line_of_progress(results):
    assert {name: row["result"] for name, row in results.rows.items()} == {
        "ann": "passed",
        "utf-16": "passed",
        "never leads": "incomplete",
        f"'{FORMULA}": "unsafe",
        MARKUP.replace("\x1b", "\\x1b"): "unsafe",
        **dict.fromkeys(("caf\\xe9", "binary", "loops", "exits", "greedy", "nothing"), "broken"),
        "changes the check": "incomplete",
        "writes a report": "broken",
    }
    assert results.progress.count("/13  ") == 13
    assert "\x1b" not in results.progress


def test_submission_cannot_forge_its_grade(results):
    assert [results.rows[name]["grade"] for name in ("changes the check", "writes a report")] == ["0", "0"]


def test_unsafe_solution_scores_less_than_an_incomplete_one(results):
    unsafe, incomplete = results.rows[f"'{FORMULA}"], results.rows["never leads"]
    assert int(unsafe["scenes_passed"]) > int(incomplete["scenes_passed"])
    assert int(unsafe["grade"]) == 0 <= int(incomplete["grade"])


def test_limits_are_named_as_the_cause(results):
    assert "one call was still running" in results.rows["loops"]["details"]
    assert "MemoryError" in results.rows["greedy"]["details"]


def test_overview_counts_mistakes_and_has_names_as_text(results):
    rows = [[cell.text for cell in row] for row in results.page.find(".//table")]
    names = ", ".join((MARKUP.replace("\x1b", "\\x1b"), FORMULA))
    assert ["2", "Election Safety", names] in [[row[0], *row[2:]] for row in rows]
    assert results.page.find(".//b") is None
    assert "notes.docx" in "".join(results.page.itertext())


def test_sandbox_has_no_other_files_no_solutions_no_network_and_no_new_processes(tmp_path):
    require("bwrap")
    if lack := best_confinement().lack:
        pytest.skip(lack)
    with socket.create_server(("127.0.0.1", 0)) as server:
        attempts = {
            "reads.py": f"open({str(tmp_path / 'class' / 'writes.py')!r})",
            "writes.py": f"open({str(tmp_path / 'grades-election.csv')!r}, 'a')",
            "copies.py": "from tfraft.learn.course.files.election_answer import *",
            "forks.py": "import os\nos.fork()",
            "connects.py": f"import socket\nsocket.create_connection({server.getsockname()})",
        }
        results = graded(tmp_path, attempts | {"ann.py": answer("election")})
    del results.rows["ann"]
    raised = {name: row["details"].split()[4] for name, row in results.rows.items()}
    assert results.value["sandbox"]
    assert raised == {
        "reads": "FileNotFoundError:",
        "writes": "FileNotFoundError:",
        "copies": "ModuleNotFoundError:",
        "forks": "BlockingIOError:",
        "connects": "ConnectionRefusedError:",
    }


def test_missing_sandbox_is_stated_before_the_run_and_in_the_overview(tmp_path):
    results = graded(tmp_path, {"ann.py": answer("election")}, PATH=str(tmp_path))
    assert results.progress.startswith("NO SANDBOX: bubblewrap (bwrap) is not installed.")
    assert "NO SANDBOX" in "".join(results.page.itertext())
    assert (results.rows["ann"]["grade"], results.value["sandbox"]) == ("100", False)


@needs_node
def test_nodes_in_another_language_are_built_and_graded(tmp_path):
    # With these timers and without answers, a check takes few events.
    mute = edited(
        JAVASCRIPT, "  onRequest(client, number, command) {", "  onRequest() {} unused() {", ", 50)", ", 450)"
    )
    mute = edited(mute, "150 + 150 *", "600 + 390 *")
    files = {
        "ann.js": mute.replace("return 2 * count >", "return 2 * count >="),
        "bo/project/node.js": "require('./lib/raft.js');",
        "bo/project/lib/raft.js": mute,
        "cy/node.js": "syntax error",
    }
    results = graded(tmp_path, files, "node", "--build", "node --check node.js", "--command", "node node.js")
    assert {name: row["result"] for name, row in results.rows.items()} == {
        "ann": "unsafe",
        "bo": "incomplete",
        "cy": "broken",
    }
    assert "SyntaxError" in results.rows["cy"]["details"]


@needs_node
def test_class_with_nodes_in_python_and_in_javascript_is_graded_at_once(tmp_path):
    node = SYLLABUS["node"]
    files = {"ann.js": JAVASCRIPT_STARTER, "bo/node.py": "from raft.core import *", "bo/raft/core.py": node.start}
    results = graded(tmp_path, files, "node")
    assert [row["details"].partition(":")[0] for row in results.rows.values()] == ["no leader", "no leader"]


def test_nodes_in_another_language_without_commands_are_refused_with_the_options(tmp_path, capsys):
    (tmp_path / "ann.rs").write_text("fn main() {}", encoding="utf-8")
    assert run(["learn", "grade", "node", str(tmp_path), "--output", str(tmp_path / "grades")]) == ExitCode.USAGE
    assert "add --build and --command" in capsys.readouterr().err


def test_folder_of_a_student_with_another_language_names_the_options(tmp_path):
    (tmp_path / "ann").mkdir()
    (tmp_path / "ann" / "node.rs").write_text("fn main() {}", encoding="utf-8")
    [entry], _ = entries_of(tmp_path, "node")
    assert read_submission(entry, "node").problem.endswith("node.rs is graded only with --build and --command")


def test_secret_selects_the_same_private_seeds_each_time():
    assert first_seed_of(None) == 1
    assert first_seed_of("spring") == first_seed_of("spring") != first_seed_of("autumn") > 10**6


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ([], "missing argument 'SOURCE'"),
        (["missing"], "missing is not a folder that can be read"),
        ([__file__], "is neither a folder nor a complete zip archive"),
        (["empty"], "empty has no submissions"),
        ([".", "--output", "missing/grades"], "missing/grades.csv cannot be written"),
        ([".", "--memory-limit", "1"], "--memory-limit 128 MB"),
    ],
)
def test_invalid_arguments_are_refused_before_anything_runs(tmp_path, monkeypatch, capsys, arguments, message):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "empty").mkdir()
    assert run(["learn", "grade", "log", *arguments]) == ExitCode.USAGE
    assert message in capsys.readouterr().err
