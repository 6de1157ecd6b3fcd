"""The page without a server: static files from which a cluster starts in the tab of a browser."""

import pytest
from playwright.async_api import expect

from tests.tools.dashboard.chromium import browsing, run, take_picture

pytestmark = [pytest.mark.slow, pytest.mark.process, pytest.mark.timeout(1200)]

LIMIT_S = 600.0
START_MS = 300_000
"""Python takes seconds to start in a browser, and much longer on a busy machine."""
ANSWER_MS = 60_000
SIZES = (1440, 1024, 390)


@pytest.mark.parametrize(
    ("address", "ready"), [("#cluster", "This is a real Raft cluster"), ("learn/", "Python is ready")]
)
def test_first_visit_loads_less_than_20_mb(site, site_folder, address, ready):
    """Counts the files as they are, for a web server that compresses nothing."""

    async def story():
        async with browsing("about:blank", "first-visit", site=site) as page:
            urls = set()
            page.on("request", lambda request: urls.add(request.url))
            await page.goto(f"{site}/{address}")
            await expect(page.get_by_text(ready)).to_be_visible(timeout=START_MS)
            files = [site_folder / url.removeprefix(f"{site}/") for url in urls if url.startswith(site)]
            assert "packages.zip" in {file.name for file in files}
            assert sum(file.stat().st_size for file in files) < 20_000_000

    run(story(), limit_s=LIMIT_S)


def test_site_reads_a_line_as_the_prompt_does(site):
    answers = {
        "ZADD tags 1 #raft": "(integer) 1",
        'HSET u name:"Zoë L"': "(integer) 1",
        "DEL tags #123 u": 'Type what you mean: DEL tags DEL tags "#123" u',
        "EXISTS tags u": "(integer) 2",
    }

    async def story():
        async with browsing(f"{site}/#cluster", "tab-lines", site=site) as page:
            await expect(page.locator(".node[data-role=leader]")).to_have_count(1, timeout=START_MS)
            for line, answer in answers.items():
                await page.locator("#client textarea").fill(line)
                await page.keyboard.press("Enter")
                await expect(page.locator(".requests li", has_text=line)).to_contain_text(answer, timeout=ANSWER_MS)

    run(story(), limit_s=LIMIT_S)


@pytest.mark.parametrize("server", ["lessons_url", "site"])
def test_cluster_in_a_tab_elects_a_new_leader(request, server):
    site = request.getfixturevalue(server)

    async def story():
        async with browsing(f"{site}/#cluster", "tab", site=site) as page:
            if server == "site":
                await expect(page.locator("#caption")).to_contain_text("three servers start")
            leader = page.locator(".node[data-role=leader]")
            await expect(page.get_by_label("Nodes of a new cluster")).to_be_visible(timeout=START_MS)
            await expect(leader).to_have_count(1, timeout=ANSWER_MS)

            await page.locator("#client textarea").fill("SET greeting hello")
            await page.keyboard.press("Enter")
            await expect(page.locator("#client")).to_contain_text("OK", timeout=ANSWER_MS)

            await expect(page.locator("#data .values")).to_have_text(["greeting = hello"] * 3, timeout=ANSWER_MS)

            first = await leader.get_attribute("data-node")
            await page.get_by_role("button", name="Kill").click()
            await expect(page.locator(f".node[data-node={first}]")).to_have_attribute("data-role", "down")
            await expect(leader).not_to_have_attribute("data-node", first, timeout=ANSWER_MS)

            await page.locator("#client textarea").fill("GET greeting")
            await page.keyboard.press("Enter")
            await expect(page.locator("#client")).to_contain_text("hello", timeout=ANSWER_MS)
            for width in SIZES:
                await page.set_viewport_size({"width": width, "height": 900})
                assert await page.evaluate("document.documentElement.scrollWidth") <= width
                await take_picture(page, f"tab-{width}")

            await page.get_by_role("button", name="More controls").click()
            async with page.context.expect_page() as opened:
                await page.get_by_role("button", name="fork here").click()
            fork = await opened.value
            await expect(fork.locator("#origin")).to_contain_text("a fork of tf-raft", timeout=ANSWER_MS)
            await expect(fork.locator(".node[data-role=leader]")).to_have_count(1, timeout=ANSWER_MS)
            await take_picture(fork, "tab-fork")

            await page.goto("about:blank")
            await expect(fork.locator(".banners")).to_contain_text("the cluster has ended")

    run(story(), limit_s=LIMIT_S)
