"""Follows the instructions of the manual for contributors in a copy of the package, or of the whole project."""

import os
import re
import runpy
import shutil
import sys
from pathlib import Path
from textwrap import dedent
from unittest.mock import patch

from tests.support.project import ROOT, SOURCE, from_root, project_files


def section(heading, page="docs/reference/recipes.md"):
    """The text below `heading`, up to the next heading of its level."""
    if heading == "Changing Raft":
        return (ROOT / "docs" / "changing-raft.md").read_text()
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


def lend_environment(project):
    """Give a copy of the project the virtual environment of the tests, so that make installs nothing."""
    venv = project / ".venv"
    venv.mkdir()
    for path in Path(sys.prefix).glob("[!.]*"):
        (venv / path.name).symlink_to(path)
    with patch.dict(os.environ, MAKE_VENV=".venv", MAKE_CONSTRAINTS="constraints.txt"):
        stamp = runpy.run_path(str(project / "make.py"))["stamp"]()
    for level in ("runtime", "test", "dev"):
        (venv / f".{level}-ready").write_bytes(stamp)
