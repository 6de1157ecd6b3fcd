"""How long the leader keeps other clients waiting while it does something large, with a million keys and 2,500 clients.

    python -m bench.stalls [keys] [clients] [keys that expire together]

One client sends PING to the leader every millisecond, and another a SET. The table has their longest round trips during
each event. The goal for PING is less than 20 ms. A write also waits for the work that the log has before it.
"""

import socket
import sys
import tempfile
import threading
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from functools import partial
from pathlib import Path
from time import monotonic, sleep, time

from bench.rivals import TfRaft, running
from bench.tables import percentile, show
from tfraft.store import replies

VALUE = b"x" * 100
AT_A_TIME = 1000
LARGE_BYTES = 8 << 20
LONG_S = 600.0


class ErrorReply(Exception):
    """The server has answered with an error."""


class Client:
    """A connection with blocking requests."""

    def __init__(self, port: int) -> None:
        self.socket = socket.create_connection(("127.0.0.1", port), LONG_S)
        self._received = self.socket.makefile("rb")

    def ask(self, *words: bytes) -> bytes:
        """Send a command, and return its reply."""
        return self.ask_all([words])[0]

    def ask_all(self, commands: Sequence[Sequence[bytes]]) -> list[bytes]:
        """Send commands as a pipeline, and return their replies."""
        self.socket.sendall(b"".join(map(replies.bulks, commands)))
        return [self._reply() for _ in commands]

    def close(self) -> None:
        """Close the connection."""
        self._received.close()
        self.socket.close()

    def _reply(self) -> bytes:
        line = self._received.readline()
        kind, rest = line[:1], line[1:-2]
        if kind == b"-":
            raise ErrorReply(rest.decode())
        if kind == b"$" and rest != b"-1":
            return self._received.read(int(rest) + 2)[:-2]
        if kind == b"*":
            return b"\n".join(self._reply() for _ in range(int(rest)))
        return rest


class Watch:
    """Sends a command every millisecond, and keeps the times until it has succeeded, and the codes of any errors."""

    def __init__(self, port: int, *words: bytes) -> None:
        self._words = words
        self.errors: list[str] = []
        self.times_s: list[float] = []
        self._client = Client(port)
        self._is_over = threading.Event()
        self._thread = threading.Thread(target=self._run)
        self._thread.start()

    def close(self) -> None:
        """Stop."""
        self._is_over.set()
        self._thread.join()
        self._client.close()

    def _run(self) -> None:
        began = None
        while not self._is_over.wait(0.001) or began:
            began = began or monotonic()
            try:
                self._client.ask(*self._words)
            except ErrorReply as error:  # The time goes on until a command succeeds.
                self.errors.append(str(error).split()[0])
                if monotonic() > began + LONG_S:
                    raise
            else:
                self.times_s.append(monotonic() - began)
                began = None


@contextmanager
def many_clients(port: int, count: int) -> Iterator[None]:
    """Keep this number of connections open, which have each sent one command."""
    clients = [Client(port) for _ in range(count)]
    for client in clients:
        client.ask(b"PING")
    yield
    for client in clients:
        client.close()


def fill(client: Client, prefix: bytes, keys: int, *options: bytes) -> None:
    """Set this number of keys; with `options` they expire."""
    for first in range(0, keys, AT_A_TIME):
        pairs = [word for number in range(first, first + AT_A_TIME) for word in (b"%b%d" % (prefix, number), VALUE)]
        if options:
            client.ask(b"MSETEX", b"%d" % AT_A_TIME, *pairs, *options)
        else:
            client.ask(b"MSET", *pairs)


def fill_hashes(client: Client, prefix: bytes, hashes: int, *options: bytes) -> None:
    """Set this number of hashes, whose ten fields expire."""
    fields = [word for number in range(10) for word in (b"%d" % number, b"x")]
    for first in range(0, hashes, AT_A_TIME):
        keys = [b"%b%d" % (prefix, number) for number in range(first, first + AT_A_TIME)]
        client.ask_all([[b"HSETEX", key, *options, b"FIELDS", b"10", *fields] for key in keys])


def fill_one_hash(client: Client, key: bytes, fields: int, *options: bytes) -> None:
    """Set a hash with this number of fields that expire, and one that does not."""
    client.ask(b"HSET", key, b"stays", b"x")
    for first in range(0, fields, AT_A_TIME):
        pairs = [word for number in range(first, first + AT_A_TIME) for word in (b"%d" % number, b"x")]
        client.ask(b"HSETEX", key, *options, b"FIELDS", b"%d" % AT_A_TIME, *pairs)


def before_expiry(client: Client, fill_with: Callable[..., None], count: int, items: int) -> Callable[[], None]:
    """Store data with one deadline, and wait until just before it. The result waits until they are removed."""
    seconds, _ = client.ask(b"TIME").split()
    at = int(seconds) + 15 + items // 20_000  # After the last of them is set.
    fill_with(client, b"short:", count, b"EXAT", b"%d" % at)
    sleep(max(at - 1 - time(), 0))
    return partial(sleep, 3 + items / 80_000)


def events(client: Client, keys: int, large: list[bytes], expiring: int) -> Iterator[tuple[str, Callable[[], object]]]:
    """The events with their names. Each is prepared when the one before it is over."""
    yield "nothing", partial(sleep, 3)
    yield "INFO EVERYTHING, ten times", lambda: [client.ask(b"INFO", b"everything") for _ in range(10)]
    yield "CLIENT LIST", partial(client.ask, b"CLIENT", b"LIST")
    yield "SCAN of all keys", partial(scan, client)
    yield "a client reads 64 MiB", lambda: [client.ask(word, *large) for word in (b"MGET", b"UNLINK")]
    yield f"{expiring:,} keys expire together", before_expiry(client, fill, expiring, expiring)
    hashes = expiring // 10
    yield f"the fields of {hashes:,} hashes expire", before_expiry(client, fill_hashes, hashes, 2 * expiring)
    yield f"{expiring:,} fields of one hash expire", before_expiry(client, fill_one_hash, expiring, expiring)
    yield "all keys are written again, with snapshots", partial(fill, client, b"key:", keys)
    yield "FLUSHALL", lambda: (client.ask(b"FLUSHALL"), sleep(3))


def measure(port: int, event: Callable[[], object]) -> list[str]:
    """The cells of the table for one event."""
    pings = Watch(port, b"PING")
    writes = Watch(port, b"SET", b"key:0", VALUE)
    event()
    pings.close()
    writes.close()
    times_s = percentile(pings.times_s, 0.99), max(pings.times_s), max(writes.times_s)
    errors = ", ".join(f"{count} {code}" for code, count in Counter(writes.errors).items())
    return [*(f"{1000 * time_s:.1f} ms" for time_s in times_s), errors]


def main(keys: int, clients: int, expiring: int) -> None:
    """Measure and print a table."""
    with ExitStack() as stack:
        base = stack.enter_context(tempfile.TemporaryDirectory(prefix="tf-raft-stalls-"))
        system = stack.enter_context(running(TfRaft, Path(base, "tf-raft")))
        port = system.leading_port()
        client = Client(port)
        fill(client, b"key:", keys)
        large = [b"large:%d" % number for number in range(8)]
        for key in large:
            client.ask(b"SET", key, b"x" * LARGE_BYTES)
        stack.enter_context(many_clients(port, clients))
        rows = [[name, *measure(port, event)] for name, event in events(client, keys, large, expiring)]
        client.close()
    show(f"{keys:,} keys, {clients:,} clients", ["", "PING, 99th percentile", "longest", "longest SET", "errors"], rows)


def scan(client: Client) -> None:
    """Iterate over all keys."""
    cursor = b"0"
    while (cursor := client.ask(b"SCAN", cursor, b"COUNT", b"1000").partition(b"\n")[0]) != b"0":
        pass


if __name__ == "__main__":
    numbers = [int(word) for word in sys.argv[1:]]
    main(*numbers, *(1_000_000, 2_500, 1_000_000)[len(numbers) :])
