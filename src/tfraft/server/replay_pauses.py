"""Lets a server answer operators while it replays its log.

A node applies its log in turns (see `node/node.py`), one per iteration of the event loop. A request for the node's
status needs a dozen iterations, so with slow turns it would take many seconds. A short pause after each slow turn lets
such a request finish at once.
"""

import asyncio
from collections.abc import Callable
from time import perf_counter
from typing import Final

from tfraft.node.node import RaftNode

SLOW_TURN_S: Final = 0.02
PAUSE_SHARE: Final = 0.1
"""The length of a pause, as a fraction of the duration of the turn before it."""


class ReplayPauses:
    """Schedules the turns of `node` from `start` until the node is up to date for the first time."""

    def __init__(self, node: RaftNode) -> None:
        self._node = node
        self._loop = asyncio.get_running_loop()
        self._last_turn_s = 0.0

    def start(self) -> None:
        """Take over the scheduling."""
        self._node.call_turn = self._schedule

    def _schedule(self, turn: Callable[[], None]) -> None:
        if self._node.lag.was_up_to_date:
            self._node.call_turn = self._loop.call_soon
            self._loop.call_soon(turn)
        else:
            # The caller may be a turn, whose duration is not known yet.
            self._loop.call_soon(self._run_after_pause, turn)

    def _run_after_pause(self, turn: Callable[[], None]) -> None:
        if self._last_turn_s < SLOW_TURN_S:
            self._run(turn)
        else:
            self._loop.call_later(PAUSE_SHARE * self._last_turn_s, self._run, turn)

    def _run(self, turn: Callable[[], None]) -> None:
        began = perf_counter()
        turn()
        self._last_turn_s = perf_counter() - began
