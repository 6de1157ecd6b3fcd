"""The settings of a run of `tf-raft chaos`, and its result."""

import shutil
from collections import Counter
from collections.abc import Iterable
from random import Random
from typing import Final

from tfraft.support.record import record
from tfraft.testing.chaos.disks import FileSystem
from tfraft.testing.chaos.fault_definition import ChaosFault
from tfraft.testing.chaos.run_recorder import RecordedFault, WriteGap
from tfraft.testing.judge.history import Operation

RECOVERY_S: Final = 20.0
"""The time within which a repaired cluster must accept a write again, on a busy machine."""


@record
class ChaosPlan:
    """One run. `seed` determines the order of faults and the affected servers, but not the exact times."""

    nodes: int = 3
    duration_s: float = 60.0
    faults: tuple[ChaosFault, ...] = ()
    clients: int = 8
    think_s: float = 0.005
    seed: int = 0
    least_operations: int = 0
    """With fewer operations a run is too short to prove anything, and fails."""
    options: tuple[str, ...] = ()
    """Additional options for `tf-raft serve`."""
    disks: tuple[FileSystem, ...] = (FileSystem.NONE,)
    """The file systems of the servers' disks, in turn."""


def random_options(rng: Random) -> tuple[str, ...]:
    """Random options for servers that cause frequent snapshots and compactions."""
    entries = rng.choice((200, 1_000, 5_000))
    kept_entries = rng.choice((0, 50, entries))
    return ("--snapshot-log-entries", str(entries), "--keep-entries", str(kept_entries))


def disks_for(faults: Iterable[ChaosFault]) -> tuple[FileSystem, ...]:
    """The file systems that these faults require and that are available here."""
    if any(fault.needs_disk for fault in faults):
        return tuple(kind for kind in (FileSystem.EXT4, FileSystem.XFS) if shutil.which(f"mkfs.{kind}"))
    return (FileSystem.NONE,)


@record
class ChaosResult:
    """The result of a run. `broken` has a sentence for each violation, and is empty if the run passed.

    `answered` counts the successful operations by name. `refused` and `unknown` count the requests with those
    outcomes."""

    plan: ChaosPlan
    elapsed_s: float
    operations: list[Operation]
    answered: Counter[str]
    refused: int
    unknown: int
    injected_faults: list[RecordedFault]
    longest_gap: WriteGap
    writes_per_second: list[int]
    recovery_s: float | None
    """The time from the end of the last fault to the next successful write; None if there was none."""
    broken: tuple[str, ...]
    interrupted: bool = False
