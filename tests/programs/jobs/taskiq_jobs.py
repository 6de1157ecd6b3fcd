"""taskiq on streams: `taskiq worker taskiq_jobs:broker`."""

import asyncio
import sys

from common import OPTIONS, SENTINELS, done, produce
from taskiq_redis import RedisStreamSentinelBroker

broker = RedisStreamSentinelBroker(SENTINELS, "mymaster", sentinel_kwargs=OPTIONS, **OPTIONS)


@broker.task
async def job(number):
    """One job."""
    done(number)


if __name__ == "__main__":
    from taskiq_jobs import broker, job

    loop = asyncio.new_event_loop()
    loop.run_until_complete(broker.startup())
    produce(lambda number: loop.run_until_complete(job.kiq(number)), int(sys.argv[1]))
