"""RQ: `rq_jobs.py work` starts a worker."""

import sys

import rq
from common import leader
from recording import done, produce


def job(number):
    """One job."""
    done(number)


queue = rq.Queue(connection=leader)


def enqueue(*args):
    return queue.enqueue(*args, retry=rq.Retry(max=3))


def work():
    rq.Worker([queue], connection=leader, worker_ttl=16, maintenance_interval=10).work()


if __name__ == "__main__":
    if sys.argv[1] == "work":
        work()
    else:
        produce(lambda number: enqueue("rq_jobs.job", number), int(sys.argv[1]))
