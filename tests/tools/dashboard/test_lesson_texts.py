"""The lessons name true terms, explain a word before they use it, and lead to the course."""

import pytest
from playwright.async_api import expect

from tests.support.project import SOURCE
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_returning import at_step
from tests.tools.dashboard.test_tab import LIMIT_S
from tests.tools.dashboard.test_tab_lessons import Reader

pytestmark = [pytest.mark.slow, pytest.mark.process]

AFTER_A_LONE_ELECTION = """async () => {
    const { BASICS } = await import(new URL("guide/basics.js", document.querySelector("script[src$='/tab.js']").src));
    const nodes = { s1: { term: 2 }, s2: { term: 1 }, s3: { term: 1 } };
    return BASICS[4].steps[2]({ down: ["s2", "s3"], nodes, term: 2 }).text;
}"""
"""The text of lesson 5, step 3, if s1 has started an election since the power came back."""
WATCH_DOWN = """(command) => window.tfraftApp.page.parts.push({
    show() {
        if (document.querySelector("#asker .request").textContent === command)
            window.downAtRequest ??= document.querySelectorAll(".node[data-role=down]").length;
    },
})"""
"""Counts the crashed servers in the first picture that shows the command."""


@pytest.mark.parametrize(
    ("lesson", "step", "command"), [(2, 3, "SET a 1"), (3, 2, "SET a 2"), (4, 3, "SET a 2"), (10, 1, "SET a 1")]
)
def test_crash_is_shown_before_the_write_that_follows_it(lessons_url, lesson, step, command):
    async def story():
        async with browsing(f"{lessons_url}/#lessons", "crash-first", site=lessons_url) as page:
            await expect(page.locator("#guide .lessons")).to_be_visible()
            await page.evaluate(WATCH_DOWN, command)
            await page.goto(f"{lessons_url}/#lesson={lesson}&step={step}")
            await at_step(page, step)
            await Reader(page).go_on()
            assert await page.evaluate("window.downAtRequest") == 1

    run(story(), limit_s=LIMIT_S)


def test_last_term_before_the_power_failure_leaves_out_later_elections(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#lessons", "last-term", site=lessons_url) as page:
            assert "The last term before the power failure was 1." in await page.evaluate(AFTER_A_LONE_ELECTION)

    run(story(), limit_s=LIMIT_S)


def test_commit_index_is_defined_at_its_first_use():
    guide = SOURCE / "learn" / "lessons" / "tab" / "guide"
    text = "".join((guide / name).read_text("utf-8") for name in ("introduction.js", "basics.js", "extensions.js"))
    assert text.index("commit index") == text.index("**commit index**") + len("**")


def test_end_of_lesson_3_offers_the_first_step_of_the_course(lessons_url):
    async def story():
        async with browsing(f"{lessons_url}/#lesson=3&step=5", "offer", site=lessons_url) as page:
            await at_step(page, 5)
            await page.get_by_role("link", name="write the election yourself").click()
            await expect(page.get_by_role("heading", name="Write your own Raft")).to_be_visible()

    run(story(), limit_s=LIMIT_S)
