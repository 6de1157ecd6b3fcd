"""Detects divergence: servers that have applied the same log but have different states, which must never happen."""

from collections import defaultdict
from collections.abc import Mapping
from itertools import chain

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus
from tfraft.record import record


@record
class Divergence:
    """The servers had different states after the entry at `index`. The difference may be older than that entry.

    The servers in each of `groups` have the same state. The largest group is first."""

    index: int
    groups: tuple[tuple[ServerId, ...], ...]

    def minority(self, voters: int) -> tuple[ServerId, ...]:
        """Servers whose state differs from that of a majority of the voters; empty if there is no majority."""
        first, *others = self.groups
        return tuple(chain.from_iterable(others)) if len(first) > voters // 2 else ()


def find_divergence(statuses: Mapping[ServerId, NodeStatus]) -> Divergence | None:
    """The first difference that can be seen between the states of these servers; None if there is none.

    Versions of tf-raft that compute fingerprints differently cannot be compared."""
    by_index: defaultdict[int, defaultdict[str, list[ServerId]]] = defaultdict(lambda: defaultdict(list))
    for server, status in statuses.items():
        for index, fingerprint in status.fingerprints.items():
            by_index[index][fingerprint].append(server)
    for index, groups in sorted(by_index.items()):
        fingerprint_versions = {fingerprint.partition(":")[0] for fingerprint in groups}
        if len(groups) > 1 and len(fingerprint_versions) == 1:
            largest_first = sorted(groups.values(), key=len, reverse=True)
            return Divergence(index, tuple(tuple(servers) for servers in largest_first))
    return None
