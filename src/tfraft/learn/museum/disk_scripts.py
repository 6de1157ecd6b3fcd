"""Scripts for the real log and snapshots of a single server, on virtual files that lose power or are damaged.

The docstrings of the scripts are shown to users.
"""

from collections.abc import Callable, Iterable
from dataclasses import dataclass
from typing import Final

from tfraft.errors import TfRaftError
from tfraft.learn.museum.scripted_cluster import StoryLine
from tfraft.testing.simulator.crash_points import (
    RUN,
    SNAPSHOTS,
    STATES,
    CrashedServer,
    changes_of_the_run,
    check_point,
    ends_at,
)
from tfraft.testing.simulator.machine.vfs import CrashMode, VirtualFiles
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.violation import Violation

FLIP_DISTANCE: Final = 31
"""Distance in bytes between the positions at which a bit is changed."""
COMPLETED_OPERATIONS: Final = 70
"""Number of operations that are completed before a bit is changed or a sync fails."""


@dataclass(slots=True)
class DiskScript:
    """Actions on the files of a server, which raise Violation if the log or a snapshot is wrong."""

    actions: Callable[[], None]

    def play(self, story: list[StoryLine] | None = None, trace: Trace | None = None) -> Violation | None:
        """Run the script, and return the violation, if any. The trace contains only text, as there are no nodes."""
        trace = trace or Trace()
        sentence = (self.actions.__doc__ or "").strip()
        trace.begin(seed=0, servers=[], time=lambda: 0.0)
        trace.note(0.0, sentence, "Tell")
        if story is not None:
            story.append(StoryLine(0.0, sentence))
        try:
            self.actions()
        except Violation as violation:
            trace.broken(0.0, violation)
            return violation
        return None


def crashes(mode: CrashMode, crash_points: Iterable[int], luck: int = 0) -> None:
    """Run the operations once for each crash point: the number of the file operation during which to crash."""
    for steps in crash_points:
        check_point(steps, mode, luck)


def syncs() -> list[int]:
    """The crash points at which a save is written, but not synced yet."""
    return [steps for steps, (_, change) in enumerate(changes_of_the_run(), 1) if change == "sync_data"]


@DiskScript
def only_the_process_ends() -> None:
    """A process is killed in the middle of a write; later the power goes."""
    crashes(CrashMode.KILL, syncs()[::4])


@DiskScript
def the_power_goes_in_the_middle_of_a_write() -> None:
    """The power goes in the middle of a write, of which the disk has the first bytes."""
    crashes(CrashMode.TORN, syncs()[::4])


@DiskScript
def the_power_goes_and_some_sectors_are_there() -> None:
    """The power goes in the middle of a write, of which the disk has taken some sectors, in any order."""
    crashes(CrashMode.SECTORS, syncs()[:50], luck=5)


@DiskScript
def the_power_goes_while_a_snapshot_is_taken() -> None:
    """The power goes while a snapshot is written and the log behind it trimmed; all is lost that was not synced."""
    crash_points = [steps for steps, (number, _) in enumerate(changes_of_the_run(), 1) if number in (0, *SNAPSHOTS)]
    crashes(CrashMode.NOTHING, crash_points)


@DiskScript
def a_sync_fails() -> None:
    """The disk says once that it could not write, and works again. Then the power goes."""
    files = VirtualFiles()
    server = CrashedServer(files)
    server.load()
    for step in RUN[:COMPLETED_OPERATIONS]:
        server.take(step)
    files.failing = "sync_data"
    try:
        server.take(RUN[COMPLETED_OPERATIONS])
    except TfRaftError:
        return  # The server stops without confirming the operation, which is correct.
    files.crash(CrashMode.NOTHING, lambda: 0.0)
    saved, _ = CrashedServer(files).load()
    if saved != STATES[COMPLETED_OPERATIONS + 1]:
        raise Violation(
            "a log returns everything that it has stored",
            f"after {COMPLETED_OPERATIONS + 1} operations were acknowledged, it {ends_at(saved)}",
        )


@DiskScript
def a_bit_flips() -> None:
    """After all was synced a bit of the disk is another one; this is tried at many places."""
    intact = VirtualFiles()
    server = CrashedServer(intact)
    server.load()
    for step in RUN[:COMPLETED_OPERATIONS]:
        server.take(step)
    intact.crash(CrashMode.NOTHING, lambda: 0.0)
    contents = intact.contents()
    positions = [(path, offset) for path, data in contents.items() for offset in range(len(data))]
    for path, offset in positions[::FLIP_DISTANCE]:
        files = VirtualFiles(contents)
        files.flip(path, offset, offset % 8)
        try:
            saved, _ = CrashedServer(files).load()
        except TfRaftError:
            continue  # The damage was detected.
        if saved != STATES[COMPLETED_OPERATIONS]:
            where = f"a bit flips at byte {offset} of {path.name}"
            expected = ends_at(STATES[COMPLETED_OPERATIONS])
            raise Violation("damage is detected", f"{where}, and the log {ends_at(saved)}, where it {expected}")
