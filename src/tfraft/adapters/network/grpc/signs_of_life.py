"""Keeps a stream of messages, and its sender's leadership, alive while a large message crosses a narrow link.

Two things wait behind such a message. One is the sender's heartbeats, so the receiver tells its node that the message
is `still_arriving`, as over TCP. The other is gRPC's ping, whose timeout would close the working connection. gRPC pings
only after a silence (gRFC A8), so the receiver sends *signs of life*: empty batches on the other half of the stream. It
sends them only while data arrive, so a link that has failed in either direction is still noticed by a ping.

The sender must ask for both, with `READS_SIGNS`. One of release 0.13.0 does not: its gRPC would answer a sign with a
ping, to choose its window. Reports without signs would be worse than neither: they keep a leader in office whose
connection is closed before each large message has arrived, and all writes stop.
"""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Final

import grpc

from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.grpc.budgeted_relay import MIN_COUNTED_BYTES

READS_SIGNS: Final = ("reads-signs-of-life", "1")
"""The metadata of a stream whose sender reads signs of life. A key that began with `tfraft-` would count as a claim."""
SIGN_INTERVAL_S: Final = 0.5
"""The least time between two signs. The sender pings after 2 s without one."""
SLOW_MESSAGE_S: Final = 0.1
"""The interval of the reports that a message is still arriving."""


class Arrivals:
    """Watches what arrives from the sender of one stream. Calls `on_slow` while a batch takes long to arrive."""

    def __init__(self, on_slow: Callable[[], None]) -> None:
        self._on_slow = on_slow
        self._time = asyncio.get_running_loop().time
        self._has_news = asyncio.Event()
        self._report_at: float | None = None
        """None until a part of the next batch has arrived."""

    def note_read(self, size_bytes: int) -> None:
        """Record that these bytes were read from the connection."""
        if size_bytes < MIN_COUNTED_BYTES:  # Pings must not look like a message that never ends.
            return
        self._has_news.set()
        now = self._time()
        if self._report_at is not None:
            if now < self._report_at:
                return
            self._on_slow()
        self._report_at = now + SLOW_MESSAGE_S

    def note_batch(self) -> None:
        """Record that a batch is complete."""
        self._has_news.set()
        self._report_at = None

    async def send_signs(self, write: Callable[[pb.Batch], Awaitable[None]]) -> None:
        """Answer arrivals with signs of life, until the stream ends."""
        with suppress(grpc.aio.BaseError, grpc.aio.InternalError):
            while True:
                await self._has_news.wait()
                self._has_news.clear()
                await write(pb.Batch())
                await asyncio.sleep(SIGN_INTERVAL_S)


async def read_signs(stream: grpc.aio.StreamStreamCall[pb.Batch, pb.Batch]) -> None:
    """Discard the signs of life until the stream ends. Unread, they would fill its window, and then stop coming."""
    with suppress(grpc.RpcError):
        while await stream.read() is not grpc.aio.EOF:
            pass
