"""The shutdown of a dashboard, which answers requests in progress."""

import asyncio

from tests.support.hosted import Hosted
from tests.support.recorder import eventually
from tests.tools.dashboard.browser import Browser
from tfraft.core.config import RaftConfig
from tfraft.tools.dashboard.cluster_view import ClusterOfNode
from tfraft.tools.dashboard.page_server import ClusterPageServer


async def test_write_in_progress_is_answered_before_the_dashboard_of_a_server_ends(monkeypatch):
    monkeypatch.setattr("tfraft.tools.dashboard.http_server.SHUTDOWN_TIMEOUT_S", 20)
    # Without its follower the leader steps down after this time, so the write must have arrived by then.
    config = RaftConfig(election_timeout_s=10.0)

    async with Hosted("a", "b", config=config) as servers:
        leader = await servers.leader()
        [other] = {"a", "b"} - {leader}
        panel = ClusterPageServer(ClusterOfNode(servers.nodes[leader], servers.address(leader), ()), "127.0.0.1:0")
        async with panel:
            browser = Browser(panel.url)
            await browser.post("/v1/commands", {"command": ["SET", "a", "1"]})
            await servers.stop(other)
            last_index = servers.nodes[leader].status().last_index
            writing = asyncio.create_task(browser.post("/v1/commands", {"command": ["SET", "a", "2"]}))
            await eventually(lambda: servers.nodes[leader].status().last_index > last_index)
            asyncio.get_running_loop().call_later(0.1, lambda: asyncio.ensure_future(servers.start(other)))
        assert (await writing).document["reply"] == "OK"
