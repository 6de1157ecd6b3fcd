"""What docs/histories.md says of the form is what is read."""

import re
from pathlib import Path

import pytest

from tests.project.docs.blocks import the_block
from tests.support.project import ROOT
from tests.testing.judge.notation import operation
from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.testing.judge import json_lines
from tfraft.testing.judge.history_files import write_history
from tfraft.testing.judge.jepsen import KINDS
from tfraft.testing.judge.linearizability import judge
from tfraft.testing.judge.models import COMMANDS

PAGE = (ROOT / "docs" / "histories.md").read_text(encoding="utf-8")


def test_the_lines_of_the_page_are_a_history_that_can_be_explained() -> None:
    told = "".join(re.findall(r"^```json\n(.*?)^```", PAGE, re.MULTILINE | re.DOTALL))
    history = list(json_lines.operations_in(told.encode().splitlines()))
    assert len(history) == 4
    assert judge(history).is_linearizable


def test_every_command_and_every_model_stands_in_the_page() -> None:
    assert [name for name in COMMANDS if f"`{name.decode()}" not in PAGE] == []
    assert [kind for kind in KINDS if f"| `{kind}` |" not in PAGE] == []


def test_verdicts_are_told_as_the_page_says(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """Of the same history, without its last answer and with it."""
    monkeypatch.chdir(tmp_path)
    history = [
        operation("SET a c5:4", 0.264, 0.272, b"OK", client="c5.1"),
        operation("SET a c1:13", 1.5, client="c1.1"),
        operation("SET a c2:17", 1.831, 1.843, b"OK", client="c2.2"),
        operation("GET a", 1.875, 1.876, b"c5:4", client="prober.1"),
    ]
    write_history(Path("history.jsonl"), history[:-1], "simulator", "seed 1")
    write_history(Path("seed-1.jsonl"), history, "simulator", "seed 1")
    page = the_block("docs/histories.md", "$ tf-raft check").typed({"2,961 operations of 8": "3 operations of 3"})
    _, *commands = page.line.splitlines()
    assert [run(command.split()[1:]) for command in commands] == [ExitCode.OK, ExitCode.VIOLATION]
    assert capsys.readouterr().out.splitlines() == page.seen
