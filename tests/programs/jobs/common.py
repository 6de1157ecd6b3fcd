"""The connections of the programs in this folder, which run in a separate environment without tf-raft.

SENTINELS   the servers of the cluster, which are also Redis Sentinels: host:port,…
REDIS_USER, REDIS_PASSWORD, REDIS_CA   the login and the certificate authority, if the cluster needs them
"""

import os

import redis
from redis.backoff import ConstantBackoff
from redis.retry import Retry
from redis.sentinel import SentinelManagedConnection, SentinelManagedSSLConnection

SENTINELS = [(host, int(port)) for host, port in (one.split(":") for one in os.environ["SENTINELS"].split(","))]
LOGIN = {}
if "REDIS_USER" in os.environ:
    LOGIN |= {"username": os.environ["REDIS_USER"], "password": os.environ["REDIS_PASSWORD"]}
if "REDIS_CA" in os.environ:
    LOGIN |= {"ssl": True, "ssl_ca_certs": os.environ["REDIS_CA"]}
TO_SENTINELS = {**LOGIN, "socket_timeout": 1}
OPTIONS = {**LOGIN, "socket_timeout": 5, "sentinel_kwargs": TO_SENTINELS}


def aborted(text, **details):
    return (redis.ConnectionError if ": OOM " in text else redis.exceptions.ExecAbortError)(text, **details)


# Wait out an outage: treat these replies like a broken connection, and repeat the request until it succeeds.
for code in ("CLUSTERDOWN", "UNKNOWN", "BUSY", "OOM"):
    redis.connection.DefaultParser.EXCEPTION_CLASSES[code] = redis.ConnectionError
redis.connection.DefaultParser.EXCEPTION_CLASSES["EXECABORT"] = aborted  # A transaction at the memory limit.
OPTIONS["retry_on_error"] = [redis.ConnectionError, redis.TimeoutError]
FOREVER = (ConstantBackoff(0.5), -1)


class Connection(SentinelManagedSSLConnection if "ssl" in LOGIN else SentinelManagedConnection):
    def send_packed_command(self, *args, **kwargs):
        self.connect()  # Asks the Sentinels. Otherwise redis-py would repeat a request at the old address for ever.
        super().send_packed_command(*args, **kwargs)


sentinel = redis.Sentinel(SENTINELS, retry=Retry(*FOREVER), **OPTIONS)
leader = sentinel.master_for("mymaster", connection_class=Connection)
