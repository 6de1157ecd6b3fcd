"""Every kind of node can do the same things."""

import asyncio
import subprocess
import sys
from contextlib import asynccontextmanager

import pytest

from tests.support.bank import Bank, NotCovered
from tests.support.cluster_lab import leader_of, run
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site
from tfraft import (
    CommandError,
    EmbeddedNode,
    GrpcCluster,
    MemoryCluster,
    Replicated,
    SettingError,
    Store,
    TcpCluster,
    aconnect,
    open_cluster,
)
from tfraft.clusters.local.fork import Fork

LOCAL = {
    "memory": lambda: MemoryCluster(3, objects=[Bank]),
    "memory with Redis ports": lambda: open_cluster("memory", 3, redis_port=0, objects=[Bank]),
    "tcp": lambda: TcpCluster(1, objects=[Bank]),
    "grpc": lambda: GrpcCluster(1, objects=[Bank]),
}
KINDS = [
    "memory",
    "memory with Redis ports",
    "fork",
    pytest.param("embedded", marks=pytest.mark.slow),
    *(pytest.param(kind, marks=pytest.mark.process) for kind in ("tcp", "grpc", "serve")),
]
TOO_LARGE = "local text = ('x'):rep(30000) return text:gsub('.', text)"
"""Is stopped before it allocates anything."""


@asynccontextmanager
async def client_of(kind, directory):
    if kind in LOCAL:
        async with LOCAL[kind]() as cluster:
            yield cluster.as_client()
    elif kind == "fork":
        original = MemoryCluster(3, objects=[Bank], slow_motion=True)
        async with original, Fork(original, original.moment()) as fork:
            await fork.set_pace(1)
            yield fork.as_client()
    elif kind == "embedded":
        with Site(directory) as site:
            async with EmbeddedNode("n1", {"n1": site.address("n1")}, data=site.data("n1"), objects=[Bank]) as node:
                yield await node.aconnect()
    else:
        with Site(directory) as site:
            site.found("n1", "--objects", f"{sys.modules[Bank.__module__].__file__}:Bank")
            async with await aconnect(site.address("n1"), timeout_s=DEADLINE_S) as client:
                yield client


async def use_objects(client):
    bank = Bank.using(client)
    await bank.deposit("ada", 100)
    with pytest.raises(NotCovered):
        await bank.transfer("ada", "bob", 101)
    return await bank.balances()


async def use_scripts(client):
    with pytest.raises(CommandError, match="stopped, and has changed nothing"):
        await client.execute("EVAL", f"redis.call('SET', 'a', 1) {TOO_LARGE}", 0)
    await client.execute("FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function() return 7 end)")
    scripts = [
        "return redis.call('EXISTS', 'a')",
        "return redis.call('INFO', 'replication'):match('role:(%a+)')",
        "return redis.call('PUBLISH', 'news', 'hello')",
    ]
    return [await client.execute("FCALL", "f", 0), *[await client.execute("EVAL", script, 0) for script in scripts]]


async def use_held_queries(client):
    async with client.watch(key="k", initial=True) as changes, client.lock("turn", ttl_s=DEADLINE_S) as lease:
        await anext(aiter(changes))
        job = asyncio.create_task(client.blpop(["jobs"], DEADLINE_S))
        await client.set("k", "v")
        await client.rpush("jobs", "one")
        owner = await client.lock("turn").owner()
        return (await changes.get(DEADLINE_S)).value, await job, owner.token == lease.token


@pytest.mark.lua
@pytest.mark.parametrize("kind", KINDS)
def test_every_kind_of_node_has_objects_scripts_and_held_queries(kind, tmp_path):
    async def story():
        async with client_of(kind, tmp_path) as client:
            return [await use(client.with_timeout(DEADLINE_S)) for use in (use_objects, use_scripts, use_held_queries)]

    assert run(story()) == [{"ada": 100}, [7, 0, b"master", 0], (b"v", (b"jobs", b"one"), True)]


def test_object_of_a_local_cluster_survives_its_leader():
    async def story():
        async with MemoryCluster(3, objects=[Bank]) as cluster:
            bank = Bank.using(cluster.as_client().with_timeout(DEADLINE_S))
            await bank.deposit("ada", 100)
            await cluster.kill_node(leader_of(cluster)[0])
            return await bank.deposit("ada", 1), await Bank.using(cluster).balances()

    assert run(story()) == (101, {"ada": 101})


def test_objects_need_the_store():
    class Wrapped:
        def __getattr__(self, name, store=Store()):  # noqa: B008
            return getattr(store, name)

    async def story():
        async with MemoryCluster(1, machine=Wrapped, objects=[Bank]):
            pass

    with pytest.raises(SettingError, match="either objects or machine"):
        run(story())


def test_processes_refuse_a_class_that_they_cannot_import():
    class Hidden(Replicated):
        count: int = 0

    with pytest.raises(SettingError, match="cannot import Hidden: define it at the top level"):
        TcpCluster(objects=[Hidden])


PROGRAM = """
import asyncio, tfraft
print("imported")

class Counter(tfraft.Replicated):
    count: int = 0

    @tfraft.command
    def add(self) -> int:
        print("x" * 300_000)
        self.count += 1
        return self.count

async def main():
    async with tfraft.TcpCluster(1, objects=[Counter]) as cluster:
        print(await Counter.using(cluster.as_client().with_timeout(60)).add())

"""


@pytest.mark.process
@pytest.mark.parametrize(
    ("start", "output"),
    [('if __name__ == "__main__": ', "imported\n1\n"), ("", 'start the program below `if __name__ == "__main__":`')],
)
def test_processes_import_the_class_from_the_program_itself(start, output, tmp_path):
    (tmp_path / "my-counter.py").write_text(f"{PROGRAM}{start}asyncio.run(main())")
    done = subprocess.run(
        [sys.executable, tmp_path / "my-counter.py"], capture_output=True, text=True, timeout=DEADLINE_S, check=False
    )
    assert output in (done.stderr if done.returncode else done.stdout)
