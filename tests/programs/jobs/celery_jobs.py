"""Celery: `celery -A celery_jobs worker`."""

import ssl
import sys
from urllib.parse import quote

from celery import Celery
from common import OPTIONS, SENTINELS, done, produce

login = f"{OPTIONS['username']}:{quote(OPTIONS['password'], safe='')}@" if "username" in OPTIONS else ""
url = ";".join(f"sentinel://{login}{host}:{port}" for host, port in SENTINELS)
options = {"master_name": "mymaster", "sentinel_kwargs": OPTIONS}
app = Celery("jobs", broker=url, backend=url)
app.conf.update(broker_transport_options=options, result_backend_transport_options=options, task_acks_late=True)
if "ssl" in OPTIONS:
    tls = {"ssl_ca_certs": OPTIONS["ssl_ca_certs"], "ssl_cert_reqs": ssl.CERT_REQUIRED}
    app.conf.update(broker_use_ssl=tls, redis_backend_use_ssl=tls)

options["visibility_timeout"] = 15  # Otherwise a job whose acknowledgement was lost would delay the test by an hour.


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
