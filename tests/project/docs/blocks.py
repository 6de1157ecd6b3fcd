"""The fenced blocks of all pages."""

import re
from collections.abc import Mapping
from dataclasses import dataclass

from tests.project.docs.lessons import Typed
from tests.support.project import from_root, project_files

PAGES = {from_root(path): path.read_text(encoding="utf-8") for path in sorted(project_files()) if path.suffix == ".md"}


def changed(text: str, changes: Mapping[str, str]) -> str:
    """A text with other words in place of some."""
    return re.sub("|".join(map(re.escape, changes)), lambda found: changes[found[0]], text) if changes else text


@dataclass(frozen=True, slots=True)
class Block:
    """One of them."""

    page: str
    language: str
    text: str

    def typed(self, changes: Mapping[str, str] = {}) -> Typed:
        """What is typed in a shell, as one script that ends where something fails, and what is seen then."""
        lines = changed(self.text, changes).splitlines()
        typed = [line for line in lines if self.language == "sh" or line.startswith("$ ")]
        script = "\n".join(["set -e", *(line.removeprefix("$ ") for line in typed)])
        return Typed("$", script, [line for line in lines if line not in typed])


BLOCKS = [
    Block(page, *found)
    for page, text in PAGES.items()
    for found in re.findall(r"^ *```(.+)\n((?:.*\n)*?) *```$", text, re.MULTILINE)
]


def the_block(page: str, beginning: str) -> Block:
    """The only block of a page that begins so."""
    (block,) = (block for block in BLOCKS if block.page == page and block.text.startswith(beginning))
    return block
