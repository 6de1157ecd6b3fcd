"""A block that is cancelled closes what it has opened, even if it is cancelled again at every `await`."""

import asyncio
import itertools
import subprocess
import sys
from contextlib import asynccontextmanager, suppress
from types import SimpleNamespace

import anyio
import psutil
import pytest

import tfraft
from tests.support.bank import Bank
from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S, eventually, run
from tests.support.systems import needs_unix
from tfraft import ClusterClient, Dashboard, EmbeddedNode, MemoryCluster, Recording, Store, TcpCluster, aconnect
from tfraft.support.system.sockets import hold_port

pytestmark = [pytest.mark.slow, needs_unix("counts descriptors")]


def connect_twice(site):
    """A client with two connections to the server, because an interrupted client would still close its first one."""
    return aconnect([site.address, site.address.replace("127.0.0.1", "localhost")])


@asynccontextmanager
async def client(site):
    async with await connect_twice(site) as opened:
        await opened.set("key", "value")
        yield


@asynccontextmanager
async def cluster_client(site):
    async with ClusterClient(tfraft.peer_factory("TCP"), {"n1": site.address}) as opened:
        await opened.execute([b"SET", b"key", b"value"])
        yield


@asynccontextmanager
async def lock(site):
    async with await connect_twice(site) as opened, opened.lock("lock", ttl_s=3600):
        yield


@asynccontextmanager
async def lease(site):
    async with await connect_twice(site) as opened, await opened.election("lock", ttl_s=3600).campaign():
        yield


@asynccontextmanager
async def watcher(site):
    async with site.client.watch("*") as changes:
        await changes.get(0)
        yield


@asynccontextmanager
async def transaction(site):
    async with await connect_twice(site) as opened, opened.transaction(watch=["key"]) as commands:
        commands.set("key", "value")
        yield


@asynccontextmanager
async def node(site):
    async with await tfraft.start_node("a", {"a": site.free_address}, site.folder / "a", Store()):
        yield


@asynccontextmanager
async def embedded_node(site):
    async with EmbeddedNode("a", {"a": site.free_address}, data=site.folder / "a") as opened:
        await opened.aconnect()
        yield


@asynccontextmanager
async def replicated_object(site):
    async with Bank.node("a", {"a": site.free_address}, data=site.folder / "a") as bank:
        await bank.deposit("ada", 1)
        yield


@asynccontextmanager
async def dashboard(site):
    async with MemoryCluster(1) as cluster, Dashboard(cluster, site.free_address):
        _, connection = await asyncio.open_connection(*site.free_address.split(":"))
        connection.close()
        yield


@asynccontextmanager
async def recording(site):
    async with MemoryCluster(1) as cluster, Recording(cluster, site.folder / "trace"):
        yield


def memory_cluster(site):
    return MemoryCluster(3, data=site.folder / "cluster", redis_port=0)


def cluster_of_processes(site):
    return TcpCluster(1, data=site.folder / "cluster")


BLOCKS = {
    client: ["AsyncClient"],
    cluster_client: ["ClusterClient"],
    lock: ["AsyncLock"],
    lease: ["AsyncLease"],
    watcher: ["AsyncWatcher"],
    transaction: [],
    node: ["RaftNode"],
    embedded_node: ["EmbeddedNode"],
    replicated_object: [],
    dashboard: ["Dashboard"],
    recording: ["Recording"],
    memory_cluster: ["MemoryCluster", "Cluster"],
    cluster_of_processes: ["TcpCluster", "GrpcCluster"],
}
"""Each block, with the exported classes for which it stands."""


async def cancel_with_anyio(work):
    with anyio.CancelScope() as scope:
        await work(scope.cancel)


async def cancel_in_every_turn(work):
    def cancel():
        if task.cancel():
            asyncio.get_running_loop().call_soon(cancel)

    task = asyncio.create_task(work(cancel))
    with suppress(asyncio.CancelledError):
        await task


async def use(block, cancelling, turns):
    """Cancel after this many turns of the loop, or else inside the block. Returns whether the block was reached."""
    is_inside = False

    async def work(cancel):
        def count_down(left):
            if left and not is_inside:
                asyncio.get_running_loop().call_soon(count_down, left - 1)
            else:
                cancel()

        nonlocal is_inside
        asyncio.get_running_loop().call_soon(count_down, turns)
        async with block:
            is_inside = True
            await asyncio.Event().wait()

    await cancelling(work)
    return is_inside


def resources():
    process = psutil.Process()
    return {"descriptors": process.num_fds(), "children": len(process.children()), "tasks": len(asyncio.all_tasks())}


async def left_open(before):
    """The resources that stay above their count `before`. The server notices closed connections a moment later."""

    def excess():
        return {name: count for name, count in resources().items() if count > before[name]}

    try:
        await eventually(lambda: not excess())
    except TimeoutError:
        return excess()
    return {}  # Another count could include a descriptor that some thread opens only briefly.


@pytest.mark.parametrize("cancelling", [cancel_with_anyio, cancel_in_every_turn])
@pytest.mark.parametrize("block", BLOCKS)
def test_cancelled_block_leaves_nothing_open(block, cancelling, tmp_path):
    async def main():
        async with Hosted("n1") as hosted, await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S) as observer:
            site = SimpleNamespace(
                address=hosted.address("n1"), free_address=hosted.address("free"), folder=tmp_path, client=observer
            )
            async with block(site):  # Libraries open some descriptors at their first use, and keep them.
                pass
            await observer.set("key", "value")
            before = resources()
            for turns in itertools.chain(range(24), (2**power for power in range(5, 40))):
                was_inside = await use(block(site), cancelling, turns)
                assert await left_open(before) == {}, turns
                assert await observer.holders() == {}, turns
                if was_inside:
                    break

    run(main(), limit_s=10 * DEADLINE_S)


def test_every_exported_asynchronous_context_manager_has_a_block():
    exported = {name for name in tfraft.__all__ if hasattr(getattr(tfraft, name), "__aexit__")}
    assert exported == set(itertools.chain(*BLOCKS.values()))


@pytest.mark.parametrize("cancelling", [cancel_with_anyio, cancel_in_every_turn])
def test_worker_that_is_cancelled_at_any_moment_loses_no_job(cancelling):
    async def main():
        async with Hosted("n1") as hosted, await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S) as observer:
            received = []

            @asynccontextmanager
            async def worker():
                async with await aconnect(hosted.addresses[0]) as opened:
                    received.append(await opened.blpop("jobs"))
                    yield

            for turns in range(10_000):
                await observer.delete("jobs")
                await observer.rpush("jobs", "job")
                await use(worker(), cancelling, turns)
                assert len(received) + await observer.llen("jobs") == 1, turns
                if received:
                    break

    run(main(), limit_s=10 * DEADLINE_S)


async def test_end_of_asyncio_run_releases_the_lock_of_a_task():
    async def hold(site, is_held):
        async with lock(site):
            is_held.set()
            await asyncio.Event().wait()

    async def leave_running(site):
        is_held = asyncio.Event()
        site.task = asyncio.create_task(hold(site, is_held))
        await is_held.wait()

    async with Hosted("n1") as hosted, await aconnect(hosted.addresses[0], timeout_s=DEADLINE_S) as observer:
        await asyncio.to_thread(asyncio.run, leave_running(SimpleNamespace(address=hosted.address("n1"))))
        assert await observer.holders() == {}


NODE_IN_A_TASK = """
import asyncio, sys, tfraft

async def serve(has_started):
    async with await tfraft.start_node("a", {"a": sys.argv[1]}, sys.argv[2], tfraft.Store()) as node:
        has_started.set()
        await node.wait_stopped()

async def main():
    has_started = asyncio.Event()
    task = asyncio.create_task(serve(has_started))
    await has_started.wait()

asyncio.run(main())
"""


def test_end_of_asyncio_run_stops_the_node_of_a_task(tmp_path):
    """With grpcio 1.85, the process crashes."""
    held, port = hold_port("127.0.0.1")
    with held:
        words = [sys.executable, "-c", NODE_IN_A_TASK, f"127.0.0.1:{port}", tmp_path]
        done = subprocess.run(words, capture_output=True, text=True, timeout=2 * DEADLINE_S)
    assert (done.returncode, done.stderr) == (0, "")
