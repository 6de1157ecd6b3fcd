"""The dashboard opens with few controls and the latest events. It fits a small laptop, the introduction a phone."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run, take_picture
from tests.tools.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tfraft.node.reporting.status import EventKind

pytestmark = [pytest.mark.process, pytest.mark.slow]

LAPTOP = (1366, 657)
SMALL_PHONE = (390, 664)
THE_REST = "#inspector:visible, #feed label:visible, #playback:visible"
IS_CUT = """(row) => {
    if (!row.checkVisibility({ opacityProperty: true })) return false;
    const { top, bottom } = row.getBoundingClientRect();
    const list = row.closest("ol")?.getBoundingClientRect();
    if (list && bottom < list.top + 1) return false;
    const frame = list ?? (row.closest(".card") ?? document.body).getBoundingClientRect();
    return top < frame.top - 1 || bottom > Math.min(frame.bottom, innerHeight) + 1;
}"""
# An observer of sizes runs after the layout of a frame, and after the page's own observers. So it sees what is painted.
CUT_ROWS = f"""async () => {{
    for (let frame = 0; frame < 6; frame++) await new Promise(requestAnimationFrame);
    await new Promise((resolve) => new ResizeObserver(resolve).observe(document.body));
    return [...document.querySelectorAll(".card, .log-row, .node, li, p, tr, dd, button, input")]
        .filter({IS_CUT})
        .map((row) => row.textContent);
}}"""
RECORD_CUT_ROWS = f"""() => {{
    window.cutRows = new Set();
    const observer = new ResizeObserver(() => {{
        for (const row of [...document.querySelectorAll("ol > li")].filter({IS_CUT})) cutRows.add(row.textContent);
    }});
    const observeAgain = () => {{
        observer.disconnect();
        observer.observe(document.body);
        requestAnimationFrame(observeAgain);
    }};
    observeAgain();
}}"""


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


async def kill_leader(cluster):
    """Returns the sentences of the prompt about the kill and about the next leader."""
    leader = await cluster.wait_for_leader()
    events = []
    cluster.observe(events.append)
    await cluster.kill_node(leader)
    await cluster.set("after", "the election")
    return f"{leader} killed", [event.text for event in events if event.kind is EventKind.LEADER][-1]


async def expect_election(page, killed, elected):
    await expect(page.locator("#feed li", has_text=elected)).to_be_in_viewport(ratio=0.9)
    await expect(page.locator("#feed li", has_text=killed)).to_be_visible()


def test_first_screen_tells_of_an_election():
    async def story():
        async with dashboard() as (cluster, url), browsing(url, "told", LAPTOP) as page:
            await expect(leader_in(page)).to_be_visible()
            await expect_election(page, *await kill_leader(cluster))

    run(story(), LIMIT_S)


def test_first_screen_tells_of_an_election_before_the_first_visit():
    async def story():
        async with dashboard() as (cluster, url):
            sentences = await kill_leader(cluster)
            async with browsing(url, "told-later", LAPTOP) as page:
                await expect_election(page, *sentences)

    run(story(), LIMIT_S)


def test_events_of_a_write_are_listed_only_with_more_controls():
    async def story():
        async with dashboard() as (_, url), browsing(url, "told-briefly") as page:
            await press(page, "More controls")
            await expect(leader_in(page)).to_be_visible()
            await send(page, "SET a 1")
            commits = page.locator("#feed [data-action=AdvanceCommitIndex]")
            await expect(commits.last).to_be_visible()
            await press(page, "Fewer controls")
            await expect(commits).to_have_count(0)

    run(story(), LIMIT_S)


def test_next_of_the_introduction_is_in_sight_on_a_small_phone(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/", "next-in-sight", SMALL_PHONE) as page:
            await expect(page.get_by_role("button", name="Next ›")).to_be_in_viewport(ratio=1)

    run(story(), LIMIT_S)


def test_enter_continues_the_introduction(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/", "next-by-keyboard") as page:
            await expect(page.get_by_role("button", name="Next ›")).to_be_enabled()
            await page.keyboard.press("Enter")
            await expect(page.locator("#guide .place")).to_have_text("2 of 8")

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


def test_no_frame_shows_a_cut_row_while_the_lists_grow():
    async def story():
        async with dashboard() as (_, url), browsing(url, "laptop-frames", LAPTOP, may_complain=True) as page:
            await expect(leader_in(page)).to_be_visible()
            await page.evaluate(RECORD_CUT_ROWS)
            for command in ('SET greeting "hello world"', "SET a hello world", "KILL n1", "INCR visits"):
                await send(page, command)
            assert await page.evaluate("[...cutRows]") == []

    run(story(), LIMIT_S)


def test_no_frame_shows_a_cut_row_while_the_lists_shrink():
    async def story():
        async with dashboard() as (_, url), browsing(url, "laptop-shrinking", LAPTOP, may_complain=True) as page:
            await expect(leader_in(page)).to_be_visible()
            for command in ("SET a 1", "SET b 2", "SET c 3"):
                await send(page, command)
            await page.evaluate(RECORD_CUT_ROWS)
            await press(page, "More controls")
            await expect(page.locator("#inspector table")).to_be_visible()
            await page.evaluate(CUT_ROWS)
            assert await page.evaluate("[...cutRows]") == []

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
