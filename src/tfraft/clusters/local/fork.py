"""Fork: a copy of a cluster that starts from a moment of its past. The original cluster is not affected.

async with Fork(cluster, cluster.moment(yesterday)) as fork:
    await fork.kill_node("n1")
"""

from collections.abc import Sequence

from tfraft.adapters.state.memory import MemoryDisk
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.cluster_file import NodeRecord
from tfraft.clusters.local.disk_history import ClusterMoment, save_of
from tfraft.clusters.local.faults import NetworkFaults
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.clusters.local.slow_motion import SLOWEST

FIRST_ELECTION_DELAY_S = 3.0
"""A fork starts in slow motion, so that its first election takes about this long to begin. That gives the user time to
kill a node first. With manual elections, there is no need for that."""


class Fork(MemoryCluster):
    """A cluster in memory whose nodes start with the disks they had at `moment`, with the same ids and faults.

    Nodes that were not running then are not started. All others start with nothing but their disks, as after a power
    failure, so the first event is an election. The same moment always gives the same random numbers."""

    def __init__(self, of: MemoryCluster, moment: ClusterMoment) -> None:
        seed = round(moment.at_s * 1000)
        config = of._options.config
        objects = of._options.objects
        super().__init__(config=config, machine=of._machine.create, objects=objects, seed=seed, slow_motion=True)
        self._kind = "fork"
        self._roster.prefix = of._roster.prefix
        self._moment = moment
        self._faults = NetworkFaults(moment.network)
        self._network_history.change(moment.network)
        for server_id, saved in moment.disks.items():
            self._disks[server_id] = MemoryDisk()
            self._disks[server_id].write(save_of(saved))
        for server_id, copy in moment.snapshots.items():
            self._disks[server_id].snapshot = copy.snapshot
            self._disks[server_id].snapshot_data = copy.data
        assert self._clock is not None, "it has slow motion"
        if not self._is_manual:
            self._pace = max(SLOWEST, min(1.0, round(config.election_timeout_s / FIRST_ELECTION_DELAY_S, 3)))
            self._clock.set_rate(self._pace)

    def _first_nodes(self) -> Sequence[NodeRecord]:
        return [NodeRecord(server_id, started=True) for server_id in self._moment.disks]

    def _exclude_wiped(self) -> None:
        for server_id in self._moment.disks.keys() - self._moment.running:
            self._roster.set_state(server_id, NodeState.KILLED)

    async def _await_leader(self) -> None:
        """Does not wait: users want to see the election."""
