"""`tf-raft check`: the verdict on a history, its explanation, and a drawing."""

import json
import re
from pathlib import Path
from random import Random
from xml.etree import ElementTree

import pytest

from tests.testing.judge.concurrent_histories import concurrent_history
from tests.testing.judge.notation import operation, read, write
from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.history_files import write_history

STALE = [write("1", 0, 1), write("<2>", 2, 3), read("1", 4, 5), read("<2>", 6, 7)]


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


def check(history: list[Operation], *options: str) -> int:
    write_history(Path("h.jsonl"), history, "test", "")
    return run(["check", "h.jsonl", *options])


def test_linearizable_history_has_exit_code_0(capsys: pytest.CaptureFixture[str]) -> None:
    assert check(STALE[:2]) == 0
    assert (
        capsys.readouterr().out == "Linearizable: 2 operations of 1 clients are consistent with a sequential order.\n"
    )


def test_impossible_reply_is_reported_with_the_contradicting_operations(capsys: pytest.CaptureFixture[str]) -> None:
    assert check(STALE) == ExitCode.VIOLATION
    assert capsys.readouterr().out.splitlines() == [
        'FAILS: no order of the operations explains the reply "1" to GET k, requested by c from 4.000 to 5.000 s; '
        'possible replies: "<2>"',
        "       0.000 to    1.000 s  c         SET k 1 → OK",
        "       2.000 to    3.000 s  c         SET k <2> → OK",
        '✗      4.000 to    5.000 s  c         GET k → "1"',
        "draw: tf-raft check h.jsonl --html h.html",
    ]


def check_with_renamed_replies(history, *lines):
    """Check a file in which these lines, counted from 0 after the header, have "result" in place of "reply"."""
    path = Path("h.jsonl")
    write_history(path, history, "test", "")
    header, *operations = path.read_text().splitlines()
    for number in lines:
        operations[number] = operations[number].replace('"reply"', '"result"')
    path.write_text("\n".join([header, *operations]))
    return run(["check", "h.jsonl"])


@pytest.mark.parametrize(("history", "lines"), [(STALE, range(4)), (STALE, [2, 3]), (STALE[:2], [0, 1])])
def test_history_whose_replies_have_another_key_is_refused(history, lines, capsys):
    assert check_with_renamed_replies(history, *lines) == ExitCode.USAGE
    assert 'has the key "reply"' in capsys.readouterr().err


def test_verdict_counts_the_reads_without_a_reply(capsys):
    assert check_with_renamed_replies(STALE, 0, 2) == 0
    assert capsys.readouterr().out.endswith('no "reply", and were not checked: 1\n')


def test_history_whose_outcomes_are_all_unknown_is_linearizable():
    assert check([Operation("c", ((b"SET", b"k", b"1"),), 0), Operation("c", ((b"GET", b"k"),), 1)]) == 0


def test_json_output_is_one_object_with_operations_as_in_a_history_file(capsys: pytest.CaptureFixture[str]) -> None:
    assert check(STALE, "--json") == ExitCode.VIOLATION
    answer = json.loads(capsys.readouterr().out)
    assert not answer["ok"]
    impossible = answer["value"]["impossible"]
    assert impossible["operation"] == json.loads(Path("h.jsonl").read_text().splitlines()[3])
    assert [one["command"][-1] for one in impossible["enough"]] == ["1", "<2>", "k"]


def test_check_reports_an_unknown_result_at_the_step_limit(capsys: pytest.CaptureFixture[str]) -> None:
    assert check(STALE, "--steps", "1") == ExitCode.UNHEALTHY
    verdict = "UNKNOWN: 4 operations of 1 clients; 1 parts need more steps   (--steps N)\n"
    assert capsys.readouterr().out == verdict


def test_drawing_is_well_formed_and_loads_nothing_from_elsewhere() -> None:
    assert check(STALE, "--html", "h.html") == ExitCode.VIOLATION
    page = Path("h.html").read_text(encoding="utf-8")
    root = ElementTree.fromstring(page)
    assert not re.search(r"(?i)https?:|url\(|@import|src=|href=|<script|<link|<iframe", page)
    assert [rect.attrib["class"] for rect in root.iter("rect")] == ["a", "a", "bad"]
    texts = [text.text for text in root.iter("text")]
    assert texts[:4] == ["c", "SET k 1 → OK", "SET k <2> → OK", 'GET k → "1"']
    assert len(list(root.iter("circle"))) == 2


def test_texts_fit_into_their_bars_in_a_drawing_of_many_operations() -> None:
    history = concurrent_history(Random(3), b"k", clients=8, operations=600)
    history = [one for one in history if one.commands[0][0] != b"DEL"]
    history += [operation(f"INCR n{number % 2}", number, number + 3, number // 2 + 1) for number in range(700)]
    history.append(operation("INCR n0", 999, 1000, 7))
    assert check(history, "--html", "h.html") == ExitCode.VIOLATION
    root = ElementTree.fromstring(Path("h.html").read_text(encoding="utf-8"))
    bars = [group for group in root.iter("g") if group.find("rect") is not None]
    assert 100 <= len(bars) <= 400
    for bar in bars:
        rect, text = bar.find("rect"), bar.find("text")
        assert rect is not None
        assert text is not None
        assert text.text is not None
        assert float(rect.attrib["width"]) >= 7 * len(text.text)


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["nowhere"], "nowhere cannot be read: No such file"),
        (["h.jsonl"], "h.jsonl: line 1 is not a valid line of a history"),
        (["h.jsonl", "--model", "queue"], "unknown model 'queue'. Choose one of register, set, counter, "),
        (["h.jsonl", "--steps", "0"], "--steps must be above 0, not 0"),
    ],
)
def test_invalid_arguments_are_refused(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    Path("h.jsonl").write_text('{"a": 1}')
    assert run(["check", *arguments]) == ExitCode.USAGE
    assert complaint in capsys.readouterr().err
