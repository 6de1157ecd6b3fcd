"""Celery: `celery -A celery_jobs worker`."""

import ssl
import sys
from urllib.parse import quote

from celery import Celery
from celery.backends.redis import RedisBackend
from common import LOGIN, SENTINELS, TO_SENTINELS, leader
from kombu.transport.redis import SentinelChannel
from recording import done, produce

login = f"{LOGIN['username']}:{quote(LOGIN['password'], safe='')}@" if "username" in LOGIN else ""
url = ";".join(f"sentinel://{login}{host}:{port}" for host, port in SENTINELS)
master = {"master_name": "mymaster", "sentinel_kwargs": TO_SENTINELS}
timeouts = {"socket_timeout": 3, "health_check_interval": 2}
redelivery = {"visibility_timeout": 30, "unacked_restore_throttle": 1, "unacked_mutex_expire": 30}
app = Celery("jobs", broker=url, backend="redis://")
app.conf.update(broker_transport_options=master | timeouts | redelivery, task_acks_late=True)
app.conf.update(broker_connection_max_retries=None, broker_channel_error_retry=True)
if "ssl" in LOGIN:
    app.conf.broker_use_ssl = {"ssl_ca_certs": LOGIN["ssl_ca_certs"], "ssl_cert_reqs": ssl.CERT_REQUIRED}
# Use the connections that retry: a worker pops a job and then stores a copy, and drops the job if that fails.
SentinelChannel.pool = leader.connection_pool
RedisBackend.client = leader


@app.task(name="job")
def job(number):
    """One job."""
    done(number)
    return number


if __name__ == "__main__":
    if sys.argv[1] == "result":
        print(job.delay(7).get(timeout=60))
    else:
        produce(job.delay, int(sys.argv[1]))
