"""What the tutorial says is so: what the learner types does what it says, and the code that it shows is ours."""

import re
from pathlib import Path

import pytest

from tests.project.docs.lessons import LESSONS, play, typed_in
from tests.support.project import ROOT
from tests.whole.e2e.terminal import Terminal

PARTS = ("At the prompt", "Break it", "Why", "The lines that do it", "Your turn")
every_lesson = pytest.mark.parametrize("lesson", LESSONS, ids=[lesson.stem for lesson in LESSONS])


def test_there_are_twelve_lessons() -> None:
    assert [lesson.name[:2] for lesson in LESSONS] == [f"{number:02}" for number in range(1, 13)]


@every_lesson
def test_a_lesson_has_its_section_its_parts_and_a_trace_to_open(lesson: Path) -> None:
    text = lesson.read_text(encoding="utf-8")
    assert re.match(rf"# {int(lesson.name[:2])}\. .+\n\n\*Dissertation §.+ · .*paper.*\*\n", text)
    assert re.findall(r"^## (.*)$", text, re.MULTILINE) == list(PARTS)
    assert any(typed.line.startswith("tf-raft replay ") for typed in typed_in(lesson))


@every_lesson
def test_the_code_in_a_lesson_is_ours(lesson: Path) -> None:
    """Each block of Python stands below the name of its file, word by word as it is there."""
    blocks = re.findall(
        r"`(src/[\w/]+\.py)`(?:(?!\n\n).)*\n\n```python\n(.*?)^```$",
        lesson.read_text(encoding="utf-8"),
        re.MULTILINE | re.DOTALL,
    )
    assert blocks
    for name, block in blocks:
        assert block in (ROOT / name).read_text(encoding="utf-8"), name


@every_lesson
def test_each_function_that_a_lesson_names_is_in_the_file_that_it_names(lesson: Path) -> None:
    named = re.findall(r"`(\w+)`\s+(?:\w+\s+){0,3}in\s+`(src/[\w/]+\.py)`", lesson.read_text(encoding="utf-8"))
    assert named
    assert [name for name, file in named if f"def {name}(" not in (ROOT / file).read_text(encoding="utf-8")] == []


@pytest.mark.process
def test_the_first_lesson_shows_what_it_says(tmp_path: Path, environ: dict[str, str]) -> None:
    play(LESSONS[0], tmp_path, environ)


@pytest.mark.slow
@pytest.mark.process
@pytest.mark.parametrize("lesson", LESSONS[1:], ids=[lesson.stem for lesson in LESSONS[1:]])
def test_a_lesson_shows_what_it_says(lesson: Path, tmp_path: Path, environ: dict[str, str]) -> None:
    play(lesson, tmp_path, environ)


@pytest.mark.slow
@pytest.mark.process
def test_exercise_of_lesson_11_leaves_an_outcome_unknown(tmp_path: Path, environ: dict[str, str]) -> None:
    exercise = LESSONS[10].read_text(encoding="utf-8").partition("## Your turn")[2].partition("Read the reply")[0]
    start, *lines = re.findall("`(.+?)`", exercise)
    with Terminal(*start.removeprefix("tf-raft start").split(), environ=environ, directory=tmp_path) as terminal:
        terminal.ready()
        replies = [terminal.ask(line) for line in lines]
    assert "UNKNOWN outcome" in " ".join(replies[-1])


@pytest.mark.ci
@every_lesson
def test_the_scene_of_a_lesson_shows_what_it_says(lesson: Path, tmp_path: Path, environ: dict[str, str]) -> None:
    assert any(typed.line.startswith("tf-raft scene --bug ") for typed in typed_in(lesson))
    play(lesson, tmp_path, environ, only="tf-raft scene")
