"""Formats answers for a terminal: typed as in redis-cli, coloured, and without control characters."""

import os
import shutil
import sys
from collections.abc import Callable
from textwrap import wrap
from typing import TYPE_CHECKING

from tfraft.cli.output.answers import Cell, Failure, Table
from tfraft.support.terminal.escapes import escaped
from tfraft.support.terminal.style import Style

if TYPE_CHECKING:
    from tfraft.store.replies import Reply


# The column of remarks on an answer, so that they are aligned.
_REMARK_COLUMN = 48


class TerminalOutput:
    """The `Output` of the interactive prompt. `write` takes text including line ends."""

    def __init__(self, write: Callable[[str], None], style: Style) -> None:
        self._write = write
        self._style = style

    def reply(self, reply: "Reply", took_s: float) -> None:
        from tfraft.clusters.reply_text import typed  # Only here: STATUS does not need the store.

        text = typed(reply)
        if len(text) < _REMARK_COLUMN and "\n" not in text:
            text = text.ljust(_REMARK_COLUMN) + self._style("dim", f"{took_s * 1000:.1f} ms")
        self._line(text)

    def say(self, sentence: str) -> None:
        self._line(_wrap(escaped(sentence)))

    def table(self, table: Table) -> None:
        main_columns = [column for column in table.columns if column not in table.details]
        self._write(_draw_table(table.only(main_columns), self._style.enabled))
        if table.details:
            self._write("\n" + _draw_table(table.only([table.columns[0], *table.details]), self._style.enabled))

    def progress(self, line: str) -> None:
        self._line(self._style("cyan", _wrap(escaped(line))))

    def hint(self, sentence: str) -> None:
        self._line(self._style("dim", _wrap(escaped(sentence))))

    def fail(self, failure: Failure) -> None:
        self._line(self._style("red", "(error)") + " " + escaped(failure.text))
        for choice in failure.choices:
            self._line(f"  {choice}")

    def end(self) -> None:
        pass

    def _line(self, text: str) -> None:
        self._write(text + "\n")


def _wrap(sentence: str) -> str:
    """The sentence wrapped at blanks; the terminal itself would break it within words."""
    try:
        width = os.get_terminal_size(sys.stdout.fileno()).columns
    except OSError, ValueError:
        return sentence  # Standard output is not a terminal.
    if not 0 < width < len(sentence):
        return sentence
    return "\n".join(wrap(sentence, width, break_long_words=False, break_on_hyphens=False))


_ROW_STYLES = {"leader": "bold green", "faint": "dim", "": ""}


def _draw_table(table: Table, colour: bool) -> str:
    """The table as text, no wider than the terminal."""
    from io import StringIO

    from rich.console import Console
    from rich.table import Table as RichTable
    from rich.text import Text

    rich_table = RichTable(box=None, show_edge=False, pad_edge=True, header_style="dim")
    for position, column in enumerate(table.columns):
        numbers = any(isinstance(row.cells[position], int) for row in table.rows)
        rich_table.add_column(column, justify="right" if numbers else "left", no_wrap=column != table.long)
    for row in table.rows:
        cells = [Text(escaped(cell_text(cell))) for cell in row.cells]
        if row.style == "leader":
            cells[0] += " ★"  # The star marks the leader without colours, too.
        rich_table.add_row(*cells, style=_ROW_STYLES[row.style])
    file = StringIO()
    width = max(shutil.get_terminal_size().columns, 60)
    Console(file=file, force_terminal=colour, no_color=not colour, width=width, highlight=False).print(rich_table)
    return "".join(line.rstrip() + "\n" for line in file.getvalue().splitlines())


def cell_text(cell: Cell) -> str:
    """A cell as text; a dash for a missing value."""
    match cell:
        case None:
            return "–"
        case bool():
            return "yes" if cell else "no"
        case _:
            return str(cell)
