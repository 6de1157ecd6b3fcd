"""Draws a violation of linearizability as HTML: a row for each client, and the order that explains the answers.

Only the order of events matters, so every request, linearization point and answer has its own column. The distance of
the columns depends on the width of the texts between them, not on time.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from html import escape
from math import inf
from typing import Final

from tfraft.support.html.html_document import html
from tfraft.support.record import record
from tfraft.support.terminal.escapes import escaped
from tfraft.testing.judge.command_steps import is_read
from tfraft.testing.judge.explanation import Explanation, linearize
from tfraft.testing.judge.history import Operation
from tfraft.testing.judge.linearization import Linearization
from tfraft.testing.judge.operation_text import command_text, reply_text

# Sizes in pixels.
_ROW_HEIGHT: Final = 36
_BAR_HEIGHT: Final = 22
_MIN_COLUMN_WIDTH: Final = 16
_CHARACTER_WIDTH: Final = 7.3
_TICK_DISTANCE: Final = 90
# The right-to-left direction makes the browser scroll to the end at first, where the impossible answer is.
_STYLE: Final = """
body { max-width: 1500px; } h1 ~ p { max-width: 860px; } .timeline { display: flex; } .timeline svg { flex: none; }
.timeline div { overflow-x: auto; direction: rtl; } .timeline div svg { direction: ltr; }
svg.timeline text { font: 12px ui-monospace, monospace; fill: var(--text); }
svg.timeline text.faint { fill: var(--faint); }
svg.timeline rect { fill-opacity: .15; stroke: var(--a); } svg.timeline rect.b { stroke: var(--b); }
svg.timeline rect.bad { stroke: var(--bad); stroke-width: 3; } svg.timeline rect.open { stroke-dasharray: 5 4; }
svg.timeline polyline { stroke: var(--c); stroke-width: 1; stroke-opacity: .6; }
"""

MAX_CONTRADICTING: Final = 300
"""The maximum number of contradictory operations that are drawn. Earlier ones are left out."""
MAX_CONTEXT: Final = 60
"""The maximum number of operations in the second drawing, which shows all operations on the same keys."""


@record
class TimelineBar:
    """An operation with its row and columns: start, end, and its linearization point if it has one."""

    operation: Operation
    row: int
    start: int
    linearization_point: int | None
    end: int
    text: str
    """The request and the answer."""


@record
class TimelineLayout:
    """The client of each row, the bars, and the time of each column."""

    names: list[str]
    bars: list[TimelineBar]
    times: list[float]


def timeline(title: str, operations: Sequence[Operation], linearization: Linearization, fault: Explanation) -> str:
    """The drawing, with the `fault` marked, and the `linearization` of the other operations. Scrolls if wide."""
    layout = laid_out(operations, linearization, fault.member)
    positions = positions_of(layout.bars, len(layout.times))
    height = len(layout.names) * _ROW_HEIGHT + 24
    dots = sorted(
        (positions[bar.linearization_point], bar.row * _ROW_HEIGHT + _BAR_HEIGHT)
        for bar in layout.bars
        if bar.linearization_point is not None
    )
    points = " ".join(f"{x:.0f},{y}" for x, y in dots)
    drawing = [f'<polyline points="{points}"/>']
    drawing += [_drawn(bar, positions, bar.operation is fault.operation) for bar in layout.bars]
    drawing += [f'<circle class="c" cx="{x:.0f}" cy="{y}" r="3.5"/>' for x, y in dots]
    drawing += _ticks(positions, layout.times, height - 8)
    labels = [
        f'<text x="0" y="{row * _ROW_HEIGHT + 16}">{escape(escaped(name))}</text>'
        for row, name in enumerate(layout.names)
    ]
    labels_width = 12 + _CHARACTER_WIDTH * max((len(name) for name in layout.names), default=0)
    return (
        f'<figure><figcaption>{escape(title)}</figcaption><style>{_STYLE}</style>\n<div class="timeline">'
        f"{_svg(labels_width, height, labels, 'clients')}\n"
        f"<div>{_svg(positions[-1] + _TICK_DISTANCE, height, drawing, title)}</div></div></figure>"
    )


def laid_out(operations: Sequence[Operation], linearization: Linearization, member: bytes | None) -> TimelineLayout:
    """Assign a column to each event, and a row to each operation."""
    # An event is (time, 0 for an invocation or 1 for a linearization point or 2 for a response, number).
    invocations = [(operation.invoked_at, 0, number) for number, operation in enumerate(operations)]
    points = {id(operation): (at, 1, number) for number, (at, operation) in enumerate(linearization)}
    responses = [(operation.returned_at, 2, number) for number, operation in enumerate(operations)]
    shown = {id(operation) for operation in operations}
    shown_points = [event for operation_id, event in points.items() if operation_id in shown]
    events = sorted(invocations + responses + shown_points)
    columns = {event: column for column, event in enumerate(events)}
    names: list[str] = []
    row_ends: dict[int, int] = {}
    bars = []
    for number in sorted(range(len(operations)), key=lambda number: columns[invocations[number]]):
        operation = operations[number]
        start = columns[invocations[number]]
        end = columns[responses[number]]
        free_rows = [row for row, name in enumerate(names) if name == operation.client and row_ends[row] < start]
        if free_rows:
            row = free_rows[0]
        else:
            row = len(names)
            names.append(operation.client)
        row_ends[row] = end
        point = points.get(id(operation))
        point_column = None if point is None else columns[point]
        text = escaped(f"{command_text(operation)} → {reply_text(operation, member)}")
        bars.append(TimelineBar(operation, row, start, point_column, end, text))
    return TimelineLayout(names, bars, times=[time for time, _, _ in events])


def positions_of(bars: Iterable[TimelineBar], columns: int) -> list[float]:
    """The horizontal position of each column, so that each text fits into its bar."""
    bars_by_end: dict[int, list[TimelineBar]] = defaultdict(list)
    for bar in bars:
        bars_by_end[bar.end].append(bar)
    positions: list[float] = []
    for column in range(columns):
        text_ends = [positions[bar.start] + _CHARACTER_WIDTH * len(bar.text) + 14 for bar in bars_by_end[column]]
        after_previous = positions[-1] + _MIN_COLUMN_WIDTH if positions else 2
        positions.append(max([after_previous, *text_ends]))
    return positions


def _drawn(bar: TimelineBar, positions: Sequence[float], is_impossible: bool) -> str:
    operation = bar.operation
    left = positions[bar.start]
    top = bar.row * _ROW_HEIGHT + 2
    if is_impossible:
        css_classes = ["bad"]
    elif is_read(operation):
        css_classes = ["b"]
    else:
        css_classes = ["a"]
    if not operation.has_returned:
        css_classes.append("open")
    until = f"{operation.returned_at:.6f} s" if operation.has_returned else "unknown"
    client = escape(escaped(operation.client))
    tip = f"<title>{client}: {escape(bar.text)}, from {operation.invoked_at:.6f} s to {until}</title>"
    size = f'x="{left:.0f}" y="{top}" width="{positions[bar.end] - left:.0f}" height="{_BAR_HEIGHT}" rx="3"'
    text = f'<text x="{left + 7:.0f}" y="{top + 15}">{escape(bar.text)}</text>'
    return f'<g>{tip}<rect class="{" ".join(css_classes)}" {size}/>{text}</g>'


def _ticks(positions: Sequence[float], times: Sequence[float], y: int) -> Iterator[str]:
    """The time, below some of the columns."""
    next_free_x = 0.0
    for x, time in zip(positions, times, strict=True):
        if x >= next_free_x and time < inf:
            next_free_x = x + _TICK_DISTANCE
            yield f'<text class="faint" x="{x:.0f}" y="{y}">{time:.3f} s</text>'


def _svg(width: float, height: int, parts: Iterable[str], label: str) -> str:
    size = f'viewBox="0 0 {width:.0f} {height}" style="width: {width:.0f}px; height: {height}px"'
    content = "\n".join(parts)
    return f'<svg class="timeline" {size} role="img" aria-label="{escape(label)}">\n{content}\n</svg>'


def page_of(name: str, explanation: Explanation, history: Sequence[Operation]) -> str:
    """The page for a history file.

    `history` has all known operations on the same keys up to the impossible answer, sorted by invocation time."""
    operation = explanation.operation
    counterexample = explanation.counterexample
    parts = [
        f"<h1>{escape(escaped(name))} is not linearizable</h1>",
        f'<p class="bad">{escape(escaped(explanation.sentence))}.</p>',
        "<p>Each bar is an operation, from request to reply. A bar with an open end has no reply. "
        "The dots are the moments at which a single correct server could have executed them, and the line shows their "
        "order. There is no such moment for the red operation.</p>",
        timeline("The contradiction", counterexample[-MAX_CONTRADICTING:], explanation.linearization, explanation),
    ]
    if len(counterexample) > MAX_CONTRADICTING:
        left_out = len(counterexample) - MAX_CONTRADICTING
        parts.append(f'<p class="faint">{left_out:,} earlier operations are not shown.</p>')
    if len(history) > len(counterexample):
        linearization = linearize([other for other in history if other is not operation])
        parts.append(timeline("All operations on the same keys", history[-MAX_CONTEXT:], linearization, explanation))
    return html(f"{name} is not linearizable", parts)
