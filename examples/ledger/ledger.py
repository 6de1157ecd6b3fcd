"""A ledger as a replicated object. Every answered transfer is on the disks of a majority of the servers.

api.py and wsgi.py run it in web servers. This file alone runs one server, and makes a payment:

    python examples/ledger/ledger.py n1 n1=127.0.0.1:7001
"""

import asyncio
import sys
from collections.abc import MutableMapping

from tfraft import Replicated, command, query


class NotCovered(Exception):
    """An account has too little money."""


class Ledger(Replicated):
    accounts: MutableMapping[str, int]

    @command
    def deposit(self, account: str, amount: int) -> int:
        self.accounts[account] = self.accounts.get(account, 0) + amount
        return self.accounts[account]

    @command
    def transfer(self, source: str, target: str, amount: int) -> int:
        if not 0 < amount <= self.accounts.get(source, 0):
            raise NotCovered(f"{source} cannot pay {amount}")
        self.accounts[source] -= amount
        self.accounts[target] = self.accounts.get(target, 0) + amount
        return self.accounts[source]

    @query
    def balance(self, account: str) -> int:
        return self.accounts.get(account, 0)


async def main(server_id: str, members: str) -> None:
    """However often this runs, and on however many servers, ada gets 100 once, and pays 10 once."""
    async with Ledger.node(server_id, members, data=f"./{server_id}") as ledger:
        await ledger.once("salary-1").deposit("ada", 100)
        await ledger.once("payment-1").transfer("ada", "bob", 10)
        print("ada has", await ledger.balance("ada"))


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
