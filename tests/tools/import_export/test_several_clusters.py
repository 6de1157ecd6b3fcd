"""Commands whose addresses lead to two clusters."""

from pathlib import Path

import pytest

from tests.support.server_processes import DEADLINE_S, Site
from tfraft.cli.app import run
from tfraft.client.tcp import connection
from tfraft.server.health import survey

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def other(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("other")) as site:
        site.found("n1").wait_until_it_leads()
        yield site.address("n1")


@pytest.fixture
def on_both(move, other, monkeypatch):
    monkeypatch.setattr(survey, "STATUS_TIMEOUT_S", DEADLINE_S)
    monkeypatch.setattr(connection, "OTHERS_TIMEOUT_S", DEADLINE_S)
    monkeypatch.setattr(connection, "ANSWER_TIMEOUT_S", DEADLINE_S)
    move.address += f",{other}"
    return move


def test_an_import_is_refused_before_it_deletes_anything(on_both, cluster, other):
    cluster.set("a", 1)
    Path("commands").write_text("SET b 2\n")
    assert (on_both("import", "commands", "--flush"), other in on_both.err) == (2, True)
    assert cluster.keys() == [b"a"]


@pytest.mark.parametrize("command", ["backup", "export"])
def test_no_copy_is_made_of_a_cluster_that_may_be_the_wrong_one(on_both, command):
    assert (on_both(command, "copy"), "several clusters" in on_both.err) == (2, True)
    assert not Path("copy").exists()


def test_status_warns_and_fails(on_both):
    assert on_both("status") == 5
    assert "warning: the addresses lead to several clusters" in on_both.err


def test_lock_runs_nothing(on_both, capfd):
    assert run(["lock", "job", "--connect", on_both.address, "--", "touch", "ran"]) == 2
    assert ("belong to several clusters" in capfd.readouterr().err, Path("ran").exists()) == (True, False)


def test_prompt_writes_nothing(on_both, cluster, monkeypatch):
    Path("commands").write_text("SET typed 1\n")
    with Path("commands").open() as commands:
        monkeypatch.setattr("sys.stdin", commands)
        assert on_both("prompt") == 2
    assert ("the addresses lead to several clusters" in on_both.err, cluster.get("typed")) == (True, None)
