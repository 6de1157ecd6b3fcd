"""RQ: `rq_jobs.py work` starts a worker."""

import sys

import redis
import rq
from common import find_leader, nodes, url
from recording import done, produce
from redis.backoff import ConstantBackoff
from redis.exceptions import ExecAbortError, OutOfMemoryError
from redis.retry import Retry


def job(number):
    """One job."""
    done(number)


if nodes:
    connection = find_leader()
else:
    patience = {"retry": Retry(ConstantBackoff(0.5), -1), "retry_on_error": [OutOfMemoryError, ExecAbortError]}
    connection = redis.Redis.from_url(url, **patience)
queue = rq.Queue(connection=connection)


def enqueue(*args):
    return queue.enqueue(*args, retry=rq.Retry(max=3))  # An interrupted job counts as failed.


def work():
    rq.Worker([queue], connection=connection, worker_ttl=16, maintenance_interval=10).work()


if __name__ == "__main__":
    if sys.argv[1] == "work":
        work()
    else:
        produce(lambda number: enqueue("rq_jobs.job", number), int(sys.argv[1]))
