"""The page and the HTTP API direct a cluster with manual elections."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.browser import Browser
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tfraft import open_cluster
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = [pytest.mark.slow, pytest.mark.process]


def test_api_refuses_a_timeout_unless_elections_are_manual():
    async def story():
        async with dashboard() as (_, url):
            response = await Browser(url).post("/v1/nodes/n2:timeout", {})
            assert response.status // 100 == 4
            assert b"--manual" in response.body

    run(story(), limit_s=LIMIT_S)


def test_page_stages_a_lost_write():
    async def story():
        cluster = open_cluster("memory", 3, manual=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "manual") as page:
            await expect(leader_in(page)).to_be_visible()
            await cluster.partition([["n1"]])
            await page.get_by_label("Send to").select_option("n1")
            await page.get_by_label("Command").fill("SET x 1")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests")).to_contain_text("stored, not committed: entry 2 of term 1 is on n1")
            await page.locator(".node", has_text="n3").click()
            for timer in await page.locator(".node .timer").all():
                await expect(timer).to_have_attribute("stroke-dasharray", "0 100")
            await page.locator("[data-verb=timeout]").click()
            await expect(page.locator(".requests")).to_contain_text("entry 2 of term 1 is lost")

    run(story(), limit_s=LIMIT_S)
