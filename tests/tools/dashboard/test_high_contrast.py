"""High-contrast mode: the page has the user's colours, and keeps what it shows by colour or background alone."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tests.tools.dashboard.test_returning import at_step

pytestmark = [pytest.mark.slow, pytest.mark.process]

FORCED = """() => [...document.querySelectorAll("body *")]
    .filter((one) => getComputedStyle(one).forcedColorAdjust === "auto")
    .map((one) => one.outerHTML.slice(0, 80))"""
"""The elements whose backgrounds and shadows the browser removes."""


@pytest.mark.parametrize("scheme", ["light", "dark"])
def test_entry_that_is_not_committed_keeps_its_stripes_in_a_lesson(lessons_url, scheme):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=4&step=4", f"contrast-lesson-{scheme}", site=lessons_url) as page:
            await page.emulate_media(forced_colors="active", color_scheme=scheme)
            await at_step(page, 4)
            cell = page.locator("#data .cell[data-state=stored]").first
            assert "gradient" in await cell.evaluate("cell => getComputedStyle(cell).backgroundImage")
            assert await page.evaluate(FORCED) == []

    run(story(), LIMIT_S)


@pytest.mark.parametrize(("scheme", "paper"), [("light", "rgb(255, 255, 255)"), ("dark", "rgb(0, 0, 0)")])
def test_dashboard_keeps_its_drawing_on_the_background_of_the_user(scheme, paper):
    async def story():
        async with dashboard() as (cluster, url), browsing(url, f"contrast-dashboard-{scheme}") as page:
            await page.emulate_media(forced_colors="active", color_scheme=scheme)
            await expect(leader_in(page)).to_be_visible()
            await page.get_by_role("button", name="More controls").click()
            await cluster.set("a", "1")
            await expect(page.get_by_role("gridcell", name="applied: SET a 1")).to_have_count(3)
            await expect(page.locator("body")).to_have_css("background-color", paper)
            assert await page.evaluate(FORCED) == []

    run(story(), LIMIT_S)
