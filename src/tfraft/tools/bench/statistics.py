"""The statistics of a load: intervals, percentiles and a histogram, and all of them as JSON."""

from typing import Any, Final

from tfraft.support.record import record
from tfraft.tools.bench.histogram import LatencyHistogram, bounds_around, bucket_of, lowest_of
from tfraft.tools.bench.load_counts import IntervalCounts
from tfraft.tools.bench.plan import LoadPlan
from tfraft.tools.bench.run import LoadResult

PERCENTILES: Final = {"p50": 500, "p90": 900, "p99": 990, "p99.9": 999}
"""The usual percentiles by name, in thousandths."""


@record
class HistogramStep:
    """One step of the histogram, from `from_us` (inclusive) to `to_us` (exclusive)."""

    from_us: int
    to_us: int
    reads: int
    writes: int


@record
class Interval:
    """The results of one interval, which began `at_s` after the start."""

    at_s: float
    seconds: float
    counts: IntervalCounts


def steps_of(reads: LatencyHistogram, writes: LatencyHistogram) -> list[HistogramStep]:
    """The number of requests by response time, in steps of 1, 2, 5, 10 … µs; empty without answers."""
    used = [histogram for histogram in (reads, writes) if histogram.count]
    if not used:
        return []
    shortest_us = min(histogram.shortest_us for histogram in used)
    # `counts_between` counts each value as the lowest of its bucket, so the bounds must enclose that value.
    longest_us = max(lowest_of(bucket_of(histogram.longest_us)) for histogram in used)
    bounds = bounds_around(shortest_us, longest_us)
    read_counts = reads.counts_between(bounds)
    write_counts = writes.counts_between(bounds)
    return [
        HistogramStep(from_us=bounds[step], to_us=bounds[step + 1], reads=read_counts[step], writes=write_counts[step])
        for step in range(len(bounds) - 1)
    ]


def intervals_of(result: LoadResult) -> list[Interval]:
    """The intervals of the load up to its end, including empty ones."""
    width = result.counts.width_s
    elapsed_s = result.elapsed_s
    interval_counts = result.counts.until(result.counts.began_s + elapsed_s)
    intervals = [
        Interval(number * width, min(width, elapsed_s - number * width), counts)
        for number, counts in enumerate(interval_counts)
    ]
    if len(intervals) > 1 and intervals[-1].seconds < width / 2:
        # Such a short interval gives no meaningful rate, so it is merged with the one before.
        last = intervals.pop()
        before = intervals.pop()
        together = IntervalCounts()
        together.add(before.counts)
        together.add(last.counts)
        intervals.append(Interval(before.at_s, before.seconds + last.seconds, together))
    return intervals


def document_of(result: LoadResult) -> dict[str, Any]:
    """All results as JSON. Names of times end in their unit; a missing value is null."""
    counts = result.counts
    elapsed_s = result.elapsed_s
    reads = counts.reads()
    writes = counts.writes()
    return {
        "plan": _plan_of(result.plan),
        "elapsed_s": round(elapsed_s, 6),
        "interrupted": result.interrupted,
        "requests": counts.requests,
        "requests_per_s": _per_s(counts.successes, elapsed_s),
        "errors": dict(counts.errors.most_common()),
        "reads": {**_figures(reads, elapsed_s), "missing": counts.missing},
        "writes": _figures(writes, elapsed_s),
        "lost_connections": result.lost_connections,
        "not_sent": result.not_sent,
        "keys_left": result.keys_left,
        "histogram": [
            {"from_ms": _ms(step.from_us), "to_ms": _ms(step.to_us), "reads": step.reads, "writes": step.writes}
            for step in steps_of(reads, writes)
        ],
        "over_time": [_interval(interval) for interval in intervals_of(result)],
    }


def _plan_of(plan: LoadPlan) -> dict[str, Any]:
    return {
        "addresses": list(plan.addresses),
        "clients": plan.clients,
        "pipeline": plan.pipeline,
        "keys": plan.keys,
        "key_size": plan.key_bytes,
        "value_size": plan.value_size,
        "reads": plan.reads,
        "read_mode": plan.read_mode,
        "duration_s": plan.duration_s,
        "rate": plan.rate,
    }


def _interval(interval: Interval) -> dict[str, Any]:
    counts = interval.counts
    seconds = interval.seconds
    return {
        "at_s": round(interval.at_s, 6),
        "seconds": round(seconds, 6),
        "errors": counts.errors,
        "reads": _figures(counts.reads, seconds),
        "writes": _figures(counts.writes, seconds),
    }


def _figures(times: LatencyHistogram, seconds: float) -> dict[str, Any]:
    return {
        "answered": times.count,
        "per_s": _per_s(times.count, seconds),
        "mean_ms": _ms(times.mean_us),
        **{f"{name}_ms": _ms(times.percentile(thousandths)) for name, thousandths in PERCENTILES.items()},
        "max_ms": _ms(times.longest_us if times.count else None),
    }


def _per_s(count: int, seconds: float) -> float:
    return round(count / seconds, 1)


def _ms(us: float | None) -> float | None:
    return None if us is None else round(us / 1000, 4)
