"""Runs a load: connects, writes all keys, sends requests, waits for the last answers, and cleans up."""

import asyncio
from collections import deque
from collections.abc import Callable, Coroutine, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from random import Random
from time import perf_counter, time
from typing import Any, Final

import hiredis

from tfraft.errors import Unavailable
from tfraft.support.record import record
from tfraft.support.terminal.progress import ProgressDisplay
from tfraft.support.terminal.streams import print_to_stderr
from tfraft.tools.bench.client import CONNECT_WAIT_S, Load, LoadClient
from tfraft.tools.bench.load_counts import LoadCounts, width_for
from tfraft.tools.bench.plan import LoadPlan
from tfraft.tools.bench.redis_connection import RedisConnection, check_server, connect
from tfraft.tools.bench.request_schedule import ClosedLoop, OpenLoop, RequestSchedule
from tfraft.tools.bench.workload import LoadRequests, pack_request

UNANSWERED: Final = "UNANSWERED"
"""The error for requests that were not answered before the final timeout."""
_LAST_ANSWERS_WAIT_S: Final = 10.0
_POLL_INTERVAL_S: Final = 0.005
_TICK_S: Final = 0.001
_UPDATES_PER_S: Final = 4

_KEYS_PER_BATCH: Final = 250
_BYTES_PER_BATCH: Final = 2**20
_TIMEOUT_S: Final = 10.0
_RETRY_S: Final = 0.2

OnProgress = Callable[[int], None]


@record
class LoadResult:
    """The results of a load that began at `began_at_s` (since 1970); the last answer came after `elapsed_s`."""

    plan: LoadPlan
    counts: LoadCounts
    began_at_s: float
    elapsed_s: float
    interrupted: bool
    lost_connections: int
    not_sent: int
    """The number of requests that were due but could not be sent; only with a fixed rate."""
    keys_left: int = 0
    """The number of keys that may still be in the store after the clean-up."""


class StopRequests:
    """Counts interrupts (Ctrl-C): the first ends the load, and the second also ends the clean-up."""

    def __init__(self) -> None:
        self.first = asyncio.Event()
        self.second = asyncio.Event()

    def interrupt(self) -> None:
        """Handle an interrupt."""
        if self.first.is_set():
            self.second.set()
        else:
            self.first.set()


async def run_load(plan: LoadPlan, progress: ProgressDisplay, interrupts: StopRequests) -> LoadResult:
    """Run the load, and remove its keys unless the plan keeps them.

    Raises Unavailable if no server answers, CommandError if one refuses the connection."""
    await _check_servers(plan)
    workload = LoadRequests(plan, Random())
    if plan.fill:
        await _run_until(interrupts.first, fill(plan, workload, _progress_counter(progress, "filling", plan.keys)))
    result = await _measure(plan, workload, progress, interrupts)
    if plan.keep or not workload.written:
        return replace(result, keys_left=workload.written)
    return replace(result, keys_left=await _clean_up(plan, workload, progress, interrupts.second))


async def _check_servers(plan: LoadPlan) -> None:
    """Check that at least one server can be used, and report those that cannot."""
    failures = []
    for address in plan.addresses:
        try:
            await check_server(address, plan.credentials, plan.handshake)
        except Unavailable as error:
            failures.append(str(error))
    if len(failures) == len(plan.addresses):
        raise Unavailable("; ".join(failures))
    for failure in failures:
        print_to_stderr(f"{failure}: continuing without it")


# --- The load itself ---


async def _measure(
    plan: LoadPlan, workload: LoadRequests, progress: ProgressDisplay, interrupts: StopRequests
) -> LoadResult:
    counts = LoadCounts(width_for(plan.duration_s))
    schedule: RequestSchedule = ClosedLoop() if plan.rate is None else OpenLoop(plan.rate, plan.duration_s)
    login = plan.credentials.login
    handshake = [pack_request(*words) for words in plan.handshake]
    if login is not None:
        handshake.insert(0, pack_request("AUTH", login.name, login.password))
    load = Load(schedule, workload, counts, plan.pipeline, handshake, plan.credentials)
    clients = [LoadClient(load, plan.addresses, number) for number in range(plan.clients)]
    progress.show("connecting", at_once=True)
    await _run_until(interrupts.first, _connect(clients))
    began_at_s = time()
    began_s = perf_counter()
    schedule.start(began_s)
    counts.start(began_s)
    tasks = [asyncio.create_task(client.run()) for client in clients]
    tasks.append(asyncio.create_task(_tick(schedule)))
    tasks.append(asyncio.create_task(_show(progress, plan, counts)))
    try:
        await _run_until(interrupts.first, _wait_for_end(tasks, began_s + plan.duration_s))
        stopped_s = perf_counter()
        schedule.tick(stopped_s)  # Otherwise, the requests since the last tick would count as not sent.
        schedule.stop(stopped_s)
        await _run_until(interrupts.second, _wait_for_last_answers(clients))
    finally:
        await _cancel(tasks)
    ended_s = max(stopped_s, counts.last_s)
    lost_connections = counts.lost_connections
    for client in clients:
        client.end(UNANSWERED, ended_s)
    elapsed_s = max(ended_s - began_s, _TICK_S)
    return LoadResult(
        plan=plan,
        counts=counts,
        began_at_s=began_at_s,
        elapsed_s=elapsed_s,
        interrupted=interrupts.first.is_set(),
        lost_connections=lost_connections,
        not_sent=schedule.left,
    )


async def _connect(clients: list[LoadClient]) -> None:
    """Wait for the connections of all clients, up to a timeout. Clients that are late keep trying during the load."""
    tasks = [asyncio.create_task(client.connect()) for client in clients]
    try:
        await asyncio.wait(tasks, timeout=CONNECT_WAIT_S)
    finally:
        await _cancel(tasks)


async def _wait_for_end(tasks: list[asyncio.Task[Any]], end_s: float) -> None:
    """Wait until `perf_counter` reaches `end_s`; if a task fails before, raise its error."""
    # The timers of an event loop can run early: by up to 15.6 ms on Windows.
    while (left_s := end_s - perf_counter()) > 0:
        done, _ = await asyncio.wait(tasks, timeout=left_s, return_when=asyncio.FIRST_COMPLETED)
        for task in done:
            task.result()


async def _tick(schedule: RequestSchedule) -> None:
    while True:
        schedule.tick(perf_counter())
        await asyncio.sleep(_TICK_S)


async def _show(progress: ProgressDisplay, plan: LoadPlan, counts: LoadCounts) -> None:
    samples: deque[tuple[float, int]] = deque(maxlen=_UPDATES_PER_S + 1)  # The last second.
    while True:
        now_s = perf_counter()
        samples.append((now_s, counts.requests))
        earlier_s, earlier_requests = samples[0]
        requests = counts.requests
        errors = f" · {counts.errors.total():,} errors" if counts.errors else ""
        rate = (requests - earlier_requests) / (now_s - earlier_s) if now_s > earlier_s else 0
        text = f"loading · {rate:,.0f}/s · {requests:,} requests{errors}"
        progress.show(text, now_s - counts.began_s, plan.duration_s, at_once=True)
        await asyncio.sleep(1 / _UPDATES_PER_S)


async def _wait_for_last_answers(clients: list[LoadClient]) -> None:
    """Wait until no request is pending, up to a timeout."""
    with suppress(TimeoutError):
        async with asyncio.timeout(_LAST_ANSWERS_WAIT_S):
            # Polling instead of an event: otherwise each answer would have to check whether it is the last.
            while any(client.pending for client in clients):  # noqa: ASYNC110
                await asyncio.sleep(_POLL_INTERVAL_S)


# --- Cleaning up ---


async def _clean_up(
    plan: LoadPlan, workload: LoadRequests, progress: ProgressDisplay, interrupted: asyncio.Event
) -> int:
    """Remove all written keys; returns the number of keys that may be left."""
    left = workload.written
    show_progress = _progress_counter(progress, "removing its keys", left)

    def on_progress(keys: int) -> None:
        nonlocal left
        left -= keys
        show_progress(keys)

    try:
        await _run_until(interrupted, remove_keys(plan, workload, on_progress))
    except Unavailable as error:
        print_to_stderr(f"the keys could not be removed: {error}")
    return left


def _progress_counter(progress: ProgressDisplay, what: str, total: int) -> Callable[[int], None]:
    """A function that adds up the numbers it receives, and shows the sum."""
    done = 0
    progress.show(what, done, total, at_once=True)

    def on_progress(keys: int) -> None:
        nonlocal done
        done += keys
        progress.show(what, done, total)

    return on_progress


# --- Tasks ---


async def _run_until(event: asyncio.Event, work: Coroutine[Any, Any, None]) -> None:
    """Run `work` until it ends, or cancel it when `event` is set. Raises its exceptions."""
    task = asyncio.create_task(work)
    event_is_set = asyncio.create_task(event.wait())
    try:
        await asyncio.wait([task, event_is_set], return_when=asyncio.FIRST_COMPLETED)
    finally:
        await _cancel([task, event_is_set])
    if not task.cancelled():
        task.result()


async def _cancel(tasks: Sequence[asyncio.Task[Any]]) -> None:
    """Cancel these tasks and wait for their end."""
    for task in tasks:
        task.cancel()
    await asyncio.wait(tasks)


@record
class KeyBatch:
    """Idempotent requests, their number, and the number of keys that they affect."""

    data: bytes
    requests: int
    keys: int


async def fill(plan: LoadPlan, workload: LoadRequests, on_progress: OnProgress) -> None:
    """Write every key once. `on_progress` receives the number of keys after each step. Raises Unavailable."""
    batch_size = max(1, min(_KEYS_PER_BATCH, _BYTES_PER_BATCH // (plan.value_size + 1)))
    await _execute((KeyBatch(data, count, count) for data, count in workload.writes(batch_size)), plan, on_progress)


async def remove_keys(plan: LoadPlan, workload: LoadRequests, on_progress: OnProgress) -> None:
    """Remove all keys that may exist. `on_progress` receives their number after each step. Raises Unavailable."""
    batches = (KeyBatch(data, 1, count) for data, count in workload.removals(_KEYS_PER_BATCH))
    await _execute(batches, plan, on_progress)


async def _execute(batches: Iterator[KeyBatch], plan: LoadPlan, on_progress: OnProgress) -> None:
    """Execute the batches one after another. After a failure, retry at the next address.

    Raises Unavailable after ten seconds without success."""
    loop = asyncio.get_running_loop()
    failures = 0
    batch = next(batches, None)
    deadline_s = loop.time() + _TIMEOUT_S
    while batch is not None:
        try:
            async with connect(plan.addresses[failures % len(plan.addresses)], plan.credentials) as connection:
                while batch is not None:
                    await _execute_batch(batch, connection)
                    on_progress(batch.keys)
                    batch = next(batches, None)
                    deadline_s = loop.time() + _TIMEOUT_S
        except Unavailable:
            if loop.time() >= deadline_s:
                raise
            failures += 1
            await asyncio.sleep(_RETRY_S)


async def _execute_batch(batch: KeyBatch, connection: RedisConnection) -> None:
    for reply in await connection.execute(batch.data, batch.requests):
        if isinstance(reply, hiredis.ReplyError):
            raise Unavailable(f"{connection.address} answers {reply}")
