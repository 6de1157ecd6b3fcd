"""Tests every disk operation of a run with the real log and snapshots, by simulating a crash during it (§3.8).

The run consists of 200 operations: saves that append and truncate, new segments, votes, a configuration change, and
snapshots with trimming of the log. After each crash, all confirmed operations must be on disk, and the interrupted one
either completely or not at all. The same must hold after continuing from the recovered state.
"""

from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path
from random import Random
from typing import Final

from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.errors import TfRaftError
from tfraft.node.opening import check_consistency
from tfraft.testing.lab.disk import saved_on, trimmed
from tfraft.testing.simulator.disk_story import files_text, log_text, names_text, operation_text
from tfraft.testing.simulator.machine.file_workers import ImmediateWorker
from tfraft.testing.simulator.machine.vfs import CrashMode, PowerCut, VirtualFiles
from tfraft.testing.simulator.random_streams import Draw
from tfraft.testing.simulator.violation import Violation

DIRECTORY: Final = Path("/server")
BEFORE: Final = Configuration.of({"n1": ":1"})
AFTER: Final = Configuration.of({"n1": ":1", "n2": ":2"})
CHANGED_AT: Final = 40
"""The index of the entry that changes the configuration from `BEFORE` to `AFTER`."""
SNAPSHOTS: Final = {60: 30, 120: 96, 160: 119}
"""Maps the number of each operation that takes a snapshot to its index. The last two end in the middle of a save."""
OPERATIONS: Final = 200

type Tell = Callable[[str], None]


def data_of(base: Base) -> bytes:
    """The state at `base`."""
    return b"state through %d;" % base.index * 60


def operations() -> Iterator[Save | Base]:
    """The operations of the run. A base means: take a snapshot there, and trim the log to it."""
    terms: list[int] = []
    for number in range(OPERATIONS):
        # Every 25th operation starts a new term, alternately with and without a vote.
        term = 1 + number // 25
        if number in SNAPSHOTS:
            index = SNAPSHOTS[number]
            if index >= CHANGED_AT:
                yield Base(index, terms[index - 1], AFTER, CHANGED_AT)
            else:
                yield Base(index, terms[index - 1], BEFORE, 0)
        elif number % 25 == 0 and number:
            yield Save(term, "n1" if number % 50 else None)
        else:
            # Occasionally, replace entries of an earlier leader.
            replaces_entries = number % 25 == 1 and number > 30
            first = len(terms) - 1 if replaces_entries else len(terms) + 1
            indices = range(first, len(terms) + 2)
            yield Save(term, "n1", first, Entries.from_rows(entry(term, index) for index in indices))
            terms[first - 1 :] = [term] * len(indices)


def entry(term: int, index: int) -> Entry:
    """The entry that the run writes at `index` in this term."""
    if index == CHANGED_AT:
        return Entry(term, EntryKind.CONFIGURATION, AFTER.encode())
    return Entry(term, EntryKind.COMMAND, b"%d of %d " % (index, term) * (index % 9))


RUN: Final = list(operations())
STATES: Final = [Saved()]
"""The state before each operation, and after the last one."""
for _step in RUN:
    STATES.append(trimmed(STATES[-1], _step) if isinstance(_step, Base) else saved_on(STATES[-1], _step))


class CrashedServer:
    """The real log and snapshots of a server on virtual files."""

    def __init__(self, files: VirtualFiles) -> None:
        self.state = WalStateManager(
            "n1", DIRECTORY, segment_size_bytes=1024, mark=b"one mark", files=files, worker=ImmediateWorker()
        )
        self.snapshots = FileSnapshotStore(DIRECTORY, files=files, worker=ImmediateWorker())

    def load(self) -> tuple[Saved, Snapshot | None]:
        """The contents of the files. Raises Violation if the snapshot has changed, TfRaftError if files are damaged."""
        saved = self.state.load()
        latest = self.snapshots.load()
        check_consistency(saved, latest)
        if latest is not None and b"".join(self.snapshots.pieces(latest)) != data_of(latest.base):
            raise Violation("a snapshot returns everything that it has stored", f"not the one at {latest.base.index}")
        return saved or Saved(), latest

    def take(self, step: Save | Base) -> None:
        """Make `step` durable, or raise TfRaftError."""
        answers: list[Snapshot | TfRaftError | None] = []
        if isinstance(step, Base):
            writer = self.snapshots.create(step)
            writer.write(data_of(step), answers.append)
            writer.finish(None, answers.append)
            raise_first_error(answers)
            self.state.trim(step, answers.append)
        else:
            self.state.save(step, answers.append)
        raise_first_error(answers)


def raise_first_error(answers: list[Snapshot | TfRaftError | None]) -> None:
    """Raise the first error in `answers`."""
    for answer in answers:
        if isinstance(answer, TfRaftError):
            raise answer


def run_until_cut(files: VirtualFiles) -> tuple[int, list[str]]:
    """Execute the run until the simulated power failure.

    Returns the number of operations that were acknowledged, and the files that the next one has removed."""
    done = 0
    paths = set[Path]()
    try:
        server = CrashedServer(files)
        server.load()
        for step in RUN:
            server.take(step)
            done += 1
            paths = set(files.inodes)
    except PowerCut, TfRaftError:
        if files.steps_left > 0:
            raise
    return done, sorted(path.name for path in paths - set(files.inodes))


def changes_of_the_run() -> list[tuple[int, str]]:
    """All file operations of the run, in order: the index into `RUN`, and the name, such as `sync_data`."""
    files = VirtualFiles()
    changes = list[tuple[int, str]]()
    server = CrashedServer(files)
    for number, step in enumerate(RUN):
        files.on_operation = partial(lambda number, change: changes.append((number, change)), number)
        if not number:
            server.load()
        server.take(step)
    return changes


def check_point(steps: int, mode: CrashMode, luck: int = 0, tell: Tell = lambda text: None) -> None:
    """Crash during file operation number `steps`, recover, continue, crash again, and recover once more.

    `luck` seeds the choice of which part of a write remains. Raises Violation if anything acknowledged is missing."""
    files = VirtualFiles()
    rng = Random(f"{steps} {mode.name} {luck}")
    files.steps_left = steps
    done, removed = run_until_cut(files)
    next_text = f" It now {operation_text(RUN[done])}." if done < len(RUN) else ""
    removed_text = f" So far, it has removed {names_text(removed)}." if removed else ""
    tell(f"The server has confirmed {log_text(STATES[done])}.{next_text}{removed_text}")
    crash(files, mode, rng.random, tell)
    where = f"after a crash in change {steps} of the disk ({mode.name}), with {done} operations acknowledged"
    server = CrashedServer(files)
    saved, latest = load_after_crash(server, where)
    if saved not in STATES[done : done + 2]:
        raise wrong_log("a log returns everything that it has stored", where, saved, STATES[done])
    finished_index = last_snapshot_index(RUN[:done])
    interrupted_index = last_snapshot_index(RUN[: done + 1])
    found_index = latest.base.index if latest else 0
    if found_index not in (finished_index, interrupted_index):
        raise Violation("a finished snapshot is not lost", f"{where}: found is {latest}, finished was {finished_index}")
    # The server acts on the recovered state, so no later crash may revert it.
    recovered_count = STATES.index(saved, done)
    following = RUN[recovered_count : recovered_count + 2]
    for step in following:
        server.take(step)
    tell(
        f"The server starts again, and finds {log_text(saved)}."
        + "".join(f" It {operation_text(step)}." for step in following)
        + " It confirms all that."
    )
    crash(files, CrashMode.NOTHING, rng.random, tell)
    where += ", and another power cut"
    again, _ = load_after_crash(CrashedServer(files), where)
    if again != (confirmed := STATES[recovered_count + len(following)]):
        raise wrong_log("data is durable once it was read", where, again, confirmed)


def crash(files: VirtualFiles, mode: CrashMode, draw: Draw, tell: Tell) -> None:
    """Crash, and tell what that does to each file."""
    before = files.contents()
    files.crash(mode, draw)
    tell(f"{mode.value.capitalize()}.\n{files_text(before, files.contents())}".rstrip())


def wrong_log(rule: str, where: str, found: Saved, confirmed: Saved) -> Violation:
    """The violation of a server that finds something else in its files than what it has confirmed."""
    expected = log_text(confirmed)
    if log_text(found) == expected:
        pairs = enumerate(zip(found.entries, confirmed.entries, strict=True), found.base.index + 1)
        index = next((index for index, (one, other) in pairs if one != other), None)
        expected = "another vote or configuration" if index is None else f"another command as entry {index}"
    caption = f"the server starts again with {log_text(found)}, although it has confirmed {expected}"
    return Violation(rule, f"{where}: {caption}", caption)


def last_snapshot_index(steps: list[Save | Base]) -> int:
    """The index of the last snapshot that these operations take; 0 if they take none."""
    return max((step.index for step in steps if isinstance(step, Base)), default=0)


def load_after_crash(server: CrashedServer, where: str) -> tuple[Saved, Snapshot | None]:
    """The state that a server finds when it starts. Raises Violation if it reports damage after a mere crash."""
    try:
        return server.load()
    except TfRaftError as error:
        cause, _, _ = error.reason.partition(". ")
        caption = f"the server refuses to start, although its disk has only crashed: {cause}"
        raise Violation("a crash does not count as damage", f"{where}: {error}", caption) from error
