"""Detects divergence: servers that have applied the same log but have different states, which must never happen."""

from collections import defaultdict
from collections.abc import Collection, Mapping
from itertools import chain

from tfraft.core.configuration import ServerId
from tfraft.node.reporting.status import NodeStatus
from tfraft.support.record import record


@record
class Divergence:
    """The servers had different states after the entry at `index`. The difference may be older than that entry.

    The servers in each of `groups` have the same state. The largest group is first."""

    index: int
    groups: tuple[tuple[ServerId, ...], ...]

    def minority(self, voters: Collection[ServerId]) -> tuple[ServerId, ...]:
        """The servers that differ from a majority of `voters`; empty if no state has such a majority."""
        for group in self.groups:
            voters_in_group = [server for server in group if server in voters]
            if 2 * len(voters_in_group) > len(voters):
                servers = chain.from_iterable(self.groups)
                return tuple(server for server in servers if server not in group)
        return ()


def find_divergence(statuses: Mapping[ServerId, NodeStatus]) -> Divergence | None:
    """The first difference that can be seen between the states of these servers; None if there is none.

    A fingerprint is a hash of the state after one log entry, in the form `version:hash`. An index is skipped if the
    servers report different versions for it, since their hashes cannot be compared."""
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
