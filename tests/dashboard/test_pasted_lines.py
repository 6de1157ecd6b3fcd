"""The command line has only one line, so a browser joins pasted lines. They must not run as one command by accident."""

from contextlib import asynccontextmanager

import pytest
from playwright.async_api import expect

from tests.dashboard.chromium import browsing, run
from tests.dashboard.test_page import LIMIT_S, dashboard, leader_in
from tfraft.dashboard.guard import TOKEN_HEADER

pytestmark = [pytest.mark.slow, pytest.mark.process]


@asynccontextmanager
async def page_with_two_keys():
    async with dashboard(1) as (_, url), browsing(url, "pasted-lines") as page:
        await expect(leader_in(page)).to_be_visible()
        assert await execute(page, "MSET", "old", "1", "keep", "2") == "OK"
        yield page


async def execute(page, *command):
    """The reply to a command that does not pass through the command line."""
    token = await page.locator("meta[name=tfraft-token]").get_attribute("content")
    response = await page.request.post(
        f"{page.url}v1/commands", data={"command": command}, headers={TOKEN_HEADER: token}
    )
    return (await response.json())["reply"]


async def paste(page, text):
    """Paste this text from the clipboard into the command line."""
    await page.context.grant_permissions(["clipboard-write"])
    await page.get_by_label("Command").focus()
    await page.evaluate("text => navigator.clipboard.writeText(text)", text)
    await page.keyboard.press("ControlOrMeta+V")
    await expect(page.get_by_label("Command")).not_to_have_value("")


async def send(page):
    """Press Enter, and wait for the server's reply."""
    async with page.expect_response("**/v1/commands"):
        await page.keyboard.press("Enter")


@pytest.mark.parametrize("line_break", ["\n", "\r\n"])
def test_two_pasted_lines_are_sent_only_by_a_second_enter(line_break):
    async def story():
        async with page_with_two_keys() as page:
            await paste(page, f"DEL old{line_break}GET keep")
            await page.keyboard.press("Enter")
            await expect(page.locator(".requests")).to_contain_text("several pasted lines have become one command")
            assert await execute(page, "EXISTS", "old", "keep") == 2
            await send(page)
            assert await execute(page, "EXISTS", "old", "keep") == 0

    run(story(), limit_s=LIMIT_S)


@pytest.mark.parametrize(("text", "value"), [("SET old new\n", "new"), ('SET old "one\ntwo"', "one two")])
def test_one_pasted_command_with_a_line_break_is_sent_at_once(text, value):
    async def story():
        async with page_with_two_keys() as page:
            await paste(page, text)
            await send(page)
            assert await execute(page, "GET", "old") == value

    run(story(), limit_s=LIMIT_S)
