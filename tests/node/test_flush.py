"""FLUSHALL does not block the node, however many keys there are."""

import gc
import sys
from itertools import pairwise

from tests.support.node_lab import Lab, ManualSnapshotStore
from tfraft.store import codec

KEYS = 100_000


def test_the_memory_of_all_keys_is_freed_in_many_turns() -> None:
    """Freeing a million keys in one turn takes 200 ms, during which a leader sends no heartbeats."""
    lab = Lab(snapshots=ManualSnapshotStore()).lead()
    for first in range(0, KEYS, 1000):
        pairs = [word for number in range(first, first + 1000) for word in (b"key:%d" % number, b"value %d" % number)]
        lab.node.machine.apply(codec.encode([b"MSET", *pairs]))
    gc.collect()  # Garbage of earlier tests would otherwise be freed in one of the turns.
    blocks = [sys.getallocatedblocks()]
    lab.node.machine.apply(codec.encode([b"FLUSHALL"]))
    blocks.append(sys.getallocatedblocks())
    assert lab.node.machine.query(codec.encode([b"DBSIZE"])) == b":0\r\n"
    while lab.loop.ready:
        lab.loop.turn()
        blocks.append(sys.getallocatedblocks())
    freed = [before - after for before, after in pairwise(blocks)]
    assert sum(freed) > KEYS
    assert max(freed) < KEYS // 4
