"""Real servers keep their leader during commands that take longer than any election timeout.

That is a bound on real time, which a pause of the machine breaks, so only `make faults` uses such commands. The other
runs have a long timeout, and check that the followers accept the notices of their busy leader.
"""

from collections import Counter
from contextlib import closing, suppress

import pytest
import redis

from tests.support import certificates
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM, Site, eventually
from tfraft.adapters.network.wire.names import host_of
from tfraft.server.config.addresses import port_of

pytestmark = pytest.mark.process

NAMES = ("n1", "n2", "n3")
TIMEOUT_S = 1.0
LONG_S = 2.2 * TIMEOUT_S
calm_and_timed = pytest.mark.parametrize("is_calm", [True, pytest.param(False, marks=pytest.mark.campaign)])
LOGS_NOTICES = """
import logging
from tfraft.core import busy

def on_busy(raft, notice, original=busy.on_busy):
    original(raft, notice)
    if busy.leader_is_busy(raft):
        logging.getLogger("tfraft").warning("its leader is busy")

busy.on_busy = on_busy
"""


def transactions_at(client):
    """The durations of the transactions in the slow log of a server, the latest first."""
    return [entry["duration"] / 1e6 for entry in client.slowlog_get(-1) if entry["command"].startswith(b"EXEC")]


class Cluster:
    """Three servers, each with the options that `options_of` returns for it, and their Redis clients."""

    def __init__(self, site, is_calm, options_of=lambda name: (), **login):
        self.site, self.clients = site, {}
        self.long_s = 0.5 if is_calm else LONG_S
        timeout = CALM if is_calm else f"--election-timeout-s={TIMEOUT_S}"
        (site.path / "sitecustomize.py").write_text(LOGS_NOTICES)
        for name in NAMES:
            address = site.address(f"redis {name}")
            site.found_or_join(name, "--resp-listen", address, timeout, *options_of(name), source=site.path)
            self.clients[name] = redis.Redis(host_of(address), port_of(address), socket_timeout=DEADLINE_S, **login)
        eventually(lambda: all(server.says("is now a voter") for server in site.servers[1:]), "three voters")
        self.clients["n1"].mset({"a": "ab" * 2000, "b": "abc" * 2000})

    def logged(self, *texts):
        messages = (line["msg"] for server in self.site.servers for line in server.lines)
        return [message for message in messages if any(text in message for text in texts)]

    def run_long_command(self, *, writes):
        """Send ever longer transactions to the leader, until the slow log shows that one has taken `long_s`.

        Returns their number."""
        leader, count = self.clients["n1"], 20
        for sent in range(1, 11):
            transaction = leader.pipeline()
            for _ in range(count):
                transaction.lcs("a", "b", len=True)
            if writes:
                transaction.incr("writes")
            with suppress(redis.ResponseError):  # Clients wait for five seconds only.
                transaction.execute()
            eventually(lambda sent=sent: len(transactions_at(leader)) == sent, "the leader to execute it")
            took_s = transactions_at(leader)[0]
            if took_s >= self.long_s:
                return sent
            count = int(count * min(10, 1.3 * self.long_s / took_s))
        raise AssertionError("no transaction was long enough")

    def elections_after(self, *, writes):
        """Who has given up on whom after a long command, once all servers have executed it."""
        before = Counter(self.logged("steps down", "election timeout"))
        sent = self.run_long_command(writes=writes)
        for client in self.clients.values() if writes else ():
            eventually(lambda client=client: len(transactions_at(client)) == sent, "all servers to execute it")
        self.clients["n1"].set("done", 1)
        eventually(lambda: all(server.says("its leader is busy") for server in self.site.servers[1:]), "notices")
        return list(Counter(self.logged("steps down", "election timeout")) - before)

    def close(self):
        for client in self.clients.values():
            client.close()


@calm_and_timed
@pytest.mark.parametrize(("writes", "transport"), [(False, "tcp"), (True, "tcp"), (True, "grpc")])
def test_long_command_causes_no_election(tmp_path, is_calm, writes, transport):
    with Site(tmp_path) as site, closing(Cluster(site, is_calm, lambda name: ["--transport", transport])) as cluster:
        assert cluster.elections_after(writes=writes) == []


@calm_and_timed
def test_long_command_causes_no_election_with_certificates_and_users(tmp_path, is_calm):
    def options_of(name):
        certificates.of_server(tmp_path, name)
        files = {"tls-ca": f"{name}-ca.crt", "tls-cert": f"{name}.crt", "tls-key": f"{name}.key", "users": "users.toml"}
        return ["--no-resp-tls", *(f"--{option}={tmp_path / file}" for option, file in files.items())]

    with Site(tmp_path) as site:
        added = site.run(
            "user", "add", "ada", "--role=admin", f"--users={tmp_path / 'users.toml'}", script="a secret\n"
        )
        assert added.returncode == 0, added.stderr
        with closing(Cluster(site, is_calm, options_of, username="ada", password="a secret")) as cluster:
            assert cluster.elections_after(writes=True) == []


def test_doctor_names_a_long_command(tmp_path):
    with Site(tmp_path) as site, closing(Cluster(site, is_calm=True)) as cluster:
        cluster.long_s = LONG_S
        cluster.run_long_command(writes=False)
        assert "EXEC took" in site.tf_raft("doctor", at="n2").stdout
