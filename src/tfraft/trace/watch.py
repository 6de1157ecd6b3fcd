"""Attaches observers to a running node, to trace its steps. When the last one leaves, the node runs exactly as before.

This is unrelated to watches on keys, and to the WATCH command of Redis.
"""

import time
from collections.abc import Callable
from typing import Protocol

from tfraft.core.raft import Raft
from tfraft.trace.rate_limit import LIVE_STEPS_PER_S, StepRateLimit
from tfraft.trace.step import OnStep, Step
from tfraft.trace.traced_raft import TracedRaft


class HasRaft(Protocol):
    """A node that reaches its `Raft` only through the attribute `raft`, so that `watch` can swap in a tracing
    wrapper."""

    raft: Raft


def watch(
    node: HasRaft, on_step: OnStep, clock_speed: Callable[[], float] = lambda: 1.0, steps_per_s: int = LIVE_STEPS_PER_S
) -> Callable[[], None]:
    """Pass all steps of `node` to `on_step`, starting with its complete state. Returns a function that stops this.

    The time of a step is in seconds since 1970. `clock_speed` returns the speed of the node's clock: 1 is real time,
    and less is slow motion, as in a cluster in memory that is slowed down for display. Existing observers also receive
    the complete state again. The first observer sets the limit on routine steps, `steps_per_s`."""
    if not isinstance(node.raft, WatchedRaft):
        node.raft = WatchedRaft(node.raft, clock_speed, steps_per_s)
    watched = node.raft
    watched.observers.append(on_step)
    # "Look" is the action of a step that only shows the state.
    watched.report_state("Look")

    def stop() -> None:
        if on_step in watched.observers:
            watched.observers.remove(on_step)
            if not watched.observers:
                node.raft = watched.untraced

    return stop


class WatchedRaft(TracedRaft):
    """Wraps the `Raft` `untraced`, and reports its steps to several observers, with a rate limit that suits a busy
    node."""

    def __init__(self, untraced: Raft, clock_speed: Callable[[], float], steps_per_s: int = LIVE_STEPS_PER_S) -> None:
        super().__init__(untraced, time.time, self._report_to_all, StepRateLimit(steps_per_s), clock_speed)
        self.untraced = untraced
        self.observers: list[OnStep] = []

    def _report_to_all(self, step: Step) -> None:
        for on_step in list(self.observers):
            on_step(step)
