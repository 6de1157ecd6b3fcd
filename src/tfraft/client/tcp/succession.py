"""Decides when a client follows a cluster that `restore` or `recover` has made from the client's current cluster.

Such a cluster has a related id (see `adapters/network/wire/identity.py`). Its servers name that id when they refuse the
client. The related cluster may be the successor of the client's cluster, or only a copy that runs beside it. So the
client probes all addresses that it knows. It moves only when its own cluster has been silent for some time.

A server that accepts a connection and then hangs counts as alive, since it may be frozen or busy. A machine that cannot
be reached may be destroyed, or only cut off. Such a machine counts as dead, unless the related cluster was seen running
beside the current one, and so is probably a copy.
"""

from collections.abc import Collection, Mapping, Sequence
from math import inf
from typing import Final

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.tcp.requester import TcpRequester
from tfraft.adapters.network.wire.identity import Claim, Identification, are_related, refusing_cluster
from tfraft.core.configuration import Configuration
from tfraft.errors import Unavailable

PROBE_TIMEOUT_S: Final = 1.5
PROBE_INTERVAL_S: Final = 0.5
REQUIRED_SILENCE_S: Final = 3.0
"""How long the current cluster must have been silent before the client moves to its successor."""
REQUIRED_SILENCE_WITH_COPY_S: Final = 30.0
"""The longer wait if the related cluster may be a copy, and the current cluster may only be restarting. It applies if
the two were seen running at once, or if the related cluster has not taken over the address of any current server."""
UNREACHABLE: Final = "?"
"""The result of a probe that has not reached the machine."""


class Succession:
    """Decides whether a client leaves the cluster `cluster_id`.

    `former_ids` are the clusters that the client has already left. `copies` are the related clusters that it has seen
    running beside its own."""

    def __init__(self, cluster_id: str, former_ids: Collection[str], copies: Collection[str] = ()) -> None:
        self._cluster_id = cluster_id
        self._former_ids = former_ids
        self._copies = set(copies)
        self._candidate = ""
        self._candidate_since = 0.0

    def successor(self, found: Mapping[str, str], members: Collection[str], now: float) -> str | None:
        """The id of the cluster to follow now, if any.

        `found` has the result of `probe` by address, and `members` are the addresses of the current servers."""
        related = {other for other in found.values() if are_related(other, self._cluster_id)}
        if self._cluster_id in found.values():
            self._copies |= related
            related = set()
        silence_s = {other: self._required_silence_s(other, found, members) for other in related}
        candidates = [other for other in related if silence_s[other] < inf]
        candidate = candidates[0] if len(candidates) == 1 else ""  # With two, clients could choose differently.
        if candidate != self._candidate:
            self._candidate = candidate
            self._candidate_since = now
        if candidate and now - self._candidate_since >= silence_s[candidate]:
            return candidate
        return None

    def _required_silence_s(self, other: str, found: Mapping[str, str], members: Collection[str]) -> float:
        """How long to wait before following the cluster `other`; infinite if it must not be followed."""
        ids_at_members = [found.get(address) for address in members]
        if all(cluster_id == other for cluster_id in ids_at_members):
            return REQUIRED_SILENCE_S
        if other in self._former_ids:  # Servers of a cluster that we have left have come back.
            return inf
        if other not in self._copies:
            return REQUIRED_SILENCE_S if other in ids_at_members else REQUIRED_SILENCE_WITH_COPY_S
        unreachable = [address for address in members if found.get(address) == UNREACHABLE]
        may_have_quorum = Configuration.of(list(members)).can_commit(unreachable)
        return inf if may_have_quorum else REQUIRED_SILENCE_WITH_COPY_S


def replaced_among(servers: Sequence[Identification]) -> frozenset[str]:
    """For a client that has no cluster yet: the ids of the clusters that seem to have been replaced.

    Such a cluster has no leader, while a related cluster has a leader, and a member at one of its addresses."""
    with_leader = [server for server in servers if server.leader_hint]
    replaced = {old.cluster_id for old in servers for new in with_leader if _takes_over(new, old)}
    return frozenset(replaced).difference(server.cluster_id for server in with_leader)


def _takes_over(new: Identification, old: Identification) -> bool:
    old_addresses = {address for _, address in old.members}
    return are_related(new.cluster_id, old.cluster_id) and any(address in old_addresses for _, address in new.members)


async def probe(address: str, cluster_id: str, credentials: Credentials) -> str:
    """The id of the cluster whose server is at `address`.

    Returns `cluster_id` if a server is there, but its cluster is unknown. Returns an empty string if no server of
    tf-raft is there, and `UNREACHABLE` if the machine neither accepts nor refuses the connection."""
    server = TcpRequester("", address, lambda: Claim(cluster_id, "", ""), credentials)
    try:
        identification = await server.identify(PROBE_TIMEOUT_S)
    except Unavailable:
        if server.refusal:
            return refusing_cluster(server.refusal) or cluster_id
        if server.was_reached:
            return cluster_id if isinstance(server.failure, TimeoutError | None) else ""
        return "" if isinstance(server.failure, ConnectionRefusedError) else UNREACHABLE
    finally:
        await server.close()
    return identification.cluster_id


async def identify_member(address: str, cluster_id: str, credentials: Credentials) -> Identification | None:
    """The identification of the server at `address`, if it is a member of that cluster and accepts the client."""
    server = TcpRequester("", address, lambda: Claim(cluster_id, "", ""), credentials)
    try:
        identification = await server.identify(PROBE_TIMEOUT_S)
    except Unavailable:
        return None
    finally:
        await server.close()
    return identification if identification.members else None
