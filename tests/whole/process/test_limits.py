"""A server at its memory or disk limit refuses only what adds data, and accepts it again once there is room."""

import re
import shutil
import signal
import subprocess
from contextlib import ExitStack, suppress
from functools import partial

import pytest
import redis

pytest.importorskip("resource", reason="needs Linux or macOS: Windows has no resource")

import resource

from tests.support.server_processes import CALM, eventually
from tests.support.systems import needs_linux
from tests.support.tls_site import OptionalTlsSite, with_and_without_tls
from tests.whole.process.test_disk_full import may_mount
from tfraft import Overloaded

pytestmark = pytest.mark.process

MIB = 1 << 20
VALUE = bytes(MIB)
LIMIT_BYTES = 110 * 10**6
"""An empty server takes about 75 MB of it."""
MEMORY_LIMIT = ("--max-memory-bytes", str(LIMIT_BYTES))
TLS_CODE_BYTES = 18 * 10**6
"""The size of the libraries that a server loads only for TLS."""


@pytest.fixture
def mounts():
    with ExitStack() as stack:
        yield stack


@pytest.fixture
def uses_tls():
    return False


@pytest.fixture
def small_limit(uses_tls):
    """The option for a memory limit that leaves the same room with and without TLS."""
    limit_bytes = LIMIT_BYTES + TLS_CODE_BYTES if uses_tls else LIMIT_BYTES
    return f"--max-memory-bytes={limit_bytes}"


@pytest.fixture
def site(tmp_path, mounts, uses_tls):
    with OptionalTlsSite(tmp_path, uses_tls) as site:
        yield site


@pytest.fixture
def small_disk(site, mounts):
    """A function that gives a server a disk of this many MiB, and returns the path of a file that can fill it."""
    if not may_mount(site.path):
        pytest.skip("nobody may mount a file system here")

    def mount(server_id, size_mib):
        directory = site.data(server_id)
        directory.mkdir()
        subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size_mib}m,mode=700", "tmpfs", directory], check=True)
        mounts.callback(subprocess.run, ["umount", directory], check=True)
        return directory / "balloon"

    return mount


def start(site, *options):
    """The server n1, once it leads, and a client of it."""
    server = site.found("n1", "--resp-listen", site.address("redis"), *options)
    server.wait_until_it_leads()
    return server, site.redis_client()


def accepts(client, key="probe", value=b"1"):
    try:
        return client.set(key, value)
    except redis.ResponseError as error:
        assert re.search("maxmemory|^BUSY the disk", str(error)), error  # noqa: PT017
        return False


def has_replayed(client):
    """A leader that is still replaying its log cannot open the session for the writes of its Redis clients."""
    with suppress(redis.exceptions.ClusterDownError):
        return client.delete("missing") == 0
    return False


def fill(client, at_least=1):
    """Add values of 1 MiB until one is refused, beyond this number. Returns how many were accepted."""
    for number in range(at_least):
        eventually(lambda: accepts(client, number, VALUE), f"room for value {number}")  # noqa: B023
    return next(number for number in range(at_least, 1000) if not accepts(client, number, VALUE))


def overfill(client):
    """Exceed the limit by so much that no snapshot helps."""
    client.eval("for i = 1, 100 do redis.call('SETRANGE', 'large ' .. i, ARGV[1], 'x') end", 0, MIB)
    eventually(lambda: not accepts(client), "the limit to be reached")


def leave_free(balloon, size_mib):
    """Fill the disk, except for this many MiB. It is never fuller: the server would remember that for a while."""
    disk = shutil.disk_usage(balloon.parent)
    with balloon.open("ab", buffering=0) as file:
        for _ in range(disk.total // MIB):  # In steps, since the server may be writing a snapshot meanwhile.
            excess = shutil.disk_usage(balloon.parent).free - size_mib * MIB
            if excess <= 0:
                break
            file.write(bytes(min(excess, MIB)))


# --- Memory ---


def test_full_server_accepts_data_again_after_a_mass_expiry(site):
    _, client = start(site, *MEMORY_LIMIT)
    client.eval("for i = 1, 50000 do redis.call('SETRANGE', i, 1500, 'x') redis.call('PEXPIRE', i, 1) end", 0)
    eventually(lambda: client.dbsize() == 0, "the keys to be removed")
    eventually(lambda: accepts(client), "room for a value")


@with_and_without_tls
def test_full_server_still_expires_keys_and_hands_out_jobs(site):
    _, client = start(site, *MEMORY_LIMIT)
    client.mset({"short": 1, "long": 1})
    client.rpush("jobs", "first", "second")
    overfill(client)
    assert client.expire("long", 1000)
    assert client.ttl("long") > 0
    assert client.pexpire("short", 50)
    eventually(lambda: client.info("stats")["expired_keys"] == 1, "the key to expire")
    assert client.blpop("jobs", 1) == (b"jobs", b"first")
    assert client.brpoplpush("jobs", "active", 1) == b"second"


def days(pipeline):
    """Add commands that would store 750 MB."""
    for day in range(100):
        pipeline.setbit(f"day:{day}", 60_000_000, 1)
    return pipeline


@with_and_without_tls
def test_pipeline_of_small_commands_with_large_results_stops_at_the_limit(site):
    _, client = start(site, *MEMORY_LIMIT)
    results = days(client.pipeline(transaction=False)).execute(raise_on_error=False)
    assert isinstance(results[-1], redis.exceptions.OutOfMemoryError)
    assert 1 <= client.dbsize() == results.count(0) <= 10


def test_each_write_of_a_python_pipeline_has_its_own_outcome_at_the_limit(site):
    _, client = start(site, *MEMORY_LIMIT)
    client.mset(dict.fromkeys(range(1000), 1))
    overfill(client)
    with site.python_client() as python_client:
        pipeline = python_client.pipeline(transaction=False, raise_errors=False)
        for number in range(1000):
            pipeline.delete(str(number))
            pipeline.set(str(number), 2)
        results = pipeline.execute()
    assert results[::2] == [1] * 1000
    assert {type(result) for result in results[1::2]} == {Overloaded}
    assert client.exists(*range(1000)) == 0


@with_and_without_tls
def test_transaction_that_does_not_fit_changes_nothing(site):
    _, client = start(site, *MEMORY_LIMIT)
    with pytest.raises(redis.ResponseError, match="maxmemory"):
        days(client.pipeline().set("a", 1)).execute()
    eventually(lambda: accepts(client), "room for other keys")
    assert client.keys() == [b"probe"]


@needs_linux("a limit of the address space")
@with_and_without_tls
def test_limit_of_the_address_space_applies_without_a_setting(site, monkeypatch):
    limit = partial(resource.setrlimit, resource.RLIMIT_AS, (600 * 10**6, 600 * 10**6))
    monkeypatch.setattr(subprocess, "Popen", partial(subprocess.Popen, preexec_fn=limit))
    server, client = start(site)
    count = days(client.pipeline(transaction=False)).execute(raise_on_error=False).count(0)
    server.end(signal.SIGKILL)
    _, client = start(site)
    assert 10 < client.dbsize() == count < 80


@with_and_without_tls
def test_copies_of_a_string_count_against_the_limit(site):
    _, client = start(site, *MEMORY_LIMIT)
    client.set("large", VALUE)
    with pytest.raises(redis.exceptions.OutOfMemoryError):
        all(client.copy("large", number) for number in range(200))


@with_and_without_tls
def test_transaction_is_discarded_if_one_of_its_commands_adds_data(site):
    _, client = start(site, *MEMORY_LIMIT)
    client.set("a", 1)
    overfill(client)
    with pytest.raises(redis.exceptions.OutOfMemoryError, match="SET b 1"):
        client.pipeline().delete("a").set("b", 1).execute()
    assert client.pipeline().get("a").delete("a").execute() == [b"1", 1]


@pytest.mark.parametrize("restarts", [False, True])
@with_and_without_tls
def test_writes_are_accepted_again_after_flushall(site, small_limit, restarts):
    server, client = start(site, small_limit)
    count = fill(client, at_least=15)
    client.flushall()
    if restarts:
        server.end()
        _, client = start(site, small_limit)
    assert fill(client, at_least=15) < count + 30


@with_and_without_tls
@pytest.mark.parametrize("is_set_later", [False, True], ids=["setting", "CONFIG SET"])
def test_old_values_do_not_fill_a_small_server(site, small_limit, is_set_later):
    _, client = start(site) if is_set_later else start(site, small_limit)
    if is_set_later:
        client.config_set("maxmemory", small_limit.partition("=")[2])
    # Small and large strings each have a history.
    values = {number: bytes(900 + number) for number in range(250)}

    def overwrites():
        with suppress(redis.exceptions.OutOfMemoryError):
            return client.mset(values)

    for _ in range(200):
        eventually(overwrites, "room for the new values")


@with_and_without_tls
def test_memory_of_scattered_small_keys_is_available_again(site):
    """The process does not shrink: each page still holds some of the other keys."""
    _, client = start(site, *MEMORY_LIMIT, "--keep-entries", "0", "--snapshot-log-bytes", "4000000")
    with suppress(redis.exceptions.OutOfMemoryError):
        for batch in range(1000):
            client.mset({f"{batch} {number}": bytes(400) for number in range(1000)})
    for each in range(batch):
        client.delete(*(f"{each} {number}" for number in range(1000) if number % 4))
    for each in range(batch // 3):
        eventually(lambda: accepts(client), "room for more keys")
        with suppress(redis.exceptions.OutOfMemoryError):
            client.mset({f"new {each} {number}": bytes(400) for number in range(1000)})
    assert client.dbsize() > 500 * batch


def test_limit_and_policy_are_reported_truthfully(site):
    _, client = start(site, *MEMORY_LIMIT)
    assert client.config_get("maxmemory", "maxmemory-policy") == {
        "maxmemory": str(LIMIT_BYTES),
        "maxmemory-policy": "noeviction",
    }
    assert client.info("memory")["maxmemory"] == LIMIT_BYTES


# --- Disk ---


def test_growth_is_refused_while_the_next_snapshot_still_fits(site, small_disk):
    small_disk("n1", 530)
    server, client = start(site)
    count = fill(client, at_least=180)
    assert count < 240
    assert site.tf_raft("backup", str(site.path / "backup"), at="n1").returncode == 0
    assert not server.says("could not take a snapshot")
    server.end()
    _, client = start(site)
    assert client.dbsize() == count
    client.delete(*range(count // 2))
    fill(client, at_least=50)


@pytest.mark.parametrize("resource", ["memory", "disk"])
def test_script_may_add_data_only_after_it_has_written(site, small_disk, resource):
    balloon = small_disk("n1", 100) if resource == "disk" else None
    _, client = start(site, *MEMORY_LIMIT)
    client.rpush("jobs", "first", "second")
    # Writes are refused below 64 MiB, and scripts are stopped below 16 MiB.
    overfill(client) if balloon is None else leave_free(balloon, 40)
    eventually(lambda: not accepts(client), "the limit to be reached")
    with pytest.raises(redis.ResponseError, match=r"maxmemory|BUSY the disk"):
        client.eval("redis.call('set', 'a', 1) return redis.call('lpop', 'jobs')", 0)
    assert client.eval("return redis.call('lpop', 'jobs')", 0) == b"first"
    take = "local job = redis.call('rpoplpush', 'jobs', 'active') redis.call('set', 'lock', job) return job"
    assert client.eval(take, 0) == client.get("lock") == b"second"


def test_full_disk_of_a_follower_stops_the_growth(site, small_disk):
    small_disk("n2", 160)
    _, client = start(site, CALM)
    follower = site.serve("n2", CALM, "--join", site.address("n1"), "--resp-listen", "off")
    site.wait_for_voters("n1", "n2")
    assert fill(client, at_least=25) < 50
    assert follower.process.poll() is None
    assert not follower.says("could not take a snapshot")
    client.flushall()
    fill(client, at_least=25)


def test_deletes_free_a_disk_that_another_program_has_nearly_filled(site, small_disk):
    balloon = small_disk("n1", 400)
    server, client = start(site)
    for number in range(100):
        eventually(lambda: accepts(client, number, VALUE), "room")  # noqa: B023

    def has_snapshot_failed():
        """An earlier snapshot may still end and free its old files. The next one then needs a change of the data."""
        leave_free(balloon, 12)
        client.expire(0, 3600)
        return server.says("could not take a snapshot")

    eventually(has_snapshot_failed, "a snapshot to fail")
    eventually(lambda: not accepts(client), "writes to be refused")
    server.end()
    _, client = start(site)
    eventually(lambda: has_replayed(client), "the replay of the log")
    for _ in range(2000):
        client.delete("missing")
    assert client.delete(*range(100)) == 100
    eventually(lambda: accepts(client), "free space")
