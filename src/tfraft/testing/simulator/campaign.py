"""A campaign: runs many seeds, in one or several processes, and adds up the results.

A large campaign must also reach every rare state (see `coverage.py`).
"""

import gc
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

from tfraft.support.system.capacity import usable_workers
from tfraft.support.system.workers import worker_pool
from tfraft.testing.simulator.coverage import Coverage, RareState, add, empty_coverage
from tfraft.testing.simulator.seeds import SeedResult, run_seed

FULL_COVERAGE_SEEDS: Final = 200
"""A campaign with at least this many seeds must reach every rare state."""
FULL_COVERAGE_MIXED_SEEDS: Final = 1_000
"""The same for seeds with a mix, whose runs are shorter. The rarest state is a leader's crash in joint consensus."""
SEEDS_AHEAD: Final = 2
"""Number of seeds per worker that are started before waiting for the oldest one."""
WORKER_BYTES: Final = 500_000_000
"""The memory to allow for each process that runs seeds. In a campaign of 500 seeds, one has taken about 350 MB."""


@dataclass(slots=True)
class Campaign:
    """The sum of all reports so far. If `is_limited`, some faults are disabled, and rare states need not be reached."""

    is_limited: bool = False
    seeds: int = 0
    simulated_s: float = 0.0
    events: int = 0
    operations: int = 0
    faults: int = 0
    coverage: Coverage = field(default_factory=empty_coverage)
    failures: list[SeedResult] = field(default_factory=list)
    full_coverage_seeds: int = FULL_COVERAGE_SEEDS

    def add(self, report: SeedResult) -> None:
        """Add the report of another seed."""
        self.seeds += 1
        self.simulated_s += report.at_s
        self.events += report.events
        self.operations += report.operations
        self.faults += len(report.injected)
        add(self.coverage, report.coverage)
        if report.violation is not None:
            self.failures.append(report)

    @property
    def reached(self) -> int:
        """The number of rare states that were reached."""
        return sum(1 for count in self.coverage.values() if count)

    @property
    def missed(self) -> list[RareState]:
        """The rare states that a campaign of this size should have reached, but has not."""
        if self.is_limited or self.seeds < self.full_coverage_seeds:
            return []
        return [state for state, count in self.coverage.items() if not count]

    @property
    def held(self) -> bool:
        """Whether there was no violation, and no rare state was missed."""
        return not self.failures and not self.missed


def default_workers() -> int:
    """The number of processes that the usable cores and memory allow."""
    return usable_workers(WORKER_BYTES)


def run_seeds(
    seeds: Iterable[int], workers: int = 1, run: Callable[[int], SeedResult] = run_seed
) -> Iterator[SeedResult]:
    """Run all seeds and yield their reports in the same order, whatever the number of processes.

    The next seed is only requested just before it starts, so that the caller can end the campaign."""
    if workers == 1:
        yield from map(run, seeds)
        return
    with forked_workers(workers) as executor:
        yield from run_on(executor, lambda: workers, seeds, run)


@contextmanager
def forked_workers(workers: int) -> Iterator[Executor]:
    """Start `workers` processes, by forking this process if the system supports that.

    The workers never collect the objects that they inherit. If they collected one of gRPC, it would wait forever for
    threads that do not exist in a forked process."""
    executor = worker_pool(workers)
    gc.freeze()
    try:
        yield executor
    finally:
        gc.unfreeze()
        executor.shutdown(cancel_futures=True)  # Otherwise it may hang on cancelled futures (python/cpython#94440).


def run_on(
    executor: Executor, workers: Callable[[], int], seeds: Iterable[int], run: Callable[[int], SeedResult]
) -> Iterator[SeedResult]:
    """Like `run_seeds`, with an executor whose current number of workers is `workers()`."""
    waiting: deque[Future[SeedResult]] = deque()
    try:
        for seed in seeds:
            waiting.append(executor.submit(run, seed))
            if len(waiting) >= SEEDS_AHEAD * workers():
                yield waiting.popleft().result()
        while waiting:
            yield waiting.popleft().result()
    finally:
        for future in waiting:
            future.cancel()
