"""The list "Send to" chooses the node that gets a typed command, in every local cluster."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tests.tools.dashboard.test_tab import START_MS
from tests.tools.dashboard.test_tab_lessons import Reader
from tfraft import MemoryCluster
from tfraft.core.config import RaftConfig
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = [pytest.mark.slow, pytest.mark.process]

PATIENT = RaftConfig(election_timeout_s=5.0, heartbeat_interval_s=0.1)
"""An isolated leader keeps its role for long enough to get a write, also on a busy machine."""


async def send(page, command):
    await page.get_by_label("Command").fill(command)
    await page.keyboard.press("Enter")


async def isolate_and_choose_leader(page):
    leader = await leader_in(page).get_attribute("data-node")
    await page.get_by_label("Send to").select_option(leader)
    await page.get_by_role("button", name="Isolate the leader").click()
    await expect(page.locator(".link[data-cut]")).to_have_count(2)
    return leader


async def lost_at_once(route):
    """Like an answer that overtakes the events of the election."""
    await route.fulfill(json={"fate": "lost", "text": "is lost"})


@pytest.mark.parametrize("is_answer_early", [False, True])
def test_write_to_the_isolated_leader_is_stored_and_then_lost(is_answer_early):
    async def story():
        cluster = MemoryCluster(3, config=PATIENT)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "send-to") as page:
            if is_answer_early:
                await page.route("**/v1/fate?*", lost_at_once)
            old = await isolate_and_choose_leader(page)
            await send(page, "SET a 1")
            await expect(page.locator(".requests")).to_contain_text("stored, not committed")
            await expect(page.locator(".requests")).to_contain_text("is lost")
            others = page.locator(f".node:not([data-node={old}])")
            assert await leader_in(page).and_(others).count() == 1, "the picture has shown the election first"

    run(story(), limit_s=LIMIT_S)


def test_isolated_leader_that_has_stepped_down_refuses_a_write():
    async def story():
        async with dashboard() as (_, url), browsing(url, "send-to-late", may_complain=True) as page:
            leader = await isolate_and_choose_leader(page)
            await expect(page.locator(f".node[data-node={leader}]")).not_to_have_attribute("data-role", "leader")
            await send(page, "SET a 1")
            await expect(page.locator(".requests")).to_contain_text(f"{leader} refused the command")

    run(story(), limit_s=LIMIT_S)


def test_cluster_of_the_lessons_sends_to_a_follower(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#cluster", "send-to-tab", site=lessons_url) as page:
            await expect(leader_in(page)).to_be_visible(timeout=START_MS)
            follower = await page.locator(".node[data-role=follower]").first.get_attribute("data-node")
            await page.get_by_label("Send to").select_option(follower)
            await send(page, "SET a 1")
            await expect(page.locator(".requests")).to_contain_text(f"{follower} refused the command")

    run(story(), limit_s=LIMIT_S)


def test_lesson_ignores_the_node_that_was_chosen_before(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#cluster", "send-to-lesson", site=lessons_url) as page:
            await page.get_by_label("Send to").select_option("s2", timeout=START_MS)
            await page.evaluate("location.hash = '#introduction'")
            reader = Reader(page)
            for _ in range(2):
                await reader.go_on()
            await expect(page.locator("#asker > text").nth(1)).to_have_text("SET order1 cake")

    run(story(), limit_s=LIMIT_S)
