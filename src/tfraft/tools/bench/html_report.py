"""Formats the results of `tf-raft bench` as an HTML page with charts."""

from collections.abc import Sequence
from datetime import UTC, datetime
from html import escape

from tfraft.support.html.charts import ChartBar, ChartLine, bar_chart, line_chart
from tfraft.support.html.html_document import html, table
from tfraft.support.terminal.escapes import escaped
from tfraft.tools.bench.run import LoadResult
from tfraft.tools.bench.statistics import PERCENTILES, Interval, intervals_of, steps_of
from tfraft.tools.bench.text_report import HEADS, format_round_time, headline, remarks, rows_of
from tfraft.version import __version__


def page_of(result: LoadResult) -> str:
    """The complete file."""
    intervals = intervals_of(result)
    began = datetime.fromtimestamp(result.began_at_s, UTC).strftime("%Y-%m-%d %H:%M:%S UTC")
    parts = [
        "<h1>tf-raft bench</h1>",
        f"<p>{escape(headline(result.plan))}</p>",
        f'<p class="faint">{began}, {result.elapsed_s:.2f} s, tf-raft {__version__}</p>',
        table(HEADS, rows_of(result, result.counts.reads(), result.counts.writes())),
        _errors(result),
        *(f"<p>{escape(remark)}</p>" for remark in remarks(result)),
        _rates(result, intervals),
        *_times(result, intervals),
        _histogram(result),
    ]
    return html(f"tf-raft bench, {began}", parts)


def _errors(result: LoadResult) -> str:
    words = [f"{escape(escaped(word))} {count:,}" for word, count in result.counts.errors.most_common()]
    return f'<p class="bad">failed: {" · ".join(words)}</p>' if words else "<p>none failed</p>"


def _rates(result: LoadResult, intervals: list[Interval]) -> str:
    """The rates of answered and failed requests over time."""
    lines = []
    for name, css_class, counts in (
        ("writes", "a", [interval.counts.writes.count for interval in intervals]),
        ("reads", "b", [interval.counts.reads.count for interval in intervals]),
        ("failed", "bad", [interval.counts.errors for interval in intervals]),
    ):
        if any(counts):
            rates = [count / interval.seconds for count, interval in zip(counts, intervals, strict=True)]
            lines.append(_line(name, css_class, intervals, rates))
    return line_chart("requests per second", lines, result.elapsed_s, lambda rate: f"{rate:,.0f}")


def _times(result: LoadResult, intervals: list[Interval]) -> list[str]:
    """The response times over time, with a chart each for reads and writes."""
    charts = []
    writes = [interval.counts.writes for interval in intervals]
    reads = [interval.counts.reads for interval in intervals]
    for name, times in (("writes", writes), ("reads", reads)):
        if any(histogram.count for histogram in times):
            lines = []
            for percentile, css_class in (("p50", "a"), ("p90", "b"), ("p99", "c")):
                values = [histogram.percentile(PERCENTILES[percentile]) for histogram in times]
                lines.append(_line(percentile, css_class, intervals, values))
            longest = [float(histogram.longest_us) if histogram.count else None for histogram in times]
            lines.append(_line("max", "bad", intervals, longest))
            charts.append(line_chart(f"time of {name}", lines, result.elapsed_s, format_round_time, is_log=True))
    return charts


def _line(name: str, css_class: str, intervals: list[Interval], values: Sequence[float | None]) -> ChartLine:
    """A line with one value in the middle of each interval."""
    middles_s = [interval.at_s + interval.seconds / 2 for interval in intervals]
    return ChartLine(name, css_class, list(zip(middles_s, values, strict=True)))


def _histogram(result: LoadResult) -> str:
    """The number of requests by response time."""
    bars = [
        ChartBar(f"< {format_round_time(step.to_us)}", [("a", step.writes), ("b", step.reads)])
        for step in steps_of(result.counts.reads(), result.counts.writes())
    ]
    names = [("a", "writes"), ("b", "reads")]
    return bar_chart("requests by latency", bars, names, lambda count: f"{count:,.0f}") if bars else ""
