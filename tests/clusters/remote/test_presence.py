"""Unreachable servers are reported by the others, since they cannot report this themselves."""

from contextlib import aclosing
from json import loads
from typing import Any

from tests.adapters.network.admin_lab import status
from tests.support.hosted import Hosted
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.clusters.trace.feed import Feed
from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import Event, EventKind
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.server.health.survey import Presence

ADDRESSES = {"n1": "here:1", "n2": "there:2"}


def picture(*answering: ServerId) -> ClusterStatus:
    return ClusterStatus(ADDRESSES, dict.fromkeys(answering, status()))


def test_unreachable_server_is_reported_once_and_again_when_it_answers() -> None:
    presence = Presence()
    assert presence.changes(picture("n1", "n2"), 1.0) == []
    lost = Event(2.0, "n2", EventKind.STOPPED, 3, "n2 does not answer at there:2")
    assert presence.changes(picture("n1"), 2.0) == [lost]
    assert presence.changes(picture("n1"), 3.0) == []
    back = Event(4.0, "n2", EventKind.RETURNED, 3, "n2 answers again")
    assert presence.changes(picture("n1", "n2"), 4.0) == [back]


def test_server_that_reported_its_own_stop_is_not_reported_as_unreachable() -> None:
    presence = Presence()
    presence.observe(Event(1.0, "n2", EventKind.STOPPED, 3, "n2 stopped"))
    assert presence.changes(picture("n1"), 2.0) == []


async def test_trace_shows_a_stopped_server_as_down_until_it_is_restarted() -> None:
    async def roles_of(server_id: ServerId, feed: Feed, last: str) -> list[str]:
        """The roles of a server in the trace, up to the first step with this name."""
        roles = []
        async with aclosing(feed.follow()) as following:
            async for batch in following:
                steps: list[dict[str, Any]] = [loads(line) for line in batch.lines]
                ours = [step for step in steps if step.get("node") == server_id]
                roles += [step["state"]["role"] for step in ours if "role" in step.get("state", {})]
                if any(step["action"] == last for step in ours):
                    return roles
        raise AssertionError("the feed has ended")

    async with Hosted("n1", "n2", "n3") as hosted:
        dead = next(name for name in hosted.nodes if name != "n1")
        await hosted.stop(dead)
        await hosted.leader()
        cluster = RemoteCluster([hosted.address("n1")])
        feed = Feed(cluster)
        async with cluster:
            assert await roles_of(dead, feed, "Stop") == ["down"]
            await hosted.start(dead)
            assert (await roles_of(dead, feed, "Look"))[-1] != "down"
