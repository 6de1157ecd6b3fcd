"""Shared by the programs in this folder, which run in a separate environment without tf-raft.

SENTINELS   the servers of the cluster, which are also Redis Sentinels: host:port,…
REDIS_USER, REDIS_PASSWORD, REDIS_CA   the login and the certificate authority, if the cluster needs them
DONE        the file to which each executed job appends its number
"""

import os
import sys
import time

from redis.sentinel import Sentinel

MAX_ERRORS = 500

SENTINELS = [(host, int(port)) for host, port in (one.split(":") for one in os.environ["SENTINELS"].split(","))]
OPTIONS = {"socket_timeout": 15}
if "REDIS_USER" in os.environ:
    OPTIONS |= {"username": os.environ["REDIS_USER"], "password": os.environ["REDIS_PASSWORD"]}
if "REDIS_CA" in os.environ:
    OPTIONS |= {"ssl": True, "ssl_ca_certs": os.environ["REDIS_CA"]}

leader = Sentinel(SENTINELS, sentinel_kwargs=OPTIONS, **OPTIONS).master_for("mymaster")


def done(number):
    """Record that a job was executed."""
    file = os.open(os.environ["DONE"], os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(file, b"%d\n" % number)
    os.close(file)


def produce(enqueue, count):
    """Enqueue jobs, as a careful program does: again after an error, since the job may not have arrived."""
    errors = 0
    for number in range(count):
        while errors < MAX_ERRORS:
            try:
                enqueue(number)
                break
            except Exception as error:
                errors += 1
                print(f"job {number}: {error!r}", file=sys.stderr)
                time.sleep(0.2)
    print(errors)
