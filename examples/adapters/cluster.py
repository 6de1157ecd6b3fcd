"""Three nodes with the adapters beside this file, assembled by hand: `python examples/adapters/cluster.py`."""

import asyncio
from contextlib import AsyncExitStack
from tempfile import TemporaryDirectory

from sqlite_state import SqliteState
from unix_network import UnixConnection, UnixServer

from tfraft import ClusterClient, Configuration, FileSnapshotStore, RaftNode, Store


async def start(server_id: str, members: dict[str, str], directory: str) -> RaftNode:
    return await RaftNode.create(
        server_id,
        UnixServer(members[server_id]),
        SqliteState(f"{directory}/{server_id}.db"),
        UnixConnection,
        snapshots=FileSnapshotStore(directory, server_id),
        configuration=Configuration.of(members),
        machine=Store(),
    )


async def count_a_run(directory: str) -> None:
    members = {server_id: f"{directory}/{server_id}.socket" for server_id in ("n1", "n2", "n3")}
    async with AsyncExitStack() as stack:
        for server_id in members:
            await stack.enter_async_context(await start(server_id, members, directory))
        async with ClusterClient(UnixConnection, members) as client:
            print(await client.execute([b"INCR", b"runs"], timeout_s=60))


if __name__ == "__main__":
    with TemporaryDirectory() as path:
        asyncio.run(count_a_run(path))
        asyncio.run(count_a_run(path))
