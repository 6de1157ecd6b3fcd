"""Compares a tf-raft cluster with other systems, using independent load generators.

    python -m bench.compare [rounds] [seconds]

In each round, every system is started, gets all loads, and is stopped before the next one starts. The rounds are
interleaved, so that changes in the machine's speed affect all systems alike. The table has medians, and ratios to etcd.
Needs etcd-server, redis-server, redis-tools and nghttp2-client from Debian, pysyncobj from PyPI, and for RedisRaft the
path of its module in REDISRAFT (see `rivals.RedisRaft`). Systems that are not installed are skipped.
"""

import json
import os
import shutil
import sys
import tempfile
from importlib.util import find_spec
from pathlib import Path
from statistics import median

from bench.loads import Figure, Load
from bench.rivals import SYSTEMS, Etcd, PySyncObj, RedisAlone, RedisRaft, System, running
from bench.tables import show

LOADS: tuple[Load, ...] = (Load(1), Load(50), Load(256), Load(50, in_flight=16), Load(50, reads=True))
LOADS += (Load(50, runs_job=True), *(Load(50, value_bytes=size) for size in (1_000, 10_000, 100_000)))
PROGRAMS = {Etcd.name: ("etcd", "h2load"), RedisAlone.name: ("redis-server",)}
MODULES = {PySyncObj.name: ("pysyncobj",)}

Results = dict[str, dict[Load, list[Figure]]]


def installed(kind: type[System]) -> bool:
    """Whether this system and its load generator are installed; prints a message if not."""
    missing = [name for name in ("redis-benchmark", *PROGRAMS.get(kind.name, ())) if shutil.which(name) is None]
    missing += ["REDISRAFT"] * (kind is RedisRaft and "REDISRAFT" not in os.environ)
    missing += [name for name in MODULES.get(kind.name, ()) if find_spec(name) is None]
    if missing:
        print(f"left out: {kind.name}, for {' and '.join(missing)} is not installed", file=sys.stderr)
    return not missing


def measure(rounds: int, seconds: float) -> Results:
    """All results, by system and load."""
    kinds = [kind for kind in SYSTEMS if installed(kind)]
    results: Results = {kind.name: {load: [] for load in LOADS} for kind in kinds}
    with tempfile.TemporaryDirectory(prefix="tf-raft-compare-") as base:
        for turn in range(rounds):
            for kind in kinds:
                with running(kind, Path(base, f"{turn} {kind.name}")) as system:
                    for load in filter(system.takes, LOADS):
                        before = system.written()
                        figure = system.run(load, seconds)
                        assert load.reads or system.written() > before, f"{kind.name} has written nothing"
                        results[kind.name][load].append(figure)
                        print(f"round {turn + 1}: {kind.name}, {load}: {figure.per_s:,.0f}/s", file=sys.stderr)
    return results


def cell(figures: list[Figure], base: list[Figure]) -> list[str]:
    """The medians for one load on one system, and the ratio to the base."""
    per_s = median(figure.per_s for figure in figures)
    ratio = f"{per_s / median(figure.per_s for figure in base):.2f}" if base else ""
    times = [median(figure.p50_s for figure in figures), median(figure.p99_s for figure in figures)]
    return [f"{per_s:,.0f}", ratio, *(f"{1000 * time_s:.2f} ms" for time_s in times)]


def main(rounds: int, seconds: float) -> None:
    """Measure and print a table, then all results as one line of JSON."""
    results = measure(rounds, seconds)
    rows = [
        [f"{load}: {name}", *cell(figures[load], results.get("etcd", {}).get(load, []))]
        for load in LOADS
        for name, figures in results.items()
        if figures[load]
    ]
    show(f"{rounds} rounds of {seconds:g} s", ["", "per second", "x etcd", "p50", "p99"], rows)
    figures = {
        name: {str(load): [one.per_s for one in runs] for load, runs in by.items()} for name, by in results.items()
    }
    print(json.dumps(figures))


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 3, float(sys.argv[2]) if len(sys.argv) > 2 else 3.0)
