"""Reads costs.txt. `python -m tests.whole.costs.table` measures all its rows again, and rewrites it."""

import logging
from collections import Counter
from pathlib import Path
from typing import NamedTuple

from tests.whole.costs.uses import Use, costs_of

FILE = Path(__file__).with_name("costs.txt")
COSTS = ("entries", "saves", "messages", "time_ms")
LINES = FILE.read_text(encoding="utf-8").splitlines()


class Row(NamedTuple):
    use: Use
    costs: list
    outcomes: Counter


def row_of(line):
    cells = [int(cell) if cell.isdigit() else cell for cell in map(str.strip, line.split("|"))]
    use = Use(*cells[: len(Use._fields)])
    *costs, outcomes = cells[len(use) :]
    pairs = [outcome.split() for outcome in outcomes.split(",") if outcome]
    return Row(use, costs, Counter({kind: int(count) for count, kind in pairs}))


def recorded_rows():
    _header, *lines = (line for line in LINES if not line.startswith("#"))
    return list(map(row_of, lines))


def rewrite():
    table = [[*Use._fields, *COSTS, "outcomes"]]
    for row in recorded_rows():
        costs, outcomes = costs_of(row.use)
        table.append([*row.use, *costs, ", ".join(f"{count} {kind}" for kind, count in sorted(outcomes.items()))])
    widths = [max(len(str(cell)) for cell in column) for column in zip(*table, strict=True)]
    lines = [line for line in LINES if line.startswith("#")]
    for cells in table:
        padded = [f"{cell:{width}}" for cell, width in zip(cells, widths, strict=True)]
        lines.append(" | ".join(padded).rstrip())
    FILE.write_text("\n".join(lines) + "\n", encoding="utf-8")


if __name__ == "__main__":
    logging.disable(logging.WARNING)  # Nodes report that the wall clock is behind the virtual time.
    rewrite()
