"""Formats the results of a load as text: a table, and a histogram with a roughly logarithmic scale."""

from collections.abc import Sequence
from typing import Final

from tfraft.support.terminal.escapes import escaped
from tfraft.support.terminal.style import Style
from tfraft.tools.bench.histogram import LatencyHistogram
from tfraft.tools.bench.plan import LoadPlan
from tfraft.tools.bench.run import LoadResult
from tfraft.tools.bench.statistics import PERCENTILES, HistogramStep, steps_of

_BAR_WIDTH: Final = 40
_EIGHTHS: Final = " ▏▎▍▌▋▊▉"
"""Characters that fill 0 to 7 eighths of their width."""
HEADS: Final = ("", "requests", "per s", *PERCENTILES, "max")
_UNITS: Final = ((1_000_000, "s"), (1000, "ms"), (1, "µs"))


def lines_of(result: LoadResult, style: Style) -> list[str]:
    """The complete answer, line by line."""
    reads = result.counts.reads()
    writes = result.counts.writes()
    lines = [style("dim", headline(result.plan)), ""]
    lines += _table(result, reads, writes, style)
    lines += [style("yellow", line) for line in remarks(result)]
    if steps := steps_of(reads, writes):
        lines += ["", *_histogram(steps, style)]
    return lines


def headline(plan: LoadPlan) -> str:
    """The settings of the load in one line."""
    clients = "1 client" if plan.clients == 1 else f"{plan.clients:,} clients"
    pacing = f"{plan.pipeline:,} in flight each" if plan.rate is None else f"{plan.rate:,.0f} requests/s requested"
    mix = {0.0: "writes", 1.0: "reads"}.get(plan.reads, f"{plan.reads:.0%} reads")
    mode = f", read {plan.read_mode}" if plan.read_mode else ""
    keys = f"{plan.keys:,} keys of {plan.key_bytes} B, values of {plan.value_size:,} B"
    return f"{', '.join(plan.addresses)}: {clients}, {pacing}, {mix}{mode}, {keys}"


def remarks(result: LoadResult) -> list[str]:
    """Remarks that are needed to interpret the results."""
    found = []
    if result.interrupted:
        found.append("interrupted: figures so far")
    if result.lost_connections:
        found.append(f"connections lost and reopened: {result.lost_connections:,}")
    if result.counts.missing:
        found.append(f"{result.counts.missing:,} reads found no value (--fill writes every key first)")
    if result.not_sent:
        found.append(f"{result.not_sent:,} requests could not be sent in time: use more --clients, or a lower --rate")
    if result.keys_left:
        found.append(f"{result.keys_left:,} keys starting with bench: were not removed")
    return found


def duration(us: float) -> str:
    """A measured time with about three digits, in a suitable unit."""
    size, unit = _unit_of(us)
    number = us / size
    whole_digits = len(str(int(number)))
    decimals = 0 if size == 1 else max(3 - whole_digits, 0)
    return f"{number:,.{decimals}f} {unit}"


def format_round_time(us: float) -> str:
    """A round time, such as a bound of a histogram step, as text in a suitable unit."""
    size, unit = _unit_of(us)
    return f"{us / size:g} {unit}"


def _unit_of(us: float) -> tuple[int, str]:
    return next((size, unit) for size, unit in _UNITS if us >= size or size == 1)


def _table(result: LoadResult, reads: LatencyHistogram, writes: LatencyHistogram, style: Style) -> list[str]:
    counts = result.counts
    elapsed_s = result.elapsed_s
    lines = _aligned([HEADS, *rows_of(result, reads, writes)])
    errors = [style("red", f"  {escaped(word)}  {count:,}") for word, count in counts.errors.most_common()]
    summary = f"{counts.successes:,} answered in {elapsed_s:.2f} s: {counts.successes / elapsed_s:,.0f}/s"
    failed = style("red", f"{counts.errors.total():,} failed") if errors else style("green", "none failed")
    return [style("dim", lines[0]), *lines[1:], "", f"{style('bold', summary)}, {failed}", *errors]


def rows_of(result: LoadResult, reads: LatencyHistogram, writes: LatencyHistogram) -> list[tuple[str, ...]]:
    """The cells for `HEADS`: one row for reads and one for writes, without rows that are empty."""
    rows = []
    for name, times in (("reads", reads), ("writes", writes)):
        found = [times.percentile(thousandths) for thousandths in PERCENTILES.values()]
        shown = [duration(us) for us in (*found, times.longest_us) if us is not None]
        if times.count:
            rows.append((name, f"{times.count:,}", f"{times.count / result.elapsed_s:,.0f}", *shown))
    return rows


def _aligned(rows: list[tuple[str, ...]]) -> list[str]:
    """Rows as lines: the first column left-aligned, all others right-aligned."""
    widths = [max(len(cell) for cell in column) for column in zip(*rows, strict=True)]
    lines = []
    for row in rows:
        cells = [row[0].ljust(widths[0])]
        cells += [cell.rjust(width) for cell, width in zip(row[1:], widths[1:], strict=True)]
        lines.append("  ".join(cells))
    return lines


def _histogram(steps: Sequence[HistogramStep], style: Style) -> list[str]:
    total = sum(step.reads + step.writes for step in steps)
    most = max(step.reads + step.writes for step in steps)
    names = [f"{format_round_time(step.from_us)} – {format_round_time(step.to_us)}" for step in steps]
    width = max(map(len, names))
    lines = []
    for name, step in zip(names, steps, strict=True):
        count = step.reads + step.writes
        lines.append(f"{name.rjust(width)}  {style('cyan', bar(count / most))}  {count:,} ({count / total:.2%})")
    return lines


def bar(fraction: float) -> str:
    """A bar of this fraction of the full width, exact to an eighth of a character. Above 0, it is always visible."""
    eighths = round(fraction * _BAR_WIDTH * 8)
    if fraction and eighths == 0:
        eighths = 1
    whole, rest = divmod(eighths, 8)
    text = "█" * whole
    if rest:
        text += _EIGHTHS[rest]
    return text.ljust(_BAR_WIDTH)
