"""The address at which a gRPC server listens, and the one that it advertises."""

import socket

import pytest

from tests.adapters.network.grpc_lab import OK, serving
from tests.adapters.network.relay import Relay
from tests.support.recorder import Recorder, run, vote
from tfraft.adapters.network.grpc import server as network
from tfraft.adapters.network.grpc.server import GrpcServer, connect, connector
from tfraft.core.requests import AnswerStatus, ClientRequest
from tfraft.errors import SettingError


async def test_port_in_use_is_refused_with_an_error_of_one_line() -> None:
    with socket.create_server(("127.0.0.1", 0)) as taken:
        port = taken.getsockname()[1]
        with pytest.raises(SettingError, match=rf"^cannot listen on 127\.0\.0\.1:{port}: Address already in use$"):
            await GrpcServer("127.0.0.1", port).start(Recorder())


@pytest.mark.parametrize("host", ["192.0.2.1", "no.such.host.invalid"])
def test_host_of_another_machine_is_refused(host: str) -> None:
    with pytest.raises(SettingError, match=f"cannot listen on {host}:0: "):
        run(GrpcServer(host).start(Recorder()))


async def test_port_taken_between_check_and_use_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(network, "_try_to_listen", lambda host, port: [])

    async with serving(Recorder()) as server:
        host, _, port = server.address.partition(":")
        with pytest.raises(SettingError, match=f"cannot listen on {server.address}"):
            await GrpcServer(host, int(port)).start(Recorder())


def test_ipv6_address_has_brackets() -> None:
    assert GrpcServer("::1", 50051).address == "[::1]:50051"


async def test_server_listens_at_its_own_address_and_advertises_another() -> None:
    """There may be a proxy or a NAT in between."""
    handler = Recorder(answer=lambda _: OK)
    async with serving(handler, GrpcServer(advertise="raft.example.org:443")) as server:
        assert server.address == "raft.example.org:443"
        relay = Relay(server.listens_at)
        peer = connect("n2", await relay.start())
        assert await peer.request(ClientRequest(b"through the proxy"), 20) == OK
        await peer.close()
        await relay.stop()


@pytest.mark.parametrize("advertise", ["host", "host:", "host:0", "host:65536", "h o:1", "unix:/tmp/x:1", "n\udcff:1"])
def test_invalid_advertised_address_is_refused(advertise: str) -> None:
    with pytest.raises(SettingError, match=r"an address (must be|is not)"):
        GrpcServer(advertise=advertise)


async def test_address_that_is_not_unicode_is_unreachable() -> None:
    """It may have entered the log in another way, and must not crash the node."""
    for server_id, address in (("n2", "h\udcff:1"), ("n\udcff", "127.0.0.1:1")):
        peer = connector("c", "n1")(server_id, address)
        peer.send(vote(1))
        assert (await peer.request(ClientRequest(b""), 20)).status is AnswerStatus.NOT_LEADER
        await peer.close()
