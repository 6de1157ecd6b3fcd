"""The code of users may import the names in its annotations under `TYPE_CHECKING`, as ruff's TC rules arrange it."""

from dataclasses import dataclass
from typing import TYPE_CHECKING

import pytest

from tfraft import MemoryCluster, MemoryStateManager, SettingError
from tfraft.port_checks import call_fault

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from pathlib import Path

    from tfraft import Event, StateManager


class Echo:
    def __init__(self, first: Iterable[bytes] = ()):
        pass

    def apply(self, command):
        return command

    def query(self, query):
        return query

    def snapshot(self) -> Iterator[bytes]:
        yield b""

    def restore(self, pieces: Iterable[bytes]):
        pass


class InMemory:
    def create(self, directory: Path) -> StateManager:
        return MemoryStateManager()


def observe(event: Event):
    pass


@dataclass
class Observation:
    event: Event


@pytest.mark.virtual_time
async def test_state_machine_runs():
    async with MemoryCluster(1, machine=Echo) as cluster:
        assert await cluster.client.apply(b"hello") == b"hello"


@pytest.mark.virtual_time
async def test_factory_of_adapters_runs():
    async with MemoryCluster(1, state=InMemory) as cluster:
        assert await cluster.incr("n") == 1


@pytest.mark.parametrize("function", [observe, Observation])
def test_observer_is_accepted(function):
    assert call_fault(function, ("event",)) == ""


def test_wrong_parameters_are_still_refused():
    with pytest.raises(SettingError, match=r"must accept the arguments \(\)"):
        MemoryCluster(1, machine=observe)
