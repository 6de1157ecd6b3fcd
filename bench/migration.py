"""A migration of pydantic records during a deploy, under load: `python -m bench.migration [RECORDS]`.

Three embedded nodes have a process each. One gets a class with a new schema, takes over, and converts every record.
Meanwhile another process sets other keys on 20 connections, and holds a lock. In the second run, two nodes have the new
class, and the leader is killed in the middle of its migration. Needs pydantic.
"""

import logging
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, suppress
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from multiprocessing.connection import Connection
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event
from uuid import UUID, uuid4

from pydantic import BaseModel

from bench.objects import ask, leader_of, started
from bench.rivals import free_ports
from bench.tables import show
from tfraft import EmbeddedNode, OldData, OutcomeUnknown, Replicated, command, connect, query

BATCH = 2_000
WRITERS = 20


class OldBooking(BaseModel):
    id: UUID
    guest: str
    room: int
    start: datetime
    nights: int
    price: Decimal
    tags: list[str]


class Booking(BaseModel):
    id: UUID
    guest: str
    room: int
    start: datetime
    nights: int
    cents: int
    tags: list[str]


class OldHotel(Replicated, name="Hotel"):
    bookings: dict[str, OldBooking]

    @command
    def fill(self, first: int, last: int) -> None:
        for number in range(first, last):
            start = datetime(2030, 1, 1, tzinfo=UTC) + timedelta(hours=number)
            self.bookings[f"b{number}"] = OldBooking(
                id=uuid4(), guest=f"guest {number}", room=number % 300, start=start, nights=2, price=99, tags=["web"]
            )


class Hotel(Replicated, schema=2):
    bookings: dict[str, Booking]

    def migrate(self, old: OldData) -> None:
        for key, booking in old.take("bookings", dict[str, OldBooking]).items():
            self.bookings[key] = Booking(**booking.model_dump(), cents=int(100 * booking.price))

    @query
    def cents(self, first: int, last: int) -> int:
        return sum(self.bookings[f"b{number}"].cents for number in range(first, last))


class Host:
    """A node, in the process that `bench.objects.serve` runs."""

    def __init__(self, here: str, members: dict[str, str], directory: Path) -> None:
        self._arguments, self._data = (here, members), directory / here
        self._node = EmbeddedNode(*self._arguments, data=self._data, objects=[OldHotel]).start()

    def leads(self) -> bool:
        return self._node.is_leader

    def upgrade(self) -> None:
        self._node.stop()
        self._node = EmbeddedNode(*self._arguments, data=self._data, objects=[Hotel]).start()


def set_until(is_over: Event, addresses: str) -> float:
    """The longest time that a SET has taken."""
    longest_s = 0.0
    with connect(addresses) as client:
        while not is_over.wait(0.02):
            began = time.perf_counter()
            with suppress(OutcomeUnknown):
                client.set("other", "value")
            longest_s = max(longest_s, time.perf_counter() - began)
    return longest_s


def migrate_under_load(
    hosts: dict[str, ExitStack], pipes: dict[str, Connection], addresses: str, kills: bool
) -> list[str]:
    """The time of the first call, the longest time of a SET, and whether the lock was kept."""
    is_over = Event()
    with (
        connect(addresses, timeout_s=120) as client,
        client.lock("other lock") as lease,
        ThreadPoolExecutor(99) as pool,
    ):
        writers = [pool.submit(set_until, is_over, addresses) for _ in range(WRITERS)]
        time.sleep(1)
        began, call = time.perf_counter(), pool.submit(Hotel.using(client).cents.blocking, 0, 0)
        if kills:
            time.sleep(1.5)
            leader = leader_of([*pipes.values()])
            next(hosts[name] for name, pipe in pipes.items() if pipe is leader).close()
        try:
            call.result()
            took_s = time.perf_counter() - began
            time.sleep(2)
        finally:
            is_over.set()
        longest_s = max(writer.result() for writer in writers)
        return [f"{took_s:.1f} s", f"{longest_s:.2f} s", "lost" if lease.lost() else "kept"]


def batches(records: int) -> Iterator[tuple[int, int]]:
    return ((first, min(first + BATCH, records)) for first in range(0, records, BATCH))


def measure(records: int, *, kills: bool) -> list[str]:
    members = {f"n{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
    addresses = ",".join(members.values())
    with TemporaryDirectory() as directory, ExitStack() as everything:
        hosts = {name: everything.enter_context(ExitStack()) for name in members}
        pipes = {
            name: host.enter_context(started(Host, [name], members, Path(directory)))[0] for name, host in hosts.items()
        }
        leader_of([*pipes.values()])
        with OldHotel.connect(addresses, timeout_s=60) as old:
            for batch in batches(records):
                old.fill.blocking(*batch)
        followers = [pipe for pipe in pipes.values() if not ask(pipe, "leads")]
        for pipe in followers[: 1 + kills]:
            ask(pipe, "upgrade")
        row = migrate_under_load(hosts, pipes, addresses, kills)
        with Hotel.connect(addresses, timeout_s=60) as new:
            assert sum(new.cents.blocking(*batch) for batch in batches(records)) == 9900 * records
    return row


def main(records: int) -> None:
    logging.disable(logging.WARNING)
    rows = [["no failure", *measure(records, kills=False)], ["leader killed", *measure(records, kills=True)]]
    show(f"A migration of {records:,} records", ["", "first call", "slowest SET", "lock"], rows)


if __name__ == "__main__":
    main(int(sys.argv[1]) if sys.argv[1:] else 100_000)
