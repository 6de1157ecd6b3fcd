"""A replicated object for the workload `objects`: a ledger whose accounts start at 0, and so always add up to 0.

In the history, a transfer is an INCRBY of the total that was moved, and a query is a GET of it. The linearizability
check therefore finds a call that was lost or repeated, and `money_in` finds writes that were made for another state.
"""

from collections.abc import MutableMapping
from typing import Final

import msgspec

from tfraft.objects.definition import OldData, ReplicatedBase, command, query
from tfraft.objects.deploys.migration import Migration
from tfraft.objects.fields.stored_shapes import PREFIX, SHAPES
from tfraft.ports import Scheduler
from tfraft.store import codec, replies
from tfraft.store.store import Store
from tfraft.testing.judge.history import Words
from tfraft.testing.simulator.random_streams import Draw

OWNERS: Final = ("ada", "bob", "eve")
_BALANCES: Final = codec.encode([b"HVALS", PREFIX + b"SimulatedLedger:accounts"])


class SimulatedLedger(ReplicatedBase, schema=2):
    """Accounts that may be overdrawn."""

    accounts: MutableMapping[str, int]
    moved: int = 0

    def migrate(self, old: OldData) -> None:
        """Store everything again. If this ran on outdated data, it would undo transfers, which the checks notice."""
        self.accounts = old.take("accounts", dict[str, int])
        self.moved = old.take("moved", int, 0)

    @command
    def transfer(self, source: str, target: str, amount: int, fails: bool) -> int:
        """Returns the total of all transfers. If it `fails`, it does so halfway."""
        self.accounts[source] = self.accounts.get(source, 0) - amount
        if fails:
            raise LookupError(target)
        self.accounts[target] = self.accounts.get(target, 0) + amount
        self.moved += amount
        return self.moved

    @command
    def rebook(self, source: str, target: str, amount: int) -> None:
        """A transfer that does not count for the total. It closes an account that is left at 0."""
        for owner, change in (source, -amount), (target, amount):
            if balance := self.accounts.pop(owner, 0) + change:
                self.accounts[owner] = balance

    @query
    def total_moved(self) -> str | None:
        """The total of all transfers, as GET would return it."""
        return str(self.moved) if self.moved else None


class NewClass(ReplicatedBase):
    """A class in the middle of its deploy: only some servers have it."""

    @query
    def is_deployed(self) -> bool:
        """Always true."""
        return True


NEW_METHOD: Final[Words] = (b"EVALMETHOD", b"NewClass", b"is_deployed", b"{}")
NEW_RESULT: Final = b"true"
TOTAL_MOVED: Final[Words] = (b"EVALMETHOD_RO", b"SimulatedLedger", b"total_moved", b"{}")


def transfer(source: str, target: str, amount: int, *, fails: bool = False) -> Words:
    """The command that calls `SimulatedLedger.transfer`."""
    arguments = {"source": source, "target": target, "amount": amount, "fails": fails}
    return b"EVALMETHOD", b"SimulatedLedger", b"transfer", msgspec.json.encode(arguments)


def transfer_of_old_class(amount: int) -> tuple[Words, ...]:
    """Commands with the effect of a transfer by a leader with schema 1. The next call needs a migration."""
    key = PREFIX + b"SimulatedLedger"
    return (b"HSET", key, b"$schema", b"1"), (b"HINCRBY", key, b"moved", b"%d" % amount)


def transfer_of_other_class(amount: int) -> tuple[Words, ...]:
    """Commands with the effect of a transfer by another class, which has only one field.

    The next call or tick then stores the shapes (field types) of the real class again."""
    key = PREFIX + b"SimulatedLedger"
    shapes = b'{"declared":{"moved":[],"moved:int":[]},"named_by_migrate":["accounts","moved"]}'
    return (b"HSET", key, SHAPES, shapes), (b"HINCRBY", key, b"moved", b"%d" % amount)


def rebook(source: str, target: str, amount: int) -> Words:
    """The command that calls `SimulatedLedger.rebook`."""
    arguments = {"source": source, "target": target, "amount": amount}
    return b"EVALMETHOD", b"SimulatedLedger", b"rebook", msgspec.json.encode(arguments)


def start_migration(loop: Scheduler, draw: Draw, migration: Migration) -> None:
    """Run a migration at once, or a little later, as its thread would."""
    if draw() < 0.3:
        migration.run()
    else:
        loop.call_at(loop.time() + 0.05 * draw(), migration.run)


def result_of_method(reply: replies.Reply) -> replies.Reply:
    """The reply that the command in the history would have had."""
    result = msgspec.json.decode(reply) if isinstance(reply, bytes) else reply
    return result.encode() if isinstance(result, str) else result


def money_in(store: Store) -> int:
    """The sum of all accounts."""
    balances = replies.parse(store.query(_BALANCES))
    assert isinstance(balances, list), "the accounts are a hash"
    return sum(int(balance) for balance in balances if isinstance(balance, bytes))
