"""Draws charts as SVG: lines, bars, and time spans. CSS classes set the colours, for light and dark pages."""

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from html import escape
from typing import Final

from tfraft.support.record import record

# Sizes and positions in pixels. Left, right, top and bottom are the edges of the plot area.
_WIDTH: Final = 800
_HEIGHT: Final = 260
_LEFT: Final = 70
_RIGHT: Final = 780
_TOP: Final = 12
_BOTTOM: Final = 220
_NAME_WIDTH: Final = 40
_ROW_HEIGHT: Final = 16

Label = Callable[[float], str]


@record
class ChartLine:
    """One line of a chart. A point with the value None is a gap."""

    name: str
    css_class: str
    points: list[tuple[float, float | None]]


@record
class ChartBar:
    """One bar of a chart: its label, and its parts from bottom to top, each with a CSS class."""

    label: str
    parts: list[tuple[str, float]]


@record
class Axis:
    """Maps values from `lowest` to `highest` to positions from `start` to `end`, on a linear or logarithmic scale."""

    lowest: float
    highest: float
    start: float
    end: float
    is_log: bool = False

    def position(self, value: float) -> float:
        """The position of a value."""
        if self.is_log:
            fraction = math.log(value / self.lowest) / math.log(self.highest / self.lowest)
        else:
            fraction = (value - self.lowest) / (self.highest - self.lowest)
        return round(self.start + fraction * (self.end - self.start), 1)

    def ticks(self) -> list[float]:
        """About five round numbers within the range."""
        if self.is_log:
            powers = range(math.floor(math.log10(self.lowest)), math.ceil(math.log10(self.highest)) + 1)
            digits = (1,) if len(powers) > 4 else (1, 2, 5)
            found = [digit * 10.0**power for power in powers for digit in digits]
        else:
            step = round_step((self.highest - self.lowest) / 5)
            found = [number * step for number in range(math.ceil(self.lowest / step), int(self.highest / step) + 1)]
        return [tick for tick in found if self.lowest <= tick <= self.highest]


def line_chart(title: str, lines: Sequence[ChartLine], duration_s: float, label: Label, *, is_log: bool = False) -> str:
    """Lines over time, from 0 to `duration_s`; `label` formats the numbers of the vertical axis."""
    values = [value for line in lines for _, value in line.points if value is not None]
    x = Axis(0.0, max(duration_s, 1e-9), _LEFT, _RIGHT)
    y = _log_axis(values) if is_log else _linear_axis(values)
    parts = [*_grid(y, label), *(_at_bottom(x.position(tick), f"{tick:g} s") for tick in x.ticks())]
    parts += [piece for line in lines for piece in _line_shapes(line, x, y)]
    return _figure(title, parts, [(line.css_class, line.name) for line in lines])


def bar_chart(title: str, bars: Sequence[ChartBar], names: Sequence[tuple[str, str]], label: Label) -> str:
    """Bars side by side; `names` maps the CSS classes of their parts to the names in the legend."""
    heights = [sum(size for _, size in bar.parts) for bar in bars]
    y = _linear_axis(heights)
    slot = (_RIGHT - _LEFT) / max(len(bars), 1)
    parts = _grid(y, label)
    for number, bar in enumerate(bars):
        left = _LEFT + number * slot
        below = 0.0
        for css_class, size in bar.parts:
            top = y.position(below + size)
            bottom = y.position(below)
            below += size
            tip = f"<title>{escape(bar.label)}: {escape(label(size))}</title>"
            position = f'x="{left + slot * 0.08:.1f}" y="{top}" width="{slot * 0.84:.1f}" height="{bottom - top:.1f}"'
            parts.append(f'<rect class="{css_class}" {position}>{tip}</rect>')
        parts.append(_at_bottom(left + slot / 2, bar.label, is_small=len(bars) > 10))
    return _figure(title, parts, names)


def span_chart(title: str, rows: Mapping[str, Sequence[tuple[float, float]]], duration_s: float) -> str:
    """Time spans from 0 to `duration_s`, with a row for each name."""
    x = Axis(0.0, max(duration_s, 1e-9), _LEFT + _NAME_WIDTH, _RIGHT)
    parts = []
    for number, (name, spans) in enumerate(rows.items()):
        top = _TOP + number * _ROW_HEIGHT
        parts.append(f'<text x="{x.start - 6}" y="{top + 11}" text-anchor="end">{escape(name)}</text>')
        for from_s, to_s in spans:
            left = x.position(from_s)
            width = max(round(x.position(to_s) - left, 1), 1)
            tip = f"<title>{escape(name)}: {from_s:.2f} to {to_s:.2f} s</title>"
            position = f'x="{left}" y="{top}" width="{width}" height="{_ROW_HEIGHT - 4}"'
            parts.append(f'<rect class="bad" {position}>{tip}</rect>')
    bottom = _TOP + len(rows) * _ROW_HEIGHT
    parts += [_at_bottom(x.position(tick), f"{tick:g} s", bottom - 4) for tick in x.ticks()]
    return _figure(title, parts, (), bottom + 20)


def round_step(least: float) -> float:
    """The smallest of 1, 2, 5 times a power of ten that is not below `least`, which must be above 0."""
    power = 10.0 ** math.floor(math.log10(least))
    return next((digit * power for digit in (1, 2, 5) if digit * power >= least), 10 * power)


def _linear_axis(values: Sequence[float]) -> Axis:
    """A vertical axis from 0 to a little above the highest value; to 1 if all values are 0."""
    highest = max(values, default=0.0)
    return Axis(0.0, highest * 1.05 if highest else 1.0, _BOTTOM, _TOP)


def _log_axis(values: Sequence[float]) -> Axis:
    lowest = min(values, default=1.0)
    highest = max(values, default=1.0)
    return Axis(max(lowest, 1.0) / 1.3, max(highest, lowest, 1.0) * 1.3, _BOTTOM, _TOP, is_log=True)


def _line_shapes(line: ChartLine, x: Axis, y: Axis) -> Iterable[str]:
    """A line, interrupted at gaps; a single point between two gaps becomes a dot."""
    segment: list[str] = []
    for at, value in [*line.points, (0.0, None)]:  # The additional gap ends the last segment.
        if value is not None:
            segment.append(f"{x.position(at)},{y.position(max(value, y.lowest))}")
        elif len(segment) == 1:
            left, top = segment.pop().split(",")
            yield f'<circle class="{line.css_class}" cx="{left}" cy="{top}" r="2"/>'
        elif segment:
            points = " ".join(segment)
            segment = []
            yield f'<polyline class="{line.css_class}" points="{points}"><title>{escape(line.name)}</title></polyline>'


def _grid(y: Axis, label: Label) -> list[str]:
    parts = []
    for tick in y.ticks():
        position = y.position(tick)
        parts.append(f'<line class="grid" x1="{_LEFT}" x2="{_RIGHT}" y1="{position}" y2="{position}"/>')
        parts.append(f'<text x="{_LEFT - 6}" y="{position + 4:.1f}" text-anchor="end">{escape(label(tick))}</text>')
    return parts


def _at_bottom(position: float, text: str, bottom: int = _BOTTOM, *, is_small: bool = False) -> str:
    small = ' class="small"' if is_small else ""
    return f'<text{small} x="{position:.1f}" y="{bottom + 18}" text-anchor="middle">{escape(text)}</text>'


def _figure(title: str, parts: Iterable[str], names: Sequence[tuple[str, str]], height: int = _HEIGHT) -> str:
    legend = []
    for number, (css_class, name) in enumerate(names):
        left = _LEFT + number * 120
        legend.append(
            f'<line class="{css_class} key" x1="{left}" x2="{left + 22}" y1="{_HEIGHT - 8}" y2="{_HEIGHT - 8}"/>'
        )
        legend.append(f'<text x="{left + 28}" y="{_HEIGHT - 4}">{escape(name)}</text>')
    drawing = "\n".join([*parts, *legend])
    return (
        f'<figure><figcaption>{escape(title)}</figcaption>\n<svg viewBox="0 0 {_WIDTH} {height}" role="img" '
        f'aria-label="{escape(title)}">\n{drawing}\n</svg></figure>'
    )
