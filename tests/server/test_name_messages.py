"""Messages name a host that cannot be looked up, or that has only a loopback address."""

import asyncio
import socket
from types import SimpleNamespace
from uuid import uuid4

import pytest

from tests.support.hosted import CLUSTER, Hosted
from tests.support.recorder import eventually
from tests.support.systems import TAKES_SECONDS
from tfraft import Unavailable, aconnect
from tfraft.adapters.network.grpc import channel
from tfraft.adapters.network.lookups import wait_for_name
from tfraft.cli.app import run
from tfraft.cli.commands.ready import request_readiness
from tfraft.clusters.remote.cluster import RemoteCluster
from tfraft.core.configuration import Configuration
from tfraft.server.access import NO_GUARDS
from tfraft.server.config.settings import ServeSettings
from tfraft.server.link_checks import check_links, warn_of_local_names
from tfraft.server.node_host import HostSettings
from tfraft.server.serve import open_directory, run_server
from tfraft.server.shutdown import Lifetime
from tfraft.support.system.sockets import hold_port

pytestmark = TAKES_SECONDS


@pytest.fixture
def name(monkeypatch):
    """A host name that does not exist until it gets an `ip_address`. No name server is asked."""
    held, port = hold_port("127.0.0.1")
    host = f"{uuid4().hex}.invalid"
    name = SimpleNamespace(host=host, address=f"{host}:{port}", port=port, ip_address=None)
    name.error = f"cannot look up {host}: Name or service not known"
    look_up, channel_to = socket.getaddrinfo, channel.channel_to

    def getaddrinfo(asked, *args, **options):
        if asked == host and name.ip_address is None:
            raise socket.gaierror(socket.EAI_NONAME, "Name or service not known")
        return look_up(name.ip_address if asked == host else asked, *args, **options)

    monkeypatch.setattr(socket, "getaddrinfo", getaddrinfo)
    # gRPC would try its own resolver. It gets a port at which nothing listens instead.
    monkeypatch.setattr(channel, "channel_to", lambda to, **more: channel_to(to.replace(host, "127.0.0.1"), **more))
    with held:
        yield name


@pytest.mark.parametrize(
    "command", [["status"], ["doctor"], ["prompt", "--timeout", "0.1"], ["backup", "out"], ["export", "out"]], ids=str
)
def test_command_says_that_it_cannot_look_up_the_name(name, command, capfd, monkeypatch, tmp_path):
    monkeypatch.chdir(tmp_path)
    assert run([*command, "--connect", name.address]) != 0
    assert name.error in " ".join("".join(capfd.readouterr()).split())


def test_ready_says_that_it_cannot_look_up_the_name(name):
    with pytest.raises(Unavailable, match=name.error):
        request_readiness(ServeSettings(id="n1", data_dir="unused", http_listen=name.address, insecure=True))


async def test_client_says_that_it_cannot_look_up_the_name(name):
    with pytest.raises(Unavailable, match=name.error):
        await aconnect(name.address, timeout_s=0.5)


async def test_member_with_an_unknown_name_is_explained_in_the_status_and_the_log(name, caplog):
    await wait_for_name(name.address)
    async with Hosted() as hosted:
        node = await hosted.start("n1", Configuration.of({"n1": hosted.address("n1"), "n2": name.address}))
        async with RemoteCluster([hosted.address("n1")]) as cluster:
            assert cluster.members[1].detail == name.error
        checks = asyncio.create_task(check_links(node, HostSettings("n1", CLUSTER, hosted.address("n1"))))
        await eventually(lambda: f"cannot connect to n2 at {name.address} ({name.error})" in caplog.text)
        checks.cancel()
        await asyncio.wait([checks])


async def serve_until_logged(text, caplog, **settings):
    settings = ServeSettings(id="n1", insecure=True, **settings)
    lifetime = Lifetime()
    directory = await open_directory(settings)
    serving = asyncio.create_task(run_server(settings, NO_GUARDS, (), directory, lifetime, None))
    try:
        await eventually(lambda: serving.done() or text in caplog.text)
    finally:
        lifetime.request()
        await serving
    assert text in caplog.text


@pytest.mark.parametrize("setting", ["join", "founders"])
async def test_new_server_logs_that_it_cannot_look_up_the_name(name, setting, caplog, tmp_path):
    held, port = hold_port("127.0.0.1")
    with held:
        own = f"127.0.0.1:{port}"
        others = {setting: (own, name.address)}
        await serve_until_logged(name.error, caplog, listen=own, data_dir=str(tmp_path), **others)


async def test_server_warns_if_its_name_is_a_loopback_address(name, caplog, tmp_path):
    name.ip_address = "127.0.1.1"
    text = (
        f"{name.host} is 127.0.1.1 on this machine (see /etc/hosts), so other machines cannot connect to "
        f"{name.address}   (if they should, set listen to 0.0.0.0:{name.port}, and advertise to {name.address})"
    )
    await serve_until_logged(
        text, caplog, listen=name.address, join=(f"127.0.0.1:{name.port}",), data_dir=str(tmp_path)
    )


@pytest.mark.parametrize("host", ["localhost", "127.0.0.1", "0.0.0.0", None])
async def test_no_warning_for_an_intended_loopback_address_or_a_name_with_a_public_one(name, host, caplog):
    name.ip_address = "192.0.2.1"
    listen = f"{host or name.host}:{name.port}"
    await warn_of_local_names(
        ServeSettings(id="n1", data_dir="unused", listen=listen, advertise=name.address, insecure=True)
    )
    assert caplog.text == ""


async def test_no_warning_for_a_name_that_says_localhost(name, caplog, monkeypatch):
    async def look_up(host):
        return [(0, 0, 0, "", ("127.0.0.1", 0))]

    monkeypatch.setattr("tfraft.server.link_checks.look_up", look_up)
    listen = f"localhost.localdomain:{name.port}"
    await warn_of_local_names(ServeSettings(id="n1", data_dir="unused", listen=listen, insecure=True))
    assert caplog.text == ""
