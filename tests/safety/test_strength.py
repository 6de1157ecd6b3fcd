"""The recipe "Changing Raft" finds the bugs that museum.md says it finds."""

import json
import re

import pytest

from tests.safety.museum import CORE_BUGS, FILE, SIMULATOR_SEEDS, broken_rule_of, harm_of
from tests.support.project import ROOT
from tfraft.learn.scenes import scene_of_bug

pytestmark = pytest.mark.slow

RESULTS = json.loads(FILE.read_text("utf-8"))
PAGE = (ROOT / "docs" / "reference" / "museum.md").read_text("utf-8")


def found_by(tool):
    return [name for name, found in RESULTS.items() if found and found["by"] == tool]


def test_each_bug_in_the_core_has_a_stored_result():
    assert list(RESULTS) == CORE_BUGS


@pytest.mark.parametrize("name", found_by("make safety"))
def test_search_finds_the_stored_harm(name):
    assert harm_of(name, [RESULTS[name]["seed"]]) == RESULTS[name], "run python -m tests.safety.museum"


@pytest.mark.lua
@pytest.mark.parametrize("name", found_by("simulate"))
def test_five_seeds_of_the_simulator_find_the_bug(name):
    assert broken_rule_of(name, [RESULTS[name]["seed"], *SIMULATOR_SEEDS])


def test_page_has_the_numbers_of_bugs():
    numbers = re.search(r"Of the (\d+) bugs.*?harm for (\d+).*?find (\d+) more", PAGE, re.DOTALL).groups()
    assert list(map(int, numbers)) == [len(RESULTS), len(found_by("make safety")), len(found_by("simulate"))]


def test_page_has_the_number_of_scenes():
    assert f"plays {sum(map(bool, map(scene_of_bug, CORE_BUGS)))} of the {len(CORE_BUGS)}" in PAGE


def test_page_explains_each_bug_that_is_not_found():
    explained = re.findall(r"^\| `([\w-]+)` \|", PAGE, re.MULTILINE)
    assert sorted(explained) == sorted(name for name, found in RESULTS.items() if not found)
