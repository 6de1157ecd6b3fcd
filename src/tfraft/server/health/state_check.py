"""Compares the state of a server with that of its peers, and stops the server if a majority disagrees with it.

States are compared by fingerprints: hashes of the state at certain log indexes (see `divergence.py`)."""

import asyncio
import logging
import time
from collections.abc import AsyncIterator, Iterable, Mapping
from contextlib import asynccontextmanager
from typing import Final

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.core.configuration import ServerId
from tfraft.errors import Outvoted
from tfraft.node.node import RaftNode
from tfraft.node.opening import set_aside
from tfraft.node.reporting.status import NodeStatus, Sample
from tfraft.ports import Repairable, SnapshotStore, StateManager
from tfraft.server.health.divergence import find_divergence
from tfraft.server.health.survey import Survey
from tfraft.support.system.threads import in_thread

logger = logging.getLogger(__name__)

CHECK_INTERVAL_S: Final = 30.0


class UncomparedEntries:
    """Measures how long the state of `node` has been due for a comparison with another voter.

    A comparison is due once the node has applied `2 * fingerprint_every` entries since the last successful one."""

    def __init__(self, node: RaftNode, fingerprint_every: int) -> None:
        self._node = node
        self._fingerprint_every = fingerprint_every
        self._compared_index: int | None = None
        self._due_since: float | None = None

    def update(self, others: Iterable[NodeStatus], now: float) -> None:
        """Record the result of comparing our fingerprints with those of the voters in `others`."""
        own = self._node.status()
        matching_indexes = [
            index
            for other in others
            for index, fingerprint in own.fingerprints.items()
            if other.server_id != own.server_id and other.fingerprints.get(index) == fingerprint
        ]
        has_no_other_voter = own.voters.keys() <= {own.server_id}
        if self._compared_index is None or has_no_other_voter:
            self._compared_index = own.last_applied
            self._due_since = None
        if max(matching_indexes, default=0) > self._compared_index:
            self._compared_index = max(matching_indexes)
            self._due_since = None
        if self._due_since is None and own.last_applied >= self._compared_index + 2 * self._fingerprint_every:
            self._due_since = now

    def samples(self) -> Iterable[Sample]:
        """The seconds for which a comparison has been due, or 0."""
        due_s = 0 if self._due_since is None else time.monotonic() - self._due_since
        return [("state_uncompared_seconds", {}, due_s)]


async def compare_states(
    node: RaftNode,
    cluster_id: str,
    credentials: Credentials = NO_CREDENTIALS,
    every_s: float = CHECK_INTERVAL_S,
    uncompared: UncomparedEntries | None = None,
) -> None:
    """Compare the fingerprints of all voters at regular intervals, until cancelled.

    If the state of `node` differs from that of a majority, halt it and raise Outvoted."""
    while True:
        await asyncio.sleep(every_s)
        configuration = node.raft.state.configuration
        others = [address for server, address in configuration.voters if server != node.server_id and address]
        statuses: Mapping[ServerId, NodeStatus] = {}
        if others and node.status().fingerprints:
            survey = Survey(others, cluster_id, credentials)
            try:
                statuses = (await survey.query()).statuses
            finally:
                await survey.close()
        if uncompared is not None:
            uncompared.update(statuses.values(), time.monotonic())
        try:
            raise_if_in_minority(node.server_id, {**statuses, node.server_id: node.status()})
        except Outvoted:
            node.halt()  # Without a leadership transfer: meanwhile it would answer requests from a wrong state.
            raise


def raise_if_in_minority(server_id: ServerId, statuses: Mapping[ServerId, NodeStatus]) -> None:
    """Log an error if the states of voters differ. Raises Outvoted if a majority has another state than ours.

    Without a majority it is unknown which state is right, so all servers continue."""
    voters = statuses[server_id].voters
    compared = {server: status for server, status in statuses.items() if server in voters or server == server_id}
    divergence = find_divergence(compared)
    if divergence is None:
        return
    groups = " / ".join(" ".join(group) for group in divergence.groups)
    if server_id in divergence.minority(voters):
        raise Outvoted(
            f"the state of {server_id} after entry {divergence.index} differs from that of the majority ({groups}). "
            "The server stops, and its data is set aside. After a restart, it recovers from the others"
        )
    logger.error("ALARM: after entry %d the states of these servers differ: %s", divergence.index, groups)


@asynccontextmanager
async def set_aside_if_in_minority(state: StateManager, snapshots: SnapshotStore) -> AsyncIterator[None]:
    """If the node inside the block ends with Outvoted, set its log and snapshots aside like damaged ones (§3.8).

    They may be wrong, so after the next start the server has no vote until it has received its state from the
    others."""
    try:
        yield
    except Outvoted:
        assert isinstance(state, Repairable), "a server of tf-raft serve has a write-ahead log"
        await in_thread(set_aside, state, snapshots)
        raise
