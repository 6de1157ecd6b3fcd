"""A link to a run opens that run, however long it takes to load."""

import asyncio
import re
from contextlib import asynccontextmanager

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_tab import LIMIT_S, START_MS

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

BUG = "a-leader-that-is-removed-goes-on"
TWO_UPDATES_MS = 2000
"""The page updates its address once per second."""


class SlowNetwork:
    """Holds some files back until `release`."""

    def __init__(self):
        self.is_asked = asyncio.Event()
        self.is_released = asyncio.Event()

    async def hold(self, route):
        self.is_asked.set()
        await self.is_released.wait()
        await route.continue_()


@asynccontextmanager
async def loading_slowly(url, files):
    """A page that has waited for these files for two seconds. They arrive when the event is set."""
    network = SlowNetwork()
    async with browsing("about:blank", "slow-link", site=url.partition("#")[0]) as page:
        await page.clock.install()
        await page.context.route(re.compile(files), network.hold)
        await page.goto(url, wait_until="commit")
        await network.is_asked.wait()
        await page.wait_for_function("() => window.tfraftApp")
        await page.clock.fast_forward(TWO_UPDATES_MS)
        yield page, network.is_released


@pytest.mark.parametrize(
    ("link", "file"),
    [
        (f"bug={BUG}", "bugs/index.json"),
        ("story=first_election", "first_election"),
        ("seed=7&minutes=0.01", "packages"),
    ],
)
def test_link_opens_its_run_and_not_the_introduction(site, link, file):
    async def story():
        async with loading_slowly(f"{site}/#{link}", f"{file}|lessons.json") as (page, is_released):
            assert page.url.endswith(f"#{link}")
            is_released.set()
            await expect(page.locator("body")).to_have_attribute("data-view", "replay", timeout=START_MS)
            await expect(page).to_have_url(re.compile(f"#{link}&at="))
            await expect(page.locator("#guide")).not_to_contain_text("Raft in three minutes")

    run(story(), LIMIT_S)


def test_run_that_arrives_after_the_reader_has_moved_on_stays_closed(site):
    async def story():
        async with loading_slowly(f"{site}/#story=split_vote", "split_vote") as (page, is_released):
            await page.get_by_role("link", name="Lessons", exact=True).click()
            await expect(page.locator("#guide")).to_contain_text("Twelve lessons")
            is_released.set()
            await page.evaluate("tfraftApp.followed")
            assert await page.evaluate("tfraftApp.opened") is None

    run(story(), LIMIT_S)


def test_run_that_fails_to_load_is_reported_and_stays_in_the_address(site):
    async def story():
        async with browsing("about:blank", "failed-link", may_complain=True) as page:
            await page.clock.install()
            await page.route(f"**/{BUG}.jsonl", lambda route: route.abort())
            await page.goto(f"{site}/#bug={BUG}")
            await expect(page.get_by_role("dialog")).to_contain_text("The run did not load")
            await page.clock.fast_forward(TWO_UPDATES_MS)
            assert page.url.endswith(f"#bug={BUG}")

    run(story(), LIMIT_S)
