"""Dramatiq: `dramatiq dramatiq_jobs`."""

import sys
import uuid

import dramatiq
from common import Connection, sentinel
from dramatiq.brokers.redis import RedisBroker
from recording import done, produce


class RenamingConnection(Connection):
    def disconnect(self, *args, **kwargs):
        broker.broker_id = str(uuid.uuid4())
        super().disconnect(*args, **kwargs)


client = sentinel.master_for("mymaster", connection_class=RenamingConnection)
broker = RedisBroker(client=client, maintenance_chance=100_000)
dramatiq.set_broker(broker)


@dramatiq.actor
def job(number):
    """One job."""
    done(number)


if __name__ == "__main__":
    produce(job.send, int(sys.argv[1]))
