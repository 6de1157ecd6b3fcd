"""The dashboard opens with few controls, and fits on a small laptop."""

import pytest
from playwright.async_api import expect

from tests.dashboard.chromium import browsing, run, take_picture
from tests.dashboard.test_page import LIMIT_S, dashboard, leader_in

pytestmark = [pytest.mark.process, pytest.mark.slow]

LAPTOP = (1366, 657)
THE_REST = "#inspector:visible, #feed:visible, #playback:visible"
CUT_ROWS = """async () => {
    for (let frame = 0; frame < 6; frame++) await new Promise(requestAnimationFrame);
    const isCut = (row) => {
        const { top, bottom } = row.getBoundingClientRect();
        const list = row.closest("ol")?.getBoundingClientRect();
        if (list && bottom < list.top + 1) return false;
        const frame = list ?? (row.closest(".card") ?? document.body).getBoundingClientRect();
        return top < frame.top - 1 || bottom > Math.min(frame.bottom, innerHeight) + 1;
    };
    return [...document.querySelectorAll(".card, .log-row, .node, li, p, tr, dd, button, input")]
        .filter((row) => row.checkVisibility({ opacityProperty: true }) && isCut(row))
        .map((row) => row.textContent);
}"""


async def press(page, name):
    await page.get_by_role("button", name=name, exact=True).click()


async def send(page, command):
    """Send a command, and return its row once that has the answer."""
    await page.get_by_label("Command").fill(command)
    await page.keyboard.press("Enter")
    row = page.locator(".requests li", has=page.get_by_text(command, exact=True))
    await expect(row.locator("output")).not_to_have_text("…")
    return row


def test_dashboard_opens_with_two_faults():
    async def story():
        async with dashboard() as (_, url), browsing(url, "first-screen", LAPTOP) as page:
            await expect(page.locator(":is(main, footer) button:visible:not(#logs *)")).to_have_text(
                ["Kill the leader", "Isolate the leader", "Heal the network", "More controls", "Send"]
            )

    run(story(), LIMIT_S)


@pytest.mark.parametrize("target", ["#more", ".node[data-node=n1]"])
def test_one_click_shows_the_rest_and_another_hides_it(target):
    async def story():
        async with dashboard() as (_, url), browsing(url, "more") as page:
            await page.locator(target).click()
            await expect(page.locator(THE_REST)).to_have_count(3)
            await press(page, "Fewer controls")
            await expect(page.locator(THE_REST)).to_have_count(0)

    run(story(), LIMIT_S)


@pytest.mark.parametrize(
    ("fault", "effect", "remedy"),
    [("Kill the leader", ".node[data-role=down]", "Start n"), ("Isolate the leader", ".link[data-cut]", "Heal")],
)
def test_fault_is_undone_on_the_first_screen(fault, effect, remedy):
    async def story():
        async with dashboard() as (_, url), browsing(url, "undone") as page:
            await press(page, fault)
            await expect(page.locator(effect).first).to_be_attached()
            await page.get_by_role("button", name=remedy).click()
            await expect(page.locator(effect)).to_have_count(0)

    run(story(), LIMIT_S)


@pytest.mark.parametrize("nodes", [3, 5])
def test_no_row_is_cut_on_a_small_laptop(nodes):
    async def story():
        async with (
            dashboard(nodes) as (_, url),
            browsing(url, f"laptop-{nodes}-full", LAPTOP, may_complain=True) as page,
        ):
            await expect(leader_in(page)).to_be_visible()
            assert await page.evaluate(CUT_ROWS) == []
            for command in ('SET greeting "hello world"', "SET a hello world", "KILL n1", "INCR visits"):
                await send(page, command)
            await press(page, "Kill the leader")
            await expect(page.locator(".node[data-role=down]")).to_be_visible()
            await expect(leader_in(page)).to_be_visible()
            assert await page.evaluate(CUT_ROWS) == []
            await take_picture(page, f"laptop-{nodes}")
            await press(page, "More controls")
            await expect(page.locator("#inspector table")).to_be_visible()
            assert await page.evaluate(CUT_ROWS) == []

    run(story(), LIMIT_S)


def test_no_row_of_a_story_is_cut_on_a_small_laptop():
    async def story():
        async with (
            dashboard() as (_, url),
            browsing(f"{url}/#story=figure-3.7&at=2", "laptop-story", LAPTOP, site=url) as page,
        ):
            await expect(page.locator("#caption")).to_be_visible()
            assert await page.evaluate(CUT_ROWS) == []

    run(story(), LIMIT_S)
