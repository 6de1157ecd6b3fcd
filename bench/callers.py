"""Compares the Python clients of two versions of tf-raft, each with its own servers, for callers that share a client.

    python -m bench.callers OLD NEW [rounds]

OLD and NEW are directories with the source of each version, as for `bench.versions`. The two take turns, so that
changes in the machine's speed affect them alike. The CPU time is that of the client and all servers. For Linux only.
"""

import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from statistics import median

from bench.rivals import running
from bench.tables import show
from bench.versions import Version, ratio_of

TURN_S = 0.3
CALLERS = (("task", 1), ("task", 64), ("thread", 1), ("thread", 16))
COMMANDS = ("GET", "SET", "transfer")
PROGRAM = Path(__file__).with_name("calling.py")


class WithLedger(Version):
    """Servers that have the class in `ledger.py`."""

    def settings_of(self, place: int) -> tuple[str, ...]:
        return "--objects", f"{PROGRAM.with_name('ledger.py')}:Ledger"


class Side:
    """The servers of one version, and a process that runs `calling.py` with the same code."""

    def __init__(self, servers: Version, callers: subprocess.Popen[str]) -> None:
        self._servers = servers
        self._callers = callers

    def run(self, command: str, kind: str, count: int) -> tuple[float, float]:
        """Calls per second, and the CPU time for each."""
        assert self._callers.stdout is not None
        before_s = self._servers.busy_s()
        print(command, kind, count, TURN_S, file=self._callers.stdin, flush=True)
        calls, took_s, busy_s = json.loads(self._callers.stdout.readline())
        return calls / took_s, (busy_s + self._servers.busy_s() - before_s) / calls


@contextmanager
def started(source: str, directory: Path) -> Iterator[Side]:
    """Start the servers and the callers of a version, and stop them at the end of the block."""
    with running(partial(WithLedger, source), directory) as servers:
        command, variables = [sys.executable, PROGRAM, servers.address], os.environ | servers.environment
        with subprocess.Popen(command, env=variables, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as own:
            yield Side(servers, own)


def row(sides: tuple[Side, Side], command: str, kind: str, count: int, rounds: int) -> list[str]:
    """Measure one load. The first round only warms up."""
    results = [[side.run(command, kind, count) for side in sides] for _ in range(rounds + 1)][1:]
    rates = [[per_s for per_s, _ in both] for both in results]
    costs = [[busy_s for _, busy_s in both] for both in results]
    return [
        f"{command}, {count} {kind}{'s' * (count > 1)}",
        *(f"{median(of_side):,.0f}" for of_side in zip(*rates, strict=True)),
        ratio_of(rates),
        *(f"{median(of_side) * 1e6:,.0f} µs" for of_side in zip(*costs, strict=True)),
    ]


def main(old: str, new: str, rounds: int) -> None:
    """Measure and print a table."""
    with (
        tempfile.TemporaryDirectory(prefix="tf-raft-callers-") as base,
        started(old, Path(base, "old")) as first,
        started(new, Path(base, "new")) as second,
    ):
        rows = [row((first, second), command, *callers, rounds) for command in COMMANDS for callers in CALLERS]
    columns = ["on one client", "old, calls/s", "new", "new / old", "old, CPU time each", "new"]
    show(f"{old} and {new}, medians of {rounds} rounds", columns, rows)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    main(sys.argv[1], sys.argv[2], int(sys.argv[3]) if len(sys.argv) > 3 else 12)
