"""The account of own_state_machine.py in three processes, which keep their data in ./account-data.

python examples/durable_account.py serve n1     # and n2 and n3, each in its own terminal
python examples/durable_account.py pay 100
"""

import asyncio
import logging
import sys
from contextlib import suppress

from own_state_machine import Account

from tfraft import ClusterClient, peer_factory, start_node

MEMBERS = {"n1": "127.0.0.1:7101", "n2": "127.0.0.1:7102", "n3": "127.0.0.1:7103"}


async def serve(server_id: str) -> None:
    async with await start_node(server_id, MEMBERS, f"account-data/{server_id}", Account()) as node:
        await node.wait_stopped()


async def pay(amount: str) -> None:
    async with ClusterClient(peer_factory("TCP"), MEMBERS) as client:
        print("result:", await client.apply(amount.encode()))
        print("balance:", await client.query(b""))


if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    match sys.argv[1:]:
        case ["serve", server_id]:
            with suppress(KeyboardInterrupt):
                asyncio.run(serve(server_id))
        case ["pay", amount]:
            asyncio.run(pay(amount))
        case _:
            print(__doc__)
