"""The disks of the lab as plain values: term, vote and log, the latest snapshot, and the save in progress."""

import json
import zlib
from dataclasses import dataclass, field, replace

from tfraft.core.base import Base, Snapshot
from tfraft.core.effects import Envelope, Piece, Save, Saved
from tfraft.core.entry import NO_ENTRIES, Entries, Entry, EntryKind
from tfraft.core.raft import Raft
from tfraft.support.record import record
from tfraft.testing.lab.basics import Chance


@record
class File:
    """A snapshot with its bytes."""

    snapshot: Snapshot
    data: bytes


@dataclass(slots=True)
class Machine:
    """One server with its disk, its clock and its faults."""

    disk: Saved
    raft: Raft | None
    latest: File | None = None
    """The latest snapshot on the disk."""
    writing: Save | None = None
    held: list[Envelope] = field(default_factory=list)
    """Replies that must wait for the save in progress."""
    trim: Base | None = None
    """The base that the log on disk gets after the save in progress."""
    slow_disk: bool = False
    """Saves wait until `save` is called, and pieces of a snapshot until `write_pieces`."""
    taking: File | None = None
    """A snapshot that this server has taken, and that is not on disk yet."""
    pieces: list[Piece] = field(default_factory=list)
    """Pieces of a leader's snapshot that have not been written yet."""
    received: bytes = b""
    """The written bytes of the leader's snapshot."""
    applied: list[Entry] = field(default_factory=list)
    """The state machine: all applied entries from index 1 on, including those restored from a snapshot."""

    # Only an arena uses the rest.
    chance: Chance = field(default_factory=lambda: Chance(0.0, 0))
    clock_rate: float = 1.0
    priority: int = 0
    deferred_turns: int = 0
    """The number of inputs that the server will take without a turn."""
    is_lagging: bool = False
    """Whether it is slow to apply entries and to load snapshots."""
    loading: File | None = None
    """The snapshot that its state machine is about to load."""
    garbles_snapshot: bool = False
    """Whether the next snapshot that it receives gets a wrong checksum."""
    is_wiped: bool = False
    """Whether it has lost its disk without noticing. It then gets no entries until the faults end."""
    longest_delay_s: float = 0.0
    """Of an AppendEntries to this server."""
    woke_at: float | None = None
    """The last time at which it could tell that it had been asleep."""


def saved_on(disk: Saved, save: Save) -> Saved:
    """The disk after `save`, as the docstring of `Save` specifies."""
    base = disk.base if save.base is None else save.base
    entries = disk.entries if save.base is None else NO_ENTRIES
    if save.first_index:
        kept = save.first_index - base.index - 1
        assert 0 <= kept <= len(entries), f"a save from index {save.first_index} on does not continue the log on disk"
        own = entries.first(kept)
        entries = Entries(own.terms + save.entries.terms, own.kinds + save.entries.kinds, own.data + save.entries.data)
    return replace(disk, current_term=save.current_term, voted_for=save.voted_for, base=base, entries=entries)


def trimmed(disk: Saved, base: Base) -> Saved:
    """The disk after its log was trimmed to `base`."""
    if base.index <= disk.base.index:
        return disk
    return replace(disk, base=base, entries=disk.entries.skip(base.index - disk.base.index))


def file_of(base: Base, applied: list[Entry]) -> File:
    """The snapshot of a state machine that has applied these entries."""
    rows = [[entry.term, entry.kind, entry.data.decode("latin-1")] for entry in applied]
    data = json.dumps(rows).encode()
    return File(Snapshot(base, len(data), zlib.crc32(data)), data)


def applied_in(file: File) -> list[Entry]:
    """The applied entries in a snapshot."""
    return [Entry(term, EntryKind(kind), data.encode("latin-1")) for term, kind, data in json.loads(file.data)]


def last_index(disk: Saved) -> int:
    """The index of the last entry on a disk, or of its base."""
    return disk.base.index + len(disk.entries)


def holds(machine: Machine, index: int, entry: Entry) -> bool:
    """Whether the disk of a server has `entry` at `index`, in its log or covered by a snapshot."""
    snapshot_index = machine.latest.snapshot.base.index if machine.latest else 0
    if index <= max(machine.disk.base.index, snapshot_index):
        return True
    return index <= last_index(machine.disk) and machine.disk.entries[index - machine.disk.base.index - 1] == entry
