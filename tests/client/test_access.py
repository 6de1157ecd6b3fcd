"""The Python client with TLS and users."""

import asyncio
from contextlib import asynccontextmanager, suppress

import pytest

from tests.support import certificates
from tests.support.cluster_lab import run, until
from tests.support.hosted import Hosted
from tests.support.people import cheap, password_of, users, users_file
from tfraft import Refused, Unavailable, aconnect
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.access.guard import Guard
from tfraft.adapters.security.rank import Rank
from tfraft.server.access import Guards


@pytest.fixture
def served(tmp_path, monkeypatch):
    """A server with TLS and users. Yields a function that connects as a user, and the guard."""
    cheap(monkeypatch)
    tls = certificates.of_server(tmp_path)
    guard = Guard(tls, users(tmp_path))

    @asynccontextmanager
    async def serve():
        async with Hosted("n1", guards=Guards(guard, guard, Credentials(tls, server_id="n1"))) as hosted:

            def connect(user, **options):
                usual = {"password": password_of(user), "tls_ca": str(tmp_path / "n1-ca.crt"), "timeout_s": 30}
                return aconnect(hosted.address("n1"), user=user, **usual | options)

            yield connect, guard

    return serve


async def test_reader_can_observe_and_wait_for_streams_but_not_hold_a_lock(served):
    async with served() as (connect, _), await connect("will") as writer, await connect("rita") as reader:
        async with await writer.election("a").campaign("will"):
            assert (await reader.election("a").leader()).value == b"will"
        with pytest.raises(Refused, match="requires the role write"):
            await reader.lock("a").acquire()
        reading = asyncio.create_task(reader.execute("XREAD", "BLOCK", 0, "STREAMS", "s", 0))
        await writer.execute("XADD", "s", "1-1", "f", "v")
        assert await reading == {b"s": [[b"1-1", [b"f", b"v"]]]}


async def test_pipeline_of_a_reader_has_its_reads_answered_and_each_write_refused(served):
    async with served() as (connect, _), await connect("rita") as reader:
        for _ in range(2):  # The second pipeline has batches.
            pipeline = reader.pipeline(transaction=False, raise_errors=False)
            pipeline.exists("n")
            pipeline.incr("n")
            pipeline.incr("n")
            pipeline.exists("n")
            assert list(map(type, await pipeline.execute())) == [int, Refused, Refused, int]


async def test_client_continues_with_the_new_role_of_its_user(served, tmp_path):
    async with served() as (connect, guard), await connect("rita") as client:
        users_file(tmp_path / "users.toml", {"rita": Rank.WRITE})
        guard.users.refresh()

        async def can_write():
            with suppress(Refused):
                return await client.set("k", 1)

        await until(can_write)


@pytest.mark.ci
def test_connecting_with_wrong_credentials_says_what_is_wrong(served, tmp_path):
    (tmp_path / "other.crt").write_bytes(certificates.authority("other").pair.certificate)

    async def main():
        async with served() as (connect, _):
            for options, reason in (
                ({"tls_ca": str(tmp_path / "other.crt")}, "its certificate is not trusted: "),
                ({"tls_ca": None, "timeout_s": 3}, r"maybe it requires TLS \(tls_ca\)"),
                ({"password": "wrong"}, "wrong user or password"),
            ):
                with pytest.raises(Unavailable, match=reason):
                    await connect("will", **options)

    run(main())
