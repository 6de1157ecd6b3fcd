"""The latency of Redis clients if the servers are far apart, in round trips between servers.

    python -m bench.round_trips [seconds for each row]

Three processes have a delay of 10 ms on all links. Twenty clients send requests with random pauses; one worker waits in
BLPOP.
"""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from itertools import combinations
from random import Random
from statistics import median
from time import perf_counter

from bench.tables import percentile, show
from tfraft import TcpCluster

DELAY_S = 0.01
ROUND_TRIP_S = 2 * DELAY_S
CLIENTS = 20

Ask = Callable[[bytes], Awaitable[bytes]]


async def connect(address: str, writers: list[asyncio.StreamWriter]) -> Ask:
    """A function that sends an inline command with a short reply. The connection is added to `writers`."""
    host, _, port = address.rpartition(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    writers.append(writer)

    async def ask(command: bytes) -> bytes:
        writer.write(command + b"\r\n")
        reply = await reader.read(4096)
        assert reply[:1] not in (b"", b"-"), reply
        return reply

    return ask


async def latencies(act: Callable[[], Awaitable[object]], rng: Random, seconds: float) -> list[float]:
    """The durations of repeated calls with random pauses."""
    found, end = [], perf_counter() + seconds
    while perf_counter() < end:
        await asyncio.sleep(rng.uniform(0, 4 * ROUND_TRIP_S))
        began = perf_counter()
        await act()
        found.append(perf_counter() - began)
    return found


async def of_clients(asks: list[Ask], command: bytes, seconds: float) -> list[float]:
    """The latencies of a command."""
    each = (latencies(lambda ask=ask: ask(command), Random(seed), seconds) for seed, ask in enumerate(asks))
    return [one for found in await asyncio.gather(*each) for one in found]


async def of_a_worker(producer: Ask, worker: Ask, seconds: float) -> list[float]:
    """The times from an RPUSH to the reply of a BLPOP that is waiting."""
    found, end, rng = [], perf_counter() + seconds, Random(0)
    while perf_counter() < end:
        popped = asyncio.ensure_future(worker(b"BLPOP jobs 0"))
        await asyncio.sleep(rng.uniform(3, 5) * ROUND_TRIP_S)
        began = perf_counter()
        pushed = asyncio.ensure_future(producer(b"RPUSH jobs job"))
        await popped
        found.append(perf_counter() - began)
        await pushed
    return found


async def main(seconds: float) -> None:
    """Measure all rows and print a table."""
    writers: list[asyncio.StreamWriter] = []
    async with TcpCluster(3, redis_port=0) as cluster:
        await cluster.execute([b"SET", b"key", b"value"])
        assert cluster.leader is not None
        addresses = {member.server_id: member.redis for member in cluster.members}
        for one, other in combinations(addresses, 2):
            await cluster.slow_link(one, other, DELAY_S)
        places = {"the leader": addresses.pop(cluster.leader[0]), "a follower": addresses.popitem()[1]}
        asks = {place: [await connect(address, writers) for _ in range(CLIENTS)] for place, address in places.items()}
        rows = {}
        for place, some in asks.items():
            rows[f"write at {place}"] = await of_clients(some, b"SET key value", seconds)
            rows[f"read at {place}"] = await of_clients(some, b"GET key", seconds)
        for place, some in asks.items():
            rows[f"RPUSH to a worker in BLPOP at {place}"] = await of_a_worker(asks["the leader"][0], some[1], seconds)
        for writer in writers:
            writer.close()
    cells = [
        [name, f"{median(found) / ROUND_TRIP_S:.2f}", f"{percentile(found, 0.9) / ROUND_TRIP_S:.2f}"]
        for name, found in rows.items()
    ]
    show(f"Latency in round trips of {ROUND_TRIP_S * 1000:g} ms", ["", "median", "90 %"], cells)


if __name__ == "__main__":
    asyncio.run(main(float(sys.argv[1]) if len(sys.argv) > 1 else 4.0))
