"""Plays a scene with a bug. For a learner, a bug of the core has this one staging, in a terminal and in a browser."""

from collections.abc import Callable
from textwrap import wrap
from typing import TYPE_CHECKING, Final

from tfraft.learn.museum.titles import title_of
from tfraft.testing.scenes.player import Player, Verdict

if TYPE_CHECKING:  # It loads the simulator, which a scene without a bug does not need.
    from tfraft.learn.museum.exhibit import Exhibit

WIDTH: Final = 76


def card_of(exhibit: Exhibit) -> list[str]:
    """The description of a bug and its edit, as the first lines of a scene. Raises SettingError like `diff_of`."""
    lines = [f"The bug: {title_of(exhibit.name)}.", *wrap(exhibit.lesson, WIDTH), "", *exhibit.diff()]
    return [f"# {line}".rstrip() for line in lines] + [""]


def play_own_scene(exhibit: Exhibit, say: Callable[[str], None], *, is_traced: bool = False) -> tuple[Player, Verdict]:
    """Pass `say` the card of a bug, and then its scene with all effects."""
    assert exhibit.scene is not None, "the caller has checked that"
    for line in card_of(exhibit):
        say(line)
    player = Player(say, is_traced=is_traced, bug=exhibit.activated)
    return player, player.play(exhibit.scene.read_text(encoding="utf-8").splitlines())


def opening_of(exhibit: Exhibit) -> list[str]:
    """The first captions of each trace with this bug: its description, and its edit."""
    return [f"The bug: {title_of(exhibit.name)}. {exhibit.lesson}", "\n".join(exhibit.diff())]


def trace_with_card(exhibit: Exhibit, player: Player) -> bytes:
    """The trace of what `player` has played with this bug."""
    return player.trace(exhibit.name, opening_of(exhibit))
