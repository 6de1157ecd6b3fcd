"""`tf-raft simulate`: progress, rare states, and for a failure the seed, the property and a minimal run."""

import json
import re
from pathlib import Path

import pytest

from tfraft.cli.app import run
from tfraft.cli.exit_codes import ExitCode
from tfraft.learn.museum.registry import EXHIBITS
from tfraft.testing.simulator.checks.read_checker import ReadChecker
from tfraft.testing.simulator.faults.backups import BackupOperator

pytestmark = pytest.mark.slow

SHORT = ["--minutes", "0.2", "--workers", "1"]
BUG = EXHIBITS["replies-do-not-wait-for-the-save"]


@pytest.fixture(autouse=True)
def in_tmp_path(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.chdir(tmp_path)
    return tmp_path


def simulate(*arguments: str) -> int:
    return run(["simulate", *arguments])


def test_successful_campaign_prints_a_summary_and_has_exit_code_0(capsys: pytest.CaptureFixture[str]) -> None:
    assert simulate("--seeds", "1..10", *SHORT) == 0
    output = capsys.readouterr().out
    assert output.startswith("10 seeds, ")
    assert "a follower drops entries" in output
    assert output.rstrip().endswith("0 failures\nNo errors.")


def test_failure_names_seed_and_property_and_can_be_replayed_from_its_file(
    in_tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    with BUG.activated():
        assert simulate("--seeds", "3..3", "--nodes", "3", *SHORT) == ExitCode.VIOLATION
        output = capsys.readouterr().out
        assert "seed 3 FAILS at " in output
        assert "a vote is durable before it is sent" in output
        assert "  replay: tf-raft simulate --replay seed-3.json" in output
        assert "tf-raft replay run.trace" in output
        assert output.rstrip().endswith("FAILS: seeds 3")
        assert simulate("--replay", "seed-3.json", "--trace", "t") == ExitCode.VIOLATION
        assert "a vote is durable before it is sent" in capsys.readouterr().out
        assert '"action":"Violation"' in (in_tmp_path / "t").read_text(encoding="utf-8")
    assert simulate("--replay", "seed-3.json") == 0
    assert "'a vote is durable before it is sent' is no longer violated" in capsys.readouterr().out


def test_rule_is_named_before_the_search_for_a_shorter_run(capsys):
    with BUG.activated():
        simulate("--seeds", "3..3", "--nodes", "3", "--shrink", "1", *SHORT)
    assert re.search(r'the rule "a vote is durable before it is sent"\n.*\n  searching', capsys.readouterr().err)


@pytest.mark.parametrize("name", ["election.on_election_timeout", "raft.recover"])
def test_exception_in_the_core_is_shown_with_its_place(name, monkeypatch, capsys):
    monkeypatch.setattr(f"tfraft.core.{name}", None)
    simulate("--seeds", "3..3", "--shrink", "0", *SHORT)
    assert re.search(r"TypeError.* at raft\.py:\d+", capsys.readouterr().out)


def test_impossible_replies_are_stored_for_a_drawing(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(ReadChecker, "check_answer", lambda self, host, query, asked_at, committed_before: None)
    monkeypatch.setattr(BackupOperator, "begin", lambda self: None)  # A backup would show the bug first.
    with EXHIBITS["followers-answer-reads"].activated():
        assert simulate("--seeds", "14..21", "--until-failure", "--shrink", "0", *SHORT) == ExitCode.VIOLATION
    match = re.search(r"draw: tf-raft (check (.*)\.jsonl --html .*\.html)\n", capsys.readouterr().out)
    assert match is not None
    assert run(match[1].split()) == ExitCode.VIOLATION
    assert Path(f"{match[2]}.html").stat().st_size > 0


def test_several_workers_give_the_same_result_as_one(capsys: pytest.CaptureFixture[str]) -> None:
    assert simulate("--seeds", "1..3", *SHORT) == 0
    one = capsys.readouterr().out
    assert simulate("--seeds", "1..3", "--minutes", "0.2", "--workers", "2") == 0
    assert capsys.readouterr().out == one


def test_json_output_is_one_object(capsys: pytest.CaptureFixture[str]) -> None:
    with BUG.activated():
        assert simulate("--seeds", "3..9", "--until-failure", "--shrink", "0", "--json", *SHORT) == ExitCode.VIOLATION
    answer = json.loads(capsys.readouterr().out)
    assert not answer["ok"]
    assert answer["value"]["seeds"] == 1
    [failure] = answer["value"]["failures"]
    assert (failure["seed"], failure["rule"]) == (3, "a vote is durable before it is sent")


def test_shards_contain_each_seed_once(capsys: pytest.CaptureFixture[str]) -> None:
    seeds = []
    for shard in ("1/2", "2/2"):
        assert simulate("--seeds", "1..5", "--shard", shard, "--json", "--minutes", "0.02", "--workers", "1") == 0
        seeds.append(json.loads(capsys.readouterr().out)["value"]["seeds"])
    assert seeds == [3, 2]


def test_only_the_selected_kinds_of_faults_occur(capsys: pytest.CaptureFixture[str]) -> None:
    faults = {}
    for kinds in ("none", "crash", "all"):
        assert simulate("--seeds", "1..3", "--faults", kinds, "--json", *SHORT) == 0
        faults[kinds] = json.loads(capsys.readouterr().out)["value"]["faults"]
    assert faults["none"] == 0 < faults["crash"] < faults["all"]


def test_no_seed_starts_after_the_time_limit(capsys: pytest.CaptureFixture[str]) -> None:
    assert simulate("--seeds", "1..1000000", "--at-most", "1ms", "--json", *SHORT) == 0
    assert json.loads(capsys.readouterr().out)["value"]["seeds"] <= 1


def test_trace_of_one_seed_is_written(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "seed.trace"
    assert simulate("--seed", "5", "--trace", str(path), *SHORT) == 0
    header, first, *others = map(json.loads, path.read_text(encoding="utf-8").splitlines())
    assert (header["source"], header["seed"], header["servers"][0]) == ("simulator", 5, "s1")
    assert (first["t"], first["node"], first["action"]) == (0.0, "s1", "Restart")
    assert len(others) > 500
    assert {"BecomeLeader", "AppendEntries", "AdvanceCommitIndex"} <= {step["action"] for step in others}


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["--seeds", "x"], "expected A..B, such as 1..200, not 'x'"),
        (["--seeds", "9..7"], "'9..7' contains no seeds"),
        (["--seeds", "1..3", "--trace", "t"], "--trace is for a single seed"),
        (["--nodes", "0"], "--nodes must be above 0, not 0"),
        (["--faults", "rain"], "unknown fault 'rain'. Choose from crash, "),
        (["--workload", "counters,rain"], "unknown workload 'rain'. Choose from register, "),
        (["--shard", "3/2"], "expected I/N, such as 2/8, not '3/2'"),
        (["--replay", "nowhere.json"], "--replay nowhere.json cannot be read"),
    ],
)
def test_invalid_arguments_are_refused(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert simulate(*arguments) == ExitCode.USAGE
    assert complaint in capsys.readouterr().err


@pytest.mark.parametrize("content", [b"", b"{}", b"[1]", b'{"format": 2}', b"\xff"])
def test_file_without_a_run_is_refused(content: bytes, tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "r.json").write_bytes(content)
    assert simulate("--replay", "r.json") == ExitCode.USAGE
    assert "r.json does not contain a run" in capsys.readouterr().err
