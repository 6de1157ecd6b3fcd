"""Streams and waiting requests on every port of a real server end when their user loses access, also when idle."""

import asyncio
from contextlib import AsyncExitStack, suppress
from dataclasses import replace
from functools import partial
from random import Random
from urllib.parse import urlsplit

import pytest

import tfraft
from tests.support.people import cheap, password_of, users_file
from tests.support.recorder import DEADLINE_S, run
from tests.support.server_processes import CALM, Site
from tests.whole.process.test_serve_dashboard import url_of
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.adapters.security.login import Login
from tfraft.adapters.security.passwords import hash_password
from tfraft.adapters.security.rank import Rank
from tfraft.cli.commands.user import edit_users
from tfraft.errors import Unavailable

pytestmark = pytest.mark.process

BACKUP_MB = 60
CHANGES = {
    "removed": lambda users: users.pop("bob"),
    "role": lambda users: users.update(bob=replace(users["bob"], rank=Rank.READ)),
    "password": lambda users: users.update(bob=replace(users["bob"], password_hash=hash_password(b"another"))),
}


def http_request(path, name):
    login = Login(name, password_of(name).encode()).header()
    return f"GET {path} HTTP/1.1\r\nAuthorization: {login}\r\nHost: localhost\r\n\r\n"


async def raw(stack, address, request, accepted):
    """Send a request, and wait for the reply `accepted`. Returns a function that reads until the connection ends."""
    reader, writer = await asyncio.open_connection(*address.split(":"))
    stack.callback(writer.close)
    writer.write(request.encode())
    await reader.readuntil(accepted)

    async def until_closed():
        with suppress(ConnectionError):
            return await reader.read()
        return b""

    return until_closed


async def grpc_stream(stream):
    await anext(stream)

    async def until_ended():
        with pytest.raises(Unavailable, match="this user was removed, or has a new password or role"):
            async for _ in stream:
                pass

    return until_ended


async def open_streams(stack, site, http, name):
    """For each stream of this user, a function that returns when it has ended."""
    password = password_of(name)
    redis = partial(raw, stack, site.address("redis"))
    auth = f'AUTH {name} "{password}"\r\n'
    admin = AdminClient(site.address("n1"), Credentials.of(name, password))
    stack.push_async_callback(admin.close)
    return {
        "/v1/events": await raw(stack, http, http_request("/v1/events", name), b"event: header"),
        "SUBSCRIBE": await redis(f"{auth}SUBSCRIBE news\r\n", b"news"),
        "MONITOR": await redis(f"{auth}MONITOR\r\n", b"+OK\r\n+OK"),
        "BLPOP": await redis(f"{auth}BLPOP jobs 0\r\n", b"+OK"),
        "XREAD": await redis(f"{auth}XREAD BLOCK 0 STREAMS log $\r\n", b"+OK"),
        "gRPC watch": await grpc_stream(admin.watch()),
        "gRPC steps": await grpc_stream(admin.steps()),
    }


@pytest.fixture
def site(tmp_path, monkeypatch):
    cheap(monkeypatch)
    path = users_file(tmp_path / "users.toml", {"ada": Rank.ADMIN, "bob": Rank.ADMIN})
    with Site(tmp_path) as site:
        site.found("n1", CALM, "--users", str(path), "--resp-listen", site.address("redis"))
        site.servers[0].wait_until_it_leads()
        yield site


@pytest.mark.parametrize("change", [pytest.param("removed", marks=pytest.mark.ci), "role", "password"])
def test_streams_end_for_the_changed_user_only(site, change):
    http = urlsplit(url_of(site.servers[0])).netloc

    async def story():
        async with AsyncExitStack() as stack:
            of_ada = [asyncio.create_task(end()) for end in (await open_streams(stack, site, http, "ada")).values()]
            for task in of_ada:
                stack.callback(task.cancel)
            of_bob = await open_streams(stack, site, http, "bob")
            with edit_users(site.path / "users.toml") as users:
                CHANGES[change](users)
            for until_ended in of_bob.values():
                await until_ended()
            assert not any(task.done() for task in of_ada)

    run(story())
    assert [line for line in site.servers[0].lines if line["level"].lower() == "error"] == []


def test_backups_that_are_not_being_read_break_off_with_their_user(site):
    """The server is then waiting to send. The data are more than the buffers on the way can hold."""
    http = urlsplit(url_of(site.servers[0])).netloc
    with tfraft.connect(site.address("n1"), user="ada", password=password_of("ada"), timeout_s=DEADLINE_S) as ada:
        for number in range(BACKUP_MB):
            ada.set(f"k{number}", Random(number).randbytes(1_000_000))

    async def story():
        async with AsyncExitStack() as stack:
            admin = AdminClient(site.address("n1"), Credentials.of("bob", password_of("bob")))
            stack.push_async_callback(admin.close)
            parts = admin.backup()
            await anext(parts)
            download = await raw(stack, http, http_request("/v1/backup", "bob"), b"200 OK")
            # Once a stream has ended that began after bob's removal was loaded, all of his have been checked.
            for name in ("bob", "ada"):
                until_closed = await raw(stack, http, http_request("/v1/events", name), b"200 OK")
                with edit_users(site.path / "users.toml") as users:
                    del users[name]
                await until_closed()
            assert len(await download()) < BACKUP_MB * 1_000_000
            with pytest.raises(Unavailable):
                async for _ in parts:
                    pass

    run(story())
