"""A cron runner. Start it on several machines: one of them runs the job, and another takes over if that one fails.

    python examples/cron/cron.py 10.0.0.1:7001,10.0.0.2:7001 [seconds between runs] [seconds until a takeover]

Each period gets at most one report, even if a runner is frozen in the middle of its job and wakes up much later.
"""

import asyncio
import os
import socket
import sys
import time
from contextlib import suppress

from tfraft import AsyncClient, ClientClosed, LeaseLost, OutcomeUnknown, Overloaded, Unavailable, aconnect


async def job(every_s: float) -> str:
    """The work. Returns its report."""
    await asyncio.sleep(every_s / 2)
    return f"{socket.gethostname()} {os.getpid()}"


async def run_jobs(client: AsyncClient, every_s: float, ttl_s: float) -> None:
    """Run the job once in each period, whenever this process holds the lock."""
    while True:
        try:
            async with client.lock("cron", ttl_s=ttl_s) as lease:
                while not lease.lost():
                    period = int(time.time() // every_s)
                    if period > int(await client.get("cron:period") or 0):
                        report = await job(every_s)
                        async with client.transaction(lease=lease) as transaction:
                            transaction.set("cron:period", period)
                            transaction.rpush("cron:reports", f"{period} {lease.token} {report}")
                    await asyncio.sleep(every_s - time.time() % every_s)
        except ClientClosed:  # A kind of Unavailable, but trying again is useless.
            raise
        except LeaseLost, OutcomeUnknown, Overloaded, Unavailable:
            continue


async def main(addresses: str, every_s: str = "60", ttl_s: str = "10") -> None:
    """Connect, and run until the process is stopped."""
    async with await aconnect(addresses) as client:
        await run_jobs(client, float(every_s), float(ttl_s))


if __name__ == "__main__":
    with suppress(KeyboardInterrupt):
        asyncio.run(main(*sys.argv[1:]))
