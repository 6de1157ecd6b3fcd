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


async def enqueue(number):
    """arq mistakes a broken connection for a duplicate id, and returns None instead of raising."""
    if await pool.enqueue_job("job", number) is None:
        raise ConnectionError("the job may not have been stored")


class WorkerSettings:
    """The settings of the worker."""

    functions = (job,)
    redis_pool = pool
    job_completion_wait = 1
    job_timeout = 20
    poll_delay = 0.1


if __name__ == "__main__":
    loop = asyncio.new_event_loop()
    produce(lambda number: loop.run_until_complete(enqueue(number)), int(sys.argv[1]))
