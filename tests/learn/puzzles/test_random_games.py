"""Games of random clicks."""

from random import Random

import pytest

from tests.learn.puzzles.solutions import offered
from tfraft.learn.puzzles.board import board_of
from tfraft.learn.puzzles.game import game_of
from tfraft.learn.puzzles.puzzle import PUZZLES
from tfraft.testing.scenes.player import Player

MOVES = 40
LIKELY = ("deliver", "timeout", "propose", "query", "restart", "heal")
"""With equal chances for all buttons, few games would get as far as a leader."""


def boards_of_a_game(seed, **game):
    chance = Random(seed)
    board = board_of(game)
    for _ in range(MOVES):
        lines = offered(board)
        if not lines:
            return
        likely = [line for line in lines if line.startswith(LIKELY)]
        line = chance.choice(likely if likely and chance.random() < 0.6 else lines)
        board = board_of({**game, "scene": f"{board.played}{line}\n"})
        yield board


def seeds(quick, slow):
    return [*range(quick), *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(quick, slow))]


@pytest.mark.parametrize("seed", seeds(2, 100))
def test_each_offered_move_is_possible_and_never_blames_the_correct_core(seed):
    for board in boards_of_a_game(seed, example="free_play"):
        assert board.verdict.kind == "", board.text
        assert not any("nothing happens" in sentence for sentence in board.news), board.text


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(8))
@pytest.mark.parametrize("bug", PUZZLES)
def test_game_is_won_just_if_the_terminal_finds_the_harm_of_its_goal(bug, seed):
    *_, board = boards_of_a_game(seed, bug=bug)
    verdict = Player(lambda line: None, bug=game_of({"bug": bug}).activated).play(board.text.splitlines())
    assert board.verdict.kind != "error"
    assert (board.verdict.kind == "won") == (verdict.kind in PUZZLES[bug].goal.harms)
    assert board.verdict.moral.startswith("With the rule, s") == (verdict.kind is not None)
