"""Shows the progress of a load on standard error, if that is a terminal."""

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Protocol

from tfraft.terminal.style import wants_colour

if TYPE_CHECKING:
    import rich.progress


class ProgressDisplay(Protocol):
    """Shows the progress of one phase after the other."""

    def begin(self, what: str, total: float) -> None:
        """Start a new phase and reset the display."""

    def show(self, done: float, remark: str = "") -> None:
        """Update the completed part of the total."""


class NoProgress:
    """Shows nothing."""

    def begin(self, what: str, total: float) -> None:
        """See `ProgressDisplay`."""

    def show(self, done: float, remark: str = "") -> None:
        """See `ProgressDisplay`."""


class ProgressBar:
    """A progress bar. It is redrawn only on updates, because a drawing thread would slow down the load."""

    def __init__(self, bars: "rich.progress.Progress") -> None:
        self._bars = bars
        self._task = bars.add_task("", total=None, remark="")

    def begin(self, what: str, total: float) -> None:
        """See `ProgressDisplay`."""
        self._bars.update(self._task, description=what, total=total, completed=0, remark="", refresh=True)

    def show(self, done: float, remark: str = "") -> None:
        """See `ProgressDisplay`."""
        self._bars.update(self._task, completed=done, remark=remark, refresh=True)


@contextmanager
def progress_on_stderr() -> Iterator[ProgressDisplay]:
    """Show progress on standard error during the block; afterwards the bar is removed."""
    if sys.stderr is None or not sys.stderr.isatty():
        yield NoProgress()
        return
    import rich.progress
    from rich.console import Console

    colour = wants_colour(sys.stderr, os.environ)
    console = Console(file=sys.stderr, no_color=not colour, highlight=False)
    columns = ("{task.description}", rich.progress.BarColumn(), "{task.percentage:>3.0f} %", "{task.fields[remark]}")
    with rich.progress.Progress(*columns, console=console, auto_refresh=False, transient=True) as bars:
        yield ProgressBar(bars)
