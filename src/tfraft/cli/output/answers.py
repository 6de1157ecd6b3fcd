"""The interface through which the prompt prints its answers.

It is implemented for terminals (`terminal.py`), for pipes (`plain.py`), and for `--json` (`json_lines.py`).
"""

from collections.abc import Sequence
from dataclasses import replace
from enum import StrEnum
from typing import TYPE_CHECKING, Protocol

from tfraft.errors import OutcomeUnknown, Refused, Unavailable
from tfraft.support.record import record

if TYPE_CHECKING:
    from tfraft.store.replies import Reply


class FailureOutcome(StrEnum):
    """The effect of a failed request: `refused` and `error` changed nothing, `unknown` may still take effect."""

    ERROR = "error"
    REFUSED = "refused"
    UNKNOWN = "unknown"


@record
class Failure:
    """Why a line has no answer, as one sentence."""

    outcome: FailureOutcome
    text: str
    choices: tuple[str, ...] = ()
    """The lines that the user can type instead, if the line was ambiguous."""

    @classmethod
    def of(cls, error: Exception) -> Failure:
        """The failure for this error; its class determines the outcome."""
        match error:
            case OutcomeUnknown():
                return cls(FailureOutcome.UNKNOWN, f"UNKNOWN outcome: {error}")
            case Refused() | Unavailable():
                return cls(FailureOutcome.REFUSED, str(error))
            case _:
                return cls(FailureOutcome.ERROR, str(error))


Cell = str | int | bool | None


@record
class TableRow:
    """One line of a table. `style` is "leader", "faint" or empty. A stopped node or an uncommitted entry is faint."""

    cells: tuple[Cell, ...]
    style: str = ""


@record
class Table:
    """Rows under column names; None is a missing value. `long` is the column that is wrapped in a narrow terminal."""

    columns: tuple[str, ...]
    rows: list[TableRow]
    long: str
    details: tuple[str, ...] = ()
    """The columns that a terminal shows in a second table, because they would not fit beside the others."""

    def only(self, columns: Sequence[str]) -> Table:
        """The table with only these columns."""
        positions = [self.columns.index(column) for column in columns]
        rows = [replace(row, cells=tuple(row.cells[position] for position in positions)) for row in self.rows]
        return Table(tuple(columns), rows, self.long)


class Output(Protocol):
    """Receives the answer to one line in parts, and shows it. Each answer finishes with `end`."""

    def reply(self, reply: "Reply", took_s: float) -> None:
        """The reply of the store, and the time that it took."""

    def say(self, sentence: str) -> None:
        """A sentence on what a verb has done."""

    def table(self, table: Table) -> None:
        """The table that a verb shows."""

    def progress(self, line: str) -> None:
        """Progress while a verb runs. Not part of the answer, so only a terminal shows it."""

    def hint(self, sentence: str) -> None:
        """Advice on the previous answer. Not part of it, so only a terminal shows it."""

    def fail(self, failure: Failure) -> None:
        """The line has failed; only `end` follows."""

    def end(self) -> None:
        """The answer is complete."""
