"""The commands of Redis 8 that the reference lists as missing are indeed unknown."""

import re

from tests.support.project import ROOT


def test_no_missing_command_is_in_the_list_of_commands():
    reference = ROOT / "docs" / "reference"
    section = (reference / "redis.md").read_text().partition("## Missing from Redis 8")[2].partition("\n## ")[0]
    missing = set(re.findall(r"`([A-Z]+)`", section))
    supported = set(re.findall(r"^\| `([A-Z]+)", (reference / "commands.md").read_text(), re.MULTILINE))
    assert "XACKDEL" in missing
    assert missing & supported == set()
