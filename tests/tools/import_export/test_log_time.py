"""Import and export keep expiry times while the log time of the cluster is ahead of the clock."""

import pytest
from redis import Redis

import tfraft
from tests.support.server_processes import Site
from tests.tools.import_export.conftest import Moving

pytestmark = [pytest.mark.process, pytest.mark.slow]

CLOCK_AHEAD = "import time\nreal = time.time\ntime.time = lambda: real() + 7200\n"
ERROR_S = 100
"""Far more than a slow machine needs, and far less than the clock's error."""


@pytest.fixture
def ahead(tmp_path, capfd, monkeypatch):
    """A client of a server whose clock was two hours ahead for one write, and the commands for that server."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    (tmp_path / "sitecustomize.py").write_text(CLOCK_AHEAD)
    with Site(tmp_path) as site:
        server = site.found("n1", source=tmp_path)
        server.wait_until_it_leads()
        assert site.tf_raft("prompt", at="n1", script="DEL k\n").returncode == 0
        assert server.end() == 0
        site.serve("n1").wait_until_it_leads()
        with tfraft.connect(site.address("n1")) as client:
            assert client.dbsize() == 0
            yield client, Moving(site.address("n1"), capfd)


def fill(client):
    client.set("permanent", "v")
    client.set("string", "v", ex=600)
    client.set("late", "v", ex=10**7)
    client.rpush("list", "v")
    client.expire("list", 600)
    client.hset("hash", "field", "v")
    client.hexpire("hash", 600, "field")


def assert_has_the_times_of_fill(client):
    found = [client.ttl("string"), client.ttl("list"), *client.httl("hash", "field"), client.ttl("late")]
    assert found == pytest.approx([600, 600, 600, 10**7], abs=ERROR_S, rel=0.01)  # Log time is 1 % slower.
    assert client.ttl("permanent") == -1


def test_import_from_a_redis_keeps_all_keys_and_their_times(ahead, source):
    client, move = ahead
    with Redis.from_url(source.url) as redis:
        fill(redis)
    assert move("import", source.url) == 0, move.err
    assert_has_the_times_of_fill(client)


def test_export_to_a_redis_keeps_the_times(ahead, source):
    client, move = ahead
    fill(client)
    assert move("export", source.url) == 0, move.err
    with Redis.from_url(source.url) as redis:
        assert_has_the_times_of_fill(redis)


def test_export_can_be_imported_again(ahead, tmp_path):
    client, move = ahead
    fill(client)
    assert [move("export", tmp_path / "data"), move("import", tmp_path / "data", "--flush")] == [0, 0], move.err
    assert_has_the_times_of_fill(client)
