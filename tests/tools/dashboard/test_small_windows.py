"""The lessons can be followed at a zoom of 200 %, and on a small phone."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run, take_picture
from tests.tools.dashboard.geometry import faults_of_picture
from tests.tools.dashboard.test_returning import at_step
from tests.tools.dashboard.test_tab import ANSWER_MS, LIMIT_S
from tests.tools.dashboard.test_tab_lessons import Reader

pytestmark = [pytest.mark.slow, pytest.mark.process]

ZOOMED, SMALL_PHONE = (683, 350), (320, 568)
in_small_windows = pytest.mark.parametrize("size", [ZOOMED, SMALL_PHONE], ids=["zoomed", "small-phone"])
SHARE_AFTER_CLICK = """(button) => {
    scrollTo(0, document.body.scrollHeight);
    button.click();
    const { top, bottom, height } = document.getElementById("picture").getBoundingClientRect();
    return (Math.min(bottom, innerHeight) - Math.max(top, 0)) / height;
}"""
"""Clicks a button from the end of the page. Measures at once, because the page scrolls to the result afterwards."""


@in_small_windows
@pytest.mark.parametrize(
    ("step", "labels"),
    [(2, ["Cut the power", "Watch it again"]), (4, ["Run it with the bug"]), (5, ["Send SET"])],
    ids=["experiment", "bug", "exercise"],
)
def test_button_that_plays_something_brings_the_picture_into_view(lessons_url, size, step, labels):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=5&step={step}", "plays", size, site=lessons_url) as page:
            await at_step(page, step)
            for label in labels:
                await expect(Reader(page).forward).to_have_attribute("aria-disabled", "false", timeout=ANSWER_MS)
                assert await page.get_by_role("button", name=label).evaluate(SHARE_AFTER_CLICK) > 0.99
                await take_picture(page, f"plays-{step}-{size[0]}")

    run(story(), limit_s=LIMIT_S)


@in_small_windows
def test_stop_shows_its_sentence_with_most_of_the_picture(lessons_url, size):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=2&step=2", f"stop-{size[0]}", size, site=lessons_url) as page:
            await at_step(page, 2)
            await Reader(page).go_on()
            await expect(page.locator(".stop")).to_be_in_viewport(ratio=0.99)
            await expect(page.locator("#picture")).to_be_in_viewport(ratio=0.75)

    run(story(), limit_s=LIMIT_S)


@in_small_windows
def test_only_the_leader_has_a_star(lessons_url, size):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=2", f"star-{size[0]}", size, site=lessons_url) as page:
            await at_step(page, 1)
            await expect(page.locator(".node[data-role=leader]")).to_be_visible()
            starred = page.locator(".node", has=page.get_by_text("★").filter(visible=True))
            assert await starred.evaluate_all("nodes => nodes.map((node) => node.dataset.role)") == ["leader"]

    run(story(), limit_s=LIMIT_S)


def test_log_beside_the_top_server_fits_a_small_phone(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=5", "top-log", SMALL_PHONE, site=lessons_url) as page:
            await at_step(page, 1)
            assert await faults_of_picture(page) == []

    run(story(), limit_s=LIMIT_S)
