"""Runs job queues against failures. For each failure, all queues work on one new cluster at the same time.

A cell passes if every acknowledged job is executed, the worker does not exit, and work resumes in time: a job that was
enqueued after the cluster had a leader again is executed within `RESUME_S` of that moment. A worker that has
exited or leaves jobs undone fails its cell. It is then started again, to tell lost jobs from those that still wait.
"""

import asyncio
import math
import time
from collections.abc import Callable, Mapping
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from pathlib import Path
from random import Random

from tests.whole.programs.failures import Failure, client_of, roles, wait_for_successor
from tests.whole.programs.proxy import running_proxy
from tests.whole.programs.queues import QueueProgram, RunningQueue
from tfraft.core.requests import TransferLeadership
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.server_process import PLAIN, LaunchOptions

RESUME_S = 20
START_S = 60
"""How long a queue may take to start, and to resume at all."""
REDELIVERY_S = 150
"""How long to wait for the last jobs. RQ delivers a job again after about 80 s, Bull and BullMQ after 60 s."""
RESTART_S = 5
"""The pause before a worker is started again. HAProxy has noticed by then that a node is ready."""
WARM_UP_JOBS = 8


@dataclass
class Cell:
    """What became of one queue in one failure. `resumed_s` is None if work did not resume."""

    jobs: int = 0
    lost: int = 0
    held: int = 0
    """The jobs that were executed only after a running worker had been restarted."""
    repeated: int = 0
    has_started: bool = True
    """Whether the queue worked before the failure."""
    has_exited: bool = False
    can_exit: bool = False
    """Whether the worker is known to exit in some runs of this failure."""
    resumed_s: float | None = None

    @property
    def problems(self) -> list[str]:
        """Why the cell fails; empty if it passes."""
        problems = [f"{self.lost} lost"] if self.lost else []
        if self.held:
            problems.append(f"{self.held} held until a restart")
        if not self.has_started:
            problems.append("does not start")
        elif self.has_exited:
            problems.append("worker exits")
        elif self.resumed_s is None:
            problems.append("stuck")
        elif self.resumed_s > RESUME_S:
            problems.append(f"{math.ceil(self.resumed_s)} s")
        return problems or ["worker can exit"] * self.can_exit

    def __str__(self) -> str:
        text = f"**fails: {', '.join(self.problems)}**" if self.problems else f"{math.ceil(self.resumed_s)} s"
        return f"{text} (+{self.repeated})" if self.repeated else text


Column = dict[str, Cell]
"""The cells of one failure, by the name of the queue."""


async def holds_within(seconds: float, queue: RunningQueue, condition: Callable[[], bool]) -> bool:
    """Wait for the condition, unless the worker exits. Returns whether it holds."""
    deadline = time.monotonic() + seconds
    while not condition():
        if queue.has_exited or time.monotonic() > deadline:
            return False
        await asyncio.sleep(0.2)
    return True


async def warm_up(queue: RunningQueue) -> bool:
    """Wait until the worker has executed some jobs, and has no backlog from its start. Returns whether that is so."""

    def keeps_up() -> bool:
        return len(queue.executed()) >= max(WARM_UP_JOBS, len(queue.acknowledged()) - 1)

    return await holds_within(START_S, queue, keeps_up)


async def observe(queue: RunningQueue, has_started: bool, resumed: asyncio.Event) -> Cell:
    """Watch a queue from the moment at which a leader is available. `resumed` is set when only late jobs remain."""
    began, cell = time.monotonic(), Cell(has_started=has_started)
    under_way = max(queue.acknowledged(), default=0) + 1
    if await holds_within(START_S, queue, lambda: max(queue.executed(), default=0) > under_way):
        cell.resumed_s = round(time.monotonic() - began, 1)
    resumed.set()
    if queue.has_exited:
        cell.has_exited = True
        await asyncio.sleep(RESTART_S)
        await queue.restart_worker()
    # Some more jobs show that the worker keeps working. The producer never stops: taskiq reclaims only between jobs.
    count = len(queue.acknowledged())
    await holds_within(RESUME_S, queue, lambda: len(queue.acknowledged()) >= count + WARM_UP_JOBS)
    acknowledged = queue.acknowledged()
    await holds_within(REDELIVERY_S, queue, lambda: acknowledged <= queue.executed().keys())
    cell.has_exited |= queue.has_exited
    if undone := acknowledged - queue.executed().keys():
        await queue.restart_worker()
        await holds_within(REDELIVERY_S, queue, lambda: undone <= queue.executed().keys())
    executed = queue.executed()
    cell.jobs, cell.lost = len(acknowledged), len(acknowledged - executed.keys())
    cell.held = len(undone) - cell.lost
    cell.repeated = sum(times > 1 for times in executed.values())
    await queue.stop()
    return cell


class QueueCluster(ChaosCluster):
    """A cluster whose servers keep their addresses for HTTP, where a proxy checks them."""

    def __init__(self, folder: Path, failure: Failure) -> None:
        super().__init__(folder, Random(0), ("--disconnect-on-outage", *failure.options), [failure.disk])
        self.http_addresses: dict[str, str] = {}

    async def add(self, *options: str, launch_options: LaunchOptions = PLAIN) -> str:
        common, address = self._options, self._reserve_address()
        self._options = (*common, "--http-listen", address)
        server_id = await super().add(*options, launch_options=launch_options)
        self._options, self.http_addresses[server_id] = common, address
        return server_id


async def variables_of(cluster: QueueCluster, stack: AsyncExitStack, *, with_sentinel: bool) -> dict[str, str]:
    """How the queues reach the cluster. The order is the worst one: they first use the server that is going to fail."""
    leader, followers = await roles(cluster)
    nodes = [(cluster.redis_addresses[server], cluster.http_addresses[server]) for server in (leader, *followers)]
    if with_sentinel:
        return {"SENTINELS": ",".join(redis for redis, _ in nodes)}
    # In a thread, as the relays between the servers run in this event loop.
    address = await asyncio.to_thread(stack.enter_context, running_proxy(cluster.directory, nodes))
    return {"REDIS_URL": f"redis://{address}"}


async def use_the_leader(cluster: QueueCluster, least: int) -> None:
    """Make the node that has the clients of the queues the leader, if an election has made it a follower."""
    leader, followers = await roles(cluster)
    counts = {}
    for server in (leader, *followers):
        async with client_of(cluster, server) as client:
            counts[server] = (await client.info("clients"))["connected_clients"] - 1
    busiest = max(counts, key=counts.get)
    assert counts[busiest] >= least, f"the queues do not use one node: {counts}"
    if busiest != leader:
        await cluster.remote.ask(TransferLeadership(busiest))
        await wait_for_successor(cluster, [busiest])


async def run_column(
    failure: Failure, queues: list[RunningQueue], folder: Path, turn: asyncio.Lock, *, with_sentinel: bool
) -> Column:
    """Run the queues against one failure. The next one gets its `turn` when all have resumed their work."""
    async with AsyncExitStack() as stack:
        async with turn:
            cluster = await stack.enter_async_context(QueueCluster(folder, failure))
            await cluster.bootstrap(3)
            variables = await variables_of(cluster, stack, with_sentinel=with_sentinel)
            for queue in queues:
                stack.push_async_callback(queue.stop)
                await queue.start(variables)
            started = await asyncio.gather(*map(warm_up, queues))
            if not with_sentinel:
                await use_the_leader(cluster, sum(started))
            await stack.enter_async_context(failure.happen(cluster))
            events = [asyncio.Event() for _ in queues]
            cells = asyncio.gather(*map(observe, queues, started, events))
            for event in events:
                await event.wait()
        column = {
            queue.program.name: replace(cell, can_exit=failure.name in queue.program.can_exit_in)
            for queue, cell in zip(queues, await cells, strict=True)
        }
    print(f"{failure.title}:", ", ".join(f"{name} {cell}" for name, cell in column.items()), flush=True)
    return column


async def run_matrix(
    programs: list[QueueProgram],
    environments: Mapping[str, Path],
    failures: list[Failure],
    folder: Path,
    *,
    with_sentinel: bool,
) -> dict[str, Column]:
    """The columns by the title of their failure. The logs of servers and queues remain in `folder`."""
    turn, tasks = asyncio.Lock(), {}
    async with asyncio.TaskGroup() as group:
        for failure in failures:
            (own := folder / failure.name).mkdir(parents=True)
            queues = [RunningQueue(program, environments[program.name], own) for program in programs]
            tasks[failure.title] = group.create_task(
                run_column(failure, queues, own, turn, with_sentinel=with_sentinel)
            )
    return {title: task.result() for title, task in tasks.items()}


def table_of(columns: dict[str, Column]) -> list[str]:
    """The lines of the table in Markdown, and a summary."""
    names = next(iter(columns.values()))
    rows = [["queue", *columns], *([name, *(str(column[name]) for column in columns.values())] for name in names)]
    lines = [f"| {' | '.join(row)} |" for row in rows]
    lines.insert(1, "|---" * len(rows[0]) + "|")
    cells = [cell for column in columns.values() for cell in column.values()]
    passed, jobs = sum(not cell.problems for cell in cells), sum(cell.jobs for cell in cells)
    lost = sum(cell.lost for cell in cells)
    return [*lines, "", f"{passed} of {len(cells)} cells pass. Acknowledged jobs: {jobs:,}. Lost: {lost}."]
