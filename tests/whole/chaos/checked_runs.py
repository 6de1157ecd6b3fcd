"""Real servers under load: faults, and the checks of all replies to their clients."""

import asyncio
from pathlib import Path

import pytest

from tests.support.recorder import DEADLINE_S
from tfraft.testing.chaos.chaos_cluster import wait_until
from tfraft.testing.chaos.checks import linearizability_errors
from tfraft.testing.chaos.plan import ChaosPlan, ChaosResult
from tfraft.testing.chaos.run import Scenario, run_scenario
from tfraft.testing.chaos.run_recorder import RunRecorder

uvloop = pytest.importorskip("uvloop", reason="needs Linux or macOS: Windows has no uvloop")

SMALL = ("--snapshot-log-entries", "100", "--keep-entries", "20")
"""Causes frequent snapshots, so that a server needs one after each absence."""


def checked_run(plan: ChaosPlan, directory: Path, scenario: Scenario, least_operations: int) -> ChaosResult:
    """The result of the story, after these checks: all replies are explained, all servers have the same state, and
    there were enough operations."""

    async def with_enough_operations(cluster, recorder):
        await scenario(cluster, recorder)
        await answered(recorder, least_operations - recorder.answered.total())

    with asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner:
        result = runner.run(run_scenario(plan, directory, with_enough_operations))
    errors = [*result.broken, *linearizability_errors(result.operations)]
    assert not errors, errors
    assert result.answered.total() >= least_operations
    return result


async def answered(recorder: RunRecorder, count: int) -> None:
    """Wait until this number of further operations has been answered."""
    goal = recorder.answered.total() + count

    async def are() -> bool:
        return recorder.answered.total() >= goal

    await wait_until(are, DEADLINE_S, lambda: f"{count} more answers")


def short_and_long(name: str, short: object, long: object) -> pytest.MarkDecorator:
    """Run a test with one value in `make check`, and with the other in `make chaos`."""
    values = [pytest.param(short, marks=pytest.mark.slow), pytest.param(long, marks=pytest.mark.campaign)]
    return pytest.mark.parametrize(name, values, ids=["short", "long"])
