"""The settings of the programs in this folder, which run in a separate environment without tf-raft.

REDIS_URL   the one address in front of all nodes, with the login if the cluster has users
SENTINELS   instead of that, the nodes as Redis Sentinels: host:port,…
REDIS_USER, REDIS_PASSWORD   the login, for Sentinel clients
REDIS_CA    the certificate authority, if the cluster uses TLS
"""

import os

import redis

url = os.environ.get("REDIS_URL", "")
CA = os.environ.get("REDIS_CA")
if url and CA:
    url += f"?ssl_cert_reqs=required&ssl_ca_certs={CA}"

addresses = [one.split(":") for one in os.environ.get("SENTINELS", "").split(",") if one]
nodes = [(host, int(port)) for host, port in addresses]
login = {}
if "REDIS_USER" in os.environ:
    login |= {"username": os.environ["REDIS_USER"], "password": os.environ["REDIS_PASSWORD"]}
if CA:
    login |= {"ssl": True, "ssl_ca_certs": CA}


def find_leader(db=0):
    sentinel = redis.Sentinel(nodes, sentinel_kwargs={**login, "socket_timeout": 1}, **login)
    return sentinel.master_for("mymaster", db=db, socket_timeout=5)
