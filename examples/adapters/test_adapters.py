"""Runs the contract tests of tf-raft against the adapters beside this file: `pytest examples/adapters`."""

from collections.abc import Iterator
from itertools import count
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from sqlite_state import SqliteState
from unix_network import UnixConnection, UnixServer

from tfraft.testing.contracts import NetworkContract, StateManagerContract


class TestSqliteState(StateManagerContract):
    def create(self, directory: Path) -> SqliteState:
        return SqliteState(directory / "raft.db")


class TestUnixNetwork(NetworkContract):
    @pytest.fixture(autouse=True)
    def sockets(self) -> Iterator[None]:
        with TemporaryDirectory() as directory:  # The path of `tmp_path` may be too long for a socket.
            self.free_addresses = (f"{directory}/{number}" for number in count())
            yield

    def server(self, address: str) -> UnixServer:
        return UnixServer(address or next(self.free_addresses))

    def connect(self, server_id: str, address: str) -> UnixConnection:
        return UnixConnection(server_id, address)
