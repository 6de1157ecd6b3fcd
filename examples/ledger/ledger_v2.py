"""A later version of the ledger, whose accounts have a currency. It takes over the data of ledger.py."""

from collections.abc import MutableMapping
from dataclasses import dataclass

from tfraft import OldData, Replicated, command, query


@dataclass
class Account:
    balance: int = 0
    currency: str = "EUR"


class Ledger(Replicated, schema=2):
    accounts: MutableMapping[str, Account]

    def migrate_to_2(self, old: OldData) -> None:
        for name, balance in old.take("accounts", MutableMapping[str, int]).items():
            self.accounts[name] = Account(balance)

    @command
    def deposit(self, account: str, amount: int) -> int:
        self.accounts.setdefault(account, Account()).balance += amount
        return self.accounts[account].balance

    @query
    def balance(self, account: str) -> int:
        return self.accounts.get(account, Account()).balance
