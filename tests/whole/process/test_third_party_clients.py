"""Third-party clients during a change of the leader: ioredis, node-redis and redis-py.

Each is connected to a node that keeps running. It never loses its connection, and the replies that it receives are
correct.
"""

import asyncio
import json
import shutil
import subprocess
import threading
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path
from typing import NoReturn

import pytest
import redis
from redis import RedisCluster
from redis.backoff import NoBackoff
from redis.exceptions import RedisError
from redis.retry import Retry

from tests.support.cluster_lab import leader_after, leader_of
from tests.support.programs import do_without
from tests.support.recorder import run
from tests.whole.process.lab import kill_9
from tests.whole.process.test_redis import redis_addresses
from tfraft.clusters.local.processes import TcpCluster

pytestmark = pytest.mark.process

JAVASCRIPT = Path(__file__).parent / "javascript"
PATIENCE_S = 120
LIBRARIES = ("ioredis", "node-redis")
KEYS = ("ioredis:count", "node-redis:count", "redis-py 2", "redis-py 3")


def _do_without(why: str) -> NoReturn:
    do_without(f"NOT TRIED: ioredis and node-redis: {why}")


def install() -> None:
    """Install the libraries in the versions of package-lock.json."""
    if (JAVASCRIPT / "node_modules" / ".package-lock.json").exists():
        return
    npm = shutil.which("npm")
    if npm is None or shutil.which("node") is None:
        _do_without("there is no node with npm here. On Debian 12: apt-get install nodejs npm")
    words = (npm, "ci", "--ignore-scripts", "--no-audit", "--no-fund")
    done = subprocess.run(words, cwd=JAVASCRIPT, capture_output=True, text=True, timeout=PATIENCE_S)
    if done.returncode:
        _do_without(done.stderr[-500:])


class CountResult:
    """The replies that a client received for its increments, and the final value of the counter."""

    def __init__(self, told: int, errors: list[str], count: int) -> None:
        self.told = told
        self.errors = errors
        self.count = count

    def check(self) -> None:
        """Each increment has a reply or an error, which is correct about whether it may have been executed."""
        assert all(error.startswith(("UNKNOWN ", "CLUSTERDOWN ")) for error in self.errors), self.errors
        unknown = sum(error.startswith("UNKNOWN ") for error in self.errors)
        assert self.told <= self.count <= self.told + unknown


class InJavaScript:
    """A program that uses one of the libraries, and increments a counter until it is stopped."""

    def __init__(self, process: asyncio.subprocess.Process) -> None:
        self._process = process

    @classmethod
    async def begin(cls, library: str, port: str) -> InJavaScript:
        pipe = asyncio.subprocess.PIPE
        words = ("clients.mjs", library, port)
        one = cls(await asyncio.create_subprocess_exec("node", *words, cwd=JAVASCRIPT, stdin=pipe, stdout=pipe))
        async with asyncio.timeout(PATIENCE_S):
            assert await one._line() == "counting", f"{library} got other answers than it should"
        return one

    async def _line(self) -> str:
        assert self._process.stdout is not None
        return (await self._process.stdout.readline()).decode().strip()

    async def end(self) -> CountResult:
        async with asyncio.timeout(PATIENCE_S):
            seen, _ = await self._process.communicate(b"\n")
        return CountResult(**json.loads(seen))


def count_in_python(port: str, protocol: int, goes_on: Callable[[], bool]) -> CountResult:
    """The same as clients.mjs, with redis-py. It must not retry increments that may have been executed."""
    with redis.Redis(port=int(port), protocol=protocol, retry=Retry(NoBackoff(), 0), socket_timeout=60) as client:
        key, errors, told = f"redis-py {protocol}", [], 0
        with client.pipeline() as pipe:
            assert pipe.hset("user", mapping={"name": "Ada"}).hgetall("user").execute()[1] == {b"name": b"Ada"}
        lock = client.lock(f"lock of {key}", timeout=60)
        assert lock.acquire()
        while goes_on():
            try:
                client.incr(key)
                told += 1
            except redis.ResponseError as error:
                errors.append(str(error))
        assert lock.extend(60)
        lock.release()
        return CountResult(told, errors, int(client.get(key) or 0))


async def count_has_increased(cluster: TcpCluster, key: str) -> None:
    """Wait until the counter under `key` has increased."""
    before = await cluster.get(key)
    async with asyncio.timeout(PATIENCE_S):
        while await cluster.get(key) == before:
            pass


def test_third_party_clients_continue_after_kill_9_of_the_leader_with_correct_replies() -> None:
    install()

    async def story() -> None:
        async with TcpCluster(3, redis_port=0) as cluster:
            leader, term = leader_of(cluster)
            addresses = redis_addresses(cluster)
            del addresses[leader]
            ports = [address.rpartition(":")[2] for address in addresses.values()]
            over = threading.Event()
            counting = [
                asyncio.create_task(asyncio.to_thread(count_in_python, port, protocol, lambda: not over.is_set()))
                for port, protocol in zip(ports, (2, 3), strict=True)
            ]
            try:
                programs = [await InJavaScript.begin(*one) for one in zip(LIBRARIES, ports, strict=True)]
                kill_9([cluster.pids[leader]])
                await leader_after(cluster, term)
                for key in KEYS:
                    await count_has_increased(cluster, key)
            finally:
                over.set()
            for counted in [*[await program.end() for program in programs], *await asyncio.gather(*counting)]:
                counted.check()

    run(story())


async def test_redis_cluster_client_finds_the_new_leader() -> None:
    """It knows only the address of the leader, and writes to it until that is killed."""

    def write(client: RedisCluster, until: Callable[[], bool]) -> int:
        written = 0
        while not until():
            with suppress(RedisError):  # Until it has found the new leader.
                client.set("count", written + 1)
                written += 1
        return written

    async with TcpCluster(3, redis_port=0) as cluster:
        leader, term = leader_of(cluster)
        host, _, port = redis_addresses(cluster)[leader].rpartition(":")
        client = await asyncio.to_thread(RedisCluster, host=host, port=int(port), socket_timeout=20)
        assert set(client.nodes_manager.nodes_cache) == set(redis_addresses(cluster).values())
        over = threading.Event()
        writing = asyncio.create_task(asyncio.to_thread(write, client, over.is_set))
        try:
            await count_has_increased(cluster, "count")
            kill_9([cluster.pids[leader]])
            await leader_after(cluster, term)
            await count_has_increased(cluster, "count")
        finally:
            over.set()
        written = await writing
        assert int(await cluster.get("count") or 0) in (written, written + 1)
        client.close()
