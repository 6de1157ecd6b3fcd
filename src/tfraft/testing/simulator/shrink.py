"""Reduces a failing run to a shorter one, with fewer faults, features, clients and servers, that breaks the same rule.

First, the random faults are replaced with an explicit schedule, so that single faults can be removed. Removing random
decisions does not affect the others (see `random_streams.py`). A smaller run is accepted if it breaks the same rule,
whatever else is different.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from tfraft.support.record import record
from tfraft.testing.judge.delta_debugging import minimize
from tfraft.testing.simulator.plan import Plan, PlannedFault, Workload
from tfraft.testing.simulator.seeds import SeedResult, run_plan
from tfraft.testing.simulator.trace import Trace

RUNS: Final = 150
"""Default limit on runs. A run takes about half a second, and much less if it fails early."""
AFTERWARDS_S: Final = 0.01
"""A run continues for this long after the violation."""

SIMPLER: Final[tuple[Callable[[Plan], Plan], ...]] = (
    lambda plan: replace(plan, change_every_s=None),
    lambda plan: replace(plan, transfer_every_s=None),
    lambda plan: replace(plan, backup_every_s=None),
    lambda plan: replace(plan, redis_clients=0),
    lambda plan: replace(plan, redis_programs=0),
    lambda plan: replace(plan, outage=None),
    lambda plan: replace(plan, queue_clients=0),
    lambda plan: replace(plan, script_clients=0),
    lambda plan: replace(plan, lock_clients=0),
    lambda plan: replace(plan, has_watch=False),
    lambda plan: replace(plan, has_races=False),
    lambda plan: replace(plan, overload=None),
    lambda plan: replace(plan, has_migrations=False),
    lambda plan: replace(plan, has_python_client=False),
    lambda plan: replace(plan, has_small_limits=False),
    lambda plan: replace(plan, long_command_every_s=None),
    lambda plan: replace(plan, zombies=0.0),
    lambda plan: replace(plan, duplication=0.0),
    lambda plan: replace(plan, loss=0.0),
    lambda plan: replace(plan, damaged_snapshots=0.0),
    lambda plan: replace(plan, clock_rates=(1.0, 1.0)),
    lambda plan: replace(plan, priorities=False),
    lambda plan: replace(plan, unary_calls=False),
    lambda plan: replace(plan, encode_messages=False),
    lambda plan: replace(plan, workloads=(Workload.REGISTER,)),
    lambda plan: replace(plan, workloads=plan.workloads[-1:]),
    lambda plan: replace(plan, upgrade_every_s=None),
    lambda plan: replace(plan, shortage_every_s=None),
    lambda plan: replace(plan, readers=0),
    lambda plan: replace(plan, sessions=0.0),
    lambda plan: replace(plan, clients=1, readers=0),
    lambda plan: replace(plan, clients=2, readers=min(plan.readers, 1)),
    lambda plan: replace(plan, clients=3, readers=min(plan.readers, 1)),
    lambda plan: replace(plan, servers=3, schedule=among(plan, 3)),
)
"""Simplifications, tried one after another. Each removes a feature or reduces a number."""


@record
class Shrunk:
    """The smallest plan found, the report of its run, and the number of runs."""

    plan: Plan
    report: SeedResult
    runs: int


def shrink(plan: Plan, report: SeedResult, runs: int = RUNS) -> Shrunk:
    """Reduce `plan`, whose run resulted in `report`, while it breaks the same rule, with at most `runs` runs."""
    assert report.violation is not None, "only a run that fails is shrunk"
    search = _Search(plan, report, runs)
    search.cut()
    if search.keep_if_failing(replace(search.plan, schedule=search.report.injected)):
        search.remove_faults()
    for simpler in SIMPLER:
        search.attempt(simpler(search.plan))
    search.remove_faults()
    search.cut()
    return Shrunk(search.plan, search.report, runs - search.runs_left)


class _Search:
    """The smallest plan so far that breaks the rule, and the report of its run."""

    def __init__(self, plan: Plan, report: SeedResult, runs: int) -> None:
        assert report.violation is not None
        self.plan = plan
        self.report = report
        self.runs_left = runs
        self._rule = report.violation.rule

    def keep_if_failing(self, plan: Plan) -> bool:
        """Run `plan`, and keep it if it breaks the same rule. Returns whether it was kept.

        After the limit on runs, returns False without a run."""
        if not self.runs_left:
            return False
        self.runs_left -= 1
        report = run_plan(plan, Trace())
        if report.violation is None or report.violation.rule != self._rule:
            return False
        self.plan = plan
        self.report = report
        return True

    def attempt(self, plan: Plan) -> None:
        """Try `plan`, unless it is the current one."""
        if plan != self.plan:
            self.keep_if_failing(plan)

    def cut(self) -> None:
        """End the run just after the violation. If the violation occurs during the recovery, halve the duration
        instead."""
        self.attempt(replace(self.plan, duration_s=min(self.plan.duration_s, self.report.at_s + AFTERWARDS_S)))
        while self.report.at_s > self.plan.duration_s:
            if not self.keep_if_failing(replace(self.plan, duration_s=self.plan.duration_s / 2)):
                return

    def remove_faults(self) -> None:
        """Remove all faults that are not needed."""
        if self.plan.schedule:
            minimize(self.plan.schedule, lambda faults: self.keep_if_failing(replace(self.plan, schedule=faults)))


def among(plan: Plan, servers: int) -> tuple[tuple[float, PlannedFault], ...] | None:
    """The schedule of `plan` without faults of servers that a smaller cluster does not have."""
    names = {f"s{number}" for number in range(1, servers + 1)}
    if plan.schedule is None or plan.servers <= servers:
        return plan.schedule
    return tuple((at_s, fault) for at_s, fault in plan.schedule if names.issuperset(fault.targets))
