"""The change feed at real servers: users, restored backups, many watches on one connection, and settings."""

import asyncio

import pytest

import tfraft
from tests.support.people import cheap, password_of, users_file
from tests.support.recorder import DEADLINE_S, run
from tests.support.server_processes import Site, eventually
from tfraft.adapters.security.rank import Rank

pytestmark = pytest.mark.process


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        yield site


def test_user_who_may_read_can_watch_until_it_is_removed(site, monkeypatch):
    def connect(name):
        return tfraft.connect(site.address("n1"), user=name, password=password_of(name), timeout_s=DEADLINE_S)

    def is_refused():
        try:
            reader.get("k")
        except tfraft.Refused:
            return True
        return False

    cheap(monkeypatch)
    path = users_file(site.path / "users.toml")
    site.found("n1", "--users", str(path))
    with connect("will") as writer, connect("rita") as reader, reader.watch("k") as changes:
        writer.set("k", "public")
        assert changes.get(DEADLINE_S).value == b"public"
        assert changes.get(0) is None  # The poll waits at the server from now on.
        users_file(path, {"will": Rank.WRITE})
        eventually(is_refused, "the removal of the user")
        with connect("will") as again:
            again.set("k", "secret")
        with pytest.raises(tfraft.Refused, match=r"removed|wrong user"):  # The second if it has had to reconnect.
            changes.get(DEADLINE_S)


def test_cursor_from_before_a_restore_gets_a_reset_although_its_revision_exists_again(site):
    backup = str(site.path / "one.backup")
    server = site.found("n1")
    with tfraft.connect(site.address("n1"), timeout_s=DEADLINE_S) as client, client.watch("*") as changes:
        client.set("kept", 1)
        assert site.tf_raft("backup", backup, at="n1").returncode == 0
        client.set("lost", 1)
        cursor = [next(changes), next(changes)][-1].cursor
    server.end()
    options = "--id", "m1", "--data-dir", str(site.data("m1")), "--advertise", site.address("m1")
    assert (done := site.run("restore", backup, *options)).returncode == 0, done.stderr
    site.serve("m1")
    with tfraft.connect(site.address("m1"), timeout_s=DEADLINE_S) as client:
        client.set("new", 1)
        assert next(client.watch("*", since=cursor)).contents == {b"kept": b"1", b"new": b"1"}


def test_thousands_of_waiting_watches_do_not_hold_up_their_client(site):
    async def main():
        async with await tfraft.aconnect(site.address("n1"), timeout_s=DEADLINE_S) as client:
            await client.dbsize()
            waiting = [asyncio.create_task(client.watch(f"k{number % 50}", since=0).get()) for number in range(2_000)]
            await asyncio.wait(waiting, timeout=0.2)
            await client.with_timeout(4).mset({f"k{number}": number for number in range(50)})
            return [int(change.value) for change in await asyncio.gather(*waiting)]

    site.found("n1")
    assert run(main()) == [number % 50 for number in range(2_000)]


def test_setting_turns_on_keyspace_notifications(site):
    redis = pytest.importorskip("redis")
    site.found("n1", "--resp-listen", site.address("redis"), "--notify-keyspace-events", "Ex")
    with tfraft.connect(site.address("n1"), timeout_s=DEADLINE_S) as client:
        client.dbsize()
        with redis.Redis.from_url(f"redis://{site.address('redis')}") as other, other.pubsub() as messages:
            messages.subscribe("__keyevent@0__:expired")
            assert messages.get_message(timeout=DEADLINE_S)["type"] == "subscribe"
            client.set("session", 1, px=1)
            assert messages.get_message(timeout=DEADLINE_S)["data"] == b"session"
