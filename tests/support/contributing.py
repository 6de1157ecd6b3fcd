"""Follows the instructions of CONTRIBUTING.md in a copy of the package."""

import re
import shutil
from textwrap import dedent

from tests.support.project import ROOT, SOURCE


def changed_package(directory, heading, files):
    """Put the package into `directory`, and apply the steps below `heading` that name a file and have a diff."""
    shutil.copytree(SOURCE, directory / "tfraft")
    section = (ROOT / "CONTRIBUTING.md").read_text().split(f"## {heading}")[1].split("\n## ")[0]
    steps = re.findall(r"`src/(\S+)`.*?\n( +```diff\n.*?```)", section, re.DOTALL)
    assert len(steps) == files
    for name, block in steps:
        lines = dedent(block).splitlines()[1:-1]
        old, new = ("".join(f"{line[1:]}\n" for line in lines if line[0] != sign) for sign in "+-")
        text = (directory / name).read_text()
        assert text.count(old) == 1, f"the diff does not fit {name}"
        (directory / name).write_text(text.replace(old, new))
    return directory
