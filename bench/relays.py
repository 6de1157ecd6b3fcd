"""Imitates a narrow or distant link on one machine, without special privileges.

Each server is reached through a TCP relay. One server is *remote*: all data for it share one `Link`, and all data from
it another, whichever side has opened the connection. A relay cannot tell who calls, so the other servers also use these
links to talk to each other. That does no harm while they send only heartbeats.

A relay stops reading while the queue of its link is full, so the rest waits at the sender. It loses no packets, and
TCP's slow start does not see its delay. The relay of the chaos tests would not do: it waits out the delay for one piece
of data before it reads the next, so its delay also limits its rate.
"""

import asyncio
import socket
from collections.abc import Callable, Coroutine, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from math import inf

QUEUE_S = 0.1
"""The queue of a link holds as much as the link sends in this time."""
PIECE_BYTES = 16_384
RECEIVE_BUFFER_BYTES = 65_536
"""Otherwise, the kernel would add megabytes to the queue."""


class Link:
    """One direction of a link. By default, it is unlimited."""

    def __init__(self, bytes_per_s: float = inf, delay_s: float = 0.0) -> None:
        self.sent_bytes = 0
        self._bytes_per_s = bytes_per_s
        self._delay_s = delay_s
        self._free_at = 0.0

    def send(self, size_bytes: int, now: float) -> float:
        """Add data to the queue; returns the time at which they arrive."""
        self.sent_bytes += size_bytes
        self._free_at = max(self._free_at, now) + size_bytes / self._bytes_per_s
        return self._free_at + self._delay_s

    def full_for_s(self, now: float) -> float:
        """The time until the queue has room again."""
        return max(0.0, self._free_at - QUEUE_S - now)


class Relays:
    """The relays of a cluster. They run in `loop`, and are used from another thread."""

    def __init__(self, loop: asyncio.AbstractEventLoop) -> None:
        self.remote_port = 0
        self.to_remote = Link()
        self.from_remote = Link()
        self._loop = loop
        self._tasks: set[asyncio.Task[None]] = set()

    def add(self, port: int) -> int:
        """Start a relay to this local port; returns the port of the relay."""
        listener = socket.create_server(("127.0.0.1", 0))
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
        self._loop.call_soon_threadsafe(self._start, self._serve(listener, port))
        return int(listener.getsockname()[1])

    def _start(self, work: Coroutine[None, None, None]) -> None:
        self._tasks.add(asyncio.create_task(work))

    async def _serve(self, listener: socket.socket, port: int) -> None:
        def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            self._start(self._forward(reader, writer, port))

        with closing(await asyncio.start_server(accept, sock=listener, limit=PIECE_BYTES)):
            await asyncio.Event().wait()  # The task is cancelled when the loop ends.

    async def _forward(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter, port: int) -> None:
        def to_server() -> Link:
            return self.to_remote if port == self.remote_port else self.from_remote

        def to_caller() -> Link:
            return self.from_remote if port == self.remote_port else self.to_remote

        with closing(writer), suppress(OSError):
            server_reader, server_writer = await asyncio.open_connection("127.0.0.1", port, limit=PIECE_BYTES)
            with closing(server_writer):
                sock = server_writer.get_extra_info("socket")
                sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, RECEIVE_BUFFER_BYTES)
                await asyncio.gather(_pump(reader, server_writer, to_server), _pump(server_reader, writer, to_caller))


async def _pump(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, current_link: Callable[[], Link]) -> None:
    """Forward one direction of a connection, and close `writer` once the last data have arrived."""
    now = asyncio.get_running_loop().time
    in_transit: asyncio.Queue[tuple[float, bytes] | None] = asyncio.Queue()

    async def send() -> None:
        with suppress(OSError):
            while data := await reader.read(PIECE_BYTES):
                in_transit.put_nowait((current_link().send(len(data), now()), data))
                await asyncio.sleep(current_link().full_for_s(now()))
                await writer.drain()
        in_transit.put_nowait(None)

    async def deliver() -> None:
        with closing(writer):
            while piece := await in_transit.get():
                arrives_at, data = piece
                await asyncio.sleep(arrives_at - now())
                if not writer.is_closing():
                    writer.write(data)

    await asyncio.gather(send(), deliver())


@contextmanager
def running_relays() -> Iterator[Relays]:
    """Run relays in a thread until the end of the block."""
    started: Future[asyncio.AbstractEventLoop] = Future()
    stopped: Future[None] = Future()

    async def run() -> None:
        started.set_result(asyncio.get_running_loop())
        await asyncio.wrap_future(stopped)

    with ThreadPoolExecutor(1) as pool:
        pool.submit(asyncio.run, run())
        try:
            yield Relays(started.result())
        finally:
            stopped.set_result(None)
