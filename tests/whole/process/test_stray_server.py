"""A server is its own only founder, and loses its data: what it refuses, who is spared, and the advice."""

import signal
from functools import partial

import pytest
from redis import Redis, ResponseError

from tests.support.bank import Bank
from tests.support.server_processes import Site, eventually
from tfraft import Consistency, Overloaded, connect

pytestmark = [pytest.mark.process, pytest.mark.slow]

NAMES = "n1", "n2", "n3"
CAUSE = "n1 refuses reads and writes: .* was started without that cluster's data.* Stop all servers of the others"


def start_alone(site):
    return site.serve_alone("n1", "--resp-listen", site.address("redis"), "--objects=tests.support.bank:Bank")


def redis_of(site):
    return Redis.from_url(f"redis://{site.address('redis')}", single_connection_client=True)


def write(site, at, key, count):
    with connect(site.address(at)) as client:
        return [client.incr(key) for _ in range(count)][-1]


def counts(site, at):
    with connect(site.address(at)) as client:
        return {key: int(client.get(key) or 0) for key in ("old", "stray")}


def retire(site, server):
    assert server.end() == 0
    return site.data(server.server_id).rename(server.log.with_suffix(".away"))


def start_cluster(site):
    servers = {"n1": site.found("n1"), "n2": site.join("n2", "n1"), "n3": site.join("n3", "n1")}
    site.wait_for_voters(*NAMES)
    write(site, "n1", "old", 50)
    return servers


def refuses(site):
    try:
        write(site, "n1", "probe", 1)
    except Overloaded:
        return True
    return False


def split(site):
    """Make n1 a stray that has acknowledged 20 writes before it was found. Returns the servers, and the session."""
    servers = start_cluster(site)
    retire(site, servers["n1"])
    for name in "n2", "n3":
        servers[name].process.send_signal(signal.SIGSTOP)
    servers["n1"] = start_alone(site)
    servers["n1"].wait_until_it_leads()
    with redis_of(site) as redis:
        session = redis.execute_command("SESSION OPEN")
        for number in range(1, 21):
            redis.execute_command("SESSION RUN", number, "INCR", "stray")
    for name in "n2", "n3":
        servers[name].process.send_signal(signal.SIGCONT)
    eventually(partial(refuses, site), "n1 to refuse writes")
    return servers, session


def restore(site, backup, name):
    options = f"--id={name}", f"--data-dir={site.data(name)}", f"--advertise={site.address(name)}"
    assert site.run("restore", str(site.path / backup), *options).returncode == 0


@pytest.fixture
def site(tmp_path):
    with Site(tmp_path) as site:
        yield site


def test_stray_refuses_reads_and_new_writes_with_the_cause_and_answers_repeated_writes(site):
    _, session = split(site)
    with redis_of(site) as redis, connect(site.address("n1")) as client, Bank.connect(site.address("n1")) as bank:
        redis.execute_command("SESSION USE", session)
        for call in (
            partial(redis.get, "old"),
            partial(redis.eval, "return redis.call('GET', 'old')", 0),
            partial(client.get, "old"),
            partial(client.reading(Consistency.STALE, max_staleness_s=60).get, "old"),
            partial(redis.delete, "stray"),
            partial(redis.eval, "return redis.call('INCR', 'stray')", 0),
            redis.pipeline().incr("stray").execute,
            partial(redis.execute_command, "SESSION RUN", 21, "INCR", "stray"),
            partial(client.incr, "stray", once="key"),
            client.lock("lock").acquire,
            partial(bank.deposit.blocking, "ada", 1),
        ):
            with pytest.raises((ResponseError, Overloaded), match=CAUSE):
                call()
        assert redis.execute_command("SESSION RUN", 20, "INCR", "stray") == 20


def test_stray_does_not_replace_the_good_backup(site):
    split(site)
    backup = site.path / "backup"
    assert site.tf_raft("backup", str(backup), at="n2").returncode == 0
    good = backup.read_bytes()
    assert "is the backup of another cluster" in site.tf_raft("backup", str(backup), at="n1").stderr
    assert "there is no backup: n1: n1 refuses backups" in site.tf_raft("backup", f"{backup}-2", at="n1").stderr
    assert backup.read_bytes() == good


def test_stray_is_found_by_members_whose_settings_have_no_address(site):
    servers = start_cluster(site)
    for name in "n2", "n3":
        assert servers[name].end() == 0
        site.serve(name)
    retire(site, servers["n1"])
    start_alone(site).wait_until_it_leads()
    eventually(partial(refuses, site), "n1 to refuse writes")


def test_only_founder_with_other_members_starts_only_with_the_addresses_that_it_names(site):
    servers = start_cluster(site)
    assert servers["n1"].end() == 0
    refused = start_alone(site)
    assert refused.exit_code() == 2
    founders = refused.last_words.split()[-1]
    assert founders == ",".join(map(site.address, NAMES))
    site.serve("n1", "--founders", founders)
    assert write(site, "n1", "old", 1) == 51


def test_only_founder_adds_no_server_until_it_is_restarted_without_that_setting(site):
    first = start_alone(site)
    first.wait_until_it_leads()
    write(site, "n1", "old", 1)
    eventually(partial(site.join("n2", "n1").says, "restart n1 with all addresses in founders"), "the refusal")
    assert first.end() == 0
    site.serve("n1")
    site.wait_for_voters("n1", "n2")
    assert counts(site, "n2") == {"old": 1, "stray": 0}


@pytest.mark.parametrize(("kept", "others"), [("n2", ["n1"]), ("n1", ["n2", "n3"])])
def test_advice_for_two_clusters_leaves_one_cluster_and_every_write(site, kept, others):
    servers, _ = split(site)
    write(site, "n2", "old", 50)
    assert site.tf_raft("backup", str(site.path / "n2.backup"), at="n2").returncode == 0
    assert servers["n1"].end() == 0
    elsewhere = site.serve("n1", "--listen", site.address("elsewhere"))
    elsewhere.wait_until_it_leads()
    assert site.tf_raft("backup", str(site.path / "n1.backup"), at="elsewhere").returncode == 0
    assert elsewhere.end() == 0
    servers["n1"] = site.serve("n1")
    servers["n1"].wait_until_it_leads()
    for name in others:
        retire(site, servers[name])
    founders = ",".join(map(site.address, NAMES))
    for name in others:
        start = partial(site.serve, f"new-{name}", "--listen", site.address(name), "--founders", founders)
        replacement = start()
        if name in site.voters(kept):
            assert replacement.exit_code() == 2
            assert f"run tf-raft remove {name}, and start new-{name} again" in replacement.last_words
            assert site.tf_raft("remove", name, at=kept).returncode == 0
            start()
    site.wait_for_voters(kept, *(f"new-{name}" for name in others))
    eventually(lambda: "healthy · quorum 2 of 3" in site.run("status", "--connect", founders).stdout, "one cluster")
    restore(site, f"{others[0]}.backup", "rescue")
    site.serve("rescue").wait_until_it_leads()
    acknowledged = {"n1": {"old": 0, "stray": 20}, "n2": {"old": 100, "stray": 0}}
    assert [counts(site, name) for name in NAMES] == 3 * [acknowledged[kept]]
    assert counts(site, "rescue") == acknowledged[others[0]]
    assert not refuses(site)


def test_stray_accepts_writes_once_the_old_servers_are_stopped(site):
    servers, _ = split(site)
    for name in "n2", "n3":
        retire(site, servers[name])
    eventually(lambda: not refuses(site), "n1 to accept writes")


@pytest.mark.parametrize(
    ("origin", "serves"), [("restored", False), ("restored from another cluster", True), ("recovered", False)]
)
def test_server_with_real_data_allows_backups_beside_the_old_servers_and_serves_beside_strangers(site, origin, serves):
    servers = start_cluster(site)
    if origin == "recovered":
        assert servers["n1"].end() == 0
        options = "--force-new-cluster", "--yes", "--id=n1", f"--data-dir={site.data('n1')}"
        assert site.run("recover", *options).returncode == 0
    else:
        source = "n1" if origin == "restored" else "other"
        if source == "other":
            site.found("other").wait_until_it_leads()
        assert site.tf_raft("backup", str(site.path / "backup"), at=source).returncode == 0
        retire(site, servers["n1"])
        restore(site, "backup", "n1")
    eventually(partial(start_alone(site).says, "finds another cluster"), "n1 to find the old servers")
    assert refuses(site) != serves
    assert site.tf_raft("backup", str(site.path / "later"), at="n1").returncode == 0


def test_first_founder_that_has_lost_its_data_creates_no_cluster(site):
    founders = ",".join(map(site.address, NAMES))
    servers = {name: site.serve(name, "--founders", founders) for name in NAMES}
    site.wait_for_voters(*NAMES)
    first = min(NAMES, key=site.address)
    retire(site, servers[first])
    assert site.serve(first, "--founders", founders).exit_code() == 2


def test_doctor_at_the_stray_says_that_it_lacks_the_data_and_must_not_grow(site):
    split(site)
    advice = " ".join(site.tf_raft("doctor", at="n1").stdout.split())
    assert "n1 is still a member there, but was started without that cluster's data" in advice
    assert "Add no server until" in advice
