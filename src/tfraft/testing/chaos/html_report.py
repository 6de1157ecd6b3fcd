"""The result of a run as an HTML page: the rate of writes over time, and the faults below it."""

from collections.abc import Mapping
from html import escape

from tfraft.testing.chaos.plan import ChaosResult
from tfraft.testing.chaos.report import VERDICT, by_name, summary_rows
from tfraft.testing.report.charts import ChartLine, line_chart, span_chart
from tfraft.testing.report.html_document import html, table
from tfraft.version import __version__


def page_of(result: ChaosResult, skipped: Mapping[str, str]) -> str:
    """The complete file; `skipped` has the reasons why some faults were not injected."""
    spans = {
        name: [(one.from_s, one.to_s) for one in injected_faults]
        for name, injected_faults in by_name(result.injected_faults).items()
    }
    writes = ChartLine("writes", "a", [(second + 0.5, count) for second, count in enumerate(result.writes_per_second)])
    faults = [
        (one.name, one.targets, f"{one.from_s:.2f} s", f"{one.to_s - one.from_s:.2f} s")
        for one in result.injected_faults
    ]
    return html(
        f"tf-raft chaos, seed {result.plan.seed}",
        [
            "<h1>tf-raft chaos</h1>",
            *(f'<p class="bad">{escape(broken)}</p>' for broken in result.broken),
            "" if result.broken else f"<p>{escape(VERDICT)}</p>",
            table(("", ""), summary_rows(result)),
            line_chart("writes per second", [writes], result.elapsed_s, lambda rate: f"{rate:,.0f}"),
            span_chart("faults over time", spans, result.elapsed_s) if spans else "",
            table(("fault", "whom", "from", "for"), faults),
            *(f'<p class="faint">{escape(name)} was skipped: {escape(why)}</p>' for name, why in skipped.items()),
            f'<p class="faint">tf-raft {__version__}</p>',
        ],
    )
