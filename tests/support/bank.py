"""A replicated object for tests, which servers can load as `tests.support.bank:Bank`."""

import os
import time
from collections.abc import MutableMapping
from uuid import UUID, uuid4

from tfraft import Replicated, command, query


class NotCovered(Exception):
    def __init__(self, account: str, missing: int) -> None:
        super().__init__(f"{account} lacks {missing}")
        self.missing = missing


class Bank(Replicated):
    accounts: MutableMapping[str, int]
    receipt: UUID | None = None

    @command
    def deposit(self, account: str, amount: int) -> int:
        self.accounts[account] = self.accounts.get(account, 0) + amount
        return self.accounts[account]

    @command
    def transfer(self, source: str, target: str, amount: int) -> UUID:
        self.deposit.blocking(target, amount)
        if (left := self.deposit.blocking(source, -amount)) < 0:
            raise NotCovered(source, -left)
        self.receipt = uuid4()
        return self.receipt

    @command
    def close(self, account: str) -> int:
        return self.accounts.pop(account)

    @command
    def dawdle(self, pause_s: float, rounds: int) -> None:
        self.accounts["dawdler"] = 1
        for _ in range(rounds):
            try:  # noqa: SIM105 -- as users write it
                time.sleep(pause_s)
            except Exception:
                pass

    @query
    def balances(self) -> dict[str, int]:
        return dict(self.accounts)

    @query
    def last_receipt(self) -> UUID | None:
        return self.receipt

    @query
    def process_of_leader(self) -> int:
        return os.getpid()
