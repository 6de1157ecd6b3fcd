"""A node serves more clients than the default limit on open files, since its log needs files, too."""

import asyncio
from contextlib import AsyncExitStack
from pathlib import Path
from random import Random

import pytest

pytest.importorskip("resource", reason="needs Linux or macOS: Windows has no resource")

from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.machine_faults import open_files
from tfraft.testing.chaos.server_process import LaunchOptions
from tfraft.tools.bench.redis_connection import connect
from tfraft.tools.bench.workload import pack_request

pytestmark = pytest.mark.process

GRANTED = 100
FEW = LaunchOptions(prefix=("sh", "-c", f'ulimit -Sn {GRANTED} && ulimit -Hn 4096 && exec "$@"', "sh"))


def test_node_raises_its_limit_on_open_files(tmp_path: Path) -> None:
    async def main() -> None:
        async with (
            ChaosCluster(tmp_path, Random(1), ("--snapshot-log-entries", "10")) as cluster,
            AsyncExitStack() as clients,
        ):
            name = await cluster.add(launch_options=FEW)
            await cluster.wait_for_answer(name)
            first = await clients.enter_async_context(connect(cluster.redis_addresses[name]))
            assert await first.execute(pack_request("CONFIG", "GET", "maxclients")) == [[b"maxclients", b"2048"]]
            for number in range(2 * GRANTED):
                client = await clients.enter_async_context(connect(cluster.redis_addresses[name]))
                assert await client.execute(pack_request("SET", "k", str(number))) == [b"OK"]
            assert open_files(cluster.servers[name].pid) > GRANTED

    asyncio.run(main())
