"""A third version of the ledger, which counts cents. It takes over the data of ledger.py or ledger_v2.py."""

from dataclasses import dataclass
from typing import Any, cast

from tfraft import OldData, Replicated, command, query


@dataclass
class Account:
    cents: int = 0
    currency: str = "EUR"


class Ledger(Replicated, schema=3):
    accounts: dict[str, Account]

    def migrate_to_2(self, old: OldData) -> None:
        for name, balance in old.take("accounts", dict[str, int]).items():
            self.accounts[name] = cast(Any, {"balance": balance, "currency": "EUR"})  # An account of schema 2.

    def migrate_to_3(self, old: OldData) -> None:
        for name, account in old.take("accounts", dict[str, dict[str, Any]]).items():
            self.accounts[name] = Account(cents=100 * account["balance"], currency=account["currency"])

    @command
    def deposit(self, account: str, amount: int) -> int:
        self.accounts.setdefault(account, Account()).cents += 100 * amount
        return self.accounts[account].cents // 100

    @query
    def balance(self, account: str) -> int:
        return self.accounts.get(account, Account()).cents // 100
