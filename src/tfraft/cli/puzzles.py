"""`tf-raft scene --page` and `--judge`: the two ways between a terminal and the page of the puzzles."""

import asyncio
from collections.abc import Callable
from contextlib import closing
from functools import partial

import click

from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.signals import Signals, run_until_signal
from tfraft.errors import SettingError
from tfraft.learn.lessons.worker_pool import WorkerPool
from tfraft.learn.puzzles.board import board_of
from tfraft.learn.puzzles.game import address_of, fields_of, game_of
from tfraft.learn.puzzles.scene_text import PAUSE, SceneText
from tfraft.support.system import loops
from tfraft.testing.scenes.player import Player
from tfraft.tools.dashboard.page_server import PageServer


def serve_page(bug: str, text: str | None) -> ExitCode:
    """Serve the page until Ctrl-C. Its address has the bug and the text, which is paused before its first move."""
    from tfraft.learn.lessons.app import lessons_app  # It takes long to load.

    address = address_of(bug=bug, scene="" if text is None else SceneText(text).paused_after(0))

    async def work(signals: Signals) -> ExitCode:
        workers = WorkerPool()
        async with PageServer(partial(lessons_app, workers, (), has_lessons=False)) as server:
            click.echo(f"Open this address. Reload it after an edit of the core; Ctrl-C stops.\n{server.url}/{address}")
            with closing(workers):  # Otherwise the server would wait for their responses.
                await asyncio.get_running_loop().create_future()
        return ExitCode.OK

    return loops.run(run_until_signal(work))


def judge(link: str, say: Callable[[str], None]) -> ExitCode:
    """Play all moves of a link, and end with whether they win its puzzle."""
    fields = fields_of(link)
    game = game_of(fields)
    if game.puzzle is None or "scene" not in fields:
        raise SettingError("this is no link to a game of a puzzle", remedy='press "Copy link", and put it in quotes')
    board = board_of({**fields, "scene": fields["scene"].replace(PAUSE, "")})  # The student may have pressed Undo.
    if board.verdict.kind == "error":
        raise SettingError(board.verdict.sentence)
    Player(say, bug=game.activated).play(board.played.splitlines())
    if board.verdict.kind == "won":
        say(f"# Won in {board.move} moves: {game.bug}")
        return ExitCode.OK
    reason = 'These are the moves of "Show me".' if board.is_ours else board.verdict.obstacle or "No harm is done."
    say(f"# Not won: {game.bug}. {reason}")
    return ExitCode.UNHEALTHY
