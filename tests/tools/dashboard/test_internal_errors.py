"""No request gets an internal error while a node ends, or for a bad body. If one does, the log has its traceback."""

import asyncio

import pytest

from tests.support.cluster_lab import BOTH_KINDS, make, run
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.test_api import story
from tfraft.clusters.remote.node_events import EventListener
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.node.node import RaftNode
from tfraft.tools.dashboard.operations import OPERATIONS, PREFIX
from tfraft.tools.dashboard.page_server import Dashboard

READS = [PREFIX + one.path.format(id="n1") for one in OPERATIONS if one.method == "GET"]


def hold_up(monkeypatch, owner, name):
    """Make this method wait. Returns two events: that it was called, and that it may continue."""
    was_called, may_continue = asyncio.Event(), asyncio.Event()
    method = getattr(owner, name)

    async def held_up(*args, **options):
        was_called.set()
        await may_continue.wait()
        await method(*args, **options)

    monkeypatch.setattr(owner, name, held_up)
    return was_called, may_continue


@BOTH_KINDS
async def test_no_request_fails_internally_while_a_node_is_being_killed(kind, monkeypatch):
    cluster = make(kind, 3)
    async with Dashboard(cluster, "127.0.0.1:0") as dashboard, cluster:
        browser = Browser(dashboard.url)
        owner, name = (RaftNode, "stop") if kind == "memory" else (EventListener, "close")
        is_ending, may_end = hold_up(monkeypatch, owner, name)
        kill = asyncio.create_task(cluster.kill_node("n1"))
        await is_ending.wait()
        try:
            statuses = {path: (await browser.get(path)).status for path in (*READS, "/metrics", "/readyz")}
            for path in ("/v1/nodes/n1:snapshot", "/v1/network:heal"):
                statuses[path] = (await browser.post(path)).status
        finally:
            may_end.set()
            await kill
        assert [path for path, status in statuses.items() if status in (404, 500)] == []
        assert statuses["/v1/status"] == 200


@BOTH_KINDS
def test_request_that_outlasts_the_cluster_says_so(kind, monkeypatch):
    async def main():
        cluster = make(kind, 1)
        async with Dashboard(cluster, "127.0.0.1:0") as dashboard:
            async with cluster:
                has_asked, may_continue = hold_up(monkeypatch, cluster, "_remove_node")
                add = asyncio.create_task(Browser(dashboard.url).post("/v1/nodes", {"id": "n2"}))
                monkeypatch.setattr(cluster.client, "ask", refuse)
                await has_asked.wait()
            may_continue.set()
            assert (await add).document["detail"] == "the cluster has been stopped"

    async def refuse(request, timeout_s):
        return Answer(AnswerStatus.NOT_LEADER)

    run(main())


def test_body_that_is_not_utf_8_is_invalid():
    async def scenario(cluster, browser):
        assert (await browser.post("/v1/commands", b'{"command": ["GET", "\xff"]}')).status == 400

    story(scenario)


@pytest.mark.parametrize("path", ["/v1/status", "/metrics"])
def test_internal_error_is_logged_once_with_its_traceback(path, monkeypatch, tracebacks):
    async def scenario(cluster, browser):
        monkeypatch.setattr(cluster, "status", lambda server_id: 1 / 0)
        assert (await browser.get(path)).status == 500

    story(scenario)
    assert "ZeroDivisionError" in tracebacks.pop()
