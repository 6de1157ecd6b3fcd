"""taskiq on streams: `taskiq worker taskiq_jobs:broker`."""

import asyncio
import sys

from common import url
from recording import done, produce
from redis.asyncio.retry import Retry
from redis.backoff import ConstantBackoff
from redis.exceptions import ExecAbortError, OutOfMemoryError
from taskiq_redis import RedisStreamBroker

patience = {"retry": Retry(ConstantBackoff(0.5), -1), "retry_on_error": [OutOfMemoryError, ExecAbortError]}
broker = RedisStreamBroker(url, idle_timeout=30_000, **patience)


@broker.task
async def job(number):
    """One job."""
    done(number)


if __name__ == "__main__":
    from taskiq_jobs import broker, job

    loop = asyncio.new_event_loop()
    loop.run_until_complete(broker.startup())
    produce(lambda number: loop.run_until_complete(job.kiq(number)), int(sys.argv[1]))
