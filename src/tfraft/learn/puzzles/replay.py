"""Plays a text on the real core. It may come from a stranger's link, so all work is bounded.

The limits are counts, so a link shows the same on each machine.
"""

from dataclasses import dataclass
from typing import Final

from tfraft.errors import SettingError
from tfraft.learn.puzzles.narrator import Narrator
from tfraft.learn.puzzles.scene_text import SceneText
from tfraft.testing.lab.harm import Harm
from tfraft.testing.lab.mistakes import endless_loops_as_harm, exceptions_as_harm
from tfraft.testing.scenes.scene import Scene

MAX_PACKETS: Final = 300
COMMANDS: Final = ("GET", "SET", "DEL", "INCR", "APPEND")
"""For `request`, which runs the real store. Other commands could run Lua, or fill the memory."""


@dataclass
class PlayedScene:
    """The first `end` lines were played. The last of them has done the `harm`, or the next one has the `error`."""

    arena: Narrator | None = None
    end: int = 0
    harm: Harm | None = None
    error: SettingError | None = None
    rule_broken_at: int | None = None
    """The number of moves up to the first one that has broken a rule."""


def replay(text: SceneText) -> PlayedScene:
    """Play a text up to its pause, its first harm or its first error. The arena tells what the last move has done."""
    played = _replay(text, text.end)
    if played.end < text.end:  # Only now is it known which move was the last.
        again = _replay(text, played.end)
        again.error = played.error
        return again
    return played


def _replay(text: SceneText, end: int) -> PlayedScene:
    scene = Scene(Narrator)
    played = PlayedScene()
    last_move = max((place for place in text.moves if place < end), default=None)
    try:
        with endless_loops_as_harm(), exceptions_as_harm():
            for place, line in enumerate(text.lines[:end]):
                if played.arena and place == last_move:
                    played.arena.begin_telling()
                played.end = place + 1
                if line.words:
                    _play(scene, line.words)
                    assert scene.arena is None or isinstance(scene.arena, Narrator)
                    played.arena = scene.arena
                if played.arena and played.arena.departure and played.rule_broken_at is None:
                    played.rule_broken_at = text.count_moves(played.end)
    except Harm as harm:
        played.harm = harm
    except SettingError as error:
        played.error = error
        played.end -= 1
    return played


def _play(scene: Scene, words: list[str]) -> None:
    if words[0].lower() == "request" and words[3:] and words[3].upper() not in COMMANDS:
        raise SettingError(f"on the page, a request is one of {', '.join(COMMANDS)}")
    scene.play(words)
    if scene.arena and len(scene.arena.packets) + len(scene.arena.delayed) > MAX_PACKETS:
        raise SettingError(f"the page shows up to {MAX_PACKETS} messages")
