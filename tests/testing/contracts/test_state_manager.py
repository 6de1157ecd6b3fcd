"""The contract of StateManager, for each of our adapters. To test a new adapter, add it to ADAPTERS."""

from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given

from tests.adapters.state.oracle import Step, as_told, histories
from tfraft.adapters.state.json import LocalStateManager
from tfraft.adapters.state.json_format import Codec
from tfraft.adapters.state.memory import MemoryDisk, MemoryStateManager
from tfraft.adapters.state.slow_disk import SlowDisk
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.core.effects import Saved
from tfraft.testing.contracts import StateManagerContract
from tfraft.testing.contracts.state_manager import NewManager, run

WORDS = Codec(lambda data: data.decode().split(" "), lambda words: " ".join(words).encode())

ADAPTERS: dict[str, Callable[[Path], NewManager]] = {
    "memory": lambda path: partial(MemoryStateManager, MemoryDisk()),
    "json": lambda path: partial(LocalStateManager, "n1", path),
    "json with a codec": lambda path: partial(LocalStateManager, "n1", path, cluster_id="c", codec=WORDS),
    "wal": lambda path: partial(WalStateManager, "n1", path),
    "on a disk that can be slow": lambda path: lambda: SlowDisk(WalStateManager("n1", path)),
    "wal of tiny segments": lambda path: partial(WalStateManager, "n1", path, segment_size_bytes=512),
}


class TestOurs(StateManagerContract):
    @pytest.fixture(params=ADAPTERS, autouse=True)
    def adapter(self, request):
        self.on_disk = cache(ADAPTERS[request.param])

    def create(self, directory):
        return self.on_disk(directory)()


@pytest.mark.ci
@pytest.mark.parametrize("adapter", ADAPTERS)
@given(runs=histories())
def test_any_sequence_of_saves_trims_and_restarts_matches_the_model(adapter: str, runs: list[list[Step]]) -> None:
    with TemporaryDirectory() as directory:
        manager = ADAPTERS[adapter](Path(directory))
        expected = Saved()
        for steps in runs:
            assert (run(manager, *steps) or Saved()) == expected
            for step in steps:
                expected = as_told(expected, step)
        assert (run(manager) or Saved()) == expected
