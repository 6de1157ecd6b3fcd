"""Base class for state managers that observe or modify the calls to another one."""

from collections.abc import Iterable

from tfraft.core.base import Base
from tfraft.core.effects import Save, Saved
from tfraft.node.reporting.counters import HasMetrics
from tfraft.node.reporting.status import Sample
from tfraft.node.short_log import rewrites_log
from tfraft.ports import OnSaved, Repairable, StateManager


class StateManagerWrapper(StateManager):
    """Forwards all calls to `state`; subclasses override some. It is `Repairable` if `state` is."""

    def __init__(self, state: StateManager) -> None:
        self._state = state
        self.rewrites_log = rewrites_log(state)
        if isinstance(state, Repairable):
            self.is_alone = state.is_alone
            self.set_aside = state.set_aside

    def load(self) -> Saved | None:
        return self._state.load()

    def save(self, save: Save, on_saved: OnSaved) -> None:
        self._state.save(save, on_saved)

    def wait(self) -> None:
        self._state.wait()

    def trim(self, base: Base, on_trimmed: OnSaved) -> None:
        self._state.trim(base, on_trimmed)

    def repaired(self) -> None:
        self._state.repaired()

    def samples(self) -> Iterable[Sample]:
        """The metrics of the wrapped manager."""
        return self._state.samples() if isinstance(self._state, HasMetrics) else ()

    def close(self) -> None:
        self._state.close()
