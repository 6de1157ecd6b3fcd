"""An operator outside the network of the servers, who reaches them only at other addresses than they advertise."""

import json
import os
import subprocess
import sys

import pytest
from pexpect.fdpexpect import fdspawn

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, eventually
from tests.whole.deploy.containers import needs_namespaces
from tests.whole.process.machines import machines

pytestmark = [pytest.mark.process, pytest.mark.slow]

TF_RAFT = [sys.executable, "-m", "tfraft"]
PUBLISHED = {"n1": "10.0.0.1:7001", "n2": "10.0.0.2:7001", "n3": "10.0.0.3:7001"}


def ask(command, *servers):
    connect = ",".join(PUBLISHED[server] for server in servers)
    words = [*TF_RAFT, command, "--json", "--connect", connect]
    done = subprocess.run(words, capture_output=True, text=True, timeout=DEADLINE_S)
    return done.returncode, json.loads(done.stdout or "{}")


@pytest.fixture(scope="module")
def hidden_cluster(tmp_path_factory):
    """A leader n1 with two followers. They advertise addresses in 10.0.1.0/24, to which the operator has no route."""
    path = tmp_path_factory.mktemp("cluster")
    with machines() as network:
        for number, server in enumerate(PUBLISHED, 1):
            host = f"10.0.0.{number}"
            assert network.start(host, ["ip", "address", "add", f"10.0.1.{number}/24", "dev", "eth0"]).wait() == 0
            options = [f"--id={server}", f"--data-dir={path / server}", "--listen=0.0.0.0:7001", "--insecure", CALM]
            start = "--founders=10.0.1.1:7001,10.0.1.2:7001,10.0.1.3:7001"
            network.start(host, [*TF_RAFT, "serve", *options, f"--advertise=10.0.1.{number}:7001", start])
        healthy = "healthy · quorum 2 of 3"
        eventually(lambda: ask("status", *PUBLISHED)[1].get("text", "").startswith(healthy), "a healthy cluster")
        yield


@needs_namespaces
@pytest.mark.usefixtures("hidden_cluster")
@pytest.mark.parametrize(
    ("server", "rows"),
    [("n1", ["ok", "out of reach", "out of reach"]), ("n2", ["out of reach", "follows n1", "out of reach"])],
)
def test_status_through_one_server_fails_without_calling_the_others_down(server, rows):
    def outcome():
        code, answer = ask("status", server)
        return code, [row["health"].partition(":")[0] for row in answer["value"]]

    eventually(lambda: outcome() == (5, rows), "the rows of a working cluster")


@needs_namespaces
@pytest.mark.usefixtures("hidden_cluster")
@pytest.mark.parametrize("server", ["n1", "n2"])
def test_doctor_through_one_server_finds_only_that_the_others_are_out_of_reach(server):
    def outcome():
        code, answer = ask("doctor", server)
        diagnoses = answer["value"]["diagnoses"]
        return code, [diagnosis["name"] for diagnosis in diagnoses if diagnosis["severity"] != "note"]

    eventually(lambda: outcome() == (5, ["out-of-reach", "out-of-reach"]), "the diagnoses of a working cluster")


@needs_namespaces
@pytest.mark.usefixtures("hidden_cluster")
def test_prompt_through_a_follower_waits_for_the_leader_and_not_for_a_quorum():
    # Not `pexpect.spawn`, which forks: after a fork, gRPC starts its threads again, and they would be in the namespace.
    ours, theirs = os.openpty()
    command = [*TF_RAFT, "prompt", "--connect", PUBLISHED["n2"]]
    with (
        subprocess.Popen(command, stdin=theirs, stdout=theirs, stderr=theirs, start_new_session=True) as prompt,
        fdspawn(ours, timeout=DEADLINE_S) as terminal,
    ):
        os.close(theirs)
        try:
            terminal.expect("> ")
            terminal.send("SET a 1\r")
            terminal.expect("waiting for the leader, which cannot be reached from here")
        finally:
            prompt.kill()
