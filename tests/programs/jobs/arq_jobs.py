"""arq: `arq_jobs.py work` starts a worker."""

import asyncio
import contextlib
import sys

import arq
import redis
from common_async import pool
from recording import done, produce


async def job(context, number):
    """One job."""
    done(number)


queue = arq.ArqRedis(pool)


async def enqueue(*args):
    if await queue.enqueue_job(*args) is None:  # arq mistakes a broken connection for a duplicate id.
        raise ConnectionError("the job may not have been stored")


class Worker(arq.Worker):
    async def main(self):
        while True:
            with contextlib.suppress(redis.WatchError):  # The connection broke while the worker took a job.
                return await super().main()


def work():
    Worker([job], redis_pool=queue, job_timeout=20).run()


if __name__ == "__main__":
    if sys.argv[1] == "work":
        work()
    else:
        loop = asyncio.new_event_loop()
        produce(lambda number: loop.run_until_complete(enqueue("job", number)), int(sys.argv[1]))
