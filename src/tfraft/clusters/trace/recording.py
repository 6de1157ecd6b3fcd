"""Recording: writes the trace of a cluster to a file.

async with MemoryCluster(3) as cluster, Recording(cluster, "demo.trace"):
    await cluster.set("greeting", "hello world")
"""

import asyncio
import os
from collections.abc import Callable, Sequence
from functools import partial
from io import FileIO
from pathlib import Path
from typing import Self

from tfraft.clusters.cluster import Member, NodeState
from tfraft.clusters.trace.feed import Feed, Watchable
from tfraft.node.node import RaftNode
from tfraft.node.reporting.status import Event
from tfraft.support.system.closing import uninterruptible
from tfraft.support.system.threads import in_thread
from tfraft.trace.step import OnStep
from tfraft.trace.watch import watch


class Recording:
    """Writes the steps of a cluster or a node to `path` while it is entered.

    Steps appear in the file a moment after they happen. To record everything, enter it before the cluster and leave it
    after. The trace contains the commands of clients, with values if they are short. Entering raises OSError if the
    file cannot be written."""

    def __init__(self, cluster: Watchable, path: str | Path) -> None:
        self._path = Path(path)
        self._feed = Feed(cluster, self._path.stem)
        self._writing: asyncio.Task[None] | None = None

    async def __aenter__(self) -> Self:
        try:
            await self.__start_writing()
        except asyncio.CancelledError:
            await self.__finish_writing()
            raise
        return self

    async def __aexit__(self, *error: object) -> None:
        await self.__finish_writing()

    @uninterruptible
    async def __start_writing(self) -> None:
        file = await in_thread(_private_file, self._path)
        self._writing = asyncio.create_task(self._write(file), name=f"trace to {self._path}")
        # Let the writer start, so that it misses nothing.
        await asyncio.sleep(0)

    @uninterruptible
    async def __finish_writing(self) -> None:
        self._feed.close()
        if self._writing is not None:
            await self._writing

    async def _write(self, file: FileIO) -> None:
        with file:
            async for batch in self._feed.follow():
                lines = batch.lines if batch.header is None else [batch.header, *batch.lines]
                file.write(b"".join(line + b"\n" for line in lines))


def _private_file(path: Path) -> FileIO:
    """An empty file that only its owner can read, since a trace contains values of clients."""
    return open(path, "wb", buffering=0, opener=partial(os.open, mode=0o600))


class SingleNode:
    """Implements `Watchable` for a running node of this process."""

    def __init__(self, node: RaftNode, address: str) -> None:
        self._node = node
        self._address = address

    @property
    def members(self) -> Sequence[Member]:
        """The node itself."""
        return [Member(self._node.server_id, self._address, NodeState.RUNNING)]

    def observe(self, on_event: Callable[[Event], None]) -> None:
        """Does nothing: the steps of the node include its events."""

    def watch(self, on_step: OnStep) -> Callable[[], None]:
        """Pass each step to `on_step`, until the returned function is called."""
        return watch(self._node, on_step)
