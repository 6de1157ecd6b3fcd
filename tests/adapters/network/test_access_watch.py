"""Requests and streams at the port of a node end when their user loses access, also if nothing is sent."""

import asyncio

import pytest

from tests.adapters.network.tcp_lab import serving
from tests.adapters.network.test_roles import WRITE, credentials_of, guarded_server
from tests.support.people import cheap, users_file
from tests.support.recorder import DEADLINE_S, Recorder
from tfraft.adapters.network.access import access_watch
from tfraft.adapters.network.grpc.admin import AdminServer
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.adapters.network.grpc.server import connect as connect_grpc
from tfraft.adapters.network.links import Links
from tfraft.adapters.network.tcp import server as tcp
from tfraft.adapters.security import users
from tfraft.core.requests import AnswerStatus
from tfraft.errors import Unavailable


class SilentNode(Recorder):
    """Accepts requests and orders for snapshots, and never answers."""

    def __init__(self):
        super().__init__()
        self.was_asked = asyncio.Event()

    def request(self, request, on_answer):
        self.was_asked.set()

    def take_snapshot(self, on_taken):
        self.was_asked.set()


@pytest.fixture(autouse=True)
def _quick(monkeypatch):
    cheap(monkeypatch)
    monkeypatch.setattr(users, "REFRESH_INTERVAL_S", 0.0)
    monkeypatch.setattr(access_watch, "CHECK_INTERVAL_S", 0.01)


def remove_all_users(directory):
    users_file(directory / "new.toml", {}).replace(directory / "users.toml")


@pytest.mark.parametrize("connect", [tcp.connect, connect_grpc], ids=["tcp", "grpc"])
async def test_open_write_of_a_removed_user_ends_with_an_unknown_outcome(connect, tmp_path):
    """A refusal would say that it is never executed."""
    node = SilentNode()
    async with serving(node, guarded_server(tmp_path)) as server:
        peer = connect("", server.address, credentials=credentials_of("will"))
        answer = asyncio.ensure_future(peer.request(WRITE, 100 * DEADLINE_S))
        await node.was_asked.wait()
        remove_all_users(tmp_path)
        assert (await answer).status is AnswerStatus.TIMEOUT
        await peer.close()


async def test_backup_of_a_removed_user_ends(tmp_path):
    node, admin = SilentNode(), AdminServer(Links())
    admin.attach(node)
    async with serving(node, guarded_server(tmp_path, admin)) as server:
        client = AdminClient(server.address, credentials_of("ada"))
        first_part = asyncio.ensure_future(anext(client.backup()))
        await node.was_asked.wait()
        remove_all_users(tmp_path)
        with pytest.raises(Unavailable, match="this user was removed"):
            await first_part
        await client.close()
