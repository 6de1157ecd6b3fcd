"""The task of a step as HTML. It is written once, as the docstring of the file that students start with."""

import re
from html import escape
from textwrap import dedent
from typing import Final

from markdown_it import MarkdownIt

from tfraft.trace.sections import in_paper

_COMMAND: Final = re.compile(r"^ +tf-raft learn .*\n?", re.MULTILINE)
_ABOUT_AN_OPTION: Final = re.compile(r"(?<=\.)\s[^.]*\s--[a-z][^.]*\.")
_CODE: Final = re.compile(r"`[^`]*`|(\bme(?:\.\w+)+(?:\([^()]*\))?|\b[a-z]+(?:_[a-z]+)+\b)")
"""Names of the code that have no backticks yet, in the group."""
_DEFINITION: Final = re.compile(r"(\S.*?)(?: {2,}|\n +)(\S.*)", re.DOTALL)
_MARKDOWN: Final = MarkdownIt("commonmark", {"html": False})


def task_and_code(start: str) -> tuple[str, str]:
    """The docstring of a starter file as HTML, and the file with only the first line of its docstring.

    The commands for a terminal are left out, because the page has buttons for them. So are sentences about options."""
    docstring, _, code = start.removeprefix('"""').partition('"""\n')
    docstring = _COMMAND.sub("", docstring).replace("functions below", "functions in the editor")
    docstring = _ABOUT_AN_OPTION.sub("", docstring)
    heading, *paragraphs = filter(str.strip, docstring.split("\n\n"))
    sections = heading.partition("(")[2].rpartition(")")[0]
    paper = "" if "paper" in sections else in_paper(sections)
    reading = escape(sections) + (f"; in the Raft paper, {paper}" if paper else "")
    parts = [*map(_block, paragraphs), f'<p class="hint">Background: {reading}.</p>' if sections else ""]
    return "\n".join(parts), f'"""{heading.partition(" (")[0].rstrip(".")}."""\n{code}'


def _block(paragraph: str) -> str:
    """Prose, or an indented list of names with their meanings, or other indented text, which stays as it is."""
    text = dedent(paragraph).strip("\n")
    if not paragraph.startswith(" ") or text.startswith(("* ", "- ", "1. ")):
        return _MARKDOWN.render(_with_backticks(text))
    rows = [_DEFINITION.fullmatch(row) for row in re.split(r"\n(?=\S)", text)]
    if not all(row and not row[1].endswith(":") for row in rows):
        return f"<pre>{escape(text)}</pre>"
    pairs = ((row[1], _MARKDOWN.renderInline(_with_backticks(" ".join(row[2].split())))) for row in rows if row)
    return "<dl>" + "".join(f"<dt><code>{escape(name)}</code></dt><dd>{text}</dd>" for name, text in pairs) + "</dl>"


def _with_backticks(text: str) -> str:
    return _CODE.sub(lambda found: f"`{found[1]}`" if found[1] else found[0], text)
