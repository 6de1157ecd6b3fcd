"""Limits that keep a node running: open files, and free memory and disk space for writes."""

import asyncio
import ctypes
import logging
import os
import resource
from collections.abc import Iterator
from pathlib import Path
from time import monotonic
from typing import Final

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.clusters.cluster_status import shortage_of
from tfraft.clusters.remote.survey import Survey
from tfraft.core.requests import TransferLeadership
from tfraft.core.state import Role
from tfraft.node.counters import Sample
from tfraft.node.node import RaftNode
from tfraft.node.shortage import Shortage
from tfraft.resp.commands.info import resident_bytes
from tfraft.store.growth import OUT_OF_MEMORY

logger = logging.getLogger(__name__)

CHECK_INTERVAL_S: Final = 1.0
TRANSFER_INTERVAL_S: Final = 10.0
"""How often a leader without free disk space looks for a server that has some."""


def raise_file_limit() -> None:
    """Raise this process's limit of open files to the hard limit, which is usually far above the soft one of 1,024."""
    _, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    if hard != resource.RLIM_INFINITY:
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))


class ResourceMonitor:
    """Makes `node` refuse writes when the process uses too much memory or the disk of `directory` is almost full.

    A limit of 0 disables the check. When memory is short, commands that free memory are still accepted. When disk space
    is short, a leader transfers leadership to a server that has enough, if there is one. The node's metrics name the
    shortage."""

    def __init__(
        self,
        node: RaftNode,
        directory: Path,
        max_memory_bytes: int,
        min_free_disk_bytes: int,
        credentials: Credentials = NO_CREDENTIALS,
    ) -> None:
        self._node = node
        self._credentials = credentials
        self._missing_resource = ""
        self._transfer_task: asyncio.Task[None] | None = None
        self._directory = directory
        self._max_memory_bytes = max_memory_bytes
        self._min_free_disk_bytes = min_free_disk_bytes
        self._next_transfer_at_s = 0.0

    async def watch(self) -> None:
        """Check once a second, until cancelled."""
        self._node.counters.parts.append(self)
        while True:
            self.check()
            await asyncio.sleep(CHECK_INTERVAL_S)

    def samples(self) -> Iterator[Sample]:
        """Whether writes are refused, per reason."""
        for reason in ("disk", "memory"):
            yield "writes_refused", {"reason": reason}, int(reason == self._missing_resource)

    def check(self) -> None:
        """Check once, and refuse or accept writes from now on."""
        limits = self._node.limits
        was_short = limits.shortage is not None
        self._missing_resource, limits.shortage = "", None
        if reason := self._disk_shortage():
            self._missing_resource, limits.shortage = "disk", Shortage("disk", reason)
            self._transfer_leadership()
        elif self._is_memory_short():
            self._missing_resource, reason = "memory", OUT_OF_MEMORY
            limits.shortage = Shortage("memory", reason)
        if reason and not was_short:
            logger.error("writes are now refused: %s", reason)
        elif was_short and not reason:
            logger.info("there is enough space again: writes are accepted")

    def _transfer_leadership(self) -> None:
        """As leader, transfer leadership (§3.10): otherwise writes fail although a majority has free space."""
        now_s = monotonic()
        if self._node.raft.state.role is Role.LEADER and now_s >= self._next_transfer_at_s:
            self._next_transfer_at_s = now_s + TRANSFER_INTERVAL_S
            self._transfer_task = asyncio.create_task(
                self._transfer_to_server_with_space(), name="look for a server with enough space"
            )

    async def _transfer_to_server_with_space(self) -> None:
        """Transfer leadership to a server with free space, if there is one. Any other transfer would only delay
        reads."""
        configuration = self._node.raft.state.configuration
        others = {server: address for server, address in configuration.voters if server != self._node.server_id}
        if not others:
            return
        survey = Survey([*others.values()], credentials=self._credentials)
        try:
            statuses = (await survey.query()).statuses
        finally:
            await survey.close()
        candidates = [one for server, one in statuses.items() if server in others and not shortage_of(one)]
        if candidates:
            best = max(candidates, key=lambda one: (one.last_term, one.last_index))
            self._node.request(TransferLeadership(best.server_id), lambda answer: None)

    def _disk_shortage(self) -> str:
        if not self._min_free_disk_bytes:
            return ""
        disk = os.statvfs(self._directory)
        free = disk.f_bavail * disk.f_frsize
        if free >= self._min_free_disk_bytes:
            return ""
        return f"the disk of {self._node.server_id} has only {free:,} bytes left"

    def _is_memory_short(self) -> bool:
        if not self._max_memory_bytes or resident_bytes() <= self._max_memory_bytes:
            return False
        _release_freed_memory()
        return resident_bytes() > self._max_memory_bytes


def _release_freed_memory() -> None:
    """Return freed memory to the system: glibc keeps it, and it would count as ours for ever."""
    trim = getattr(ctypes.CDLL(None), "malloc_trim", None)
    if trim is not None:  # Only glibc has it.
        trim(0)
