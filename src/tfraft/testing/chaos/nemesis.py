"""The nemesis (Jepsen's term): the part of a test that injects the faults.

Two sequences run in parallel, one of network faults and one of all others. Each injects one fault at a time.
"""

import asyncio
from collections.abc import Iterator, Sequence
from random import Random

from tfraft.support.system.futures import wait_at_most
from tfraft.testing.chaos.chaos_cluster import ChaosCluster
from tfraft.testing.chaos.fault_definition import ChaosFault
from tfraft.testing.chaos.run_recorder import RecordedFault, RunRecorder

MEAN_PAUSE_S = 1.5
"""The mean pause between two faults; the maximum is twice as long."""


class Nemesis:
    """Injects `faults` into `cluster` until `stop` is called, and records them in `recorder`."""

    def __init__(self, cluster: ChaosCluster, faults: Sequence[ChaosFault], recorder: RunRecorder) -> None:
        self.active: dict[str, float] = {}
        """The current faults, with the times when they began."""
        self._cluster = cluster
        self._faults = faults
        self._recorder = recorder
        self._stopping = asyncio.Event()

    def stop(self) -> None:
        """Start no new faults. Current ones continue to their end, and repair what they broke."""
        self._stopping.set()

    async def run(self) -> None:
        """Inject faults until `stop` is called, then wait for their repair.

        Raises Unavailable if a server does not come back."""
        async with asyncio.TaskGroup() as group:
            for is_network_fault in (True, False):
                faults = [fault for fault in self._faults if fault.is_network_fault is is_network_fault]
                if faults:
                    group.create_task(self._inject_faults(faults, Random(self._cluster.rng.getrandbits(64))))

    async def _inject_faults(self, faults: Sequence[ChaosFault], rng: Random) -> None:
        for fault in shuffled_repeatedly(faults, rng):
            await wait_at_most(MEAN_PAUSE_S * 2 * rng.random(), self._stopping.wait())
            if self._stopping.is_set():
                return
            began_s = self._recorder.now()
            self.active[fault.name] = began_s
            try:
                targets = await fault.inject(self._cluster, rng)
            finally:
                del self.active[fault.name]
            self._recorder.injected_faults.append(RecordedFault(fault.name, targets, began_s, self._recorder.now()))


def shuffled_repeatedly(faults: Sequence[ChaosFault], rng: Random) -> Iterator[ChaosFault]:
    """All faults in random order, repeatedly, so that even a short run includes each of them."""
    while True:
        yield from rng.sample(faults, len(faults))
