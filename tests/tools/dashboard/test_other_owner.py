"""An open tab whose address passes to another run of tf-raft, of the same user or of another."""

import asyncio
import os
from contextlib import AsyncExitStack, asynccontextmanager
from urllib.parse import urlsplit

import pytest
from playwright.async_api import expect

from tests.support import recorder
from tests.support.accounts import REFUSAL, Stranger, needs_accounts
from tests.support.page_servers import debugger_server
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_lesson_workers import wait_for_lesson
from tests.tools.dashboard.test_page import CALM, LIMIT_S, dashboard, leader_in
from tests.tools.dashboard.test_proxy import TF_RAFT, serving, unused_address
from tests.tools.dashboard.test_reconnecting import FAILURES, Proxy, response
from tfraft import MemoryCluster
from tfraft.errors import SettingError
from tfraft.learn.lessons.dashboard import DashboardWithLessons

pytestmark = [pytest.mark.slow, pytest.mark.process]

ADA, BOB = 1001, 1002
REFUSE_STORAGE = """Object.defineProperty(window, "sessionStorage", { get() { throw new Error("refused"); } })"""


@asynccontextmanager
async def started():
    cluster = MemoryCluster(3, config=CALM)
    async with DashboardWithLessons(cluster, "127.0.0.1:0") as server, cluster:
        yield server.url


@asynccontextmanager
async def debugger():
    def answer(request):
        raise SettingError("the debugger has answered")

    async with debugger_server(answer) as server:
        yield server.url


class SharedPort(Proxy):
    """An address that leads to one run after another."""

    def __init__(self, monkeypatch):
        super().__init__("")
        self._monkeypatch = monkeypatch
        self._run = AsyncExitStack()

    async def pass_to(self, user, program):
        """Start the `program` as this user, and end the earlier one."""
        self._monkeypatch.setattr(os, "getuid", lambda: user, raising=False)
        earlier, self._run = self._run, AsyncExitStack()
        self.port = urlsplit(await self._run.enter_async_context(program())).port
        await earlier.aclose()

    async def close(self):
        await self._run.aclose()


@pytest.fixture
def tab_of_ada(monkeypatch):
    @asynccontextmanager
    async def tab_of_ada(program, path="/", script=""):
        port = SharedPort(monkeypatch)
        await port.pass_to(ADA, program)
        server = await asyncio.start_server(port.relay, "127.0.0.1", 0)
        try:
            async with browsing("about:blank", "other-owner", may_complain=True) as page:
                await page.add_init_script(script)
                await page.goto(f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}{path}")
                yield port, page
        finally:
            server.close()
            await port.close()

    return tab_of_ada


async def expect_only_the_warning(page):
    await expect(page.get_by_role("alert")).to_contain_text("another user's tf-raft")
    await expect(page.get_by_role("button")).to_have_text(["Use this one anyway"])


async def kill_the_leader(page):
    await page.get_by_role("button", name="Kill the leader").click()
    await expect(page.locator(".node[data-role=down]")).to_have_count(1)


def test_dashboard_follows_a_restart_of_the_same_user(tab_of_ada):
    async def story():
        async with tab_of_ada(started) as (port, page):
            await expect(leader_in(page)).to_be_visible()
            async with page.expect_event("load"):
                await port.pass_to(ADA, started)
            await kill_the_leader(page)

    run(story(), LIMIT_S)


def test_dashboard_uses_the_cluster_of_another_user_only_after_a_warning(tab_of_ada):
    async def story():
        async with tab_of_ada(started) as (port, page):
            await expect(leader_in(page)).to_be_visible()
            await port.pass_to(BOB, started)
            await expect_only_the_warning(page)
            await page.get_by_role("button", name="Use this one anyway").click()
            await kill_the_leader(page)

    run(story(), LIMIT_S)


@pytest.mark.parametrize("answer", [FAILURES["503"], response(200)], ids=["failure", "earlier-release"])
def test_dashboard_warns_if_the_new_page_names_no_owner(tab_of_ada, answer):
    async def story():
        async with tab_of_ada(started) as (port, page):
            await expect(leader_in(page)).to_be_visible()
            port.failures[b"GET / "] = answer
            await port.pass_to(BOB, started)
            await expect_only_the_warning(page)

    run(story(), LIMIT_S)


@pytest.mark.parametrize("script", ["", REFUSE_STORAGE], ids=["with-storage", "without-storage"])
def test_reload_into_the_debugger_of_another_user_warns(tab_of_ada, script):
    async def story():
        async with tab_of_ada(debugger, script=script) as (port, page):
            await expect(page.get_by_role("alert")).to_contain_text("has answered")
            await port.pass_to(BOB, debugger)
            await page.reload()
            await expect_only_the_warning(page)

    run(story(), LIMIT_S)


@pytest.mark.parametrize(("role", "name"), [("button", "Start this page again"), ("link", "Your cluster")])
def test_lesson_warns_before_it_leads_to_another_user(tab_of_ada, role, name):
    async def story():
        async with tab_of_ada(started, "/learn/") as (port, page):
            await wait_for_lesson(page)
            await port.pass_to(BOB, started)
            await page.get_by_role(role, name=name).click()
            await expect_only_the_warning(page)

    run(story(), LIMIT_S)


def test_new_tab_warns_if_the_address_has_passed_to_another_user(tab_of_ada):
    async def story():
        async with tab_of_ada(debugger) as (port, page):
            await expect(page.get_by_role("alert")).to_contain_text("has answered")
            await port.pass_to(BOB, started)
            new_tab = await page.context.new_page()
            await new_tab.goto(page.url)
            await expect_only_the_warning(new_tab)

    run(story(), LIMIT_S)


def test_shortcuts_do_not_act_behind_the_warning(tab_of_ada):
    async def story():
        async with tab_of_ada(started) as (port, page):
            await expect(leader_in(page)).to_be_visible()
            await port.pass_to(BOB, started)
            await expect_only_the_warning(page)
            await page.keyboard.press("?")
            await expect(page.locator("dialog[open]")).to_have_count(0)

    run(story(), LIMIT_S)


def test_debugger_says_to_reload_the_page_after_a_restart(tab_of_ada):
    async def story():
        async with tab_of_ada(debugger) as (port, page):
            await expect(page.get_by_role("alert")).to_contain_text("has answered")
            await port.pass_to(ADA, debugger)
            await page.get_by_role("button", name="Build and rerun").click()
            await expect(page.get_by_role("alert")).to_contain_text("reload this page")

    run(story(), LIMIT_S)


def test_program_without_the_token_is_told_to_send_it():
    async def story():
        async with dashboard(1) as (_, url):
            refusal = await Browser(url).post("/v1/commands", **{"X-Tfraft-Token": "old"})
            assert refusal.document["hint"].startswith("send X-Tfraft-Token")

    recorder.run(story())


@needs_accounts
def test_dashboard_says_why_if_another_account_refuses_it(tab_of_ada, monkeypatch):
    @asynccontextmanager
    async def of_another_account():
        async with started() as url, Stranger(monkeypatch).proxy(urlsplit(url).netloc) as proxy:
            yield f"http://{proxy.address}"

    async def story():
        async with tab_of_ada(started) as (port, page):
            await expect(leader_in(page)).to_be_visible()
            await port.pass_to(BOB, of_another_account)
            await expect(page.locator("body")).to_contain_text(REFUSAL)

    run(story(), LIMIT_S)


def test_page_of_a_server_does_not_name_its_user(tmp_path):
    address = unused_address()
    words = f"serve --id n1 --data-dir data --founders {address} --listen {address} --resp-listen off"
    with serving([*TF_RAFT, *words.split(), "--http-listen", unused_address()], tmp_path) as url:
        assert b'<meta name="tfraft-owner" content="server">' in recorder.run(Browser(url).get("/")).body
