"""Finds the place at which a bug acts: the same scene is played on the correct core, until an effect differs."""

import re
from contextlib import redirect_stdout, suppress
from io import StringIO
from itertools import zip_longest
from typing import Final, NamedTuple

from tfraft.errors import SettingError
from tfraft.testing.lab.harm import Harm
from tfraft.testing.lab.mistakes import endless_loops_as_harm, exceptions_as_harm
from tfraft.testing.scenes.effect import Effect
from tfraft.testing.scenes.scene import Scene
from tfraft.testing.scenes.stage import BROKEN_RULE, Stage

WITHOUT_THE_BUG: Final = "without the bug"
_NOTES: Final = ("nothing happens:", "result:", "settle:", "stopped:")
_REPEATS: Final = r"  \(\d+ times\)$"


class LineDifference(NamedTuple):
    """The effects of one line with the bug and without it, from the first one on that differs."""

    buggy: list[Effect]
    correct: list[Effect]


class CorrectScene:
    """A scene on the correct core. Give it each line of the scene with the bug, while the bug is not active."""

    def __init__(self) -> None:
        self._scene = Scene(Stage)

    def compare(self, words: list[str], effects: list[Effect]) -> LineDifference | None:
        """Play a line that had these `effects` with the bug. Returns how the correct ones differ, if they do.

        If so, this adds to `effects` what the correct core does, at the first one that differs."""
        places = [place for place, effect in enumerate(effects) if not effect.startswith(BROKEN_RULE)]
        # How often a message is sent, and what is still being saved, also depend on when a harm ends the move.
        buggy = _without(_REPEATS, [effects[place] for place in places])
        correct = _without(_REPEATS, self._effects_of(words))
        if buggy == correct:
            return None
        if _without("~", buggy) != _without("~", correct):
            buggy = _without("~", buggy)
            correct = _without("~", correct)
        same_count = next(row for row, (one, other) in enumerate(zip_longest(buggy, correct)) if one != other)
        difference = LineDifference(buggy[same_count:], correct[same_count:])
        is_missing, sentences = _in_words(*difference)
        if is_missing:
            place = places[same_count] if same_count < len(places) else len(effects)
        else:
            place = places[same_count] + 1
        effects[place:place] = [Effect(f"{WITHOUT_THE_BUG}: {sentence}") for sentence in sentences]
        return difference

    def _effects_of(self, words: list[str]) -> list[Effect]:
        """The scene with the bug has already reported a wrong line, and shown what the core prints."""
        with suppress(SettingError, Harm), redirect_stdout(StringIO()), endless_loops_as_harm(), exceptions_as_harm():
            self._scene.play(words)
        stage = self._scene.arena
        effects = stage.take_effects() if isinstance(stage, Stage) else []
        return [effect for effect in effects if not effect.startswith(BROKEN_RULE)]


def _without(pattern: str, effects: list[Effect]) -> list[Effect]:
    return [Effect(re.sub(pattern, "", effect), effect.about) for effect in effects]


def _in_words(buggy: list[Effect], correct: list[Effect]) -> tuple[bool, list[str]]:
    """Whether the bug leaves out an effect, and what the correct core does. The two lists differ at their start."""
    if buggy and correct and _subject_of(buggy[0]) == _subject_of(correct[0]):
        return False, [correct[0]]
    if not buggy or buggy[0] in correct:
        return True, [f"also {effect}" for effect in correct[:2] if effect not in buggy]
    subject = _subject_of(buggy[0])
    if subject.endswith(":") and (answers := [effect for effect in correct if _subject_of(effect) == subject]):
        return False, [answers[0]]
    instead = [effect for effect in correct[:1] if effect not in buggy]
    return False, [_absence_of(buggy[0]), *instead]


def _subject_of(effect: str) -> str:
    """The server, the link, or the request with its colon."""
    return re.split(r"  |(?<=:) ", effect, maxsplit=1)[0]


def _absence_of(effect: str) -> str:
    subject = _subject_of(effect)
    if " -> " in subject:
        return "this message is not sent here"
    if subject.endswith(":"):
        return "this is not so" if subject in _NOTES else "this answer is not given"
    return f"{subject} does not change here"
