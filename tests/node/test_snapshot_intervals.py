"""The servers of a cluster take their snapshots at different times."""

from itertools import pairwise

import pytest

from tests.node.snapshotlab import ThreePieceMachine, in_memory
from tests.support.node_lab import Lab
from tests.support.systems import takes_long
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries
from tfraft.node.settings import NodeSettings
from tfraft.node.snapshotting import snapshots

STEP = 100
OTHERS = ["yz", "0z", "01"]
"""The other servers of a cluster in which `a` is the first, the second, or the third."""


def indexes_of_snapshots(others: str, size_bytes: int, last: int = 12_000, room=None, **options) -> list[int]:
    """The indexes at which `a` takes snapshots while it applies entries of this size, up to the index `last`."""
    voters = Configuration.of({server: f"{server}:1" for server in f"a{others}"})
    settings = NodeSettings(snapshot_log_entries=3000, snapshot_log_bytes=3 << 20)
    lab = Lab(voters, snapshots=in_memory(), settings=settings, **options)
    if room is not None:
        lab.node.snapshot_taker.note_room(room)
    run = Entries.of(*[Entry(1, EntryKind.COMMAND, bytes(size_bytes))] * STEP)
    taken = [0]
    for index in range(0, last, STEP):
        term = 1 if index else 0
        lab.receive(AppendEntries(1, others[-1], index, term, run, leader_commit=index + STEP))
        while lab.disk.saves:
            lab.saved()
        if (latest := lab.node.status().snapshot_index) != taken[-1]:
            taken.append(latest)
    return taken[1:]


@pytest.mark.ci
@pytest.mark.parametrize("size_bytes", [1, 2000])
def test_servers_take_their_snapshots_at_different_indexes(size_bytes: int) -> None:
    """Otherwise the disks of a majority would be busy at the same time, and delay all writes."""
    taken = sorted(index for others in OTHERS for index in indexes_of_snapshots(others, size_bytes))
    assert min(later - earlier for earlier, later in pairwise(taken)) >= 400


@takes_long
def test_the_interval_between_snapshots_is_that_of_the_settings() -> None:
    assert [indexes_of_snapshots(others, 1) for others in OTHERS] == [
        [3000, 6000, 9000, 12000],
        [4000, 7000, 10000],
        [2000, 5000, 8000, 11000],
    ]


def test_large_entries_shorten_the_interval_between_snapshots() -> None:
    """3 MiB are reached after 1,572 entries of 2,000 bytes."""
    assert indexes_of_snapshots("yz", 2000, last=6000) == [1500, 3000, 4500, 6000]


@takes_long
@pytest.mark.parametrize(
    ("is_default", "state_bytes", "taken"),
    [
        (True, 1 << 19, [1500, 3000, 4500, 6000]),
        (True, 2 << 20, [1500, 3000, 6000]),
        (False, 8 << 20, [1500, 3000, 4500, 6000]),
    ],
)
def test_only_the_default_interval_grows_with_the_state(monkeypatch, is_default, state_bytes, taken):
    """§5.1.2."""
    if is_default:
        monkeypatch.setattr(snapshots, "DEFAULT_SNAPSHOT_LOG_BYTES", 3 << 20)
    machine = ThreePieceMachine()
    machine.snapshot = lambda: iter([bytes(state_bytes)])
    assert indexes_of_snapshots("yz", 2000, last=6000, machine=machine) == taken


@takes_long
@pytest.mark.parametrize(
    ("state_bytes", "room", "taken"),
    [
        (2 << 20, 32 << 20, [1500, 3000, 6000]),
        (2 << 20, 12 << 20, [1500, 3000, 4500, 6000]),
        (8 << 20, 0, [1500, 3000, 6000]),
    ],
)
def test_the_log_outgrows_the_snapshot_only_within_a_quarter_of_the_room(monkeypatch, state_bytes, room, taken):
    monkeypatch.setattr(snapshots, "DEFAULT_SNAPSHOT_LOG_BYTES", 3 << 20)
    machine = ThreePieceMachine()
    machine.snapshot = lambda: iter([bytes(state_bytes)])
    assert indexes_of_snapshots("yz", 2000, last=6000, room=room, machine=machine) == taken


def test_the_interval_stops_growing_at_a_limit(monkeypatch):
    monkeypatch.setattr(snapshots, "DEFAULT_SNAPSHOT_LOG_BYTES", 3 << 20)
    monkeypatch.setattr(snapshots, "MAX_LOG_BYTES", 4 << 20)
    machine = ThreePieceMachine()
    machine.snapshot = lambda: iter([bytes(8 << 20)])
    assert indexes_of_snapshots("yz", 2000, last=6000, machine=machine) == [1500, 3000, 4500, 6000]
