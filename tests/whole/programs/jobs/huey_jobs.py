"""Huey: `huey_consumer huey_jobs.huey`."""

import sys

import redis
from common import find_leader, nodes, url
from huey import RedisHuey
from recording import done, produce
from redis.backoff import ConstantBackoff
from redis.exceptions import OutOfMemoryError
from redis.retry import Retry

if nodes:
    pool = find_leader().connection_pool
else:
    patience = {"retry": Retry(ConstantBackoff(0.5), -1), "retry_on_error": [OutOfMemoryError]}
    pool = redis.ConnectionPool.from_url(url, **patience)
huey = RedisHuey("jobs", connection_pool=pool)


@huey.task()
def job(number):
    """One job."""
    done(number)


if __name__ == "__main__":
    from huey_jobs import job  # Huey finds it by the name of its module.

    produce(job, int(sys.argv[1]))
