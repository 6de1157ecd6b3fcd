"""Saves on a failing or slow disk, for the tests of all state managers with files."""

import asyncio
import threading
from collections.abc import Callable

import pytest

from tests.adapters.state.disks import FailingFiles, SlowFiles
from tests.support.state_runs import acknowledged
from tfraft.core.effects import Save
from tfraft.errors import DataLocked, TfRaftError
from tfraft.ports import StateManager


def saves_around_a_failure(
    manager: StateManager, files: FailingFiles, save: Save, operation: str
) -> list[TfRaftError | None]:
    """Save `save`, then return the results of two more saves while `operation` fails, and of one afterwards."""

    async def run() -> list[TfRaftError | None]:
        manager.load()
        assert await acknowledged(manager, save) is None
        files.broken = operation
        broken = [await acknowledged(manager, Save(2, None)) for _ in range(2)]
        files.broken = ""
        mended = await acknowledged(manager, Save(2, None))
        manager.close()
        return [*broken, mended]

    return asyncio.run(run())


def assert_save_does_not_block_the_loop(manager: StateManager, files: SlowFiles, save: Save) -> None:
    """Check that a save does not block the event loop while the disk is slow."""

    async def run() -> None:
        manager.load()
        files.may_sync.clear()
        saving = asyncio.ensure_future(acknowledged(manager, save))
        await asyncio.sleep(0)
        # The save cannot be finished while the loop continues: the loop itself unblocks the disk.
        assert not saving.done()
        files.may_sync.set()
        assert await saving is None
        manager.close()

    asyncio.run(run())


def assert_close_waits(new_manager: Callable[[SlowFiles | None], StateManager], save: Save) -> None:
    """Check that closing a manager during a save waits until the save is finished."""
    files = SlowFiles()

    async def run() -> list[TfRaftError | None]:
        manager = new_manager(files)
        manager.load()
        files.may_sync.clear()
        answers: list[TfRaftError | None] = []
        manager.save(save, answers.append)
        closing = threading.Thread(target=manager.close)
        closing.start()
        with pytest.raises(DataLocked):
            new_manager(None).load()
        files.may_sync.set()
        closing.join()
        await asyncio.sleep(0)
        return answers

    assert asyncio.run(run()) == [None]
