"""Shows the progress of a long command on standard error."""

import os
import sys
import time
from typing import TYPE_CHECKING, Final, Self

from tfraft.support.terminal.streams import print_to_stderr
from tfraft.support.terminal.style import wants_colour

if TYPE_CHECKING:
    from rich.progress import Progress

_TERMINAL_PAUSE_S: Final = 0.1
_LOG_PAUSE_S: Final = 5.0


class ProgressDisplay:
    """A bar on a terminal, which is removed at the end of the block.

    Without a terminal, it prints its text every five seconds if it `is_logged`, and otherwise nothing."""

    def __init__(self, *, is_logged: bool = False) -> None:
        self.has_terminal = sys.stderr is not None and sys.stderr.isatty() and os.environ.get("TERM") != "dumb"
        self._is_logged = is_logged
        self._bar: "Progress | None" = None
        self._next_at = 0.0

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *error: object) -> None:
        self.clear()

    def show(self, text: str, done: float = 0, total: float | None = None, *, at_once: bool = False) -> None:
        """Show the text, and how much is done if the `total` is known. Does nothing just after another call."""
        now = time.monotonic()
        if now < self._next_at and not at_once:
            return
        self._next_at = now + (_TERMINAL_PAUSE_S if self.has_terminal else _LOG_PAUSE_S)
        if self.has_terminal:
            self._draw(text, done, total)
        elif self._is_logged:
            print_to_stderr(text)

    def clear(self) -> None:
        """Remove the bar. Call this before anything else is printed."""
        if self._bar is not None:
            self._bar.stop()
            self._bar = None

    def _draw(self, text: str, done: float, total: float | None) -> None:
        if self._bar is not None and self._bar.tasks[0].total != total:
            self.clear()
        if self._bar is None:
            self._bar = _new_bar(total)
            self._bar.start()
            self._bar.console.show_cursor()  # If a signal ended the process, the cursor would stay hidden.
        self._bar.update(self._bar.task_ids[0], description=text, completed=done, refresh=True)


def _new_bar(total: float | None) -> "Progress":
    """It is drawn only on updates, because a thread for that would slow down a benchmark."""
    # Imported only here, as it takes long to load.
    from rich.console import Console
    from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn

    console = Console(file=sys.stderr, no_color=not wants_colour(sys.stderr, os.environ), highlight=False)
    columns = [] if total is None else [BarColumn(), TimeRemainingColumn()]
    text = TextColumn("{task.description}", markup=False)
    bar = Progress(text, *columns, console=console, auto_refresh=False, transient=True, redirect_stdout=False)
    bar.add_task("", total=total)
    return bar
