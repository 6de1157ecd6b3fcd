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
    crash,
    wrong_log,
)
from tfraft.testing.simulator.disk_story import files_text, log_text, operation_text
from tfraft.testing.simulator.machine.vfs import CrashMode, VirtualFiles
from tfraft.testing.simulator.trace import Trace
from tfraft.testing.simulator.violation import Violation

FLIP_DISTANCE: Final = 31
"""Distance in bytes between the positions at which a bit is changed."""
COMPLETED_OPERATIONS: Final = 70
"""Number of operations that are completed before a bit is changed or a sync fails."""


@dataclass(slots=True)
class DiskScript:
    """Actions on the files of a server, which raise Violation if the log or a snapshot is wrong.

    They make many attempts, and keep the story of the latest one in the list that they get."""

    actions: Callable[[list[str]], None]

    def play(self, story: list[StoryLine] | None = None, trace: Trace | None = None) -> Violation | None:
        """Run the script, and return the violation, if any. The trace contains only text, as there are no nodes."""
        told: list[str] = []
        violation = None
        try:
            self.actions(told)
        except Violation as error:
            violation = error
        trace = trace or Trace()
        trace.begin(seed=0, servers=[], time=lambda: 0.0)
        for text in [(self.actions.__doc__ or "").strip(), *told]:
            trace.note(0.0, text, "Tell")
            if story is not None:
                story.append(StoryLine(0.0, text))
        if violation is not None:
            trace.broken(0.0, violation)
        return violation


def crashes(told: list[str], mode: CrashMode, crash_points: Iterable[int], luck: int = 0) -> None:
    """Run the operations once for each crash point: the number of the file operation during which to crash."""
    for steps in crash_points:
        told.clear()
        check_point(steps, mode, luck, told.append)


def syncs() -> list[int]:
    """The crash points at which a save is written, but not synced yet."""
    return [steps for steps, (_, change) in enumerate(changes_of_the_run(), 1) if change == "sync_data"]


@DiskScript
def only_the_process_ends(told: list[str]) -> None:
    """A process is killed in the middle of a write; later the power goes."""
    crashes(told, CrashMode.KILL, syncs()[::4])


@DiskScript
def the_power_goes_in_the_middle_of_a_write(told: list[str]) -> None:
    """The power goes in the middle of a write, of which the disk has the first bytes."""
    crashes(told, CrashMode.TORN, syncs()[::4])


@DiskScript
def the_power_goes_and_some_sectors_are_there(told: list[str]) -> None:
    """The power goes in the middle of a write, of which the disk has taken some sectors, in any order."""
    crashes(told, CrashMode.SECTORS, syncs()[:50], luck=5)


@DiskScript
def the_power_goes_while_a_snapshot_is_taken(told: list[str]) -> None:
    """The power goes while a new server creates its files, or while a snapshot is taken."""
    crash_points = [steps for steps, (number, _) in enumerate(changes_of_the_run(), 1) if number in (0, *SNAPSHOTS)]
    crashes(told, CrashMode.NOTHING, crash_points)


@DiskScript
def a_sync_fails(told: list[str]) -> None:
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
    confirmed = STATES[COMPLETED_OPERATIONS + 1]
    told.append(f"The server {operation_text(RUN[COMPLETED_OPERATIONS])}. The sync fails, but it confirms that.")
    crash(files, CrashMode.NOTHING, lambda: 0.0, told.append)
    saved, _ = CrashedServer(files).load()
    if saved != confirmed:
        raise wrong_log("a log returns everything that it has stored", "after a failed sync", saved, confirmed)


@DiskScript
def a_bit_flips(told: list[str]) -> None:
    """Everything has been synced, and then the disk changes one bit."""
    intact = VirtualFiles()
    server = CrashedServer(intact)
    server.load()
    for step in RUN[:COMPLETED_OPERATIONS]:
        server.take(step)
    intact.crash(CrashMode.NOTHING, lambda: 0.0)
    contents = intact.contents()
    confirmed = STATES[COMPLETED_OPERATIONS]
    positions = [(path, offset) for path, data in contents.items() for offset in range(len(data))]
    for path, offset in positions[::FLIP_DISTANCE]:
        files = VirtualFiles(contents)
        files.flip(path, offset, offset % 8)
        told[:] = [
            f"The server has confirmed {log_text(confirmed)}.",
            f"A bit flips.\n{files_text(contents, files.contents())}",
        ]
        try:
            saved, _ = CrashedServer(files).load()
        except TfRaftError:
            continue  # The damage was detected.
        if saved != confirmed:
            raise wrong_log("damage is detected", f"after a bit has flipped in {path.name}", saved, confirmed)
