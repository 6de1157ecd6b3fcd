"""A double click on a button that changes the cluster counts as one click."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_page import CALM, LIMIT_S, dashboard, leader_in
from tfraft import MemoryCluster
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = [pytest.mark.slow, pytest.mark.process]


def is_post(request):
    return request.method == "POST"


@pytest.mark.parametrize(
    ("label", "is_in_details"),
    [("Kill the leader", False), ("Add a node", True), ("Snapshot", True), ("Fork here", True)],
)
def test_double_click_sends_one_request(label, is_in_details):
    async def story():
        cluster = MemoryCluster(3, config=CALM, slow_motion=True)
        async with Dashboard(cluster, "127.0.0.1:0") as panel, cluster, browsing(panel.url, "double-click") as page:
            await expect(leader_in(page)).to_be_visible()
            if is_in_details:
                await leader_in(page).click()
            requests = []
            page.on("request", lambda request: requests.append(request))
            async with page.expect_response(lambda response: is_post(response.request)):
                await page.get_by_role("button", name=label).dblclick()
            assert len(list(filter(is_post, requests))) == 1

    run(story(), limit_s=LIMIT_S)


def test_two_single_clicks_add_two_nodes():
    async def story():
        async with dashboard() as (_, url), browsing(url, "two-clicks") as page:
            await leader_in(page).click()
            for name in ("n4", "n5"):
                await page.get_by_role("button", name="Add a node").click()
                await expect(page.locator(".outcome")).to_contain_text(name)

    run(story(), limit_s=LIMIT_S)
