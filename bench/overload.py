"""More calls than a cluster can take: `python -m bench.overload [SECONDS]`.

Three embedded nodes have a process each. Calls of a method, then of a script, arrive at a fixed rate, whether earlier
ones are answered or not. The capacity is the rate that a few callers reach who wait for their answers. Work is useful
if its caller gets the result. Meanwhile another client holds a lock.
"""

import asyncio
import logging
import sys
import time
from collections import Counter
from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory

from bench.objects import leader_of, started
from bench.rivals import free_ports
from bench.tables import show
from tfraft import AsyncClient, EmbeddedNode, OutcomeUnknown, Overloaded, Replicated, aconnect, command, connect

FACTORS = (0.5, 1, 2, 10)
TIMEOUT_S = 3.0
"""Short, so that most of a run is spent with a full queue."""
METHOD_S = 0.05
SCRIPT = "local sum = 0 for i = 1, 2000000 do sum = sum + i end return redis.call('INCR', KEYS[1])"

Call = Callable[[], Awaitable[object]]


class Worker(Replicated):
    done: int = 0

    @command
    def work(self) -> int:
        time.sleep(METHOD_S)
        self.done += 1
        return self.done


class Host:
    """A node, in the process that `bench.objects.serve` runs."""

    def __init__(self, here: str, members: dict[str, str], directory: Path) -> None:
        self._node = EmbeddedNode(here, members, data=directory / here, objects=[Worker]).start()

    def leads(self) -> bool:
        return self._node.is_leader


async def capacity_of(call: Call, seconds: float) -> float:
    """Calls per second."""
    began = time.monotonic()

    async def repeat() -> int:
        count = 0
        while time.monotonic() < began + seconds:
            await call()
            count += 1
        return count

    return sum(await asyncio.gather(repeat(), repeat(), repeat())) / (time.monotonic() - began)


async def outcome_of(call: Call) -> str:
    try:
        await call()
    except Overloaded:
        return "refused"
    except OutcomeUnknown:
        return "unknown"
    return "answered"


async def offer(call: Call, rate: float, seconds: float) -> tuple[Counter[str], float]:
    """The outcomes of calls at this rate, and the time until the last one has ended."""
    began = time.monotonic()
    calls = []
    for number in range(round(rate * seconds)):
        await asyncio.sleep(began + number / rate - time.monotonic())
        calls.append(asyncio.create_task(outcome_of(call)))
    outcomes = Counter(await asyncio.gather(*calls))
    return outcomes, max(time.monotonic() - began, seconds)


async def rows_for(name: str, call: Call, client: AsyncClient, addresses: str, seconds: float) -> list[list[str]]:
    rows = []
    for factor in FACTORS:
        capacity = await capacity_of(call, seconds / 4)
        with connect(addresses) as bystander, bystander.lock("bystander", ttl_s=TIMEOUT_S) as lease:
            outcomes, took_s = await offer(call, factor * capacity, seconds)
            is_kept = not lease.lost()
        began = time.monotonic()
        await client.set("after", "1")
        free_s = time.monotonic() - began
        useful = outcomes["answered"] / took_s / (min(factor, 1) * capacity)
        counts = [f"{outcomes[outcome]:,}" for outcome in ("answered", "refused", "unknown")]
        lock = "kept" if is_kept else "lost"
        rows.append([name, f"{factor:g}", f"{useful:.0%}", *counts, lock, f"{1000 * free_s:,.0f}"])
    return rows


async def measure(addresses: str, seconds: float) -> list[list[str]]:
    async with await aconnect(addresses, timeout_s=TIMEOUT_S) as client:
        patient = client.with_timeout(600)
        rows = await rows_for("method", Worker.using(client).work, patient, addresses, seconds)
        script = partial(client.execute, "EVAL", SCRIPT, 1, "done")
        return rows + await rows_for("script", script, patient, addresses, seconds)


def main(seconds: float) -> None:
    logging.disable(logging.WARNING)
    members = {f"n{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
    with TemporaryDirectory() as directory, started(Host, list(members), members, Path(directory)) as servers:
        leader_of(servers)
        rows = asyncio.run(measure(",".join(members.values()), seconds))
    columns = ["calls", "load / capacity", "useful work", "answered", "refused", "unknown", "lock", "next SET, ms"]
    show(f"Overload: {seconds:g} s of calls with a timeout of {TIMEOUT_S:g} s", columns, rows)


if __name__ == "__main__":
    main(float(sys.argv[1]) if sys.argv[1:] else 12.0)
