"""What watchers of other keys cost a write, in CPU time of the server: `python -m bench.watchers [ROUNDS]`."""

import asyncio
import statistics
import sys
from contextlib import AsyncExitStack
from pathlib import Path

import tfraft

CONNECTIONS = 20
WRITES = {1: 10_000, 16: 50_000}
"""The number of writes in a round, by the depth of the pipelines."""
WATCHERS = (0, 1, 1_000)


def cpu_s(pid: int) -> float:
    return sum(int(path.read_text().split()[0]) for path in Path(f"/proc/{pid}/task").glob("*/schedstat")) / 1e9


async def write(address: str, number: int, depth: int) -> None:
    reader, writer = await asyncio.open_connection(*address.rsplit(":", 1))
    pipeline = b"".join(b"*3\r\n$3\r\nSET\r\n$10\r\nkey:%03d:%02d\r\n$1\r\nv\r\n" % (number, at) for at in range(depth))
    for _ in range(WRITES[depth] // CONNECTIONS // depth):
        writer.write(pipeline)
        await reader.readexactly(len(b"+OK\r\n") * depth)
    writer.close()


async def cost_us(cluster: tfraft.TcpCluster, watchers: int, depth: int) -> float:
    (member,), (pid,) = cluster.members, cluster.pids.values()
    async with AsyncExitStack() as stack:
        client = await stack.enter_async_context(await tfraft.aconnect(member.address))
        stack.push_async_callback(client.flushall)  # Ends the polls, which would burden the next round.
        await client.set("key", 1)
        for number in range(watchers):
            changes = await stack.enter_async_context(client.watch(f"flags:{number}:*"))
            stack.callback(asyncio.create_task(changes.get()).cancel)
        await client.get("key")
        before = cpu_s(pid)
        await asyncio.gather(*(write(member.redis, number, depth) for number in range(CONNECTIONS)))
        return (cpu_s(pid) - before) / WRITES[depth] * 1e6


async def main(rounds: int) -> None:
    async with tfraft.TcpCluster(1, state="memory", redis_port=0) as cluster:
        for depth in WRITES:
            costs = [[await cost_us(cluster, count, depth) for count in WATCHERS] for _ in range(rounds)]
            print(f"pipelines of {depth}: {statistics.median(cost[0] for cost in costs):.1f} µs per SET", end="")
            for column, count in enumerate(WATCHERS[1:], 1):
                ratio = statistics.median(cost[column] / cost[0] for cost in costs)
                print(f", {ratio - 1:+.1%} with {count:,} watchers", end="")
            print(flush=True)


if __name__ == "__main__":
    asyncio.run(main(int(sys.argv[1]) if len(sys.argv) > 1 else 9))
