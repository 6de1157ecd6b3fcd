"""Executes a run, from the creation of its cluster to the last read, and collects its result."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from random import Random
from typing import Any, Final

from tfraft.errors import Unavailable
from tfraft.support.terminal.progress import ProgressDisplay
from tfraft.testing.chaos.chaos_cluster import ChaosCluster, wait_until
from tfraft.testing.chaos.checks import differences
from tfraft.testing.chaos.clients import client_of
from tfraft.testing.chaos.nemesis import Nemesis
from tfraft.testing.chaos.operations import ChaosOperation, reads_of_epoch
from tfraft.testing.chaos.plan import RECOVERY_S, ChaosPlan, ChaosResult
from tfraft.testing.chaos.reply_outcome import Execution, outcome_of
from tfraft.testing.chaos.run_recorder import RunRecorder
from tfraft.tools.bench.redis_connection import RedisConnection, connect
from tfraft.tools.bench.workload import pack_request

PROGRESS_INTERVAL_S: Final = 0.5

Scenario = Callable[[ChaosCluster, RunRecorder], Awaitable[None]]
"""What a test does to a cluster under load. Raises Unavailable if the cluster violates a requirement."""


async def run_chaos(
    plan: ChaosPlan, directory: Path, progress: ProgressDisplay, stop_requested: asyncio.Event
) -> ChaosResult:
    """Inject the faults of the plan into a new cluster until its time is over or `stop_requested` is set.

    See `run_scenario`."""

    async def scenario(cluster: ChaosCluster, recorder: RunRecorder) -> None:
        nemesis = Nemesis(cluster, plan.faults, recorder)
        async with asyncio.TaskGroup() as group:
            group.create_task(nemesis.run())
            group.create_task(stop_after_duration(plan, nemesis, recorder, progress, stop_requested))

    progress.show("founding")
    result = await run_scenario(plan, directory, scenario)
    return replace(result, interrupted=stop_requested.is_set())


async def run_scenario(plan: ChaosPlan, directory: Path, scenario: Scenario) -> ChaosResult:
    """Create a cluster in `directory`, put it under load during the scenario, and read all keys at the end.

    Raises Unavailable if the cluster cannot be created."""
    broken: list[str] = []
    recovery_s = None
    async with ChaosCluster(directory, Random(plan.seed), plan.options, plan.disks) as cluster:
        await cluster.bootstrap(plan.nodes)
        recorder = RunRecorder()
        async with under_load(plan, cluster, recorder):
            try:
                await scenario(cluster, recorder)
                recovery_s = await measure_recovery_s(cluster, recorder)
            except* Unavailable as errors:
                broken += [str(error) for error in flattened(errors)]
        elapsed_s = recorder.now()
        broken += await final_errors(cluster, recorder)
    return ChaosResult(
        plan=plan,
        elapsed_s=elapsed_s,
        operations=recorder.history.operations,
        answered=recorder.answered,
        refused=recorder.executions[Execution.REFUSED] + recorder.executions[Execution.EXPIRED],
        unknown=recorder.executions[Execution.UNKNOWN],
        injected_faults=recorder.injected_faults,
        longest_gap=recorder.longest_gap(elapsed_s),
        writes_per_second=[recorder.per_second[second] for second in range(int(elapsed_s) + 1)],
        recovery_s=recovery_s,
        broken=(*broken, *recorder.wrong_replies),
    )


def flattened(group: BaseExceptionGroup[Any]) -> Iterator[BaseException]:
    """The exceptions in nested groups."""
    for error in group.exceptions:
        if isinstance(error, BaseExceptionGroup):
            yield from flattened(error)
        else:
            yield error


@asynccontextmanager
async def under_load(plan: ChaosPlan, cluster: ChaosCluster, recorder: RunRecorder) -> AsyncIterator[None]:
    """Run clients during the block."""
    clients = [client_of(n, cluster.redis_addresses, recorder, cluster.rng, plan.think_s) for n in range(plan.clients)]
    tasks = [asyncio.create_task(client.run(), name=client.name) for client in clients]
    try:
        yield
    finally:
        for task in tasks:
            task.cancel()
        results = await asyncio.gather(*tasks, return_exceptions=True)
    for result in results:
        if isinstance(result, Exception):
            raise result


async def stop_after_duration(
    plan: ChaosPlan, nemesis: Nemesis, recorder: RunRecorder, progress: ProgressDisplay, stop_requested: asyncio.Event
) -> None:
    """Stop `nemesis` after the planned time or when `stop_requested` is set; show the progress until then."""
    while recorder.now() < plan.duration_s and not stop_requested.is_set():
        active = " ".join(nemesis.active) or "nothing"
        done = f"{recorder.answered.total():,} operations, {len(recorder.injected_faults)} faults"
        progress.show(f"breaking · {done}, now {active}", recorder.now(), plan.duration_s)
        await asyncio.sleep(PROGRESS_INTERVAL_S)
    nemesis.stop()


async def measure_recovery_s(cluster: ChaosCluster, recorder: RunRecorder) -> float:
    """The time from the end of the last fault to the next successful write. Raises Unavailable if that is too late."""
    cluster.links.repair()
    repaired_s = recorder.now()

    async def has_written() -> bool:
        return recorder.last_write_s > repaired_s

    await wait_until(has_written, RECOVERY_S, lambda: "a write to succeed after all faults were repaired")
    return recorder.last_write_s - repaired_s


async def final_errors(cluster: ChaosCluster, recorder: RunRecorder) -> list[str]:
    """Check the repaired cluster for violations. Adds a final read of all keys to the history."""
    try:
        await cluster.wait_until_healthy()
        async with connect(next(iter(cluster.redis_addresses.values()))) as connection:
            for epoch in range(recorder.epoch + 1):
                for operation in reads_of_epoch(epoch):
                    await record_read(connection, recorder, operation)
        return await differences(cluster.operator_addresses())
    except Unavailable as error:
        return [str(error)]


async def record_read(connection: RedisConnection, recorder: RunRecorder, operation: ChaosOperation) -> None:
    """Perform a read and record it. Raises Unavailable if it fails."""
    number = recorder.invoke("the last reader", operation)
    (reply,) = await connection.execute(pack_request(*operation.words()))
    outcome = outcome_of(reply)
    recorder.complete(number, operation, outcome)
    if outcome.execution is not Execution.DONE:
        raise Unavailable(f"{operation.name} {operation.key!r} at the end: {outcome.reply}")
