"""What Redis client libraries send when they connect, and what they conclude from the replies.

A library probes the server, and then decides where to send its commands. So a change of HELLO, INFO, CLUSTER or
SENTINEL can look harmless, and still mislead a library. If a test fails, try that library before you change its row.

The rows of ioredis 6.2, node-redis 6.4 and redis-py 8.1 were recorded from these libraries. The others follow their
sources of August 2026. A row joins the connections that a library opens to one server, and leaves out repetitions.
"""

import re
from dataclasses import replace

import pytest

from tests.resp.resp_lab import STATUS, lab, on_both_loops, request, requests
from tests.support.people import cheap, password_of, users
from tfraft.adapters.network.access.guard import Guard
from tfraft.resp.redis_addresses import RedisAddresses

# Each conclusion has a pattern for the words of the reply that lead to it.
CONCLUSIONS = {
    "nothing, also from an error": r"",
    "it may go on": r"^(\+|:|token)",
    "RESP3 works": r"proto :3",
    "RESP3 works, and Redis 7 has CLUSTER SLOTS": r"version 7\.\S+ proto :3",
    "this is a single Redis that takes writes": r"mode standalone role master",
    "this server takes writes": r"role:master",
    "this is neither a cluster nor a Sentinel": r"redis_mode:standalone",
    "there are no other servers, and no slots": r"^-ERR",
    "no server is preferred": r"^(_|\$-1)$",
    "the data are loaded": r" loading:0 ",
    "the cluster is ready": r"cluster_state:ok",
    "it can rank this server": r"connected_clients:\d+ .* master_repl_offset:\d+",
    "it can find the keys of a command": r" mget :-2 .*? :1 :-1 :1 ",
    "the leader has all slots": r"^:0 :16383 {host} :{port} ",
    "the leader is the master of all slots": r"{host}:{port}@\d+ (myself,)?master - \d+ \d+ \d+ connected 0-16383",
    "the leader is the master": r"^{host} {port}$",
    "the leader is the master, and is up": r"ip {host} port {port} runid \w+ flags master ",
    "the leader is mymaster, and is up": r"^name mymaster ip {host} port {port} runid \w+ flags master ",
    "only the leader is the master": r"^{role} ",
    "there are two replicas, which are up": r"(flags slave .*? master-link-status ok .*){{2}}",
    "there are two more Sentinels": r"(ip \S+ port \d+ runid \w+ flags sentinel .*){{2}}",
    "it will hear of a new master": r"^p?subscribe ",
}

HELLO = {"HELLO 3": "RESP3 works"}
PING = {"PING": "it may go on"}
SETINFO = {
    "CLIENT SETINFO LIB-NAME library": "nothing, also from an error",
    "CLIENT SETINFO LIB-VER 1.0": "nothing, also from an error",
}
MAINTENANCE = {"CLIENT MAINT_NOTIFICATIONS ON moving-endpoint-type internal-ip": "nothing, also from an error"}
USUAL = HELLO | SETINFO | MAINTENANCE
RUEIDIS = {
    "HELLO 3": "RESP3 works, and Redis 7 has CLUSTER SLOTS",
    "CLIENT TRACKING ON OPTIN": "it may go on",
} | SETINFO
LOADED = {"INFO": "the data are loaded"}
SLOTS = {"CLUSTER SLOTS": "the leader has all slots"}
NODES = {"CLUSTER NODES": "the leader is the master of all slots"}
KEYS = {"COMMAND": "it can find the keys of a command"}
MASTER = {"SENTINEL GET-MASTER-ADDR-BY-NAME orders": "the leader is the master"}
SENTINELS = {"SENTINEL SENTINELS orders": "there are two more Sentinels"}
SWITCHES = {"SUBSCRIBE +switch-master": "it will hear of a new master"}

OPENINGS = {
    "StackExchange.Redis": {
        "HELLO 3": "this is a single Redis that takes writes",
        "CLIENT SETNAME machine": "nothing, also from an error",
        **SETINFO,
        "CLIENT ID": "nothing, also from an error",
        "CONFIG GET replica-read-only": "nothing, also from an error",
        "CONFIG GET databases": "nothing, also from an error",
        "SENTINEL MASTERS": "nothing, also from an error",
        "INFO replication": "this server takes writes",
        "INFO server": "this is neither a cluster nor a Sentinel",
        "CLUSTER NODES": "there are no other servers, and no slots",
        "GET __Booksleeve_TieBreak": "no server is preferred",
        "ECHO token": "it may go on",
    },
    "Jedis": HELLO | SETINFO,
    "Jedis with Sentinel": HELLO | SETINFO | MASTER | SWITCHES,
    "Jedis as a cluster client": HELLO | SETINFO | SLOTS,
    "Lettuce": USUAL,
    "Lettuce with Sentinel": USUAL | MASTER | {"PSUBSCRIBE *": "it will hear of a new master"},
    "Lettuce as a cluster client": USUAL | NODES | {"INFO": "it can rank this server"},
    "go-redis": USUAL,
    "go-redis with Sentinel": USUAL | MASTER | SENTINELS | SWITCHES,
    "go-redis as a cluster client": USUAL | SLOTS | KEYS,
    "rueidis": RUEIDIS | SLOTS,
    "rueidis with ForceSingleClient": RUEIDIS,
    "rueidis with Sentinel": RUEIDIS | SENTINELS | MASTER | {"ROLE": "only the leader is the master"} | SWITCHES,
    "Redisson": PING,
    "Redisson with Sentinel": {
        **PING,
        **MASTER,
        "SENTINEL SLAVES orders": "there are two replicas, which are up",
        **SENTINELS,
    },
    "Redisson as a cluster client": PING | NODES,
    "Redisson with useReplicatedServers": PING | {"INFO replication": "this server takes writes"},
    "ioredis": USUAL | LOADED,
    "ioredis with Sentinel": USUAL | MASTER | SENTINELS | LOADED | SWITCHES,
    "ioredis as a cluster client": SETINFO | SLOTS | HELLO | LOADED | {"CLUSTER INFO": "the cluster is ready"},
    "node-redis": USUAL,
    "node-redis with Sentinel": {
        **USUAL,
        **SENTINELS,
        "SENTINEL MASTER orders": "the leader is the master, and is up",
        "SENTINEL REPLICAS orders": "there are two replicas, which are up",
        "PSUBSCRIBE *switch-master": "it will hear of a new master",
    },
    "node-redis as a cluster client": USUAL | SLOTS,
    "redis-py": USUAL,
    "redis-py with Sentinel": USUAL | {"SENTINEL MASTERS": "the leader is mymaster, and is up"},
    "redis-py as a cluster client": USUAL | SLOTS | KEYS,
}


async def address_of(server_id, address):
    return {"b": "10.0.0.2:7002", "c": "10.0.0.3:7003"}[server_id]


def words_of(reply):
    """The reply in one line, without the lengths of its strings and lists."""
    return " ".join(word for word in reply.decode().split() if not re.fullmatch(r"[$=*%~>]\d+", word))


async def missed_conclusions(client, library, **facts):
    """Send the opening commands of `library`, and return those whose reply would lead it to another conclusion."""
    missed = []
    for command, conclusion in OPENINGS[library].items():
        words = words_of(await client.replies_to(requests(command)))
        if not re.search(CONCLUSIONS[conclusion].format(**facts), words):
            missed.append(f"{library} must conclude from {command}: {conclusion}. The reply is: {words[:500]}")
    return missed


@pytest.mark.parametrize("library", OPENINGS)
@on_both_loops
async def test_library_draws_the_right_conclusions_at_the_leader(library):
    async with lab() as one:
        one.server.state.redis_addresses = RedisAddresses(address_of)
        client = await one.client()
        assert await missed_conclusions(client, library, host="127.0.0.1", port=one.server.port, role="master") == []


@pytest.mark.parametrize("library", OPENINGS)
@on_both_loops
async def test_library_draws_the_right_conclusions_at_a_follower_with_the_role_read(library, tmp_path, monkeypatch):
    cheap(monkeypatch)
    async with lab(guard=Guard(users=users(tmp_path))) as one:
        one.server.state.redis_addresses = RedisAddresses(address_of)
        one.gateway.current = replace(STATUS, role="follower", leader_id="b", peers=[])
        client = await one.client()
        await client.ask(request("AUTH", "rita", password_of("rita")), b"+OK\r\n")
        assert await missed_conclusions(client, library, host="10.0.0.2", port=7002, role="slave") == []
