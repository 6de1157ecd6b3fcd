"""FLUSHALL does not block the node, however many keys there are."""

import gc
import sys
from itertools import pairwise

import pytest

from tests.support.node_lab import Lab, ManualSnapshotStore
from tfraft.node.settings import NodeSettings
from tfraft.store import codec

KEYS = 100_000


@pytest.mark.ci
@pytest.mark.parametrize("command", [[b"MSET"], [b"RPUSH", b"list"], [b"ZADD", b"zset"]], ids=["keys", "list", "zset"])
def test_the_memory_of_all_keys_is_freed_in_many_turns(command) -> None:
    """Freeing a million keys in one turn takes 200 ms, during which a leader sends no heartbeats."""
    lab = Lab(snapshots=ManualSnapshotStore(), settings=NodeSettings(watch_history_bytes=1)).lead()
    for first in range(0, KEYS, 1000):
        pairs = [
            word for number in range(first, first + 1000) for word in (b"%d" % (1000 + number), b"value %d" % number)
        ]
        lab.node.machine.apply(codec.encode([*command, *pairs]))
        lab.node.service.watches.after_turn()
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
