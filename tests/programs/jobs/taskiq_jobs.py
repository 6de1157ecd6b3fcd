"""taskiq on streams: `taskiq worker taskiq_jobs:broker`."""

import asyncio
import sys

from common_async import pool
from recording import done, produce
from taskiq_redis import RedisStreamBroker

broker = RedisStreamBroker("redis://", idle_timeout=30_000)
broker.connection_pool = pool


@broker.task
async def job(number):
    """One job."""
    done(number)


if __name__ == "__main__":
    from taskiq_jobs import broker, job

    loop = asyncio.new_event_loop()
    loop.run_until_complete(broker.startup())
    produce(lambda number: loop.run_until_complete(job.kiq(number)), int(sys.argv[1]))
