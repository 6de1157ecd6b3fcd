"""Streams a backup from a node: first the description of the snapshot, then its bytes."""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Iterator
from contextlib import aclosing
from functools import partial
from typing import Final, Protocol

from tfraft.adapters.checksum import crc32c
from tfraft.adapters.network import raft_pb2 as pb
from tfraft.adapters.network.wire.protobuf import read_snapshot, write_snapshot
from tfraft.core.base import Snapshot
from tfraft.errors import CorruptSnapshot, TfRaftError, Unavailable
from tfraft.ports import OnSnapshot
from tfraft.support.system.futures import settle
from tfraft.support.system.threads import in_thread

PART_TIMEOUT_S: Final = 60.0
"""Timeout between two parts. The node creates the snapshot before it sends the first one."""


class BackupHandler(Protocol):
    """What a backup needs from the node."""

    def take_snapshot(self, on_taken: OnSnapshot) -> None:
        """Take a snapshot of the current state; `on_taken` gets it, or the error."""

    def read_snapshot(self, snapshot: Snapshot) -> Iterator[bytes]:
        """The bytes of `snapshot`, verified only after the last piece. Blocks. Raises `CorruptSnapshot`."""


async def send_backup(node: BackupHandler) -> AsyncGenerator[pb.Backup]:
    """The parts of a backup of the current state. Raises `Unavailable` if it cannot be made or read."""
    taken: asyncio.Future[Snapshot | TfRaftError] = asyncio.get_running_loop().create_future()
    node.take_snapshot(partial(settle, taken))
    snapshot = await taken
    if not isinstance(snapshot, Snapshot):
        raise Unavailable(str(snapshot))
    yield pb.Backup(snapshot=write_snapshot(snapshot))
    try:
        # The first piece opens the file, which stays readable when a later snapshot replaces it. The file is closed
        # when the iterator is garbage-collected, so not while a thread is still reading.
        pieces = node.read_snapshot(snapshot)
        while (piece := await in_thread(next, pieces, None)) is not None:
            yield pb.Backup(data=piece)
    except CorruptSnapshot as error:
        raise Unavailable(f"the snapshot of the node cannot be read: {error}") from error


async def receive_backup(parts: AsyncIterator[pb.Backup], timeout_s: float) -> AsyncGenerator[Snapshot | bytes]:
    """Decode the output of `send_backup`: the snapshot, then its bytes.

    Raises `Unavailable` if size or checksum do not match, or if nothing arrives for `timeout_s`."""
    snapshot = await _next(parts, timeout_s)
    if snapshot is None or snapshot.WhichOneof("part") != "snapshot":
        raise Unavailable("the node did not send the description of the snapshot")
    description = read_snapshot(snapshot.snapshot)
    yield description
    size_bytes = 0
    checksum = 0
    while (part := await _next(parts, timeout_s)) is not None:
        size_bytes += len(part.data)
        checksum = crc32c(part.data, checksum)
        yield part.data
    if (size_bytes, checksum) != (description.size_bytes, description.checksum):
        raise Unavailable(f"the snapshot is damaged: received {size_bytes:,} of {description.size_bytes:,} bytes")


async def local_backup(node: BackupHandler) -> AsyncGenerator[Snapshot | bytes]:
    """A backup of a node in this process, in the same form as from a remote one."""
    async with aclosing(send_backup(node)) as parts, aclosing(receive_backup(parts, PART_TIMEOUT_S)) as pieces:
        async for piece in pieces:
            yield piece


async def _next(parts: AsyncIterator[pb.Backup], timeout_s: float) -> pb.Backup | None:
    try:
        async with asyncio.timeout(timeout_s):
            return await anext(parts, None)
    except TimeoutError:
        raise Unavailable(f"no data received for {timeout_s:g} s") from None
