"""No command of the store reaches a user's own state machine."""

import pytest

from tfraft import MemoryCluster, Replicated, SettingError, Store, command
from tfraft.clusters.directing import execute_on
from tfraft.store.codec import encode

REFUSAL = "runs Tickets instead of the key-value store.*cluster.client.apply"


class Tickets:
    """Takes any bytes for a request."""

    def __init__(self):
        self.received = []

    def apply(self, command):
        self.received.append(command)
        return b"ticket %d" % len(self.received)

    query = apply

    def snapshot(self):
        yield b""

    def restore(self, pieces):
        pass


class Visits(Replicated):
    count: int = 0

    @command
    def visit(self) -> None:
        self.count += 1


async def lock(cluster):
    async with cluster.as_client().lock("a", 5.0):
        pass


async def watch(cluster):
    async with cluster.as_client().watch(prefix="a") as changes:
        await anext(changes)


def queued(batch):
    batch.set("a", 1)
    return batch.execute()


WAYS = {
    "write": lambda cluster: cluster.set("a", 1),
    "read": lambda cluster: cluster.get("a"),
    "waiting": lambda cluster: cluster.execute(["BLPOP", "a", "0"]),
    "execute": lambda cluster: cluster.execute(["SET", "a", "1"]),
    "execute of the client": lambda cluster: cluster.client.execute(["SET", "a", "1"]),
    "once": lambda cluster: cluster.as_client().execute("INCR", "a", once="first"),
    "script": lambda cluster: cluster.execute(["EVAL", "return 1", "0"]),
    "pipeline": lambda cluster: queued(cluster.as_client().pipeline()),
    "transaction": lambda cluster: queued(cluster.as_client().transaction()),
    "lock": lock,
    "watch": watch,
    "object": lambda cluster: Visits.using(cluster).visit(),
    "one node": lambda cluster: execute_on(cluster, "n1", ["SET", "a", "1"]),
}


@pytest.mark.virtual_time
@pytest.mark.parametrize("way", WAYS)
async def test_command_of_the_store_is_refused_before_the_log(way):
    async with MemoryCluster(1, machine=Tickets) as cluster:
        with pytest.raises(SettingError, match=REFUSAL):
            await WAYS[way](cluster)
        assert await cluster.client.apply(b"mine") == b"ticket 1"


@pytest.mark.virtual_time
async def test_own_bytes_may_look_like_a_command_of_the_store():
    own = encode([b"SET", b"a", b"1"])
    async with MemoryCluster(1, machine=Tickets) as cluster:
        await cluster.client.apply(own)
        assert cluster.machine_of("n1").received == [own]


@pytest.mark.virtual_time
async def test_client_from_before_the_start_refuses_too():
    cluster = MemoryCluster(1, machine=lambda: Tickets())
    client = cluster.as_client()
    async with cluster:
        with pytest.raises(SettingError, match=REFUSAL):
            await client.set("a", 1)


@pytest.mark.virtual_time
async def test_function_may_create_a_subclass_of_the_store():
    class OwnStore(Store):
        pass

    cluster = MemoryCluster(1, machine=lambda: OwnStore())
    client = cluster.as_client()
    async with cluster:
        assert await client.incr("a") == 1


def test_blocking_cluster_refuses_commands_of_the_store():
    with MemoryCluster(1, machine=Tickets).blocking() as cluster, pytest.raises(SettingError, match=REFUSAL):
        cluster.set("a", 1)


async def test_cluster_with_a_redis_port_does_not_start():
    with pytest.raises(SettingError, match="leave out redis_port"):
        async with MemoryCluster(1, machine=Tickets, redis_port=0):
            pass
