"""Formats the result of a run as text, as JSON, and as an HTML page with the rate of writes and the faults."""

from collections import defaultdict
from collections.abc import Mapping
from html import escape
from typing import Any, Final

from tfraft.support.html.charts import ChartLine, line_chart, span_chart
from tfraft.support.html.html_document import html, table
from tfraft.testing.chaos.operations import READS
from tfraft.testing.chaos.plan import ChaosResult
from tfraft.testing.chaos.run_recorder import RecordedFault
from tfraft.version import __version__


def lines_of(result: ChaosResult, skipped: Mapping[str, str]) -> list[str]:
    """The result line by line; `skipped` has the reasons why some faults were not injected."""
    lines = [f"{name:16}{text}" for name, text in summary_rows(result)]
    lines.append("")
    for name, faults in by_name(result.injected_faults).items():
        lines.append(f"{len(faults):6}  {name:14} {describe_longest(faults)}")
    for name, why in skipped.items():
        lines.append(f"     -  {name:14} skipped: {why}")
    lines.append("")
    if result.broken:
        lines += [f"FAILS: {broken}" for broken in result.broken]
    else:
        lines.append(VERDICT)
    return lines


def summary_rows(result: ChaosResult) -> list[tuple[str, str]]:
    """The measured figures with their names."""
    plan = result.plan
    gap = result.longest_gap
    writes = sum(count for name, count in result.answered.items() if name not in READS)
    recovery = "never" if result.recovery_s is None else f"{result.recovery_s:.2f} s after all faults were repaired"
    return [
        ("run", f"{plan.nodes} servers, {plan.clients} clients, {result.elapsed_s:.0f} s, seed {plan.seed}"),
        ("operations", f"{result.answered.total():,} succeeded, {writes:,} of them writes"),
        ("", f"{result.refused:,} refused, {result.unknown:,} of unknown outcome"),
        ("faults", f"{len(result.injected_faults):,}"),
        ("without a write", f"{gap.length_s:.2f} s at most, from {gap.from_s:.2f} s on{faults_during_gap(result)}"),
        ("writes again", recovery),
    ]


VERDICT: Final = (
    "No errors: the history is linearizable, no acknowledged write is lost, and all servers have the same state."
)


def by_name(injected_faults: list[RecordedFault]) -> dict[str, list[RecordedFault]]:
    """The faults by name."""
    found: dict[str, list[RecordedFault]] = defaultdict(list)
    for fault in injected_faults:
        found[fault.name].append(fault)
    return dict(sorted(found.items()))


def describe_longest(injected_faults: list[RecordedFault]) -> str:
    """The duration and the targets of the longest of these faults, as text."""
    fault = max(injected_faults, key=lambda fault: fault.to_s - fault.from_s)
    return f"up to {fault.to_s - fault.from_s:.1f} s: {fault.targets}"


def faults_during_gap(result: ChaosResult) -> str:
    """The names of the faults that overlap the longest gap between writes, in parentheses; empty if there are none."""
    gap = result.longest_gap
    names = [fault.name for fault in result.injected_faults if fault.from_s < gap.to_s and gap.from_s < fault.to_s]
    return f" ({', '.join(dict.fromkeys(names))})" if names else ""


def document_of(result: ChaosResult, skipped: Mapping[str, str]) -> dict[str, Any]:
    """All figures as JSON. Names of times end in their unit; times count from the beginning of the load."""
    plan = result.plan
    gap = result.longest_gap
    return {
        "nodes": plan.nodes,
        "clients": plan.clients,
        "seed": plan.seed,
        "elapsed_s": round(result.elapsed_s, 3),
        "answered": dict(result.answered.most_common()),
        "refused": result.refused,
        "unknown": result.unknown,
        "longest_gap": {"from_s": round(gap.from_s, 3), "to_s": round(gap.to_s, 3)},
        "recovery_s": None if result.recovery_s is None else round(result.recovery_s, 3),
        "writes_per_second": result.writes_per_second,
        "faults": [
            {"name": fault.name, "whom": fault.targets, "from_s": round(fault.from_s, 3), "to_s": round(fault.to_s, 3)}
            for fault in result.injected_faults
        ],
        "skipped": dict(skipped),
        "broken": list(result.broken),
        "interrupted": result.interrupted,
    }


def page_of(result: ChaosResult, skipped: Mapping[str, str]) -> str:
    """The complete file; `skipped` has the reasons why some faults were not injected."""
    spans = {
        name: [(fault.from_s, fault.to_s) for fault in injected_faults]
        for name, injected_faults in by_name(result.injected_faults).items()
    }
    writes = ChartLine("writes", "a", [(second + 0.5, count) for second, count in enumerate(result.writes_per_second)])
    faults = [
        (fault.name, fault.targets, f"{fault.from_s:.2f} s", f"{fault.to_s - fault.from_s:.2f} s")
        for fault in result.injected_faults
    ]
    parts = ["<h1>tf-raft chaos</h1>"]
    if result.broken:
        parts += [f'<p class="bad">{escape(broken)}</p>' for broken in result.broken]
    else:
        parts.append(f"<p>{escape(VERDICT)}</p>")
    parts.append(table(("", ""), summary_rows(result)))
    parts.append(line_chart("writes per second", [writes], result.elapsed_s, lambda rate: f"{rate:,.0f}"))
    if spans:
        parts.append(span_chart("faults over time", spans, result.elapsed_s))
    parts.append(table(("fault", "whom", "from", "for"), faults))
    for name, why in skipped.items():
        parts.append(f'<p class="faint">{escape(name)} was skipped: {escape(why)}</p>')
    parts.append(f'<p class="faint">tf-raft {__version__}</p>')
    return html(f"tf-raft chaos, seed {result.plan.seed}", parts)
