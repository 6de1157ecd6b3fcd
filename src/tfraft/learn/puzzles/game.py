"""What an address asks for: `bug` or `example`, the text of a `scene`, and `show` for our own text.

An *example* is free play, or a scene that comes with tf-raft.
"""

import re
from collections.abc import Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, field
from difflib import get_close_matches
from functools import cache
from pathlib import Path
from typing import Final
from urllib.parse import parse_qsl, urlencode

from tfraft.errors import SettingError
from tfraft.learn.museum.titles import title_of
from tfraft.learn.puzzles.puzzle import PUZZLES, Puzzle
from tfraft.learn.puzzles.scene_text import SceneText
from tfraft.learn.scenes import bugs_with_scene, scene_of_bug, shipped_scenes

FREE_PLAY: Final = "free_play"
FREE_PLAY_TEXT: Final = "# s4 is not a member until a leader adds it.\nconfig elections basic\ncluster s1 s2 s3 + s4\n"
NO_BUG: Final = "No rule is taken out here."
MAX_NAME: Final = 100


@dataclass
class Card:
    """What the page says above the servers. `following` is the address of the next puzzle."""

    title: str
    about: str = ""
    rule: str = ""
    goal: str = ""
    hint: str = ""
    diff: list[str] = field(default_factory=list)
    following: str = ""


@dataclass(frozen=True)
class Game:
    """A bug or an example, with the scene that we have for it."""

    card: Card
    ours: SceneText | None = None
    bug: str = ""

    @property
    def puzzle(self) -> Puzzle | None:
        """The puzzle, if this game is one."""
        return PUZZLES.get(self.bug)

    def activated(self) -> AbstractContextManager[None]:
        """Activate the bug, if there is one, within a `with` block."""
        if not self.bug:
            return nullcontext()
        from tfraft.learn.museum.registry import EXHIBITS  # It takes long to load.

        return EXHIBITS[self.bug].activated()

    def opening(self, *, shows_ours: bool) -> str:
        """The text of an address without one: the beginning of a puzzle, or else our scene, paused there."""
        if self.ours is None:
            return FREE_PLAY_TEXT
        if self.puzzle and not shows_ours:
            return self.ours.up_to(self.ours.end_of(0))
        return self.ours.paused_after(0)


def fields_of(link: str) -> dict[str, str]:
    """The fields of a link, or of the part from its `#` on."""
    return dict(parse_qsl(link.partition("#")[2].strip(), keep_blank_values=True))


def address_of(**fields: str) -> str:
    """The inverse of `fields_of`, without the fields that are empty."""
    return "#" + urlencode({name: value for name, value in fields.items() if value})


def game_of(fields: Mapping[str, str]) -> Game:
    """Raises SettingError if there is no such bug or example, or if the source that the bug edits has been changed."""
    if bug := fields.get("bug", "")[:MAX_NAME]:
        return _game_of_bug(bug.lower().replace("_", "-"))
    if example := fields.get("example", "")[:MAX_NAME]:
        return _game_of_example(re.sub(r"[-. ]", "_", example.lower()))
    return Game(Card("A scene", NO_BUG))


def title_of_example(name: str) -> str:
    """`Figure 3.7` for figure_3_7."""
    return re.sub(r"(\d)_(\d)", r"\1.\2", name).replace("_", " ").capitalize()


@cache
def _game_of_bug(name: str) -> Game:
    from tfraft.learn.museum.registry import EXHIBITS  # It takes long to load.

    path = scene_of_bug(name) if name in EXHIBITS else None
    if path is None:
        raise SettingError(f"This page has no bug {name!r}.{_suggestion(name, bugs_with_scene())}")
    exhibit = EXHIBITS[name]
    card = Card(title_of(name), diff=exhibit.diff())
    if puzzle := PUZZLES.get(name):
        later = list(PUZZLES)[list(PUZZLES).index(name) + 1 :]
        card.rule = puzzle.rule
        card.goal = puzzle.goal.text
        card.hint = puzzle.hint
        card.following = address_of(bug=later[0]) if later else ""
    else:
        card.about = f"{exhibit.lesson} {exhibit.ending}".replace("`", "")
    return Game(card, _text_of(path), name)


@cache
def _game_of_example(name: str) -> Game:
    if name == FREE_PLAY:
        return Game(Card(title_of_example(name), f"{NO_BUG} Try to do harm anyway."))
    scenes = shipped_scenes()
    if name not in scenes:
        raise SettingError(f"This page has no scene {name!r}.{_suggestion(name, list(scenes))}")
    return Game(Card(title_of_example(name), NO_BUG), _text_of(scenes[name]))


def _text_of(path: Path) -> SceneText:
    return SceneText(path.read_text(encoding="utf-8"))


def _suggestion(name: str, names: list[str]) -> str:
    return "".join(f" Did you mean {similar}?" for similar in get_close_matches(name, names, n=1))
