"""Hidden tabs rest: a dashboard releases its connection, and the cluster of a lesson lets no time pass."""

import asyncio

import pytest
from playwright.async_api import expect

from tests.support.cluster_lab import leader_after, until
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_lesson_workers import wait_for_lesson
from tests.tools.dashboard.test_page import CALM, dashboard, leader_in
from tests.tools.dashboard.test_tab import ANSWER_MS, LIMIT_S, START_MS
from tests.tools.dashboard.test_tab_lessons import Reader
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.tools.dashboard.cluster_view import OwnCluster
from tfraft.tools.dashboard.page_server import ClusterPageServer

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

CONNECTIONS = 6
HIDE = """() => {
    const request = requestAnimationFrame;
    const waiting = [];
    const setHidden = (value) => {
        Object.defineProperty(document, "hidden", { value, configurable: true });
        document.dispatchEvent(new Event("visibilitychange"));
    };
    window.requestAnimationFrame = (draw) => waiting.push(draw);
    window.showAgain = () => {
        window.requestAnimationFrame = request;
        waiting.forEach((draw) => request(draw));
        setHidden(false);
    };
    setHidden(true);
}"""
"""Playwright keeps all tabs visible. This does what a browser does: it tells the page, and draws no more frames."""
IS_TIME_RUNNING = """async () => {
    const { clusterTime } = await import(document.querySelector("script[src$='/tab.js']").src);
    const first = await clusterTime();
    for (let attempt = 0; attempt < 20; attempt++) if ((await clusterTime()) > first) return true;
    return false;
}"""


async def hide(page):
    await page.evaluate(HIDE)


async def show(page):
    await page.evaluate("showAgain()")


def test_dashboard_works_beside_many_hidden_ones_which_catch_up_when_shown():
    async def story():
        async with dashboard() as (cluster, url), browsing(url, "many-tabs") as first:
            page = first
            for _ in range(CONNECTIONS):
                await expect(leader_in(page)).to_be_visible()
                await hide(page)
                page = await first.context.new_page()
                await page.goto(url)
            await page.get_by_role("button", name="Kill the leader").click()
            await expect(page.locator(".node[data-role=down]")).to_have_count(1)
            await page.close()
            await cluster.set("a", "1")  # No page follows the cluster now.

            await show(first)
            await expect(first.locator(".node[data-role=down]")).to_have_count(1)
            await expect(first.get_by_role("gridcell", name="applied: SET a 1")).to_have_count(2)
            await expect(first.get_by_role("alert")).to_be_hidden()

    run(story(), LIMIT_S)


@pytest.mark.parametrize("hidden", ["briefly", "for long", "from the start"])
def test_hidden_dashboard_gets_the_messages_of_a_write_and_an_election(hidden):
    has_messages = """(term) => {
        const messages = tfraftApp.live.history.moments.flatMap(({ event }) => event.message ?? []);
        return messages.some((message) => message.kind === "RequestVoteReply" && message.term > term)
            && tfraftApp.live.history.moments.some(({ event }) => event.action === "ClientRequest");
    }"""

    async def story():
        cluster = MemoryCluster(3, config=CALM)
        view = OwnCluster(cluster, "hidden", ())
        _, feed = await view.cluster()
        async with (
            ClusterPageServer(view, "127.0.0.1:0") as panel,
            cluster,
            browsing("about:blank", "hidden", site=panel.url) as page,
        ):
            if hidden == "from the start":
                await page.add_init_script(f"({HIDE})()")
            await page.goto(panel.url)
            await page.wait_for_function("() => window.tfraftApp?.live?.history.moments.length", polling=100)
            if hidden != "from the start":
                await hide(page)
            if hidden == "for long":
                feed._history._max_recent = 3  # The stream cannot continue, and starts again.
            await until(lambda: asyncio.sleep(0, not feed._subscribers))
            await cluster.set("a", "1")
            leader, term = cluster.leader
            await cluster.kill_node(leader)
            await leader_after(cluster, term)
            await show(page)
            await page.wait_for_function(has_messages, arg=term, polling=100)

    run(story(), LIMIT_S)


def test_hidden_dashboard_connects_for_a_moment_after_a_minute():
    async def story():
        async with dashboard() as (_, url), browsing(url, "hidden-visit") as page:
            await expect(leader_in(page)).to_be_visible()
            await hide(page)
            await page.evaluate("""() => {
                const now = performance.now.bind(performance);
                performance.now = () => now() + 61_000;
                window.EventSource = class extends EventSource {
                    close() {
                        window.hasVisited = this.readyState === EventSource.OPEN;
                        super.close();
                    }
                };
            }""")
            await page.wait_for_function("() => window.hasVisited", polling=100)

    run(story(), LIMIT_S)


def test_action_that_was_reported_as_unanswered_is_not_sent_later():
    async def story():
        async with dashboard() as (cluster, url), browsing(url, "no-connection", may_complain=True) as page:
            await expect(leader_in(page)).to_be_visible()
            occupy = "count => window.streams = Array.from({ length: count }, () => new EventSource('v1/events'))"
            await page.evaluate(occupy, CONNECTIONS - 1)
            await page.wait_for_function("() => streams.every((stream) => stream.readyState === EventSource.OPEN)")
            await page.get_by_role("button", name="Kill the leader").click()
            await expect(page.locator(".outcome[data-failed]")).to_contain_text("withdrawn")

            await page.evaluate("streams.forEach((stream) => stream.close())")
            await expect(page.get_by_role("alert")).to_be_hidden()
            await cluster.set("a", "1")
            await expect(page.get_by_role("gridcell", name="applied: SET a 1")).to_have_count(3)

    run(story(), LIMIT_S)


def test_lesson_that_is_hidden_in_an_experiment_and_in_a_move_stands_still_and_then_goes_on(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=1&step=3", "hidden-lesson", site=lessons_url) as page:
            reader = Reader(page)

            async def hide_while_time_runs():
                await page.wait_for_function("() => tfraftTime.isRunning")
                await hide(page)
                assert not await page.evaluate(IS_TIME_RUNNING)
                await show(page)

            await expect(reader.forward).to_have_text("Split the network ›", timeout=START_MS)
            await reader.forward.click()
            await hide_while_time_runs()
            await expect(reader.result).to_be_visible(timeout=ANSWER_MS)
            assert not await page.evaluate(IS_TIME_RUNNING)

            await page.goto(f"{lessons_url}/#lesson=7&step=5")
            await reader.guide.get_by_role("button", name="Start s", disabled=False).click(timeout=START_MS)
            await hide_while_time_runs()
            await expect(reader.guide.locator(".state")).to_contain_text("Running: 3 of 3", timeout=ANSWER_MS)

    run(story(), LIMIT_S)


@pytest.mark.parametrize("server", ["lessons_url", "site"])
def test_time_passes_in_a_tab_only_while_it_or_one_of_its_forks_is_visible(request, server):
    site = request.getfixturevalue(server)

    async def story():
        async with browsing(f"{site}/#cluster", "hidden-fork", site=site) as page:
            await expect(page.get_by_label("Nodes of a new cluster")).to_be_visible(timeout=START_MS)
            await page.get_by_role("button", name="More controls").click()
            async with page.context.expect_page() as opened:
                await page.get_by_role("button", name="fork here").click()
                await hide(page)
            fork = await opened.value
            await expect(leader_in(fork)).to_have_count(1, timeout=ANSWER_MS)
            assert await page.evaluate(IS_TIME_RUNNING)
            await fork.close()
            await page.wait_for_function("() => !tfraftTime.isRunning", polling=100)
            assert not await page.evaluate(IS_TIME_RUNNING)
            await show(page)
            assert await page.evaluate(IS_TIME_RUNNING)

    run(story(), LIMIT_S)


def test_lesson_that_lost_its_cluster_to_other_tabs_continues_at_its_step(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=4&step=2", "many-lessons", site=lessons_url) as first:
            await expect(first.locator("#guide .place")).to_contain_text("2 of", timeout=START_MS)
            await hide(first)
            for _ in range(3):
                page = await first.context.new_page()
                await page.goto(f"{lessons_url}/#lesson=9")
                await wait_for_lesson(page)
                await hide(page)
            await show(first)
            async with first.expect_event("load"):
                await first.get_by_role("button", name="Start this page again").click()
            await expect(first.locator("#guide .place")).to_contain_text("2 of", timeout=START_MS)

    run(story(), LIMIT_S)
