"""Simulates a slow disk on top of any StateManager."""

import asyncio
from collections.abc import Callable
from functools import partial

from tfraft.adapters.state.state_manager_wrapper import StateManagerWrapper
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save
from tfraft.errors import TfRaftError
from tfraft.ports import OnSaved, ScheduledCall, Scheduler, StateManager
from tfraft.trace.step import Network


class SlowDisk(StateManagerWrapper):
    """Delays the acknowledgement of each save by a configurable time, at first 0.

    The save is already on the disk of `state` by then, so a crash leaves nothing that a slow disk could not have. Uses
    the time of `loop`, or of the running loop."""

    def __init__(self, state: StateManager, loop: Scheduler | None = None) -> None:
        super().__init__(state)
        self._own_loop = loop
        self._delay_s = 0.0
        self._timer: ScheduledCall | None = None
        self._saved_at = 0.0
        self._acknowledge: Callable[[], None] = lambda: None

    def set_faults(self, network: Network, server_id: ServerId) -> None:
        """Replace the faults of this disk by those that `network` has for the server."""
        self.slow_down(network.amount("slow-disk", server_id))

    def slow_down(self, delay_s: float) -> None:
        """Delay each save by `delay_s` from now on, including the one in progress."""
        self._delay_s = delay_s
        if self._timer is not None:
            self._timer.cancel()
            self._start_timer()

    def save(self, save: Save, on_saved: OnSaved) -> None:
        """Save at once, but call `on_saved` only after the delay."""

        def on_done(error: TfRaftError | None) -> None:
            if self._delay_s:
                self._saved_at = self._loop.time()
                self._acknowledge = partial(on_saved, error)
                self._start_timer()
            else:
                on_saved(error)

        self._state.save(save, on_done)

    @property
    def _loop(self) -> Scheduler:
        return self._own_loop or asyncio.get_running_loop()

    def _start_timer(self) -> None:
        self._timer = self._loop.call_at(self._saved_at + self._delay_s, self._on_delay_over)

    def _on_delay_over(self) -> None:
        self._timer = None
        self._acknowledge()
