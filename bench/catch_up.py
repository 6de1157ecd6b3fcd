"""The time that a returning follower needs to catch up over a narrow and a distant link, for tf-raft and etcd.

    python -m bench.catch_up [share of the data]

Each cell of the table is one run on a new cluster. A follower is killed, and the others store random values. Then the
links in `relays.py` get their rate and delay, and the follower is started again. The time runs from the first data
that are sent to it until it has applied all writes, so it leaves out the start of the process.

Both systems have their default settings, except for those that force a snapshot. etcd (Debian: etcd-server) is skipped
if it is not installed.
"""

import os
import re
import shutil
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from functools import partial
from pathlib import Path
from time import monotonic
from urllib.request import urlopen

from bench.loads import etcd_leads, redis_says
from bench.mixed import Connect, etcd_client
from bench.relays import Link, Relays, running_relays
from bench.rivals import Etcd, TfRaft, free_ports, running, until
from bench.tables import machine
from tfraft.support.record import record

VALUE_BYTES = 8_000
WRITERS = 16
FIRST_DATA_BYTES = 16_000
"""More than the handshakes and heartbeats that are sent before the transfer begins."""
PATIENCE_S = 100.0
ETCD_KEPT_ENTRIES = 5_000
"""etcd 3.4 leaves this many entries in the log after a snapshot, and has no setting for it."""
ETCD_SNAPSHOT_ENTRIES = 500


@record
class Case:
    """A link, and the size of the values that the follower lacks."""

    mbit_per_s: int
    round_trip_ms: int
    missing_bytes: int

    def link(self) -> Link:
        """One direction of the link."""
        return Link(self.mbit_per_s * 125_000, self.round_trip_ms / 2000)


CASES = (Case(4, 30, 10_000_000), Case(100, 300, 50_000_000))


class RelayedTfRaft(TfRaft):
    """tf-raft with a relay in front of each server."""

    def __init__(self, relays: Relays, by_snapshot: bool, directory: Path) -> None:
        super().__init__(directory)
        self._relays = relays
        self._by_snapshot = by_snapshot

    def settings_of(self, place: int) -> tuple[str, ...]:
        advertise = ("--advertise", f"127.0.0.1:{self._relays.add(self.peer_ports[place - 1])}")
        return (*advertise, "--keep-entries", "0") if self._by_snapshot else advertise

    def follower(self) -> int:
        """The index of a follower."""
        return (self.resp_ports.index(self.leading_port()) + 1) % 3

    def compact(self, absent: int) -> None:
        """Make the running servers discard the entries that the absent one lacks."""
        for port in self.resp_ports:
            if port != self.resp_ports[absent]:
                redis_says(port, "SAVE")

    def applied(self, server: int) -> int:
        """How far this server has applied the writes, in the unit of `written`."""
        return int(self._raft_section(self.resp_ports[server]).get("raft_applied_index", 0))


class RelayedEtcd(Etcd):
    """etcd with a relay in front of each member. The methods are those of `RelayedTfRaft`."""

    def __init__(self, relays: Relays, by_snapshot: bool, directory: Path) -> None:
        super().__init__(directory)
        self._relays = relays
        self._by_snapshot = by_snapshot
        self._metrics_urls = [f"http://127.0.0.1:{port}" for port in free_ports(3)]

    def advertised(self, port: int) -> int:
        return self._relays.add(port)

    def settings_of(self, place: int) -> tuple[str, ...]:
        metrics = ("--listen-metrics-urls", self._metrics_urls[place - 1])
        return (*metrics, "--snapshot-count", str(ETCD_SNAPSHOT_ENTRIES)) if self._by_snapshot else metrics

    def follower(self) -> int:
        # Never the first member, to which all requests are sent.
        return 1 if etcd_leads(self.urls[2]) else 2

    def connector(self) -> Connect:
        return partial(etcd_client, self.urls[0])

    def compact(self, absent: int) -> None:
        write_values(self.connector(), ETCD_KEPT_ENTRIES + ETCD_SNAPSHOT_ENTRIES, value_bytes=1)

    def applied(self, server: int) -> int:
        # The port for clients opens only after a further write has been committed, which would count against etcd.
        with urlopen(f"{self._metrics_urls[server]}/metrics", timeout=10) as answer:
            revisions = re.findall(rb"\netcd_debugging_mvcc_current_revision (\S+)", answer.read())
        return int(float(revisions[0]))


def write_values(connect: Connect, count: int, value_bytes: int) -> None:
    """Set new keys to random values, which no system can compress."""

    def write_share(first: int) -> None:
        with connect() as client:
            for number in range(first, count, WRITERS):
                client.write(b"%d:%d" % (value_bytes, number), os.urandom(value_bytes))

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(write_share, range(WRITERS)))


def catch_up(kind: type[RelayedTfRaft | RelayedEtcd], case: Case, by_snapshot: bool) -> str:
    """Measure one run; returns the cell of the table."""
    with (
        tempfile.TemporaryDirectory(prefix="tf-raft-catch-up-") as base,
        running_relays() as relays,
        running(partial(kind, relays, by_snapshot), Path(base, "system")) as system,
    ):
        follower = system.follower()
        process = system.processes[follower]
        process.kill()
        process.wait()
        write_values(system.connector(), case.missing_bytes // VALUE_BYTES, VALUE_BYTES)
        if by_snapshot:
            system.compact(follower)
        written = system.written()

        relays.remote_port = system.peer_ports[follower]
        relays.to_remote = case.link()
        relays.from_remote = case.link()
        system.spawn(*process.args)
        until(lambda: relays.to_remote.sent_bytes > FIRST_DATA_BYTES, "the transfer begins")
        began_at = monotonic()
        try:
            until(lambda: system.applied(follower) >= written, "the follower has caught up", PATIENCE_S)
            outcome = f"{monotonic() - began_at:.1f} s"
        except TimeoutError:
            outcome = f"over {PATIENCE_S:g} s"
        return f"{outcome} ({relays.to_remote.sent_bytes / 1e6:.1f} MB)"


def main(share: float) -> None:
    """Measure all cases with this share of their data, and print a Markdown table."""
    kinds: list[type[RelayedTfRaft | RelayedEtcd]] = [RelayedTfRaft]
    if shutil.which("etcd") is None:
        print("left out: etcd, which is not installed", file=sys.stderr)
    else:
        kinds.append(RelayedEtcd)
    print(f"Time to catch up, and data sent   ({machine()})\n")
    print(f"| link, round trip | missing | at best | {' | '.join(kind.name for kind in kinds)} |")
    print("|---" * (3 + len(kinds)) + "|")
    for whole in CASES:
        case = replace(whole, missing_bytes=round(share * whole.missing_bytes))
        best_s = case.link().send(case.missing_bytes, now=0.0)
        for by_snapshot in (False, True):
            missing = f"{case.missing_bytes / 1e6:g} MB, {'snapshot' if by_snapshot else 'log'}"
            cells = [f"{case.mbit_per_s} Mbit/s, {case.round_trip_ms} ms", missing, f"{best_s:.1f} s"]
            cells += [catch_up(kind, case, by_snapshot) for kind in kinds]
            print(f"| {' | '.join(cells)} |", flush=True)


if __name__ == "__main__":
    main(float(sys.argv[1]) if len(sys.argv) > 1 else 1.0)
