"""Shortcuts of one character can be switched off (WCAG 2.1.4), because speech input triggers them by accident."""

import pytest
from playwright.async_api import expect

from tests.support.page_servers import trace_server
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_debugger import debugger
from tests.tools.dashboard.test_learning import LIMIT_S, STORIES
from tfraft.learn.course.syllabus import NODE

pytestmark = [pytest.mark.slow, pytest.mark.process]

SWITCH = "One-character shortcuts"
TAKEN = """(keys) => keys.filter((key) => !document.body.dispatchEvent(
    new KeyboardEvent("keydown", { key, bubbles: true, cancelable: true })))"""
"""Presses these keys, and returns those on which the page has acted."""


def test_dashboard_ignores_characters_once_they_are_switched_off_even_after_a_reload():
    keys = ["l", "[", "]", " ", "ArrowRight", "?"]

    async def story():
        async with (
            trace_server(STORIES / "first_election.jsonl") as panel,
            browsing(panel.url, "character-keys") as page,
        ):
            assert await page.evaluate(TAKEN, keys) == keys
            await page.get_by_label(SWITCH).uncheck()
            assert await page.evaluate(TAKEN, keys) == ["ArrowRight"]
            await page.reload()
            assert await page.evaluate(TAKEN, keys) == ["ArrowRight"]
            await page.get_by_role("button", name="Help").click()
            await page.get_by_label(SWITCH).check()
            assert await page.evaluate(TAKEN, keys) == keys

    run(story(), limit_s=LIMIT_S)


def test_debugger_ignores_letters_once_they_are_switched_off(tmp_path):
    async def story():
        async with (
            debugger(tmp_path / "node.py", NODE.answer, "a leader is elected") as url,
            browsing(url, "debugger-keys") as page,
        ):
            await expect(page.locator("body")).to_have_attribute("aria-busy", "false")
            assert await page.evaluate(TAKEN, ["s"]) == ["s"]
            await page.get_by_label(SWITCH).uncheck()
            assert await page.evaluate(TAKEN, ["s", "r", "Home"]) == ["Home"]
            await expect(page.locator("body")).to_have_attribute("aria-busy", "false")

    run(story(), limit_s=LIMIT_S)


def test_switch_fits_into_the_header_of_a_narrow_debugger(tmp_path):
    async def story():
        async with (
            debugger(tmp_path / "node.py", NODE.answer, "a leader is elected") as url,
            browsing(url, "debugger-header", (1024, 768)) as page,
        ):
            await expect(page.locator("body")).to_have_attribute("aria-busy", "false")
            assert await page.evaluate("document.documentElement.scrollWidth") == 1024

    run(story(), limit_s=LIMIT_S)
