"""The pictures of the lessons show what their sentences say, on a projector and on a phone."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run, take_picture
from tests.tools.dashboard.geometry import faults_of_picture
from tests.tools.dashboard.test_site import of_the_built_site
from tests.tools.dashboard.test_tab import LIMIT_S, START_MS
from tests.tools.dashboard.test_tab_lessons import DESK, MAX_STEPS, PHONE, SMALL_PHONES, Reader
from tfraft.learn.lessons.bug_stories import STORIES

FIGURE_8 = "entries-of-older-terms-are-committed-by-counting"
OTHER_SIZES = [(375, 667), (1024, 768), (1280, 720), (1920, 1080)]
ONLY_BUGS = """async (names) => {
    const { BASICS } = await import("./live/tab/guide/basics.js");
    const { EXTENSIONS } = await import("./live/tab/guide/extensions.js");
    const bugs = [...BASICS, ...EXTENSIONS].flatMap(({ steps }) => steps).filter(({ bug }) => names.includes(bug));
    BASICS[3].steps.splice(1, Infinity, ...bugs);
}"""
"""Replaces the experiments of lesson 4 by these bugs, which need no cluster of their own."""
MARKED = "cells => cells.map((cell) => `${cell.closest('li').dataset.server} ${cell.dataset.promise}`).join(', ')"


async def stops_of(page, names):
    """Go to each stop of these bugs, and yield a name for it."""
    reader = Reader(page)
    await expect(reader.forward).to_be_visible(timeout=START_MS)
    await page.evaluate(ONLY_BUGS, names)
    for name in names:
        for stop in range(1, MAX_STEPS):
            await reader.go_on()
            await expect(page.locator("#data [data-server=s1]")).to_be_visible()
            yield f"{name}-{stop}"
            if await reader.result.is_visible():
                break


@of_the_built_site
@pytest.mark.parametrize(
    "size",
    [DESK, PHONE, SMALL_PHONES[-1], *(pytest.param(size, marks=pytest.mark.campaign) for size in OTHER_SIZES)],
    ids=str,
)
def test_nothing_is_covered_at_any_stop_of_any_bug(site, size):
    async def story():
        async with browsing(f"{site}/#lesson=4", "bugs", size, site=site) as page:
            faults = []
            async for stop in stops_of(page, list(STORIES)):
                faults += [f"{stop}: {fault}" for fault in await faults_of_picture(page)]
                await expect(page.locator(".stop")).to_be_in_viewport(ratio=0.99)
                await take_picture(page, f"{stop}-{size[0]}")
            assert not faults, "\n".join(faults)

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
@pytest.mark.parametrize("size", [DESK, PHONE], ids=str)
def test_forgotten_vote_is_shown_before_and_after_the_restart(site, size):
    async def story():
        async with browsing(f"{site}/#lesson=4", "forgotten-vote", size, site=site) as page:
            remark = page.locator("#data [data-server=s2] .about span")
            shown = [await remark.inner_text() async for _ in stops_of(page, ["a-disk-forgets-the-vote"])]
            assert shown == ["has not voted", "voted for s1", "", "has not voted", "voted for s3"]

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_candidate_shows_its_count_in_a_step_about_votes(site):
    async def story():
        async with browsing(f"{site}/#lesson=4", "counted-votes", DESK, site=site) as page:
            remark = page.locator("#data [data-server=s1] .about span")
            shown = [await remark.inner_text() async for _ in stops_of(page, ["election-timeouts-are-all-alike"])]
            assert "1 vote, needs 2" in shown

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_leader_is_seen_to_count_on_the_entries_that_a_late_snapshot_has_removed(site):
    async def story():
        async with browsing(f"{site}/#lesson=4", "late-snapshot", DESK, site=site) as page:
            card = page.locator("#data [data-server=s1]")
            shown = [await card.inner_text() async for _ in stops_of(page, ["a-snapshot-goes-backwards"])]
            assert "s3: next 9, match 8" in shown[-1]

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_read_stops_at_its_own_heartbeats_and_at_their_replies(site):
    async def story():
        async with browsing(f"{site}/#lesson=12", "round-of-a-read", DESK, site=site) as page:
            reader = Reader(page)
            await reader.go_on()
            for label in ("still leader?", "yes"):
                await reader.go_on()
                await expect(page.locator(".message:not(.heartbeat) text")).to_have_text([label, label])
                await expect(reader.answer).to_have_text("waiting …")
            await reader.go_on()
            await expect(reader.answer).to_have_text("answer: 1")

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
def test_figure_8_shows_the_committed_entry_and_its_loss_in_large_print(site):
    async def story():
        async with browsing(f"{site}/#lesson=4", "figure-8", DESK, site=site) as page:
            promise, marked = page.locator(".promise"), page.locator("#picture [data-promise][data-index='2']")
            shown = [
                (await promise.inner_text(), await marked.evaluate_all(MARKED))
                async for _ in stops_of(page, [FIGURE_8])
            ]
            assert shown == [
                *[("", "")] * 3,
                ("Promise: committed entry 2 is never lost.", "s1 kept, s2 kept, s3 kept"),
                ("Promise: committed entry 2 is never lost.", "s1 kept, s2 kept, s3 kept, s5 lost"),
                ("✗ What happened: committed entry 2 was lost.", "s1 kept, s2 lost, s3 lost, s5 lost"),
            ]
            for part, least_px in ((page.locator(".stop"), 24), (promise, 20), (marked.first, 18)):
                assert await part.evaluate("part => parseFloat(getComputedStyle(part).fontSize)") >= least_px

    run(story(), limit_s=LIMIT_S)
