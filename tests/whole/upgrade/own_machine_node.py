"""A program for any release: one node with a state machine of its own, assembled by hand.

    python own_machine_node.py ID ADDRESS DIRECTORY TCP|RPC [first]

With `first`, it starts a cluster. Otherwise it waits to be added to one.
"""

import asyncio
import logging
import sys

from tfraft import GrpcServer, LocalStateManager, RaftNode, TcpServer, peer_factory


class Journal:
    """All commands, one after another."""

    def __init__(self):
        self.text = b""

    def apply(self, command):
        self.text += command
        return self.text

    def query(self, query):
        return self.text

    def snapshot(self):
        yield self.text

    def restore(self, pieces):
        self.text = b"".join(pieces)


async def main(server_id, address, directory, protocol, first=""):
    host, _, port = address.rpartition(":")
    server = (TcpServer if protocol == "TCP" else GrpcServer)(host, int(port))
    state = LocalStateManager(server_id, directory)
    peers = peer_factory(protocol)
    async with await RaftNode.create(server_id, server, state, peers, leader=bool(first), machine=Journal()):
        print("started", flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    logging.basicConfig()
    asyncio.run(main(*sys.argv[1:]))
