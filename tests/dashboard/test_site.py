"""The site as a whole: its files, the navigation bar, the gallery of bugs, and the task of the course."""

import re
from dataclasses import replace
from html import unescape
from urllib.parse import unquote, urlsplit

import pytest
from playwright.async_api import expect

from tests.dashboard.chromium import browsing, run, take_picture
from tests.dashboard.test_tab import LIMIT_S
from tfraft.course.steps import STEPS
from tfraft.testing.museum.exhibit import Chapter
from tfraft.testing.museum.registry import EXHIBITS
from website.course.task import task_and_code
from website.museum.build import gallery
from website.museum.titles import TITLES
from website.tab.runs import trace_of_bug

BUG = "any-log-is-good-enough"
WIDTHS = (1440, 390)


def of_the_built_site(test):
    return pytest.mark.slow(pytest.mark.process(pytest.mark.timeout(1200)(test)))


async def look(page, name):
    """Take a picture at each width, at which the whole navigation bar must fit."""
    for width in WIDTHS:
        await page.set_viewport_size({"width": width, "height": 850})
        assert await page.evaluate("document.documentElement.scrollWidth") <= width
        assert await page.locator("#site").evaluate("bar => bar.scrollWidth") <= width
        await take_picture(page, f"site-{name}-{width}")


@of_the_built_site
def test_site_is_ready_for_github_pages(site_folder):
    assert (site_folder / ".nojekyll").exists()
    assert list(site_folder.rglob("*.doctree")) == []


@of_the_built_site
def test_each_page_has_the_navigation_bar_and_links_only_to_files_of_the_site(site_folder):
    in_frames = {"sandbox.html", "replay.html"}
    for path in site_folder.rglob("*.html"):
        page = path.read_text(encoding="utf-8")
        if path.name in in_frames or 'http-equiv="refresh"' in page:
            continue
        assert page.count('<nav id="site"') == 1, path
        folder = site_folder / "live" if "<base " in page else path.parent
        for link in map(urlsplit, set(re.findall(r'<\w+ [^>]*?\b(?:href|src)="([^"]*)"', page))):
            target = (folder / unquote(unescape(link.path))).resolve()
            assert link.scheme or (target.exists() and target.is_relative_to(site_folder.resolve())), (path, link)


@of_the_built_site
@pytest.mark.parametrize("name", ["index.html", "live/index.html", "learn/index.html"])
def test_page_that_is_opened_from_disk_shows_only_a_notice(site_folder, name):
    async def story():
        async with browsing((site_folder / name).as_uri(), "site-from-disk", may_complain=True) as page:
            await expect(page.get_by_role("heading")).to_have_text("This page needs a web server")
            await expect(page.locator("main")).to_be_hidden()

    run(story(), limit_s=LIMIT_S)


def test_new_bug_of_a_new_topic_gets_a_card_with_its_text_formatted():
    bug = replace(EXHIBITS[BUG], name="a-pre-vote-is-lost", lesson="`match_index` < 3 is <b>lost</b>.")
    page = gallery((Chapter("Feeds & watches", {bug.name: bug}), Chapter("Empty")), {bug.name: trace_of_bug(BUG)})
    assert re.findall(r'<section id="(.*?)"><h2>(.*?)</h2>', page) == [("feeds-watches", "Feeds &amp; watches")]
    assert '#bug=a-pre-vote-is-lost">A pre-vote is lost</a>' in page
    assert "<code>match_index</code> &lt; 3 is &lt;b&gt;lost&lt;/b&gt;." in page
    assert "Dissertation §3.6.1 · paper §5.4.1" in page


def test_each_title_belongs_to_a_bug():
    assert TITLES.keys() <= EXHIBITS.keys()


@pytest.mark.parametrize("name", STEPS)
def test_task_of_a_step_is_formatted_for_the_page(name):
    task, code = task_and_code(STEPS[name].start)
    assert "<dt><code>" in task
    assert "paper" in task
    assert not re.search("`|tf-raft learn", task)
    assert code.partition("\n")[2] == STEPS[name].start.partition('\n"""\n')[2]
