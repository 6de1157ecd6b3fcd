"""`tf-raft museum`: the list, the description of a bug, its script, and the search for it."""

import json
from dataclasses import replace
from pathlib import Path

import pytest

from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.learn.museum.script import BugScript, script
from tfraft.learn.museum.scripted_cluster import ScriptedCluster
from tfraft.learn.museum.titles import TITLES

BUG = "logs-are-compared-by-length-first"
BUG_WITHOUT_SCRIPT = "any-log-is-good-enough"


@script()
def nothing_happens(cluster: ScriptedCluster) -> None:
    """A script without any event."""


def museum(*arguments: str) -> int:
    return run(["museum", *arguments])


def test_museum_lists_all_bugs(capsys: pytest.CaptureFixture[str]) -> None:
    assert museum() == 0
    output = capsys.readouterr().out
    assert output.startswith("Elections\n")
    assert [name for name in EXHIBITS if f"  {name} " not in output] == []


def test_each_title_belongs_to_a_bug():
    assert TITLES.keys() <= EXHIBITS.keys()


def test_list_has_the_title_below_a_name_that_is_hard_to_read(capsys):
    assert museum("list") == 0
    lines = capsys.readouterr().out.splitlines()
    position = lines.index("      A promoted learner refuses to vote")
    assert lines[position - 1].startswith("  only-who-knows-of-its-vote-votes ")


def test_json_has_a_title_for_each_bug(capsys):
    assert museum("list", "--json") == 0
    bugs = json.loads(capsys.readouterr().out)["value"]
    assert bugs["only-who-knows-of-its-vote-votes"]["title"] == "A promoted learner refuses to vote"
    assert bugs["a-pre-vote-goes-to-any-log"]["title"] == "A pre-vote goes to any log"


def test_museum_shows_a_bug_with_lesson_and_source_for_any_spelling_of_its_name(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert museum("show", "Logs_are_compared_by_length_first") == 0
    output = capsys.readouterr().out
    assert "The longer log wins" in output
    assert "openraft, commit a48a3282" in output


def test_the_script_of_a_bug_ends_with_the_contradiction_and_passes_with_the_correct_code(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert museum("run", BUG, "--script") == 0
    output = capsys.readouterr().out
    assert " s the network is partitioned: s1 | s2 s3" in output
    assert "\nWHAT HAPPENED:\n  s2, whose log ends with" in output
    assert '\nThis breaks the rule "votes only go to up-to-date logs".\n' in output
    assert output.rstrip().endswith("The same run with the correct code: no violation.")


def test_show_prints_the_edit(capsys):
    assert museum("show", BUG_WITHOUT_SCRIPT) == 0
    assert capsys.readouterr().out.endswith("\n+ return True\n")


def test_show_prints_the_card_of_a_bug_whose_text_was_changed(capsys, monkeypatch):
    monkeypatch.setattr(EXHIBITS[BUG], "edits", [replace(EXHIBITS[BUG].edits[0], old="a learner has deleted this")])
    assert museum("show", BUG) == 0
    output = capsys.readouterr().out
    assert "The longer log wins" in output
    assert "The edit cannot be shown" in output


def test_bug_without_a_script_plays_its_scene(capsys):
    assert museum("run", BUG_WITHOUT_SCRIPT, "--script") == 0
    *scene, truth = capsys.readouterr().out.splitlines()
    run(["scene", "--bug", BUG_WITHOUT_SCRIPT])
    assert scene == capsys.readouterr().out.splitlines()
    assert truth.startswith("# The same scene with the correct code: No harm")


def test_random_seeds_find_a_bug_and_its_minimal_run_is_shown(capsys: pytest.CaptureFixture[str]) -> None:
    assert museum("run", "followers-answer-reads", "--seeds", "5", "--json") == 0
    answer = json.loads(capsys.readouterr().out)
    assert answer["ok"]
    assert answer["value"]["seeds"] == 1
    assert answer["value"]["true_code_breaks"] is None
    assert answer["value"]["rule"] in answer["text"]


@pytest.mark.ci
@pytest.mark.parametrize("name", [BUG, BUG_WITHOUT_SCRIPT, "a-directory-is-not-synced"])
def test_the_trace_of_a_script_ends_with_the_violation(name: str, tmp_path: Path) -> None:
    """The last bug concerns the files of one server: its trace has sentences, but no servers."""
    assert museum("run", name, "--script", "--trace", str(tmp_path / "bug.trace")) == 0
    header, *steps = map(json.loads, (tmp_path / "bug.trace").read_text(encoding="utf-8").splitlines())
    assert (header["source"], header["title"]) == ("museum", name)
    assert steps[-1]["action"] == "Violation"
    assert any(step["action"] == "Tell" for step in steps)


def test_museum_writes_a_trace_only_for_a_single_bug(capsys: pytest.CaptureFixture[str]) -> None:
    assert museum("list", "--trace", "bug.trace") == ExitCode.USAGE
    assert "for a single bug" in capsys.readouterr().err


def test_a_bug_that_is_not_found_is_reported_as_a_failure(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(EXHIBITS[BUG], "script", nothing_happens)
    assert museum("run", BUG, "--script") == ExitCode.VIOLATION
    assert "the simulator misses this bug" in capsys.readouterr().out


def test_bug_that_the_seeds_miss_is_shown_by_its_scene(capsys, monkeypatch):
    monkeypatch.setattr("tfraft.cli.commands.museum.story_by_seeds", lambda *arguments: None)
    assert museum("run", "a-vote-is-not-saved", "--seeds", "1") == ExitCode.OK
    assert "# Harm: Term 2 has two leaders" in capsys.readouterr().out


def test_a_run_that_fails_with_the_correct_code_is_reported(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    def fail(cluster: ScriptedCluster) -> None:
        cluster.run_until(lambda: False, "pigs fly")

    monkeypatch.setattr(EXHIBITS[BUG], "script", BugScript(fail))
    assert museum("run", BUG, "--script") == ExitCode.VIOLATION
    assert (
        "with the correct code FAILS, too: the cluster makes progress: this never happens: pigs fly"
    ) in capsys.readouterr().out


def test_museum_searches_for_all_bugs_with_one_line_each(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    few = {name: EXHIBITS[name] for name in (BUG, "everybody-is-told-twice")}
    monkeypatch.setattr("tfraft.cli.commands.museum.EXHIBITS", few)
    assert museum("run", "--all", "--script", "--workers", "2") == 0
    lines = capsys.readouterr().out.splitlines()
    assert [line.split()[0] for line in lines[:2]] == list(few)
    assert lines[0].endswith("by its script    votes only go to up-to-date logs")
    assert lines[2:] == ["2 of 2 bugs were found."]
    monkeypatch.setattr(few[BUG], "script", nothing_happens)
    assert museum("--all", "--script", "--workers", "1", "--json") == ExitCode.VIOLATION
    assert json.loads(capsys.readouterr().out)["value"][BUG] == {"seeds": None, "rule": None}


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["show"], "show needs the name of a bug"),
        (["paint"], "expected list, show or run, not 'paint'"),
        (["run", "any-log-is-good"], "Did you mean any-log-is-good-enough"),
        (["run", BUG, "--seeds", "0"], "--seeds must be above 0, not 0"),
    ],
)
def test_invalid_arguments_are_refused(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert museum(*arguments) == ExitCode.USAGE
    assert complaint in capsys.readouterr().err
