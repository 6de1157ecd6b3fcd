"""Distributes the steps of a node or a cluster to its observers."""

from collections.abc import Callable

from tfraft.trace.step import OnStep, Step


class StepObservers:
    """Passes each step to all observers.

    `watch` turns the source of the steps on and off. It is called with the callback for steps whenever an observer is
    added, and with None when the last observer has left."""

    def __init__(self, watch: Callable[[OnStep | None], None]) -> None:
        self._watch = watch
        self._observers: list[OnStep] = []

    @property
    def on_step(self) -> OnStep | None:
        """The callback for steps; None if there are no observers."""
        return self._publish if self._observers else None

    def add(self, on_step: OnStep) -> Callable[[], None]:
        """Pass all further steps to `on_step`. Returns a function that removes it."""
        self._observers.append(on_step)
        # Called for every observer, because a new one must receive the complete state.
        self._watch(self._publish)

        def remove() -> None:
            if on_step in self._observers:
                self._observers.remove(on_step)
                if not self._observers:
                    self._watch(None)

        return remove

    def _publish(self, step: Step) -> None:
        for on_step in list(self._observers):
            on_step(step)
