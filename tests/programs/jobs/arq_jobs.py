"""arq: `arq arq_jobs.WorkerSettings`."""

import asyncio
import sys

from arq import ArqRedis
from common import OPTIONS, SENTINELS, done, produce
from redis.asyncio import Sentinel

pool = Sentinel(SENTINELS, sentinel_kwargs=OPTIONS, **OPTIONS).master_for("mymaster", redis_class=ArqRedis)


async def job(context, number):
    """One job."""
    done(number)


class WorkerSettings:
    """The settings of the worker."""

    functions = (job,)
    redis_pool = pool
    job_completion_wait = 1
    job_timeout = 20
    poll_delay = 0.1


if __name__ == "__main__":
    loop = asyncio.new_event_loop()
    produce(lambda number: loop.run_until_complete(pool.enqueue_job("job", number)), int(sys.argv[1]))
