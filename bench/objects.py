"""A replicated ledger in three processes, with tf-raft and with PySyncObj: `python -m bench.objects [SECONDS]`.

The process of the leader calls `transfer`. tf-raft syncs each call to the disks of a majority; PySyncObj writes a
journal, but never syncs it. It ticks every 5 ms here: with its default, a call takes a tenth of a second. Needs
pysyncobj from PyPI.
"""

import asyncio
import logging
import sys
import time
from collections.abc import Callable, Iterator, MutableMapping
from importlib.util import find_spec
from multiprocessing import get_context
from multiprocessing.connection import Connection
from pathlib import Path
from random import randrange
from tempfile import TemporaryDirectory
from threading import Event
from typing import Any

from bench.rivals import free_ports, until
from bench.tables import percentile, show
from tfraft import EmbeddedNode, Replicated, command

ROUNDS = 5
BATCH = 10_000


class Ledger(Replicated):
    accounts: MutableMapping[str, int]

    @command
    def open(self, first: int, last: int) -> None:
        self.accounts.update((f"account {number}", 100) for number in range(first, last))

    @command
    def transfer(self, source: str, target: str, amount: int) -> int:
        self.accounts[source] -= amount
        self.accounts[target] += amount
        return self.accounts[source]


class TfRaft:
    name = "tf-raft, synced"

    def __init__(self, here: str, members: dict[str, str], directory: Path) -> None:
        self._node = EmbeddedNode(here, members, data=directory / here, objects=[Ledger]).start()
        self._ledger, self._runner = Ledger.using(self._node), asyncio.Runner()

    def leads(self) -> bool:
        return self._node.is_leader

    def open(self, first: int, last: int) -> None:
        self._ledger.open.blocking(first, last)

    def run(self, callers: int, seconds: float, accounts: int) -> list[float]:
        async def call_until(end: float) -> None:
            while (began := time.perf_counter()) < end:
                await self._ledger.transfer(*two_of(accounts), 1)
                times_s.append(time.perf_counter() - began)

        async def call_together() -> None:
            await asyncio.gather(*(call_until(time.perf_counter() + seconds) for _ in range(callers)))

        times_s: list[float] = []
        self._runner.run(call_together())
        return times_s


class PySyncObj:
    name = "PySyncObj, never synced"

    def __init__(self, here: str, members: dict[str, str], directory: Path) -> None:
        from pysyncobj import SyncObj, SyncObjConf, replicated

        class Theirs(SyncObj):
            accounts: dict[str, int]
            open = replicated(vars(Ledger)["open"].function)
            transfer = replicated(vars(Ledger)["transfer"].function)

        others = [address for name, address in members.items() if name != here]
        journal = str(directory / f"{here}.journal")
        settings = SyncObjConf(
            autoTickPeriod=0.005, appendEntriesPeriod=0.005, journalFile=journal, connectionRetryTime=0.5
        )
        self._here, self._ledger = members[here], Theirs(members[here], others, settings)
        self._ledger.accounts = {}

    def leads(self) -> bool:
        return str(self._ledger.getStatus()["leader"]) == self._here and self._ledger.isReady()

    def open(self, first: int, last: int) -> None:
        self._ledger.open(first, last, sync=True)

    def run(self, callers: int, seconds: float, accounts: int) -> list[float]:
        def call(began: float) -> None:
            self._ledger.transfer(*two_of(accounts), 1, callback=lambda result, failure: on_result(began, failure))

        def on_result(began: float, failure: int) -> None:
            now = time.perf_counter()
            times_s.extend([] if failure else [now - began])
            call(now) if now < end else is_over.set()

        times_s: list[float] = []
        end, is_over = time.perf_counter() + seconds, Event()
        for _ in range(callers):
            call(time.perf_counter())
        is_over.wait()
        return times_s


def two_of(accounts: int) -> tuple[str, str]:
    return f"account {randrange(accounts)}", f"account {randrange(accounts)}"


def serve(system: Callable[..., Any], pipe: Connection, *arguments: Any) -> None:
    """Run a node, and call the methods that arrive in `pipe`."""
    logging.disable(logging.WARNING)
    node = system(*arguments)
    while True:
        name, *given = pipe.recv()
        pipe.send(time.process_time() if name == "cpu" else getattr(node, name)(*given))


def ask(pipe: Connection, *question: Any) -> Any:
    pipe.send(question)
    return pipe.recv()


def leader_of(pipes: list[Connection]) -> Connection:
    found: list[Connection] = []
    until(lambda: bool(found.extend(pipe for pipe in pipes if ask(pipe, "leads")) or found), "a leader")
    return found[0]


def cpu_time_s(pipes: list[Connection]) -> float:
    return float(sum(ask(pipe, "cpu") for pipe in pipes))


def is_idle(pipes: list[Connection]) -> bool:
    before_s = cpu_time_s(pipes)
    time.sleep(1.0)
    return cpu_time_s(pipes) - before_s < 0.25


def measure(pipes: list[Connection], seconds: float) -> Iterator[list[str]]:
    """Per load: calls per second, median time of a call, and processor time of all processes per call."""
    opened = 0
    for accounts, callers in (1_000, 1), (1_000, 50), (1_000_000, 50):
        for first in range(opened, accounts, BATCH):
            ask(leader_of(pipes), "open", first, min(first + BATCH, accounts))
        opened, rounds = accounts, []
        for _ in range(ROUNDS):
            until(lambda: is_idle(pipes), "snapshots and fingerprints, which would outlast several rounds, are done")
            leader = leader_of(pipes)
            cpu_s = -cpu_time_s(pipes)
            times_s = ask(leader, "run", callers, seconds, accounts) or [seconds]  # All fail during an election.
            cpu_s += cpu_time_s(pipes)
            rounds.append((len(times_s) / seconds, 1e3 * percentile(times_s, 0.5), 1e6 * cpu_s / len(times_s)))
        rate, median_ms, each_us = sorted(rounds)[ROUNDS // 2]
        yield [f"{accounts:,}", f"{callers}", f"{rate:,.0f}", f"{median_ms:.1f} ms", f"{each_us:,.0f} µs"]


def main(seconds: float) -> None:
    context, rows = get_context("spawn"), []
    for system in (TfRaft, PySyncObj) if find_spec("pysyncobj") else (TfRaft,):
        members = {f"n{number}": f"127.0.0.1:{port}" for number, port in enumerate(free_ports(3), 1)}
        with TemporaryDirectory() as directory:
            pipes = {name: context.Pipe() for name in members}
            processes = [
                context.Process(target=serve, args=(system, theirs, name, members, Path(directory)), daemon=True)
                for name, (_, theirs) in pipes.items()
            ]
            for process in processes:
                process.start()
            try:
                rows += ([system.name, *row] for row in measure([ours for ours, _ in pipes.values()], seconds))
            finally:
                for process in processes:
                    process.kill()
                    process.join()
    show("Transfers in a ledger", ["", "accounts", "callers", "calls/s", "median", "CPU time each"], rows)


if __name__ == "__main__":
    main(float(sys.argv[1]) if sys.argv[1:] else 2.0)
