"""Nodes of several releases with a state machine that has no cluster versions."""

import asyncio
import subprocess
import sys

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.support.systems import skip_module_on_windows
from tests.whole.upgrade.releases import HERE, WITH_WRITES, last_release_before
from tfraft import peer_factory
from tfraft.core.requests import AddServer, AnswerStatus, ClientQuery, ClientRequest, Consistency, RegisterClient

skip_module_on_windows("earlier releases do not run there")

pytestmark = [pytest.mark.process, pytest.mark.parametrize("protocol", ["TCP", "RPC"])]

READ = ClientQuery(b"", Consistency.STALE, max_staleness_s=1e9)


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        yield site


def start(site, server, protocol, *first, source=None):
    """Start a node, and return the file with its output."""
    log = site.path / f"{server}.log"
    command = [sys.executable, HERE / "own_machine_node.py", server, site.address(server), site.path, protocol, *first]
    with log.open("wb") as file:
        site.processes.append(subprocess.Popen(command, stdout=file, stderr=file, env=site.environ_for(source)))
    eventually(lambda: "started" in log.read_text(), f"{server} to start")
    return log


def ask(site, server, request, timeout_s=DEADLINE_S):
    async def ask_once():
        peer = peer_factory("RPC")(server, site.address(server))
        try:
            return await peer.request(request, timeout_s)
        finally:
            await peer.close()

    return asyncio.run(ask_once())


@pytest.mark.parametrize("release", [WITH_WRITES[0], WITH_WRITES[-1]], ids=str)
def test_follower_of_an_earlier_release_also_skips_an_overtaken_write(site, protocol, release, tmp_path_factory):
    start(site, "n1", protocol, "first")
    start(site, "n2", protocol, source=release.source(tmp_path_factory))
    assert ask(site, "n1", AddServer("n2", site.address("n2"), learner=True)).status is AnswerStatus.OK
    client_id = int(ask(site, "n1", RegisterClient()).response)
    for number in (1, 3, 2, 4):
        ask(site, "n1", ClientRequest(b"%d" % number, client_id, number, 1, in_order=True))
    eventually(lambda: ask(site, "n2", READ).response == b"134", "the writes to reach n2")


def test_server_that_cannot_read_writes_in_order_is_kept_out(site, protocol, tmp_path_factory):
    """0.1.0 would skip their entries, and so have other data than the leader."""
    log = start(site, "n1", protocol, "first")
    start(site, "n2", protocol, source=last_release_before(3).source(tmp_path_factory))

    def is_refused():
        assert ask(site, "n1", AddServer("n2", site.address("n2")), timeout_s=1).status is not AnswerStatus.OK
        return "it runs tf-raft 0.1.0: upgrade its cluster through 0.14.0" in log.read_text()

    eventually(is_refused, "a refusal")
