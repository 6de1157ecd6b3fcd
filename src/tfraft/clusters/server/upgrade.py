"""Finds out when all servers of a cluster support the commands that version 0.1.0 does not have (see `extensions`).

Each server asks each member until all have confirmed it, which takes milliseconds in a cluster that is not being
upgraded. A server whose state already contains extensions needs no confirmation: they could only be created after all
had confirmed.
"""

import asyncio
import logging
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, Consistency
from tfraft.node.node import RaftNode
from tfraft.ports import PeerFactory
from tfraft.resp.upgrade import UpgradeInProgress
from tfraft.store.compat.extensions import QUESTION, is_supported
from tfraft.store.store import Store

logger = logging.getLogger(__name__)

INTERVAL_S: Final = 0.5
_TIMEOUT_S: Final = 1.0
_QUERY: Final = ClientQuery(QUESTION, Consistency.STALE, max_staleness_s=1e9)


class UpgradeWatch:
    """Refuses extensions at `node` until all members have confirmed that they support them.

    Create it before the node can receive requests, then run `watch` in the background."""

    def __init__(self, node: RaftNode, connect: PeerFactory) -> None:
        assert isinstance(node.machine, Store), "the servers of `tf-raft serve` run the store"
        self._store = node.machine
        self._node = node
        self._connect = connect
        self._supporting = {node.server_id}
        self._reported: set[ServerId] = set()
        self._update()

    async def watch(self, interval_s: float = INTERVAL_S) -> None:
        """Ask the members that have not confirmed it, until cancelled. Members may be added at any time."""
        while True:
            missing = self._missing()
            for server, answer in zip(missing, await asyncio.gather(*map(self._ask, missing)), strict=True):
                if answer.status is AnswerStatus.OK and is_supported(answer.response):
                    self._supporting.add(server)
                elif answer.status is AnswerStatus.OK and self._store.is_extended and server not in self._reported:
                    self._reported.add(server)
                    logger.error("%s runs an old version, which does not have all commands in the log", server)
            self._update()
            await asyncio.sleep(interval_s)

    def _missing(self) -> tuple[ServerId, ...]:
        members = self._node.raft.state.configuration.members
        return tuple(server for server in members if server not in self._supporting)

    def _update(self) -> None:
        missing = () if self._store.is_extended else self._missing()
        before = self._node.upgrade.missing if isinstance(self._node.upgrade, UpgradeInProgress) else ()
        if missing != before:
            self._node.upgrade = UpgradeInProgress(missing) if missing else None

    async def _ask(self, server: ServerId) -> Answer:
        connection = self._connect(server, self._node.raft.state.configuration.address_of(server))
        try:
            return await connection.request(_QUERY, _TIMEOUT_S)
        finally:
            await connection.close()
