"""A node needs only a little more memory than its store."""

import gc

from tests.node.snapshotlab import in_memory
from tests.support.node_lab import VOTERS, Lab
from tests.support.systems import needs_linux, takes_long
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries
from tfraft.node.reporting.memory_use import MemoryUse
from tfraft.node.settings import NodeSettings
from tfraft.store import codec
from tfraft.store.envelope import encode_plain

MIB = 1 << 20
ENTRIES = 600


def resident_bytes() -> float:
    gc.collect()
    return next(iter(MemoryUse().samples()))[2]


def entry(number: int) -> Entry:
    """An entry of 100 kB, most of which the next one replaces."""
    kept = [word for key in range(10) for word in (b"%d %d" % (number, key), bytes(1000))]
    replaced = [word for key in range(90) for word in (b"%d" % key, bytes(1000))]
    command = codec.encode([b"MSET", *kept, *replaced])
    return Entry(1, EntryKind.COMMAND, encode_plain(1000, command))


@takes_long
@needs_linux("malloc_trim")
def test_the_memory_of_compacted_entries_is_freed(monkeypatch) -> None:
    """The entries have 60 MB, and the resulting state has 6 MB."""
    monkeypatch.setattr("tfraft.node.reporting.memory_use.start_new_thread", lambda work, args: work(*args))
    lab = Lab(VOTERS, snapshots=in_memory(), settings=NodeSettings(snapshot_log_entries=ENTRIES))
    before = resident_bytes()
    for index in range(ENTRIES):
        run = Entries.of(entry(index))
        lab.receive(AppendEntries(1, "b", index, 1 if index else 0, run, leader_commit=index + 1))
        while lab.disk.saves:
            lab.saved()
        lab.take_sent()
    assert lab.node.status().snapshot_index == ENTRIES
    assert resident_bytes() - before < 40 * MIB
