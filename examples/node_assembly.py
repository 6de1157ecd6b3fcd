"""Creates a cluster node by node, as `MemoryCluster` does internally.

The first node starts a cluster of one. Every other node waits until it is contacted by the leader, after AddServer; so
a node that is still catching up never starts an election.

    python examples/node_assembly.py
"""

import asyncio
from glob import glob
from pathlib import Path
from tempfile import TemporaryDirectory

from tfraft import (
    AddServer,
    AsyncClient,
    ClusterClient,
    FileSnapshotStore,
    LocalStateManager,
    MemoryNetwork,
    MemoryServer,
    RaftNode,
    peer_factory,
)


async def main(directory: str) -> None:
    """Start three nodes that keep their state in `directory`, and use them."""
    network = MemoryNetwork()
    peers = peer_factory("MEMORY", network)
    addresses = {"NODE": "NODE", "NODE0": "NODE0", "NODE1": "NODE1"}
    is_first_run = not glob("NODE*.json", root_dir=directory)

    nodes = []
    for name, address in addresses.items():
        server = MemoryServer()
        network.add(address, server)
        state = LocalStateManager(name, directory)
        snapshots = FileSnapshotStore(directory, name)
        founds = is_first_run and name == "NODE"
        nodes.append(await RaftNode.create(name, server, state, peers, leader=founds, snapshots=snapshots))

    voters = {voter for node in nodes for voter in node.status().voters}  # A later run finds them on disk.
    peer = peers("NODE", addresses["NODE"])
    for name, address in addresses.items():
        if name not in voters:
            answer = await peer.request(AddServer(name, address), timeout_s=10)
            print(f"AddServer {name}: {answer.status.name}", answer.reason)

    async with AsyncClient(ClusterClient(peers, addresses)) as client:
        await client.set("greeting", "hello world")
        print(await client.get("greeting"))  # b'hello world'

    for node in nodes:
        await node.stop(hand_over=False)


if __name__ == "__main__":
    with TemporaryDirectory() as path:
        asyncio.run(main(path))
        # A majority has the command on disk in readable form; try `cat`.
        print(*sorted(file.name for file in Path(path).glob("*.json")))
