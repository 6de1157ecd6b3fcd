"""The point at which the log starts after compaction (ch. 5)."""

from tfraft.core.configuration import EMPTY, Configuration
from tfraft.support.record import record


@record
class Base:
    """The state just before the first entry of a log. All entries up to `index` are committed and have been removed.

    `configuration` is the cluster configuration at that point, and `configuration_index` the index of its entry (§5.1).
    The default is the base of a log that was never compacted, on a server that does not know its cluster yet."""

    index: int = 0
    term: int = 0
    configuration: Configuration = EMPTY
    configuration_index: int = 0


NO_BASE = Base()


@record
class Snapshot:
    """A complete snapshot on disk: the state at `base`, with its size and CRC-32C (ch. 5)."""

    base: Base
    size_bytes: int
    checksum: int
