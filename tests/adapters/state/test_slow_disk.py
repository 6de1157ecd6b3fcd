"""The disk with an artificial delay."""

import asyncio

from tests.support.recorder import eventually
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.adapters.state.slow_disk import SlowDisk
from tfraft.core.effects import Save, Saved
from tfraft.errors import StorageFailed, TfRaftError

AGES_S = 3_600.0


async def test_slow_disk_delays_the_acknowledgement_of_saves_until_it_is_fast_again() -> None:
    disk = MemoryDisk()
    state = SlowDisk(MemoryStateManager(disk))
    told: list[TfRaftError | None] = []
    state.load()
    state.save(Save(1, None), told.append)
    assert told == [None]
    state.slow_down(AGES_S)
    state.save(Save(2, None), told.append)
    await asyncio.sleep(0)
    assert disk.read() == Saved(2)
    assert told == [None]
    state.slow_down(0.0)
    await eventually(lambda: len(told) == 2)
    state.save(Save(3, None), told.append)
    assert told == [None, None, None]


async def test_slow_disk_reports_errors() -> None:
    state = SlowDisk(MemoryStateManager())
    state.slow_down(0.001)
    told: list[TfRaftError | None] = []
    state.save(Save(1, None), told.append)
    await eventually(lambda: told)
    assert isinstance(told[0], StorageFailed)
