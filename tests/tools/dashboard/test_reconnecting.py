"""Whatever a proxy answers in place of the server, the page says that it is disconnected, and then catches up."""

import asyncio
from contextlib import asynccontextmanager
from urllib.parse import urlsplit

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tests.tools.dashboard.test_proxy import copy

pytestmark = [pytest.mark.slow, pytest.mark.process]


def response(status, kind="text/html", body="<p>Please wait"):
    head = f"HTTP/1.1 {status} Proxy\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\nConnection: close"
    return f"{head}\r\n\r\n{body}".encode()


FAILURES = {
    "503": response(503),
    "json": response(502, "application/json", "{}"),
    "login": response(200),
    "empty": response(200, "text/event-stream", ""),
    "silence": b"",
    "buffered": b"HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n",
}


class Proxy:
    """Relays to `url`, but answers requests for the paths in `failures` itself."""

    def __init__(self, url):
        self.port = urlsplit(url).port
        self.failures = {}
        self.streams = []

    async def relay(self, reader, writer):
        inner_reader, inner_writer = await asyncio.open_connection("127.0.0.1", self.port)

        async def pass_requests():
            while request := await reader.read(65536):
                failure = next((text for path, text in self.failures.items() if path in request), None)
                if failure is not None:
                    writer.write(failure)
                    continue
                if b"/v1/events" in request:
                    self.streams.append(inner_writer.transport)
                inner_writer.write(request)
            inner_writer.close()

        try:
            await asyncio.gather(pass_requests(), copy(inner_reader, writer), return_exceptions=True)
        finally:
            inner_writer.close()
            writer.close()


@asynccontextmanager
async def behind_proxy(nodes=3):
    async with dashboard(nodes) as (cluster, url):
        proxy = Proxy(url)
        server = await asyncio.start_server(proxy.relay, "127.0.0.1", 0)
        outside = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}"
        try:
            async with browsing(outside, "reconnecting", may_complain=True) as page:
                await expect(leader_in(page)).to_be_visible()
                yield cluster, proxy, page
        finally:
            server.close()


@pytest.mark.parametrize("failure", FAILURES)
def test_page_is_disconnected_until_its_stream_works_again(failure):
    async def story():
        async with behind_proxy() as (cluster, proxy, page):
            proxy.failures[b"/v1/events"] = FAILURES[failure]
            proxy.streams[-1].close()
            leader, _ = cluster.leader
            await cluster.kill_node(leader)
            await expect(page.get_by_role("alert")).to_contain_text("disconnected")
            proxy.failures.clear()
            await expect(page.locator(f".node[data-node={leader}]")).to_have_attribute("data-role", "down")
            await expect(page.get_by_role("alert")).to_be_hidden()

    run(story(), LIMIT_S)


def test_page_replaces_a_stream_that_has_stalled():
    async def story():
        async with behind_proxy() as (cluster, proxy, page):
            proxy.streams[-1].pause_reading()
            await cluster.kill_node("n1")
            await expect(page.locator(".node[data-node=n1]")).to_have_attribute("data-role", "down")

    run(story(), LIMIT_S)


def test_page_of_a_cluster_without_events_is_not_disconnected():
    async def story():
        async with behind_proxy(1) as (cluster, _, page):
            await cluster.kill_node("n1")
            await page.evaluate("""() => new MutationObserver(() => (window.hadBanner = true))
                .observe(document.querySelector("#banner"), { attributeFilter: ["hidden"] })""")
            for _ in range(2):
                await page.wait_for_event("response", lambda answer: "v1/events" in answer.url)
            assert not await page.evaluate("window.hadBanner")

    run(story(), LIMIT_S)


@pytest.mark.parametrize(("path", "failure"), [(b"/openapi.json", "503"), (b"/v1/status", "login")])
def test_page_that_loads_during_a_failure_is_disconnected_until_it_ends(path, failure):
    async def story():
        async with behind_proxy() as (_, proxy, page):
            proxy.failures[path] = FAILURES[failure]
            await page.reload()
            await expect(page.get_by_role("alert")).to_contain_text("disconnected")
            proxy.failures.clear()
            await expect(page.get_by_role("button", name="Kill the leader")).to_be_enabled()
            await expect(page.get_by_role("alert")).to_be_hidden()

    run(story(), LIMIT_S)
