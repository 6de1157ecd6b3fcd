"""What the website adds to the pages of the repository: the navigation, and links to the cluster in the browser."""

import posixpath
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from sphinx.application import Sphinx

from website.frame import navigation, stylesheet

ROOT: Final = Path(__file__).parents[1]
TITLES: Final = {"README": "Start here"}
"""Titles in the navigation that differ from the headings."""
MUSEUM: Final = "docs/reference/museum"
BUG: Final = re.compile(r"^\| `([a-z-]+)`", re.MULTILINE)
LESSON: Final = re.compile(r"docs/tutorial/(\d+)")
LIVE: Final = "../../index.html"
"""The page with the cluster, relative to the museum and the lessons. Sphinx does not know it."""


def setup(sphinx: Sphinx) -> dict[str, bool]:
    """Register these functions with Sphinx."""
    sphinx.connect("source-read", fill)
    sphinx.connect("html-page-context", add_frame)
    sphinx.connect("html-page-context", make_accessible, priority=600)  # After the theme.
    sphinx.connect("html-page-context", break_long_names)
    return {"parallel_read_safe": True}


def add_frame(sphinx: Sphinx, page: str, template: str, context: dict[str, object], doctree: object) -> None:
    """Give the template the navigation bar of the site, unless only the manual is built."""
    if sphinx.tags.has("tab"):
        root = "../" * page.count("/")
        context.update(site_navigation=navigation(root, "Manual"), site_stylesheet=stylesheet(root))


def make_accessible(sphinx: Sphinx, page: str, template: str, context: dict[str, object], doctree: object) -> None:
    """Let a keyboard scroll wide code and tables, and give the captions of contents the level that a heading needs."""
    for part in context.keys() & {"body", "furo_navigation_tree"}:
        html = re.sub(r'<pre\b|<div(?= class="table-wrapper)', r'\g<0> tabindex="0"', str(context[part]))
        context[part] = html.replace('role="heading">', 'role="heading" aria-level="2">')


def break_long_names(sphinx: Sphinx, page: str, template: str, context: dict[str, object], doctree: object) -> None:
    """Let long names and paths wrap. In a table, they would leave the other columns room for one word per line."""

    def with_breaks(name: re.Match[str]) -> str:
        return re.sub(r"(?<=[_/])(?=\w)", "<wbr>", name[0])

    if "body" in context:
        context["body"] = re.sub(r'(?<=<span class="pre">)[^<]{30,}', with_breaks, str(context["body"]))


def fill(sphinx: Sphinx, page: str, source: list[str]) -> None:
    """Append the navigation to a page, if it has any."""
    source[0] += "\n" + "\n".join(NAVIGATION[page]()) if page in NAVIGATION else ""
    if sphinx.tags.has("tab"):
        source[0] = with_links_to_the_tab(page, source[0])


def with_links_to_the_tab(page: str, text: str) -> str:
    """Link the lessons and the bugs of the museum to the page without a server, which plays them."""
    if lesson := LESSON.match(page):
        link = f'<a href="{LIVE}#lesson={int(lesson[1])}">Take this lesson in your browser</a>, next to a cluster.'
        return text.replace("\n\n", f"\n\n{link}\n\n", 1)
    if page != MUSEUM:
        return text
    gallery = '<a href="../../museum/index.html">The gallery</a> describes each bug, and plays it in your browser.'
    text = text.replace("\n\n", f"\n\n{gallery}\n\n", 1)
    return BUG.sub(rf'| <a href="{LIVE}#bug=\1"><code>\1</code></a>', text)


def tree() -> Iterator[str]:
    """All guides, in the sections and the order of their index."""
    yield from toctree(["docs/index"])
    _, *sections = (ROOT / "docs" / "index.md").read_text(encoding="utf-8").split("\n## ")
    for section in sections:
        caption = section.splitlines()[0]
        names = re.findall(r"\]\((.*?)\.md\)", section)
        yield from toctree([posixpath.normpath(f"docs/{name}") for name in names], caption)


def references() -> Iterator[str]:
    """The pages of the reference. Its first page has a visible list of them already."""
    names = sorted(path.stem for path in (ROOT / "docs" / "reference").glob("*.md"))
    yield from toctree([f"docs/reference/{name}" for name in names if name != "index"])


def lessons() -> Iterator[str]:
    """The lessons for a terminal. Their page has a visible list of them already."""
    yield from toctree(sorted(f"docs/tutorial/{path.stem}" for path in (ROOT / "docs" / "tutorial").glob("[0-9]*.md")))


def toctree(pages: list[str], caption: str = "") -> Iterator[str]:
    """These pages in the navigation."""
    if pages:
        options = [":hidden:", *([f":caption: {caption}"] if caption else [])]
        entries = (f"{TITLES[page]} </{page}>" if page in TITLES else f"/{page}" for page in pages)
        yield from ("```{toctree}", *options, "", *entries, "```", "")


NAVIGATION: Final[dict[str, Callable[[], Iterator[str]]]] = {
    "website/index": tree,
    "docs/lessons": lessons,
    "docs/reference/index": references,
}
