"""Page contents generated from the code: the navigation, the help of each command, and the Python reference."""

import re
from collections.abc import Callable, Iterator
from importlib import import_module
from itertools import groupby
from pathlib import Path
from typing import Any, Final

import typer
from sphinx.application import Sphinx

import tfraft
from tfraft.cli.app import app
from tfraft.cli.commands.museum_run import seeds_text
from tfraft.testing.museum.registry import CHAPTERS
from tfraft.testing.museum.search_results import known
from website.from_openapi import http_api
from website.tables import faults, metrics, redis_commands, settings

TREE: Final = {
    "Learn": ["README", "docs/tutorial/index", "docs/prompt", "docs/dashboard", "docs/learn"],
    "How to": [
        *(
            "docs/operations",
            "docs/deploy",
            "docs/security",
            "docs/backup",
            "docs/redis",
            "docs/client",
            "docs/library",
        ),
        *("docs/simulator", "docs/chaos", "docs/histories", "CONTRIBUTING"),
    ],
    "Reference": [
        *("website/reference/cli", "docs/commands", "website/reference/commands"),
        *("website/reference/python", "website/reference/http", "docs/trace", "CHANGELOG"),
    ],
    "Design and tests": ["docs/architecture", "docs/proof", "website/reference/museum", "SECURITY"],
    "How it compares": ["docs/benchmarks", "docs/comparison"],
}
"""The pages in the navigation, in order. Missing ones are skipped."""
ROOT: Final = Path(__file__).parents[1]
TITLES: Final = {"README": "Start here"}
"""Titles in the navigation that differ from the headings."""
MUSEUM: Final = "website/reference/museum"
BUG: Final = re.compile(r"^\| `([a-z-]+)`", re.MULTILINE)
LESSON: Final = re.compile(r"docs/tutorial/(\d+)")
LIVE: Final = "../../live/index.html"
"""The page without a server, relative to the museum and the lessons. Sphinx does not know it."""
WIDTH: Final = 90
"""Maximum line length of a command's help."""


def setup(sphinx: Sphinx) -> dict[str, bool]:
    """Register the functions below with Sphinx."""
    sphinx.connect("source-read", fill)
    sphinx.connect("autodoc-process-docstring", as_restructured_text)
    return {"parallel_read_safe": True}


def fill(sphinx: Sphinx, page: str, source: list[str]) -> None:
    """Append the generated contents to a page, if it has any."""
    source[0] += "\n" + "\n".join(FROM_CODE[page]()) if page in FROM_CODE else ""
    if sphinx.tags.has("tab"):
        source[0] = with_links_to_the_tab(page, source[0])


def with_links_to_the_tab(page: str, text: str) -> str:
    """Link the lessons and the bugs of the museum to the page without a server, which plays them."""
    if lesson := LESSON.match(page):
        link = f'<a href="{LIVE}#lesson={int(lesson[1])}">Take this lesson in your browser</a>, next to a cluster.'
        return text.replace("\n\n", f"\n\n{link}\n\n", 1)
    return BUG.sub(rf'| <a href="{LIVE}#bug=\1"><code>\1</code></a>', text) if page == MUSEUM else text


# --- The tree ---


def tree() -> Iterator[str]:
    """All pages, by section; pages that are not in `TREE` are in the last section."""
    placed = {page for pages in TREE.values() for page in pages}
    others = sorted(f"docs/{path.stem}" for path in (ROOT / "docs").glob("*.md") if f"docs/{path.stem}" not in placed)
    for part, pages in {**TREE, "More": others}.items():
        yield from toctree([page for page in pages if (ROOT / f"{page}.md").exists()], part)


def lessons() -> Iterator[str]:
    """The lessons of the tutorial. Its first page has a visible list of them already."""
    yield from toctree(sorted(f"docs/tutorial/{path.stem}" for path in (ROOT / "docs" / "tutorial").glob("[0-9]*.md")))


def toctree(pages: list[str], caption: str = "") -> Iterator[str]:
    """These pages in the navigation."""
    if pages:
        options = [":hidden:", *([f":caption: {caption}"] if caption else [])]
        entries = (f"{TITLES[page]} </{page}>" if page in TITLES else f"/{page}" for page in pages)
        yield from ("```{toctree}", *options, "", *entries, "```", "")


# --- The command line ---


def commands() -> Iterator[str]:
    """The `--help` output of each command."""
    group = typer.main.get_group(app)
    with group.make_context("tf-raft", [], resilient_parsing=True) as context:
        for name in group.list_commands(context):
            command = group.get_command(context, name)
            assert command is not None
            with command.make_context(name, [], context, resilient_parsing=True, terminal_width=WIDTH) as within:
                yield from (f"## tf-raft {name}", "", "```text", command.get_help(within), "```", "")


# --- The museum ---


def bugs() -> Iterator[str]:
    """The bugs of the museum by chapter, with the stored results of the search for them."""
    for chapter in CHAPTERS:
        yield from (f"## {chapter.title}", "", "| bug | found by | broken rule | source |", "|---|---|---|---|")
        for name, exhibit in chapter.exhibits.items():
            found = known()[name]
            yield f"| `{name}` ({exhibit.section}) | {seeds_text(found)} | {found.rule} | {exhibit.source} |"
        yield ""


# --- Python ---


def public_names() -> Iterator[str]:
    """Everything in `tfraft.__all__`, by package."""
    names = [name for name in tfraft.__all__ if name != "__version__"]
    for package, within in groupby(sorted(names, key=package_of), key=package_of):
        told = (import_module(package).__doc__ or "").partition("\n\n")[0]
        yield from (f"## {package.removeprefix('tfraft.').capitalize()}", "", told, "", "```{eval-rst}")
        for name in within:
            value = getattr(tfraft, name)
            directive = "autoclass" if isinstance(value, type) else "autofunction" if callable(value) else "autodata"
            yield from (f".. {directive}:: tfraft.{name}", "")
        yield from ("```", "")


def package_of(name: str) -> str:
    """The package of a public name, such as `tfraft.client`."""
    return ".".join(tfraft._MODULE_OF[name].split(".")[:2])


def as_restructured_text(sphinx: Sphinx, what: str, name: str, value: Any, options: Any, lines: list[str]) -> None:
    """Convert docstrings, which are plain text with `code`, to reStructuredText, and escape its special characters."""
    lines[:] = [line if line.startswith("    ") else escaped(line) for line in lines]


def escaped(line: str) -> str:
    """A line of a docstring as reStructuredText, which has double backticks for code."""
    parts = re.split(r"(`[^`]+`)", line)
    return "".join(f"`{part}`" if part.startswith("`") else re.sub(r"([*|_\\])", r"\\\1", part) for part in parts)


FROM_CODE: Final[dict[str, Callable[[], Iterator[str]]]] = {
    "website/index": tree,
    "docs/tutorial/index": lessons,
    "docs/chaos": faults,
    "docs/dashboard": metrics,
    "docs/operations": settings,
    "website/reference/cli": commands,
    "website/reference/commands": redis_commands,
    "website/reference/http": http_api,
    MUSEUM: bugs,
    "website/reference/python": public_names,
}
