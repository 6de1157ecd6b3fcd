"""The stories of the dashboard are generated from the scenes."""

import json
import re
from pathlib import Path

import pytest

from tests.scenarios.stories import STORIES, contents, explanations, trace_of
from tests.support.project import SOURCE
from tfraft.learn.lessons.page import lessons_page

FOLDER = SOURCE / "tools" / "dashboard" / "static" / "stories"
ADVICE = "update the stories: make test ARGS='tests/scenarios --rewrite'"


def assert_written(path: Path, text: str, rewrite: bool) -> None:
    if rewrite:
        path.write_text(text, encoding="utf-8")
    else:
        assert path.read_text(encoding="utf-8") == text, ADVICE


@pytest.mark.parametrize("name", STORIES)
def test_each_story_is_the_trace_of_its_scene(name: str, rewrite: bool) -> None:
    assert_written(FOLDER / f"{name}.jsonl", "".join(f"{line}\n" for line in trace_of(name)), rewrite)


def test_the_list_contains_every_story(rewrite: bool) -> None:
    assert_written(FOLDER / "index.json", contents(), rewrite)
    assert {path.stem for path in FOLDER.glob("*.jsonl")} == STORIES.keys()


@pytest.mark.parametrize("name", STORIES)
def test_captions_only_mention_existing_servers(name: str) -> None:
    header, *steps = map(json.loads, trace_of(name))
    captions = " ".join(step["text"] for step in steps if step["action"] == "Tell")
    named = set(re.findall(r"\b[A-Za-z]\d\b", captions))
    assert named <= set(header["servers"])


def test_story_that_opens_the_site_has_no_pre_votes() -> None:
    name = re.search(r'"tfraft-meanwhile" content="(\w+)"', lessons_page())[1]
    assert not re.search("PreVote|pre-", (FOLDER / f"{name}.jsonl").read_text(encoding="utf-8"))


def test_dashboard_and_prompt_have_the_same_explanations_of_sections(rewrite: bool) -> None:
    assert_written(FOLDER.parent / "text" / "dissertation.js", explanations(), rewrite)
