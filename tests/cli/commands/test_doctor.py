"""DOCTOR at the prompt, and `tf-raft doctor`: their output and exit codes."""

import asyncio
import json
from pathlib import Path

import pytest

from tests.cli.commands.test_commands import no_variables, tf_raft
from tests.cli.test_main import restored_logging
from tests.cli.transcript import Shell, lines
from tests.clusters.stored import FOUNDING, LOG, stored
from tests.support.hosted import Hosted
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.main import main
from tfraft.core.effects import Save

__all__ = ["no_variables", "restored_logging"]


def test_doctor_prints_problems_with_causes_and_remedies(shell: Shell) -> None:
    assert lines(shell.type("DOCTOR")) == ["no problems found; n1 leads, and all 3 nodes answer"]
    what, why, remedy, *others = lines(shell.type("STOP n2", "DOCTOR"))[-6:]
    assert what == "WARNING If one more server fails, the cluster stops."
    assert why == "why 2 of 3 voters work together, and 2 must: n2 is missing."
    assert remedy == "do Start n2, or replace lost servers."
    assert others[:2] == ["WARNING n2 does not answer.", "why It is a member of the cluster, but it was stopped."]


@pytest.mark.process
async def test_a_running_cluster_is_examined_from_the_address_of_one_server(state_home: Path) -> None:
    async with Hosted("n1", "n2", "n3") as hosted:
        await hosted.leader()
        await hosted.stop("n3")
        done = await asyncio.to_thread(tf_raft, state_home, "doctor", "--json", "--connect", hosted.address("n1"))
    answer = json.loads(done.stdout)
    assert (done.returncode, done.stderr, answer["ok"]) == (ExitCode.UNHEALTHY, "", False)
    assert {("no-spare", "warning"), ("down", "warning")} <= {
        (one["name"], one["severity"]) for one in answer["value"]["diagnoses"]
    }


def test_doctor_checks_data_directories_without_a_running_server(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    stored(tmp_path / "n1", Save(3, "n2", 1, LOG, FOUNDING))
    assert main(["doctor", "--data-dir", str(tmp_path / "n1")]) == ExitCode.OK
    assert capsys.readouterr().out == "no problems found; the data of n1 is intact, or in use\n"
    (tmp_path / "n2").mkdir()
    assert main(["doctor", "--data-dir", str(tmp_path / "n2")]) == ExitCode.DATA_REFUSED
    assert "it is not a data directory of tf-raft" in capsys.readouterr().err


def test_doctor_without_a_reachable_server_has_exit_code_3(capsys: pytest.CaptureFixture[str]) -> None:
    hosted = Hosted()
    address = hosted.address("n1")
    assert main(["doctor", "--connect", address]) == ExitCode.NO_CLUSTER
    asyncio.run(hosted.__aexit__(None, None, None))
    assert capsys.readouterr().out.startswith(f"CRITICAL  No server answers at {address}.")
