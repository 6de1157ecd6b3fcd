"""Writes the parts of the documentation that are generated from the code: `make reference`.

In each of these pages, everything after the line `MARK` is generated. The text above it is written by hand.
In the page on the architecture, only the sizes of the packages are generated.
"""

import json
import re
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from website.excerpts import EXCERPTS, lessons
from website.from_cli import commands
from website.from_openapi import http_api
from website.from_python import public_names
from website.tables import bugs, faults, metrics, redis_commands, scene_verbs, settings

ROOT: Final = Path(__file__).parents[1]
MARK: Final = "<!-- `make reference` writes the rest of this page from the code. -->"
PACKAGE_ROW: Final = re.compile(r"\| `(\w+)/` \| ([\d,]+) \|")

GENERATED: Final[dict[str, Callable[[], Iterator[str]]]] = {
    "docs/reference/cli.md": commands,
    "docs/reference/commands.md": redis_commands,
    "docs/reference/faults.md": faults,
    "docs/reference/http.md": http_api,
    "docs/reference/metrics.md": metrics,
    "docs/reference/museum.md": bugs,
    "docs/reference/python.md": public_names,
    "docs/reference/scenes.md": scene_verbs,
    "docs/reference/settings.md": settings,
}


def current(page: str) -> str:
    """The text that this page should have."""
    by_hand = (ROOT / page).read_text(encoding="utf-8").partition(MARK)[0]
    text = "\n".join([by_hand.rstrip(), "", MARK, "", *GENERATED[page]()])
    return re.sub(r"\n{3,}", "\n\n", text).rstrip() + "\n"


def lines_in(package: str) -> int:
    """The lines of Python in a package of tfraft, to the nearest hundred."""
    files = (ROOT / "src" / "tfraft" / package).rglob("*.py")
    return round(sum(file.read_bytes().count(b"\n") for file in files), -2)


def write_package_sizes() -> None:
    """Update the second column in the table of packages."""
    page = ROOT / "docs" / "architecture.md"
    text = PACKAGE_ROW.sub(lambda row: f"| `{row[1]}/` | {lines_in(row[1]):,} |", page.read_text(encoding="utf-8"))
    page.write_text(text, encoding="utf-8")


if __name__ == "__main__":
    for name in GENERATED:
        (ROOT / name).write_text(current(name), encoding="utf-8")
    write_package_sizes()
    EXCERPTS.write_text(json.dumps(list(lessons()), indent=2) + "\n", encoding="utf-8")
