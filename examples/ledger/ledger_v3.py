"""A third version of the ledger, which counts cents. It reads the data of ledger_v2.py as plain dicts."""

from dataclasses import dataclass
from typing import Any

from tfraft import OldData, Replicated, command, query


@dataclass
class Account:
    cents: int = 0
    currency: str = "EUR"


class Ledger(Replicated, schema=3):
    accounts: dict[str, Account]

    def migrate(self, old: OldData) -> None:
        if old.schema < 3:
            for name, account in old.take("accounts", dict[str, dict[str, Any]]).items():
                self.accounts[name] = Account(cents=100 * account["balance"], currency=account["currency"])

    @command
    def deposit(self, account: str, amount: int) -> int:
        self.accounts.setdefault(account, Account()).cents += 100 * amount
        return self.accounts[account].cents // 100

    @query
    def balance(self, account: str) -> int:
        return self.accounts.get(account, Account()).cents // 100
