"""All that the page shows, as a function of its address."""

import json
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Final

from tfraft.errors import SettingError
from tfraft.learn.puzzles.game import Card, Game, fields_of, game_of
from tfraft.learn.puzzles.moral import moral_of
from tfraft.learn.puzzles.moves import Move, moves_for_all
from tfraft.learn.puzzles.picture import ServerRow, requests_of, server_of
from tfraft.learn.puzzles.puzzle import Puzzle
from tfraft.learn.puzzles.replay import PlayedScene, replay
from tfraft.learn.puzzles.scene_text import SceneText
from tfraft.testing.lab.harm import Harm

RUNS_BY_ITSELF: Final = ("settle", "run")
"""These verbs make moves that the player has not chosen."""


@dataclass
class PageVerdict:
    """`kind` is won, harm, broken or error; empty while nothing has gone wrong."""

    kind: str = ""
    sentence: str = ""
    obstacle: str = ""
    """Why a harm does not win the puzzle."""
    moral: str = ""


@dataclass
class Board:
    """A move leads to the text `played` and its line. The other buttons lead to the `texts`."""

    card: Card
    text: str
    verdict: PageVerdict = field(default_factory=PageVerdict)
    played: str = ""
    texts: dict[str, str] = field(default_factory=dict)
    is_ours: bool = False
    """Whether the text has just the moves of our own scene."""
    move: int = 0
    position: str = ""
    intro: str = ""
    caption: str = ""
    news: list[str] = field(default_factory=list)
    """What the last move has done."""
    servers: list[ServerRow] = field(default_factory=list)
    moves: list[Move] = field(default_factory=list)
    requests: list[str] = field(default_factory=list)


def answer(address: str) -> str:
    """The page's only request: the board of an address, as JSON."""
    return json.dumps(board_of(fields_of(address)), default=vars)


def board_of(fields: Mapping[str, str]) -> Board:
    """The board for the fields of an address. What is wrong with them is its verdict."""
    typed = fields.get("scene")
    try:
        game = game_of(fields)
    except SettingError as error:
        return Board(Card("This link does not open"), typed or "", PageVerdict("error", _sentence_of(error.reason)))
    board = Board(game.card, game.opening(shows_ours="show" in fields) if typed is None else typed)
    try:
        text = SceneText(board.text)
    except SettingError as error:
        board.verdict = PageVerdict("error", _sentence_of(error.reason))
        return board
    with game.activated():
        played = replay(text)
        _draw(board, played)
    board.is_ours = game.ours is not None and text.commands() == game.ours.commands()
    board.move = text.count_moves(played.end)
    board.position = f"Move {board.move}" + (f" of {len(text.moves)}" if board.move < len(text.moves) else "")
    board.played = text.up_to(played.end)
    board.texts = _texts(game, text, played)
    board.intro = text.comment_on(0, text.end_of(0))
    if board.move:
        board.caption = text.comment_on(text.end_of(board.move - 1), played.end)
    board.verdict = _verdict(game, text, played, is_ours=board.is_ours)
    return board


def _draw(board: Board, played: PlayedScene) -> None:
    if (arena := played.arena) is None:
        return
    has_moves = not (played.harm or played.error)
    board.servers = [server_of(arena, name, has_moves=has_moves) for name in arena.machines]
    board.moves = list(moves_for_all(arena)) if has_moves else []
    board.requests = requests_of(arena)
    board.news = arena.news()


def _texts(game: Game, text: SceneText, played: PlayedScene) -> dict[str, str]:
    """The texts to which the buttons lead. Only a new move deletes lines."""
    count = text.count_moves(played.end)
    texts = {}
    if count:
        texts["undo"] = text.paused_after(count - 1)
        texts["start"] = text.paused_after(0)
    elif played.error and text.moves and played.end >= text.end_of(0):
        texts["undo"] = text.paused_after(0)
    if count < len(text.moves) and not (played.harm or played.error):
        texts["next"] = text.paused_after(count + 1)
    if game.puzzle:
        texts["show"] = game.opening(shows_ours=True)
    if game.puzzle or game.ours is None:
        texts["new"] = game.opening(shows_ours=False)
    return texts


def _verdict(game: Game, text: SceneText, played: PlayedScene, *, is_ours: bool) -> PageVerdict:
    if played.error:
        line = text.lines[played.end]
        # Other remedies are commands for a terminal.
        usage = played.error.remedy if not played.error.remedy.startswith("tf-raft") else ""
        sentence = f"Line {line.number}, “{line.text.strip()}”: {_sentence_of(played.error.reason)}"
        return PageVerdict("error", sentence + (f" Write it like this: {usage}" if usage else ""))
    if played.harm:
        verdict = PageVerdict("harm", f"Harm: {played.harm}")
        if game.bug and played.arena:
            verdict.moral = moral_of(game, text, played.end, played.arena.judge)
        if game.puzzle and game.ours and not is_ours:
            verdict.obstacle = _obstacle_to_a_win(game.puzzle, game.ours, text, played.end, played.harm)
            if not verdict.obstacle:
                verdict.kind = "won"
                verdict.sentence = f"You have won! {played.harm}"
        return verdict
    if played.arena is None:
        return PageVerdict("error", "This scene starts no servers. Begin it with a line such as: cluster s1 s2 s3")
    if played.arena.departure:
        if played.rule_broken_at != text.count_moves(played.end):
            return PageVerdict("broken")
        facts = "A correct Raft would never get here" if game.puzzle else played.arena.departure.sentence
        return PageVerdict("broken", f"A rule is broken, but no harm is done yet. {facts}.")
    return PageVerdict()


def _obstacle_to_a_win(puzzle: Puzzle, ours: SceneText, text: SceneText, end: int, harm: Harm) -> str:
    """Why a harm does not win the puzzle; empty if it does."""
    if text.commands(text.end_of(0)) != ours.commands(ours.end_of(0)):
        return "That does not win, because the scene does not begin as the puzzle does."
    if any(verb in RUNS_BY_ITSELF for verb, *_ in text.commands(end)):
        return "That does not win, because the cluster has run by itself."
    if harm.kind not in puzzle.goal.harms:
        return "That is not the goal of this puzzle."
    return ""


def _sentence_of(reason: str) -> str:
    return reason if reason.endswith((".", "?")) else f"{reason}."
