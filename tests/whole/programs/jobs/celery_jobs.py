"""Celery: `celery -A celery_jobs worker`."""

import ssl
import sys
import time
from urllib.parse import quote

from celery import Celery
from common import CA, login, nodes, url
from recording import INTERVAL_S, done, produce

app = Celery("jobs", broker=url, backend=url)
timeouts = {"socket_timeout": 5, "health_check_interval": 2}
redelivery = {"visibility_timeout": 30, "unacked_restore_throttle": 1, "unacked_mutex_expire": 30}
app.conf.update(broker_transport_options=timeouts | redelivery, task_acks_late=True, redis_socket_timeout=5)
app.conf.update(broker_connection_max_retries=None, broker_channel_error_retry=True, worker_prefetch_multiplier=1)

if nodes:
    user = f"{login['username']}:{quote(login['password'], safe='')}@" if "username" in login else ""
    app.conf.broker_url = app.conf.result_backend = ";".join(f"sentinel://{user}{host}:{port}" for host, port in nodes)
    master = {"master_name": "mymaster", "sentinel_kwargs": {**login, "socket_timeout": 1}}
    app.conf.broker_transport_options |= master
    app.conf.update(result_backend_transport_options=master, redis_socket_timeout=2)
    if CA:
        app.conf.broker_use_ssl = app.conf.redis_backend_use_ssl = {
            "ssl_ca_certs": CA,
            "ssl_cert_reqs": ssl.CERT_REQUIRED,
        }


@app.task(name="job")
def job(number):
    """One job. It outlasts the pause between two jobs, since only a busy worker can exit in an outage."""
    time.sleep(INTERVAL_S + 0.1)
    done(number)
    return number


if __name__ == "__main__":
    if sys.argv[1] == "result":
        print(job.delay(7).get(timeout=60))
    else:
        produce(job.delay, int(sys.argv[1]))
