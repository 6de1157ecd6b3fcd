"""Compares a tf-raft cluster with other systems.

    python -m bench.compare [rounds] [seconds] [delay of a sync in ms]
    python -m bench.compare sustained [rounds] [share of the writes]

In each round, every system is started, gets all loads, and is stopped before the next one starts. The rounds are
interleaved, so that changes in the machine's speed affect all systems alike. The table has medians, and ratios to etcd.
Needs etcd-server, redis-server, redis-tools and nghttp2-client from Debian, pysyncobj from PyPI, and for RedisRaft the
path of its module in REDISRAFT (see `rivals.RedisRaft`). Systems that are not installed are skipped. A system that
fails a load is started again for the next one, and the table shows the failure.

With a delay, strace imitates slow disks, and the result is a Markdown table of latencies for the systems that sync on
a majority. These loads, and all that mix reads and writes, come from `mixed.py`; the others from independent programs.

Rounds of a few seconds mostly miss snapshots. `sustained` compares tf-raft and RedisRaft with enough writes to include
them, on a new cluster for each load and round. A share such as 0.01 makes it a quick trial.
"""

import json
import os
import shutil
import sys
import tempfile
from collections.abc import Iterator, Sequence
from dataclasses import replace
from importlib.util import find_spec
from pathlib import Path
from statistics import median

from bench.loads import Figure, Load
from bench.mixed import by_threads
from bench.rivals import SYSTEMS, Etcd, PySyncObj, RedisAlone, RedisRaft, System, TfRaft, running
from bench.tables import machine, show

READS_BESIDE_WRITERS = (Load(1, reads=True, neighbours=1), Load(1, reads=True, neighbours=10))
SLOW_DISK_LOADS = (Load(1, reads=True), *READS_BESIDE_WRITERS, Load(1), Load(10))
LOADS: tuple[Load, ...] = (Load(1), Load(50), Load(256), Load(50, in_flight=16), Load(50, reads=True))
LOADS += (*READS_BESIDE_WRITERS, Load(10, reads=True, neighbours=10), Load(10, neighbours=10))
LOADS += (Load(50, runs_job=True), *(Load(50, value_bytes=size) for size in (1_000, 10_000, 100_000)))
SUSTAINED_WRITES = {100: 600_000, 1_000: 300_000, 10_000: 60_000}
"""The number of writes for each size of values. With these, the log of each system grows enough for a snapshot."""
PROGRAMS = {Etcd.name: ("etcd", "h2load"), RedisAlone.name: ("redis-server",)}
MODULES = {PySyncObj.name: ("pysyncobj",)}

Results = dict[str, dict[Load, list[Figure | None]]]
"""The result of each round, by system and load; None for a failure."""


def installed(kind: type[System]) -> bool:
    """Whether this system and its load generator are installed; prints a message if not."""
    missing = [name for name in ("redis-benchmark", *PROGRAMS.get(kind.name, ())) if shutil.which(name) is None]
    missing += ["REDISRAFT"] * (kind is RedisRaft and "REDISRAFT" not in os.environ)
    missing += [name for name in MODULES.get(kind.name, ()) if find_spec(name) is None]
    if missing:
        print(f"left out: {kind.name}, for {' and '.join(missing)} is not installed", file=sys.stderr)
    return not missing


def measure(
    kinds: Sequence[type[System]], loads: Sequence[Load], rounds: int, seconds: float, sync_delay_s: float = 0.0
) -> Results:
    """Run each system with all loads that it supports."""
    results: Results = {kind.name: {load: [] for load in filter(kind.takes, loads)} for kind in kinds}
    for turn in range(rounds):
        for kind in kinds:
            for load, figure in run_loads(kind, [*results[kind.name]], seconds, sync_delay_s):
                results[kind.name][load].append(figure)
                outcome = "failed" if figure is None else f"{figure.per_s:,.0f}/s"
                print(f"round {turn + 1}: {kind.name}, {load}: {outcome}", file=sys.stderr)
    return results


def run_loads(
    kind: type[System], loads: list[Load], seconds: float, sync_delay_s: float
) -> Iterator[tuple[Load, Figure | None]]:
    """Each load with its result. After a failure, a new system gets the remaining loads, unless it did not start."""
    while loads:
        has_started = False
        try:
            with (
                tempfile.TemporaryDirectory(prefix="tf-raft-compare-") as base,
                running(kind, Path(base, "system"), sync_delay_s) as system,
            ):
                has_started = True
                while loads:
                    yield loads[0], run_load(system, loads[0], seconds)
                    loads = loads[1:]
        except Exception as error:  # Other programs fail in many ways: they crash, hang, or change their leader.
            print(f"{kind.name} has failed: {error!r} {getattr(error, 'stderr', None) or ''}", file=sys.stderr)
            count = 1 if has_started else len(loads)
            yield from ((load, None) for load in loads[:count])
            loads = loads[count:]


def run_load(system: System, load: Load, seconds: float) -> Figure:
    """The result of one load. Raises RuntimeError if its writes had no effect."""
    before = system.written()
    if load.neighbours or system.sync_delay_s:
        figure = by_threads(system.connector(), load, seconds, read_pause_s=system.sync_delay_s)
    else:
        figure = system.run(load, seconds)
    if not load.reads and system.written() <= before:
        raise RuntimeError("it has written nothing")
    if load.requests:
        return replace(figure, snapshots=system.snapshots())
    return figure


def cells(rounds: list[Figure | None], base_rounds: list[Figure | None]) -> list[str]:
    """The medians for one load on one system, the ratio to the base, and the number of failed rounds."""
    figures, base = [*filter(None, rounds)], [*filter(None, base_rounds)]
    failed = f"{rounds.count(None)} of {len(rounds)}" if None in rounds else ""
    if not figures:
        return ["", "", "", "", failed]
    per_s = median(figure.per_s for figure in figures)
    ratio = f"{per_s / median(figure.per_s for figure in base):.2f}" if base else ""
    times = [median(figure.p50_s for figure in figures), median(figure.p99_s for figure in figures)]
    return [f"{per_s:,.0f}", ratio, *(f"{1000 * time_s:.2f} ms" for time_s in times), failed]


def report(results: Results, loads: Sequence[Load], title: str) -> None:
    """Print a table, then all results as one line of JSON."""
    rows = [
        [f"{load}: {name}", *cells(by_load[load], results.get(Etcd.name, {}).get(load, []))]
        for load in loads
        for name, by_load in results.items()
        if load in by_load
    ]
    show(title, ["", "per second", "x etcd", "p50", "p99", "failed"], rows)
    rates = {
        name: {str(load): [figure and figure.per_s for figure in rounds] for load, rounds in by_load.items()}
        for name, by_load in results.items()
    }
    print(json.dumps(rates))


def latency_cell(rounds: list[Figure | None]) -> str:
    """The medians of the rounds' p50 and p99 in milliseconds, and the number of failed rounds."""
    figures = list(filter(None, rounds))
    parts = []
    if figures:
        p50_s = median(figure.p50_s for figure in figures)
        p99_s = median(figure.p99_s for figure in figures)
        parts.append(f"{1000 * p50_s:.1f} ({1000 * p99_s:.1f})")
    if None in rounds:
        parts.append(f"{rounds.count(None)} of {len(rounds)} failed")
    return ", ".join(parts)


def latency_table(results: Results, loads: Sequence[Load]) -> str:
    """A Markdown table with a row for each load, and a column for each system."""
    lines = [f"| median (p99) in ms | {' | '.join(results)} |", "|---|" + "---|" * len(results)]
    for load in loads:
        latencies = " | ".join(latency_cell(by_load[load]) for by_load in results.values())
        lines.append(f"| {load} | {latencies} |")
    return "\n".join(lines)


def sustained_row(load: Load, name: str, rounds: list[Figure | None]) -> str:
    """A row of Markdown with the medians of the rounds, but the longest wait of all of them."""
    figures = list(filter(None, rounds))
    if None in rounds:
        name += f", {rounds.count(None)} of {len(rounds)} failed"
    size = f"{load.value_bytes} B" if load.value_bytes < 1000 else f"{load.value_bytes // 1000} KB"
    start = f"| {load.requests:,} of {size} | {name} |"
    if not figures:
        return start + " |" * 4
    per_s = median(figure.per_s for figure in figures)
    p99_ms = 1000 * median(figure.p99_s for figure in figures)
    longest_ms = 1000 * max(figure.longest_s for figure in figures)
    snapshots = median(figure.snapshots for figure in figures)
    return f"{start} {per_s:,.0f} | {p99_ms:.1f} ms | {longest_ms:,.0f} ms | {snapshots:g} |"


def sustained(rounds: int, share: float) -> None:
    """Measure the sustained loads with this share of their writes, and print a Markdown table."""
    lines = [f"{rounds} rounds with 50 clients   ({machine()})", ""]
    lines += ["| writes | system | per second | p99 | longest wait | snapshots |", "|---" * 6 + "|"]
    kinds = list(filter(installed, (TfRaft, RedisRaft)))
    for value_bytes, writes in SUSTAINED_WRITES.items():
        load = Load(50, value_bytes=value_bytes, requests=max(1, round(share * writes)))
        results = measure(kinds, [load], rounds, seconds=0)
        lines += [sustained_row(load, name, by_load[load]) for name, by_load in results.items()]
    print("\n".join(lines))


def main(rounds: int, seconds: float, sync_delay_s: float = 0.0) -> None:
    """Measure all systems that are installed, and print the results."""
    title = f"{rounds} rounds of {seconds:g} s"
    if not sync_delay_s:
        report(measure(list(filter(installed, SYSTEMS)), LOADS, rounds, seconds), LOADS, title)
        return
    if shutil.which("strace") is None:
        sys.exit("a delay needs strace, which is not installed")
    title += f", each sync delayed by {1000 * sync_delay_s:g} ms   ({machine()})"
    kinds = list(filter(installed, (TfRaft, RedisRaft, Etcd)))
    results = measure(kinds, SLOW_DISK_LOADS, rounds, seconds, sync_delay_s)
    print(f"{title}\n\n{latency_table(results, SLOW_DISK_LOADS)}")


if __name__ == "__main__":
    if sys.argv[1:2] == ["sustained"]:
        sustained(
            rounds=int(sys.argv[2]) if len(sys.argv) > 2 else 3,
            share=float(sys.argv[3]) if len(sys.argv) > 3 else 1.0,
        )
    else:
        main(
            rounds=int(sys.argv[1]) if len(sys.argv) > 1 else 3,
            seconds=float(sys.argv[2]) if len(sys.argv) > 2 else 3.0,
            sync_delay_s=float(sys.argv[3]) / 1000 if len(sys.argv) > 3 else 0.0,
        )
