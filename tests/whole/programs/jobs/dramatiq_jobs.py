"""Dramatiq: `dramatiq dramatiq_jobs`."""

import sys

import dramatiq
import redis
from common import find_leader, nodes, url
from dramatiq.brokers.redis import RedisBroker
from recording import done, produce
from redis.backoff import ConstantBackoff
from redis.exceptions import OutOfMemoryError
from redis.retry import Retry

if nodes:
    client = find_leader(db=1)
else:
    while_full = Retry(ConstantBackoff(0.5), -1, (OutOfMemoryError,))
    client = redis.Redis.from_url(url, db=1, socket_timeout=10, retry=while_full)
broker = RedisBroker(client=client, heartbeat_timeout=5000, maintenance_chance=1_000_000)
dramatiq.set_broker(broker)


@dramatiq.actor
def job(number):
    """One job."""
    done(number)


if __name__ == "__main__":
    produce(job.send, int(sys.argv[1]))
