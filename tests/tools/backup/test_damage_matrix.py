"""A seeded sample of every file with every usual damage. The oracle is the position of each record."""

import os
import shutil
import tracemalloc
from contextlib import closing, suppress
from random import Random

import pytest

from tests.clusters.stored import FOUNDING, OLD, THREE, command, stored
from tests.support.logged_saves import read_saves
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.adapters.state.wal.segments_on_disk import segment_name
from tfraft.core.base import Base
from tfraft.core.effects import Save
from tfraft.core.entry import Entries
from tfraft.errors import CorruptState
from tfraft.node import opening
from tfraft.tools.backup.offline_logs import logs_in, verify
from tfraft.tools.backup.recover import Recovery

pytestmark = pytest.mark.slow

WRITES = [command(b"SET", b"%d" % number, b"v" * 60_000) for number in range(60)]
"""They fill three segments."""


def write_all(home, writes, snapshot=None):
    saves = [Save(1, None, index, Entries.of(entry)) for index, entry in enumerate(writes, 1)]
    return stored(home, Save(1, None, base=FOUNDING), *saves, snapshot=snapshot)


def set_aside(log):
    with closing(WalStateManager("n1", log, cluster_id=OLD)) as state, closing(FileSnapshotStore(log)) as snapshots:
        opening.set_aside(state, snapshots)


def damage(path, rng):
    """Returns the range of bytes that are no longer intact."""
    data = bytearray(path.read_bytes())
    at = rng.choice([0, len(data) - 1, rng.randrange(len(data.rstrip(b"\0")))])
    match rng.choice(["delete", "cut", "flip"]):
        case "delete":
            path.unlink()
            return range(len(data))
        case "cut":
            os.truncate(path, at)
            return range(at, len(data))
    data[at] ^= 0x80
    path.write_bytes(data)
    return range(at, at + 1)


@pytest.mark.parametrize("seed", range(70))
def test_recovery_keeps_all_writes_that_checksums_prove_without_a_gap(tmp_path, seed):
    rng = Random(seed)
    snapshot_index = rng.randrange(1, len(WRITES))
    if rng.random() < 0.5:
        set_aside(write_all(tmp_path, WRITES[:1]))
    log = write_all(tmp_path, WRITES, Base(snapshot_index, 1, THREE))
    records = list(read_saves(log))
    files = [path for path in sorted(tmp_path.rglob("*")) if path.suffix in (".toml", ".json", ".wal", ".snapshot")]
    path = rng.choice(files)
    lost_bytes = damage(path, rng)
    if rng.random() < 0.5:
        with suppress(CorruptState):  # A server with a damaged repair.json refuses to start.
            set_aside(log)

    first = 0 if path.suffix == ".snapshot" else snapshot_index
    in_file = [record for record in records if log / segment_name(record.segment) == path]
    lost = [each for each in in_file if each.offset < lost_bytes.stop and lost_bytes.start < each.offset + each.size]
    last = min((each.save.first_index - 1 for each in lost if each.save.first_index > first), default=len(WRITES))

    assert verify(logs_in(tmp_path)[0]).recoverable.last_entry.index == last
    with Recovery.open(tmp_path, "n1") as recovery:
        recovery.force_new_cluster("h:1")
    assert verify(logs_in(tmp_path)[0]).problems == ()
    with closing(WalStateManager("n1", log)) as state:
        assert list(state.load().entries)[:-1] == WRITES[first:last]
    shutil.rmtree(log)


def test_verify_does_not_keep_the_log_in_memory(tmp_path):
    write_all(tmp_path, WRITES * 10)
    tracemalloc.start()
    try:
        verify(logs_in(tmp_path)[0])
        _, peak_bytes = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak_bytes < 10_000_000
