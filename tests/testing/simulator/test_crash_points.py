"""Crashes at each disk operation in a run of the real log and snapshots lose no acknowledged data."""

import pytest

from tfraft.adapters.state.wal.segment import CorruptLog
from tfraft.errors import TfRaftError
from tfraft.testing.simulator.crash_points import RUN, STATES, CrashedServer, changes_of_the_run, check_point
from tfraft.testing.simulator.machine.vfs import CrashMode, VirtualFiles

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("mode", CrashMode)
def test_crash_during_a_disk_operation_loses_no_acknowledged_data(mode: CrashMode) -> None:
    """§3.8: term, vote and log are the acknowledged ones, possibly with the complete operation in progress."""
    first = 1 + list(CrashMode).index(mode)
    for steps in range(first, len(changes_of_the_run()) + 1, 29):
        check_point(steps, mode)


@pytest.mark.parametrize("mode", [CrashMode.TORN, CrashMode.SECTORS, CrashMode.ZERO_TAIL])
def test_crash_during_any_disk_operation_loses_no_acknowledged_data(mode: CrashMode) -> None:
    """All crash points of the run, not only a sample."""
    for steps in range(1, len(changes_of_the_run()) + 1):
        check_point(steps, mode)


def flip(stride: int) -> set[str]:
    """Flip one bit in every `stride`-th byte of a data directory, and return the outcomes.

    Fails if wrong data are accepted."""
    whole = VirtualFiles()
    server = CrashedServer(whole)
    server.load()
    for step in RUN[:70]:
        server.take(step)
    whole.crash(CrashMode.NOTHING, lambda: 0.0)
    contents, outcomes = whole.contents(), set()
    places = [(path, offset) for path, data in contents.items() for offset in range(len(data))]
    for number, (path, offset) in enumerate(places[::stride]):
        files = VirtualFiles(contents)
        files.flip(path, offset, number % 8)
        try:
            assert CrashedServer(files).load()[0] == STATES[70], f"{path} at {offset}"
            outcomes.add("harmless")
        except TfRaftError as error:
            outcomes.add("damage of the log" if isinstance(error, CorruptLog) else "damage")
    return outcomes


def test_flipped_bit_is_detected_or_harmless() -> None:
    assert "damage of the log" in flip(37)


@pytest.mark.campaign(extends=test_flipped_bit_is_detected_or_harmless)
def test_flipped_bit_in_any_byte_is_detected_or_harmless() -> None:
    assert "damage of the log" in flip(1)
