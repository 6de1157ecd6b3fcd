"""The replicated state outside single databases, and what observes all of them."""

from collections.abc import Callable
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from tfraft.record import record
from tfraft.store.compat.wait_queues import WaitQueues
from tfraft.store.state.changes import ChangeFeed
from tfraft.store.state.deliveries import Deliveries
from tfraft.store.state.libraries import Libraries
from tfraft.store.state.waiters import Waiters, WaitListener
from tfraft.version import CLUSTER_VERSION

if TYPE_CHECKING:
    from tfraft.store.state.database import Database


@record
class Script:
    """A script in Lua. If `is_loaded`, it was stored by SCRIPT LOAD and stays; otherwise EVAL has stored it."""

    text: bytes
    is_loaded: bool


@record
class TakenItems:
    """What a command has taken for a waiting client that may not have it yet (see `compat/waiting.py`)."""

    deadline_ms: int
    """When it is put back."""
    database: int
    words: list[bytes]
    reply: bytes


class Shared:
    """The replicated state outside single databases."""

    __slots__ = (
        "caches",
        "databases",
        "deliveries",
        "feed",
        "first",
        "has_log",
        "held_bytes",
        "is_extended",
        "libraries",
        "old_queues",
        "old_taken",
        "run_script",
        "script_clock",
        "scripts",
        "settings",
        "version",
        "wait_listener",
        "waiters",
    )

    def __init__(self, first: "Database") -> None:
        self.first = first
        """The database 0, which commands use unless they say otherwise."""
        self.databases: dict[int, Database] = {0: first}
        """The databases that have been used, by the number in SELECT."""
        self.scripts: dict[bytes, Script] = {}
        """The cached scripts by their SHA-1 in hexadecimal; the least recently used one comes first."""
        self.libraries = Libraries()
        self.old_taken: dict[bytes, TakenItems] = {}
        """Before cluster version 3, in place of `deliveries`: what TF.WAIT has taken for clients, by ticket, until it
        is confirmed. The earliest deadline comes first."""
        self.settings: dict[bytes, bytes] = {}
        """What CONFIG SET has stored for all servers, by name. It is replaced, never modified."""
        self.waiters = Waiters()
        self.deliveries = Deliveries()
        self.caches: dict[type, Any] = {}
        """What commands keep on this server only, by type, such as the Lua interpreter. Not part of the state."""
        self.run_script: Callable[[Database, bytes], bytes | None] = lambda database, number: None
        """On a draft, runs a script of the current request and returns its reply (see `scripting/effects.py`)."""
        self.held_bytes = 0
        """On a draft, the approximate memory for the whole values that were stored in it."""
        self.version = CLUSTER_VERSION
        """The cluster version. Newer commands are unknown, and a handler whose behaviour has changed checks it. It is 2
        at least, because logs of version 1 look the same."""
        self.has_log = False
        """Whether the commands come from the log of a node. The scripts in it are old, and keep their old outcomes."""
        self.script_clock: Callable[[], float] = lambda: 0.0
        """Without a log, measures how long a script runs (see `own_scripts`)."""
        self.is_extended = False
        """Whether the state contains, or has contained, anything that cluster version 1 does not have: lists, sorted
        sets, streams, other databases, scripts. Must be set before adding such things. Snapshots then have another
        version."""
        self.wait_listener = WaitListener()
        self.old_queues = WaitQueues(self.wait_listener)
        """Before cluster version 3, in place of `waiters`: whose turn it is. Not part of the state."""
        self.feed = ChangeFeed()
        """What has changed on this server. Not part of the state."""

    def database(self, number: int) -> "Database":
        """The database with this number, which is created if necessary."""
        database = self.databases.get(number)
        if database is None:
            database = self.databases[number] = type(self.first)(self)
            database.number = number
            database.time_ms = self.first.time_ms
            database.free = self.first.free
        return database

    def swap(self, one: int, other: int) -> None:
        """Exchange the contents of two databases. All watched keys in them count as changed."""
        self.is_extended = True
        pair = self.database(one), self.database(other)
        pair[0].exchange(pair[1])
        swaps = 1 + max(database.swaps for database in pair)
        for database in pair:
            database.swaps = swaps
        for ticket, taken in self.old_taken.items():
            if taken.database in (one, other):
                self.old_taken[ticket] = replace(taken, database=one + other - taken.database)
        self.deliveries.swap(one, other)
        self.old_queues.reset()  # Clients wait for keys by the number of their database.
        self.waiters.signal_all()
        self.feed.replaced(self.first.revision, self.first.changes)

    def in_order(self) -> "list[tuple[int, Database]]":
        """All databases that have ever contained anything, by number. The first one is always included."""
        return [
            (number, database)
            for number, database in sorted(self.databases.items())
            if not number or database.changes or database.swaps
        ]
