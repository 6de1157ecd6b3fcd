"""On the built site, the links of "Read the code" show the source in the browser."""

import re
from html import unescape

import pytest
from playwright.async_api import expect

from tests.support.project import ROOT
from tests.tools.dashboard.chromium import browsing, run
from tests.tools.dashboard.engines import visit
from tests.tools.dashboard.test_site import of_the_built_site
from tests.tools.dashboard.test_tab import LIMIT_S

pytestmark = pytest.mark.process

LINK_IN_MARKDOWN = re.compile(r"\[`([^`]+)`\]\(\.\./([\w/]+\.py)\)")
LINK_IN_HTML = re.compile(r'<a [^>]*href="\.\./code/([^"#]+)\.html#(line-\d+)">(.*?)</a>')


def text_of(html):
    return unescape(re.sub(r"<[^>]*>", "", html))


def links_of_the_tour(site_folder):
    """The text, the source file and the anchor of each link to code."""
    page = (site_folder / "docs" / "reading-the-code.html").read_text(encoding="utf-8")
    return [(text_of(html), path, anchor) for path, anchor, html in LINK_IN_HTML.findall(page)]


@of_the_built_site
def test_each_link_of_the_tour_opens_a_page(site_folder):
    written = LINK_IN_MARKDOWN.findall((ROOT / "docs" / "reading-the-code.md").read_text(encoding="utf-8"))
    assert len(written) > 50
    assert [(name, path) for name, path, _ in links_of_the_tour(site_folder)] == written


@of_the_built_site
def test_each_link_of_the_tour_leads_to_the_only_definition_of_its_name(site_folder):
    links = [link for link in links_of_the_tour(site_folder) if not link[0].endswith(".py")]
    assert links
    for name, path, anchor in links:
        page = (site_folder / "code" / f"{path}.html").read_text(encoding="utf-8")
        lines = re.findall(r'<span id="(line-\d+)">(.*)', page)
        definitions = [line for line, html in lines if re.match(rf"\s*(async def|def|class) {name}\b", text_of(html))]
        assert definitions == [anchor], (name, path)


@of_the_built_site
def test_click_on_a_function_shows_its_first_line(site):
    async def story():
        async with browsing(f"{site}/docs/reading-the-code.html", "source-page", site=site) as page:
            await page.get_by_role("link", name="advance_commit_index").first.click()
            await expect(page.locator(":target")).to_contain_text("def advance_commit_index(")
            await expect(page.locator(":target")).to_be_in_viewport()

    run(story(), limit_s=LIMIT_S)


@of_the_built_site
@pytest.mark.parametrize("engine", ["chromium", "firefox"])
def test_linked_function_is_marked(site, site_folder, engine):
    _, path, anchor = next(link for link in links_of_the_tour(site_folder) if link[0] == "advance_commit_index")

    async def story(page):
        colour = await page.evaluate("() => getComputedStyle(document.querySelector(':target')).backgroundColor")
        assert colour != "rgba(0, 0, 0, 0)"

    visit(engine, site, f"code/{path}.html#{anchor}", story, "source-marked")


@of_the_built_site
def test_lines_of_a_source_page_fit_a_desktop(site):
    async def story(page):
        assert await page.locator("pre").evaluate("(code) => code.scrollWidth - code.clientWidth") == 0

    visit("chromium", site, "code/src/tfraft/core/replication.py.html", story, "source-width")


@of_the_built_site
@pytest.mark.parametrize("engine", ["chromium", "firefox"])
def test_tables_of_the_tour_fit_the_page_and_leave_room_for_their_rules(site, engine):
    measure = """() => [...document.querySelectorAll(".table-wrapper:has(th:nth-child(3))")].map(
        (table) => [table.scrollWidth - table.clientWidth, table.querySelector("td").offsetWidth])"""

    async def story(page):
        overflows, widths = zip(*await page.evaluate(measure), strict=True)
        assert (max(overflows), min(widths) > 130) == (0, True), widths

    visit(engine, site, "docs/reading-the-code.html", story, "source-tables")
