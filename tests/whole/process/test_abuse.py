"""Unexpected clients such as browsers and port scanners do no harm, and do not prevent others from being served.

Each kind of abuse is tried at each port of two servers: one without access control, and one with certificates and
users. Add new ports to PORTS, and new kinds of abuse to ABUSES.
"""

import asyncio
import ssl
import stat
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path
from typing import Final

import pytest

from tests.support.certificates import of_server
from tests.support.people import password_of, users_file
from tests.support.server_processes import Server, Site, eventually
from tests.support.systems import needs_linux
from tests.whole.process.redis_client import redis_client
from tfraft.adapters.network.tcp.frames import GREETING

pytestmark = pytest.mark.process

PORTS: Final = {name: (name, f"{name}-redis", f"{name}-http") for name in ("open", "guarded")}
"""The ports of each server, by their names in the site."""

HALF_OPEN: Final = 75
"""The number of idle connections at each port."""
PATIENCE_S: Final = 20.0

ABUSES: Final = {
    "a browser that was led here by another name": b"GET / HTTP/1.1\r\nHost: x.example\r\n\r\n",
    "a page that posts commands": b"POST / HTTP/1.1\r\nHost: x.example\r\nContent-Length: 14\r\n\r\nSET abused 1\r\n",
    "a proxy": b"OPTIONS * HTTP/1.1\r\nHost: x.example\r\n\r\n",
    "HTTP/2 that goes wrong": b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\xff" * 1_000,
    "a handshake of TLS": b"\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + bytes(505),
    "a handshake of old TLS": b"\x80\x2e\x01\x00\x02\x00\x15\x00\x00\x00\x10" + bytes(37),
    "garbage": bytes(range(255, -1, -1)) * 40,
    "zeros": bytes(10_000),
    "a request of a billion words": b"*1000000000\r\n$1000000000\r\n",
    "a word without end": b"*1\r\n$536870912\r\n" + bytes(10_000),
    "a line without end": b"A" * 100_000,
    "a frame of four gigabytes": GREETING + b"\xff\xff\xff\xff\x01",
    "a frame of an unknown kind": GREETING + b"\x01\x00\x00\x00\xee",
    "half a greeting": GREETING[:4],
}


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """Two servers, each in a cluster of its own, in data directories that other users can access."""
    path = tmp_path_factory.mktemp("site")
    of_server(path, "guarded")
    users_file(path / "users.toml")
    files = {"tls-ca": "guarded-ca.crt", "tls-cert": "guarded.crt", "tls-key": "guarded.key", "users": "users.toml"}
    guarded = [word for option, file in files.items() for word in (f"--{option}", str(path / file))]
    with Site(path) as site:
        for name, options in (("open", []), ("guarded", guarded)):
            site.data(name).mkdir(mode=0o755)
            site.serve_alone(
                name,
                "--resp-listen",
                site.address(f"{name}-redis"),
                "--http-listen",
                site.address(f"{name}-http"),
                *options,
            )
        for server in site.servers:
            server.wait_until_it_leads()
        yield site


async def dial(site: Site, port: str) -> tuple[asyncio.StreamReader, asyncio.StreamWriter]:
    host, _, number = site.address(port).rpartition(":")
    return await asyncio.open_connection(host, int(number))


async def hang_up(writers: list[asyncio.StreamWriter]) -> None:
    for writer in writers:
        writer.transport.abort()
    await asyncio.gather(*(writer.wait_closed() for writer in writers), return_exceptions=True)


async def reply_of(site: Site, port: str, said: bytes) -> bytes:
    """The complete reply of the port to this data, until it closes the connection or waits for more."""
    reader, writer = await dial(site, port)
    answer = b""
    with suppress(ConnectionError, TimeoutError):
        writer.write(said)
        async with asyncio.timeout(0.5):
            while data := await reader.read(65_536):
                answer += data
    await hang_up([writer])
    return answer


async def assert_both_serve(site: Site) -> None:
    """Check that both servers answer their clients, and contain no unexpected data."""
    async with asyncio.timeout(PATIENCE_S):
        async with redis_client(site.address("open-redis")) as client:
            assert await client.ask("EXISTS", "abused") == 0
        context = ssl.create_default_context(cafile=site.path / "guarded-ca.crt")
        async with redis_client(site.address("guarded-redis"), context) as client:
            assert await client.ask("AUTH", "ada", password_of("ada")) == b"OK"
            assert await client.ask("EXISTS", "abused") == 0


def times_logged(server: Server, text: str, *, at_least: int) -> int:
    """The number of log lines with this text, once there are enough: the clients do not wait for the server."""

    def count() -> int:
        return sum(text in line["msg"] for line in server.lines)

    eventually(lambda: count() >= at_least, text)
    return count()


def test_unexpected_clients_do_no_harm(site: Site) -> None:
    """All of them at the same time, at all ports."""

    async def story() -> None:
        tried = [(abuse, port) for abuse in ABUSES for ports in PORTS.values() for port in ports]
        answers = await asyncio.gather(*(reply_of(site, port, ABUSES[abuse]) for abuse, port in tried))
        # Each reply is at most an error in the protocol of the client.
        told = {
            one: answer for one, answer in zip(tried, answers, strict=True) if len(answer) > 1_000 or b"\r\n:" in answer
        }
        assert told == {}
        await assert_both_serve(site)

    asyncio.run(story())
    for server in site.servers:
        told = Counter(line["msg"].partition(":")[0] for line in server.lines if line["level"] != "INFO")
        assert max(told.values()) <= 3, f"strangers can fill the log: {told}"
    opened, guarded = site.servers
    assert times_logged(opened, "it uses HTTP or TLS on the port for Redis clients", at_least=1) == 1
    assert times_logged(guarded, "TLS handshake with 127.0.0.1", at_least=3) == 3, "one for each port"


def test_idle_connections_do_not_keep_other_clients_out(site: Site) -> None:
    async def story() -> None:
        ports = [port for ports in PORTS.values() for port in ports]
        silent = [await dial(site, port) for port in ports for _ in range(HALF_OPEN)]
        await assert_both_serve(site)
        await hang_up([writer for _, writer in silent])

    asyncio.run(story())


def test_slow_clients_do_not_delay_others(site: Site) -> None:
    async def story() -> None:
        ports = [port for ports in PORTS.values() for port in ports]
        slow = [await dial(site, port) for port in ports for _ in range(20)]
        for byte in b"*3\r\n$3\r\nSET\r\n$6\r\nabused":
            for _, writer in slow:
                with suppress(ConnectionError):
                    writer.write(bytes([byte]))
            await asyncio.sleep(0)
        await assert_both_serve(site)
        await hang_up([writer for _, writer in slow])

    asyncio.run(story())


def test_files_of_a_server_are_private_to_its_user(site: Site) -> None:
    for name in PORTS:
        for path in (site.data(name), *site.data(name).rglob("*")):
            with suppress(FileNotFoundError):  # The server has renamed it meanwhile.
                mode = path.stat().st_mode
                assert stat.S_IMODE(mode) == (0o700 if stat.S_ISDIR(mode) else 0o600), path


@needs_linux("/proc")
def test_passwords_are_not_in_logs_or_process_arguments(site: Site) -> None:
    asyncio.run(assert_both_serve(site))
    told = b"".join(path.read_bytes() for path in site.path.glob("*.log"))
    told += b"".join(Path(f"/proc/{process.pid}/cmdline").read_bytes() for process in site.processes)
    assert password_of("ada").encode() not in told
