"""Follows the instructions of CONTRIBUTING.md in a copy of the package, or of the whole project."""

import re
import shutil
from textwrap import dedent

from tests.support.project import ROOT, SOURCE, from_root, project_files


def section(heading, page="CONTRIBUTING.md"):
    """The text below `heading`, up to the next heading of its level."""
    return (ROOT / page).read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]


def diffs(heading):
    """Each diff below `heading`, with the last path from the root that the text before it names."""
    for text, block in re.findall(r"(.*?)^( *```diff\n.*?```)", section(heading), re.DOTALL | re.MULTILINE):
        yield re.findall(r"`((?:src|tests)/\S+\.\w+)`", text)[-1], dedent(block)


def apply(block, path):
    """Apply a fenced diff to a file. A line `@@` separates its parts."""
    for part in block.removeprefix("```diff\n").removesuffix("```").split("@@\n"):
        lines = [line or " " for line in part.splitlines()]
        old, new = ("".join(f"{line[1:]}\n" for line in lines if line[0] != sign) for sign in "+-")
        text = path.read_text()
        assert text.count(old) == 1, f"the diff does not fit {path.name}"
        path.write_text(text.replace(old, new))


def changed_package(directory, heading, files):
    """Put the package into `directory`, and apply the steps below `heading` that name a file and have a diff."""
    shutil.copytree(SOURCE, directory / "tfraft")
    steps = list(diffs(heading))
    assert len(steps) == files
    for name, block in steps:
        apply(block, directory / name.removeprefix("src/"))
    return directory


def copied_project(directory):
    """Put all files of the project into `directory`."""
    for path in project_files():
        copy = directory / from_root(path)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(path, copy)
    return directory
