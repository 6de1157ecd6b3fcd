"""Warns if a container is too small, or if an explicit `max_memory_bytes` would let it kill its server.

All servers hold the same data, so they would be killed together, and again at each restart. Only `tf-raft serve`
warns: the program around an embedded node needs an unknown share of the memory.

A server reports its container's limit as a metric, from which `tf-raft doctor` derives the warning. It is not one of
the server's setup problems, because those make a cluster `degraded`, and tools of older releases would count each such
server as lost."""

from collections.abc import Iterator
from typing import Final

from tfraft.node.reporting.status import Sample, SetupProblem
from tfraft.support.record import record

_MIB: Final = 1 << 20
_SMALLEST_BYTES: Final = 224 * _MIB
"""Half of this leaves about 25 MB for data and the log, beside the program with TLS."""
_TOLERATED_SHARE: Final = 0.75
"""We advise half of the limit. An operator who has chosen somewhat more gets no warning."""


@record
class ContainerMemory:
    """The memory limit of a server's container."""

    limit_bytes: int

    def samples(self) -> Iterator[Sample]:
        """The limit as a metric."""
        yield "container_memory_limit_bytes", {}, self.limit_bytes

    def problem(self, max_memory_bytes: int) -> SetupProblem | None:
        """What is wrong with a server that has this limit, which is 0 if it has none; None if it is safe."""
        limit = f"Its container allows {self.limit_bytes // _MIB} MiB"
        if self.limit_bytes < _SMALLEST_BYTES:
            why = f"{limit}. The program alone needs 75 to 95 MB, and snapshots need room beside the data."
            remedy = "Give it at least 256 MiB."
            return SetupProblem("memory-limit", "has a container that is too small", why, remedy)
        if 0 < max_memory_bytes <= _TOLERATED_SHARE * self.limit_bytes:
            return None
        why = f"{limit}, and max_memory_bytes is {max_memory_bytes}."
        remedy = f"Set max_memory_bytes to {self.limit_bytes // 2} on all servers."
        return SetupProblem("memory-limit", "can be killed for lack of memory before it refuses data", why, remedy)
