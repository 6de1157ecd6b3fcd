"""Compares two versions of tf-raft: requests per second, and the CPU time per request of all servers.

    python -m bench.versions OLD NEW [clients] [in flight] [rounds] [bytes of a value] [GET | JOB]

OLD and NEW are directories with the source of each version, such as two git worktrees. Both clusters keep running and
take short turns, so that changes in the machine's speed affect them alike. The ratio has its standard
error. For Linux only.
"""

import math
import sys
import tempfile
from contextlib import suppress
from functools import partial
from pathlib import Path
from statistics import median, stdev

from bench.loads import VALUE_BYTES, Load, redis_says
from bench.rivals import TfRaft, running
from bench.tables import show

TURN_S = 0.7
LONG_TURN_S = 5.0
"""For values that are larger than usual. Their rate depends on snapshots, so each turn must contain several."""


class Version(TfRaft):
    """Three servers that run the code in `source`."""

    def __init__(self, source: str, directory: Path) -> None:
        super().__init__(directory)
        self.environment["PYTHONPATH"] = str(Path(source, "src").resolve())

    def commands(self) -> int:
        """The number of commands that clients have sent to the leader."""
        said = redis_says(self.leading_port(), "INFO", "stats")
        return next(int(line.partition(":")[2]) for line in said.splitlines() if line.startswith("total_commands"))

    def busy_s(self) -> float:
        """The CPU time used by its servers."""
        return sum(map(_busy_s, (process.pid for process in self.processes)))


def _busy_s(pid: int) -> float:
    """The CPU time of all threads, from the scheduler's statistics: `times` has a resolution of only 10 ms."""
    total_ns = 0
    for task in Path(f"/proc/{pid}/task").iterdir():
        with suppress(FileNotFoundError, ProcessLookupError):  # The thread has just ended.
            total_ns += int((task / "schedstat").read_text().split()[0])
    return total_ns / 1e9


def ratio_of(rounds: list[list[float]]) -> str:
    """The median ratio of the second figure of each round to the first, with its standard error."""
    ratios = [new / old for old, new in rounds]
    error = stdev(ratios) / math.sqrt(len(ratios)) if len(ratios) > 1 else math.nan
    return f"{median(ratios):.3f} ± {error:.3f}"


def main(old: str, new: str, load: Load, rounds: int) -> None:
    """Measure and print a table."""
    with (
        tempfile.TemporaryDirectory(prefix="tf-raft-versions-") as base,
        running(partial(Version, old), Path(base, "old")) as first,
        running(partial(Version, new), Path(base, "new")) as second,
    ):
        systems = (first, second)
        is_large = load.value_bytes > VALUE_BYTES
        turn_s = LONG_TURN_S if is_large else TURN_S
        filling = Load(50, 1 if is_large else 16, value_bytes=load.value_bytes)
        for system in systems:
            system.run(filling, 3)  # Otherwise, reads would find no keys.
        before = [(system.commands(), system.busy_s()) for system in systems]
        per_s = [[system.run(load, turn_s).per_s for system in systems] for _ in range(rounds)]
        after = [(system.commands(), system.busy_s()) for system in systems]
    rows = []
    for place, name in enumerate((old, new)):
        done, busy_s = (now - then for now, then in zip(after[place], before[place], strict=True))
        rows.append([name, f"{median(turn[place] for turn in per_s):,.0f}", f"{busy_s / done * 1e6:.1f}"])
    show(f"{load}, {rounds} rounds", ["", "per second", "µs of processor each"], rows)
    print(f"  new / old: {ratio_of(per_s)}")


if __name__ == "__main__":
    numbers = [int(word) for word in sys.argv[3:] if word not in ("GET", "JOB")]
    clients, in_flight, rounds, value_bytes = (*numbers, *(1, 1, 24, VALUE_BYTES)[len(numbers) :])
    load = Load(clients, in_flight, "GET" in sys.argv, value_bytes, runs_job="JOB" in sys.argv)
    main(sys.argv[1], sys.argv[2], load, rounds)
