"""Lets a server run the rules of the doctor on its own cluster, so that its metrics show all that `doctor` finds."""

import asyncio
import logging
from dataclasses import replace
from typing import Final

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.node.node import RaftNode
from tfraft.node.reporting.status import NodeStatus
from tfraft.support.system.futures import cancel_and_wait
from tfraft.tools.doctor.diagnosis import Diagnosis
from tfraft.tools.doctor.facts_from_addresses import FactCollector
from tfraft.tools.doctor.rules import examine
from tfraft.version import __version__

logger = logging.getLogger(__name__)

WAIT_S: Final = 1.0
"""How long a scrape waits for a new result. An examination takes longer if a server does not answer."""


class SelfExamination:
    """Examines the cluster of `node` on request, one examination at a time."""

    def __init__(self, node: RaftNode, address: str, credentials: Credentials) -> None:
        self._node = node
        self._address = address
        self._credentials = credentials
        self._task: asyncio.Task[None] | None = None
        self._latest: list[Diagnosis] = []

    async def diagnoses(self) -> list[Diagnosis]:
        """The result of a new examination, or that of the previous one if the new one takes long."""
        if self._task is None or self._task.done():
            self._task = asyncio.create_task(self._examine(), name="examine the cluster")
        await asyncio.wait([self._task], timeout=WAIT_S)
        return self._latest

    async def close(self) -> None:
        """End the examination in progress."""
        await cancel_and_wait(self._task)

    async def _examine(self) -> None:
        # The node is asked directly, since a server behind a NAT may not reach its own address.
        local = {self._address: self._own_status}
        try:
            async with FactCollector([self._address], self._credentials, local) as collector:
                self._latest = examine(await collector.collect())
        except Exception:
            logger.exception("%s could not examine its cluster", self._node.server_id)

    async def _own_status(self) -> NodeStatus:
        status = self._node.status()
        cluster_ids = (labels["cluster_id"] for name, labels, _ in status.metrics if name == "cluster_info")
        return replace(status, cluster_id=next(cluster_ids, ""), version=__version__)
