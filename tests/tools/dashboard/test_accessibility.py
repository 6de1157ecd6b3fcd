"""axe-core finds nothing serious on the pages of the site. The tests of the lessons check each of their steps."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.accessibility import serious_faults
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.test_site import WIDTHS, of_the_built_site
from tests.tools.dashboard.test_tab import ANSWER_MS, LIMIT_S, START_MS


async def faults_at_each_width(page):
    """The wide page is dark, and the narrow one light, which halves the time."""
    faults = []
    for width, scheme in zip(WIDTHS, ("dark", "light"), strict=True):
        await page.set_viewport_size({"width": width, "height": 850})
        faults += [f"{page.url} at {width}: {fault}" for fault in await serious_faults(page, scheme)]
    return faults


@of_the_built_site
def test_dashboard_has_no_serious_fault(site):
    async def story():
        async with browsing(f"{site}/#cluster", "accessible", site=site) as page:
            await expect(page.get_by_role("button", name="Kill")).to_be_enabled(timeout=START_MS)
            await page.get_by_role("button", name="Kill").click()
            await expect(page.locator(".node[data-role=down]")).to_be_visible(timeout=ANSWER_MS)
            faults = await faults_at_each_width(page)
            for button in ("More controls", "Stories", "Help and keys", "Operate"):
                await page.get_by_role("button", name=button).click()
                faults += await serious_faults(page)
                await page.keyboard.press("Escape")
            assert faults == []

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
@pytest.mark.parametrize(
    ("address", "shown"),
    [
        ("museum/", "article"),
        ("#bug=a-leader-that-is-removed-goes-on", "#guide .text"),
        ("live/puzzles.html", "#puzzles"),
        ("live/puzzles.html#bug=logs-are-compared-by-length-first&show=yes", ".server"),
        ("#lessons", ".lessons"),
        ("learn/", ".cm-content"),
        ("docs/teaching.html", "article"),
    ],
)
def test_page_has_no_serious_fault(site, address, shown):
    async def story():
        async with browsing(f"{site}/{address}", "accessible", site=site) as page:
            await expect(page.locator(shown).first).to_be_visible(timeout=START_MS)
            assert await faults_at_each_width(page) == []

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
@pytest.mark.parametrize("every", [25, pytest.param(1, marks=pytest.mark.campaign)])
def test_no_page_of_the_manual_has_a_serious_fault(site, site_folder, every):
    pages = [path for path in sorted(site_folder.rglob("*.html")) if "furo.css" in path.read_text(encoding="utf-8")]
    assert len(pages) > 30

    async def story():
        faults = []
        async with browsing(f"{site}/website/index.html", "accessible", site=site) as page:
            for path in pages[::every]:
                await page.goto(f"{site}/{path.relative_to(site_folder).as_posix()}")
                faults += await faults_at_each_width(page)
        assert faults == []

    run(story(), limit_s=LIMIT_S)
