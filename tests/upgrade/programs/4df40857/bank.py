"""The classes that the program in this folder uses."""

from dataclasses import dataclass, field
from typing import Annotated
from uuid import UUID, uuid4

from tfraft import NotRenamedFrom, Replicated, StoredAs, command, query


@dataclass
class Account:
    """It was stored with `credits` and `bonus`, and without an id."""

    balance: Annotated[int, StoredAs("credits")] = 0
    visits: Annotated[int, NotRenamedFrom("bonus")] = 0
    id: UUID = field(default_factory=uuid4)


class Bank(Replicated):
    accounts: dict[str, Account]
    ceiling: Annotated[int, StoredAs("limit")] = 0

    @command
    def open(self, name: str, account: Account) -> Account:
        self.accounts[name] = account
        return account

    @query
    def show(self) -> str:
        return f"{dict(self.accounts)} up to {self.ceiling}"


class RenamedField(Replicated, name="Bank"):
    """It lacks `StoredAs`, so it needs a migration."""

    accounts: dict[str, Account]
    ceiling: int = 0

    @query
    def show(self) -> str:
        return repr(self.ceiling)
