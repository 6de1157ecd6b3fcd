"""arq: `arq_jobs.py work` starts a worker."""

import asyncio
import sys

import arq
from common import url
from recording import done, produce
from redis.asyncio import ConnectionPool
from redis.asyncio.retry import Retry
from redis.backoff import ConstantBackoff
from redis.exceptions import ConnectionError, OutOfMemoryError, TimeoutError


async def job(context, number):
    """One job."""
    done(number)


errors = [ConnectionError, TimeoutError, OutOfMemoryError]
pool = ConnectionPool.from_url(url, socket_timeout=5, retry=Retry(ConstantBackoff(0.5), -1), retry_on_error=errors)
queue = arq.ArqRedis(pool)


async def enqueue(*args):
    if await queue.enqueue_job(*args) is None:  # arq mistakes a broken connection for a duplicate id.
        raise ConnectionError("the job may not have been stored")


def work():
    arq.Worker([job], redis_pool=queue, job_timeout=20).run()


if __name__ == "__main__":
    if sys.argv[1] == "work":
        work()
    else:
        loop = asyncio.new_event_loop()
        produce(lambda number: loop.run_until_complete(enqueue("job", number)), int(sys.argv[1]))
