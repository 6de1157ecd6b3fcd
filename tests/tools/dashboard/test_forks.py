"""Forks in the dashboard of their cluster: each has a dashboard of its own, and unused ones end."""

import asyncio
import re
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager

import pytest

from tests.support.cluster_lab import QuickCluster, caught_up, leader_of, run, until
from tests.support.systems import TAKES_SECONDS
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.test_api import CALM
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.tools.dashboard import forks
from tfraft.tools.dashboard.guard import TOKEN_HEADER
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = TAKES_SECONDS


@asynccontextmanager
async def client_of() -> AsyncIterator[tuple[MemoryCluster, str]]:
    cluster = QuickCluster(3, config=CALM, slow_motion=True)
    async with Dashboard(cluster, "127.0.0.1:0") as dashboard, cluster:
        yield cluster, dashboard.url


def story(scenario: Callable[[MemoryCluster, str], Awaitable[None]]) -> None:
    async def main() -> None:
        async with client_of() as (cluster, url):
            await scenario(cluster, url)

    run(main())


async def fork_of(url: str) -> str:
    """The URL of the page of a new fork."""
    return f"{url}/{(await Browser(url).post('/v1/forks', {})).document['path']}"


def test_fork_has_its_own_page_and_api() -> None:
    async def scenario(cluster: MemoryCluster, url: str) -> None:
        await cluster.set("a", "1")
        await caught_up(cluster)
        original = Browser(url)
        assert (await original.get("/v1/status")).document["cluster"]["can_fork"]
        fork = Browser(await fork_of(url))
        document = (await fork.get("/v1/status")).document["cluster"]
        assert (document["kind"], document["can_fork"]) == ("fork", False)
        assert document["name"].startswith("a fork of tf-raft as it was at ")
        assert (await fork.post("/v1/forks", {})).status == 409
        assert (await fork.post("/v1/time:pace", {"rate": 1})).status == 200
        assert (await fork.post("/v1/commands", {"command": ["GETSET", "a", "2"]})).document["reply"] == "1"
        assert (await original.post("/v1/commands", {"command": ["GET", "a"]})).document["reply"] == "1"

    story(scenario)


def test_fork_reuses_the_cached_files_of_the_page() -> None:
    """Its first election starts after three seconds, in which the page could not load 60 modules again."""

    async def scenario(cluster: MemoryCluster, url: str) -> None:
        pages = [(await Browser(where).get("/")).body.decode() for where in (url, await fork_of(url))]
        first, second = (re.findall(r'src="([^"]+/app.js)"', page)[0] for page in pages)
        assert second == f"../../{first}"

    story(scenario)


def test_fork_from_a_time_before_the_cluster_is_refused() -> None:
    async def scenario(cluster: MemoryCluster, url: str) -> None:
        heard = await Browser(url).post("/v1/forks", {"at": 0})
        assert (heard.status, heard.document["detail"]) == (409, "there was no cluster yet at that time")

    story(scenario)


def test_fork_accepts_requests_only_from_its_own_page() -> None:
    """The token of the original is not valid for the fork, and requests with foreign host names are refused."""

    async def scenario(cluster: MemoryCluster, url: str) -> None:
        place = await fork_of(url)
        original, fork = Browser(url), Browser(place)
        assert (await fork.post("/v1/network:heal", {})).status == 200
        path = place.removeprefix(url)
        assert (await original.post(f"{path}v1/network:heal", {})).status == 403
        assert (await fork.post("/v1/network:heal", {}, **{TOKEN_HEADER: "wrong"})).status == 403
        assert (await fork.post("/v1/network:heal", {}, Origin="http://evil.example")).status == 403
        assert (await fork.get("/v1/status", Host="evil.example")).status == 421

    story(scenario)


def test_number_of_forks_is_limited() -> None:
    """A new fork replaces an unused one. If all are in use, it is refused."""

    async def scenario(cluster: MemoryCluster, url: str) -> None:
        places = [await fork_of(url) for _ in range(forks.MAX_FORKS + 1)]
        assert [(await Browser(place).get("/v1/status")).status for place in places] == [404, 200, 200, 200]
        looking = [(await stream_of(place))[1] for place in places[1:]]
        heard = await Browser(url).post("/v1/forks", {})
        assert (heard.status, heard.document["detail"][:25]) == (409, "the limit is 3 forks, sin")
        looking[1].close()

        async def has_room() -> bool:
            return (await Browser(url).post("/v1/forks", {})).status == 200

        await until(has_room)
        assert (await Browser(places[2]).get("/v1/status")).status == 404
        for writer in looking:
            writer.close()

    story(scenario)


async def stream_of(place: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    """Follow the events of a fork, as an open page does."""
    host, path = place.removeprefix("http://").split("/", 1)
    reader, writer = await asyncio.open_connection(*host.split(":"))
    writer.write(f"GET /{path}v1/events HTTP/1.1\r\nHost: {host}\r\n\r\n".encode())
    await reader.readuntil(b"event: header")
    return reader, writer


async def test_event_stream_of_a_fork_ends_with_the_dashboard() -> None:
    """Otherwise the web server waits for it until its timeout, and then breaks it off."""
    async with client_of() as (_, url):
        reader, writer = await stream_of(await fork_of(url))
    rest = await reader.read()
    writer.close()
    assert rest.endswith(b"\r\n0\r\n\r\n"), "the last chunk has arrived"


def test_unused_fork_ends(monkeypatch: pytest.MonkeyPatch) -> None:
    async def scenario(cluster: MemoryCluster, url: str) -> None:
        monkeypatch.setattr(forks, "IDLE_TIMEOUT_S", 0.3)
        fork = Browser(await fork_of(url))

        async def has_ended() -> bool:
            await asyncio.sleep(0.5)
            return (await fork.get("/v1/status")).status == 404

        await until(has_ended)
        assert leader_of(cluster)

    story(scenario)
