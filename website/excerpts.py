"""What the lessons beside the cluster take from docs/tutorial: titles, sections, and the lines of code.

The tests of the tutorial keep these lines equal to the source.
"""

import re
from collections.abc import Iterator
from pathlib import Path
from textwrap import dedent
from typing import Final

from markdown_it import MarkdownIt

from tfraft.learn.lessons.page import TAB

TUTORIAL: Final = Path(__file__).parents[1] / "docs" / "tutorial"
EXCERPTS: Final = TAB / "guide" / "lessons.json"
"""`make reference` writes this file, because the installed package has no tutorial."""
_CODE: Final = re.compile(r"(?<=```python\n).*?(?=```)", re.DOTALL)


def lessons() -> Iterator[dict[str, str]]:
    """The title of each lesson, its sections in the dissertation and the paper, and its code as HTML."""
    for path in sorted(TUTORIAL.glob("[0-9]*.md")):
        text = path.read_text(encoding="utf-8")
        heading, sections, _ = text.split("\n\n", 2)
        code = text.partition("## The lines that do it\n")[2].partition("\n## ")[0]
        html = MarkdownIt().render(_CODE.sub(lambda block: dedent(block[0]), code))
        yield {"title": heading.partition(". ")[2], "sections": sections.strip("*"), "code": html}
