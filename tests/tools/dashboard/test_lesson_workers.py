"""The lessons of `tf-raft start`: who may open them, and the life of their worker processes."""

import asyncio
import json
import re
import subprocess
from contextlib import aclosing

import pytest
from playwright.async_api import expect

from tests.support import recorder
from tests.support.server_processes import eventually
from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.lesson_server import started_tf_raft
from tfraft import MemoryCluster
from tfraft.learn.lessons.bug_stories import STORIES, trace_of_story
from tfraft.learn.lessons.dashboard import DashboardWithLessons
from tfraft.learn.lessons.worker_pool import MAX_WORKERS, TOO_MANY_TABS, WorkerPool
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = pytest.mark.process

LIMIT_S = 200.0


@pytest.fixture
def started(tmp_path):
    with started_tf_raft(tmp_path) as started:
        yield started


async def wait_for_lesson(page):
    await expect(page.locator("#guide menu .strong")).to_have_text("Next ›", timeout=LIMIT_S * 1000)


class DashboardForOtherMachines(DashboardWithLessons):
    """Claims to listen everywhere, which a test must not do."""

    url = "http://0.0.0.0:7070"


@pytest.mark.ci
@pytest.mark.parametrize(
    ("kind", "offers"), [(DashboardWithLessons, True), (DashboardForOtherMachines, False), (Dashboard, False)]
)
def test_only_the_dashboard_of_start_on_loopback_offers_lessons(kind, offers):
    async def story():
        cluster = MemoryCluster(1)
        async with kind(cluster, "127.0.0.1:0") as dashboard, cluster:
            browser = Browser(dashboard._listener.url)
            assert (await browser.get("/learn/")).status == (200 if offers else 404)
            assert (b'href="learn/"' in (await browser.get("/")).body) == offers

    recorder.run(story())


@pytest.mark.ci
def test_only_the_page_of_the_lessons_can_start_a_worker(started):
    async def story():
        browser = Browser(started.lessons_url.removesuffix("/learn"))
        page = (await browser.get("/learn/")).body.decode()
        token = {"X-Tfraft-Token": re.search('worker-token" content="(.+?)"', page)[1]}
        assert (await browser.post("/learn/workers/a")).status == 403
        assert (await browser.post("/learn/workers/a", Origin="http://other.example", **token)).status == 403
        assert (await browser.post("/learn/workers/a", Host="other.example", **token)).status == 421

    asyncio.run(story())
    assert started.workers() == []


@pytest.mark.ci
def test_one_worker_too_many_ends_the_least_recently_used():
    async def story():
        assert MAX_WORKERS == 3
        pool = WorkerPool()
        async with pool.running("a"), pool.running("b") as unused, pool.running("c"):
            pool.write("a", b"", 1)
            async with pool.running("d"):
                messages = [json.loads(line) async for line in unused.output() if line.strip()]
                assert messages == [{"ended": TOO_MANY_TABS}]

    recorder.run(story())


@pytest.mark.ci
def test_idle_worker_keeps_sending_empty_lines():
    async def story():
        async with WorkerPool().running("a") as worker, aclosing(worker.output()) as output:
            assert [await anext(output) for _ in range(3)] == [b"\n"] * 3

    recorder.run(story())


@pytest.mark.ci
def test_link_of_the_dashboard_starts_the_introduction_whose_worker_ends_with_its_tab(started):
    async def story():
        async with browsing(started.lessons_url.removesuffix("learn"), "lessons-first") as page:
            await page.get_by_role("link", name="New to Raft?").click()
            await wait_for_lesson(page)
            await expect(page.locator("#guide")).to_contain_text("Raft in three minutes")
            assert len(started.workers()) == 1

    run(story(), LIMIT_S)
    eventually(lambda: not started.workers(), "the end of the worker")


def test_page_whose_worker_has_died_can_be_started_again(started):
    async def story():
        async with browsing(f"{started.lessons_url}/", "lessons-restarted") as page:
            await wait_for_lesson(page)
            started.workers()[0].kill()
            await expect(page.locator(".ended")).to_contain_text("has ended unexpectedly")
            await page.get_by_role("button", name="Start this page again").click()
            await expect(page.locator(".ended")).to_have_count(0)
            await wait_for_lesson(page)

    run(story(), LIMIT_S)


def test_quitting_ends_an_open_lesson_without_an_error(started):
    async def story():
        async with browsing(f"{started.lessons_url}/", "lessons-quit", may_complain=True) as page:
            await wait_for_lesson(page)
            (worker,) = started.workers()
            assert re.fullmatch("3 nodes stopped .*\n", await asyncio.to_thread(started.quit))
            await expect(page.locator(".ended")).to_contain_text("start it again in your terminal")
            assert not worker.is_running()

    run(story(), LIMIT_S)


def test_worker_computes_the_same_stories_as_the_build_of_the_site(started):
    async def story():
        async with browsing(f"{started.lessons_url}/", "lessons-stories") as page:
            await wait_for_lesson(page)
            for name in STORIES:
                trace = await page.evaluate(f"fetch('bug_stories/{name}.jsonl').then((file) => file.text())")
                assert trace == trace_of_story(name)

    run(story(), LIMIT_S)


def test_commands_for_the_course_work_in_a_new_terminal(started, tmp_path):
    commands = []

    async def story():
        async with browsing(f"{started.lessons_url}/", "lessons-course", (1366, 657)) as page:
            await page.get_by_role("link", name="Course").click()
            await expect(page.locator("#guide pre")).to_be_in_viewport(ratio=1)
            await expect(page.locator("main .card").filter(visible=True)).to_have_count(1)
            commands.append(await page.locator("#guide pre").inner_text())

    run(story(), LIMIT_S)
    terminal = {"PATH": "/usr/bin:/bin", "HOME": str(tmp_path)}
    output = subprocess.check_output(["sh", "-ec", *commands], cwd=tmp_path, env=terminal, encoding="utf-8")
    assert "tf-raft learn new election" in output


DELAYED_EVENTS = """
const dispatch = EventTarget.prototype.dispatchEvent;
EventTarget.prototype.dispatchEvent = function (event) {
  if (!(this instanceof EventSource)) return dispatch.call(this, event);
  setTimeout(() => dispatch.call(this, event), 500);
};
"""


def test_lesson_starts_although_the_header_of_its_events_is_late(started):
    async def story():
        async with browsing(started.lessons_url.removesuffix("learn"), "lessons-late") as page:
            await page.add_init_script(DELAYED_EVENTS)
            await page.get_by_role("link", name="New to Raft?").click()
            await wait_for_lesson(page)

    run(story(), LIMIT_S)
