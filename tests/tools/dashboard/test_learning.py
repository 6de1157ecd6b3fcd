"""The page for learners: stories, the bugs of the museum, and keyboard shortcuts."""

import pytest
from playwright.async_api import expect

from tests.support.page_servers import trace_server
from tests.support.project import SOURCE
from tests.tools.dashboard.chromium import DESK, PHONE, browsing, run
from tfraft.learn.lessons.runs import trace_of_bug
from tfraft.learn.museum.registry import EXHIBITS

pytestmark = pytest.mark.process

LIMIT_S = 200.0
STORIES = SOURCE / "tools" / "dashboard" / "static" / "stories"


@pytest.mark.parametrize(("size", "dark"), [(DESK, False), (PHONE, True)], ids=["desk-light", "phone-dark"])
def test_trace_of_a_bug_shows_the_partition_and_ends_with_the_violated_rule(tmp_path, size, dark):
    exhibit = EXHIBITS["a-vote-that-comes-twice-counts-twice"]
    (tmp_path / "bug.trace").write_text(trace_of_bug(exhibit.name), "utf-8")

    async def story():
        name = f"broken-rule-{size[0]}"
        async with (
            trace_server(tmp_path / "bug.trace") as panel,
            browsing(panel.url, name, size, dark=dark) as page,
        ):
            await expect(page.locator("#caption")).to_contain_text(exhibit.lesson)
            await expect(page.locator(".node[data-violation]")).to_have_count(0)
            await page.get_by_label("Position in the history").fill("1")
            await expect(page.locator("#caption[data-kind=violation]")).to_contain_text("Term 1 has two leaders")
            await expect(page.locator(".link[data-cut]")).to_have_count(6)
            await expect(page.locator(".node[data-violation]")).to_have_attribute("data-node", "s1")
            await expect(page.locator("#health")).to_contain_text("s1 violates a rule")
            await expect(page.locator("#health .dot[data-healthy]")).to_have_count(0)
            assert await page.evaluate("document.documentElement.scrollWidth") <= size[0]

    run(story(), limit_s=LIMIT_S)


@pytest.mark.parametrize("by_keys", [False, True], ids=["clicked", "by-keys"])
def test_space_bar_plays_the_selected_story(by_keys):
    async def story():
        async with (
            trace_server(STORIES / "split_vote.jsonl") as panel,
            browsing(panel.url, f"story-{by_keys}") as page,
        ):
            chosen = page.get_by_role("button", name="The first election")
            if by_keys:
                await page.get_by_role("button", name="Stories").press("Enter")
                await chosen.press("Enter")
            else:
                await page.get_by_role("button", name="Stories").click()
                await chosen.click()
            await expect(page.locator("#caption")).to_contain_text("three servers start")
            await page.keyboard.press(" ")
            await expect(page.get_by_role("button", name="Pause")).to_be_visible()
            await expect(page.locator("#stories")).to_be_hidden()

    run(story(), limit_s=LIMIT_S)


def test_space_bar_does_not_reopen_the_help():
    async def story():
        async with (
            trace_server(STORIES / "first_election.jsonl") as panel,
            browsing(panel.url, "help") as page,
        ):
            await page.get_by_role("button", name="Help").click()
            await page.get_by_role("button", name="Close").click()
            await expect(page.locator("#help")).to_be_hidden()
            await expect(page.locator("#help-open")).not_to_be_focused()  # The dialog's event comes a moment later.
            await page.keyboard.press(" ")
            await expect(page.get_by_role("button", name="Pause")).to_be_visible()
            await expect(page.locator("#help")).to_be_hidden()

    run(story(), limit_s=LIMIT_S)


def test_link_opens_a_story_at_its_position():
    async def story():
        async with (
            trace_server(STORIES / "first_election.jsonl") as panel,
            browsing(f"{panel.url}/#story=figure-3.7&at=1", "linked-story", may_complain=True) as page,
        ):
            await expect(page.locator("#cluster")).to_contain_text("Why an entry of an old term")
            await expect(page.get_by_role("button", name="Play")).to_be_visible()

    run(story(), limit_s=LIMIT_S)
