"""The HTML of the puzzles. It contains their list, which so appears before Python has loaded."""

from collections.abc import Iterable
from html import escape

from tfraft.learn.lessons.page import TAB
from tfraft.learn.museum.titles import title_of
from tfraft.learn.puzzles.game import FREE_PLAY, address_of, title_of_example
from tfraft.learn.puzzles.puzzle import PUZZLES
from tfraft.learn.scenes import bugs_with_scene, shipped_scenes


def puzzles_page(*head: str) -> str:
    """The page with these further elements in its head. It needs the same files as the lessons."""
    puzzles = (_link(address_of(bug=name), title_of(name), puzzle.goal.text) for name, puzzle in PUZZLES.items())
    examples = (_link(address_of(example=name), title_of_example(name)) for name in (FREE_PLAY, *shipped_scenes()))
    bugs = (_link(address_of(bug=name), title_of(name)) for name in bugs_with_scene() if name not in PUZZLES)
    html = (TAB / "puzzles" / "puzzles.html").read_text(encoding="utf-8")
    return html.format(head="\n  ".join(head), puzzles=_items(puzzles), examples=_items(examples), bugs=_items(bugs))


def _link(address: str, title: str, remark: str = "") -> str:
    return f'<a href="{escape(address)}">{escape(title)}<small>{escape(remark)}</small></a>'


def _items(links: Iterable[str]) -> str:
    return "\n".join(f"<li>{link}</li>" for link in links)
