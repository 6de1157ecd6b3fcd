"""The steps for systemd in docs/deploy.md, on three containers that run what the unit says, without systemd."""

import os
import re
import shutil
import sys
from pathlib import Path

import pytest

from tests.project.docs.blocks import PAGES, changed, the_block
from tests.support.server_processes import eventually
from tests.whole.deploy.containers import USER, Machine, Spec, needs_namespaces
from tests.whole.deploy.findings import wait_until_nothing_is_found
from tests.whole.deploy.manifests import DEPLOY
from tests.whole.deploy.test_kubernetes import PASSWORD, prepared
from tests.whole.deploy.test_systemd import UNIT

pytestmark = [pytest.mark.slow, pytest.mark.process, needs_namespaces]

PAGE = "docs/deploy.md"
FIRST = the_block(PAGE, "$ tf-raft cert n1 --host").text
LOGIN = the_block(PAGE, "export TFRAFT_CONNECT=10").text
RESTART_TEST = the_block("docs/operations.md", "tf-raft status --can-lose").text
CHECK = the_block(PAGE, "/opt/tf-raft/bin/tf-raft restore --check").text
EMPTY = the_block(PAGE, "systemctl stop").text
RESTORE = the_block(PAGE, "/opt/tf-raft/bin/tf-raft restore monday").text
START_OTHERS = re.findall(r"`(systemctl start \S+)`", PAGES[PAGE])
SERVERS = ("n1", "n2", "n3")
HERE = {
    "/opt/tf-raft/bin": str(Path(sys.executable).parent),
    **{f"10.0.0.{number}": f"machine-n{number}" for number in (1, 2, 3)},
}
"""A container gets a new address at each start, so the machines have names."""


class Units:
    """The three servers. As with `StateDirectory`, each data directory belongs to the server's user."""

    def __init__(self, directory, machine):
        self._directory = directory
        self._machine = machine
        self._running = {}

    def install(self, server):
        etc, data = self._directory / f"etc-{server}", self._directory / server
        etc.mkdir()
        data.mkdir(0o700)
        os.chown(data, USER, USER)
        for name in ("certs/ca.crt", f"certs/{server}.crt", f"certs/{server}.key", "users.toml", "password"):
            copy = shutil.copy(self._directory / name, etc)
            os.chown(copy, USER, USER)
            os.chmod(copy, 0o600)
        settings = (DEPLOY / "systemd" / "n1.toml").read_text()
        own = {'"n1"': f'"{server}"', 'advertise = "10.0.0.1': f'advertise = "machine-{server}'}
        (etc / f"{server}.toml").write_text(changed(settings, own | HERE))

    def start(self, server):
        unit = changed(UNIT, {"%i": server, "%S": "/var/lib", **HERE})
        (command,) = re.findall(r"^ExecStart=(.*)$", unit, re.MULTILINE)
        pairs = " ".join(re.findall(r"^Environment=(.*)$", unit, re.MULTILINE)).split()
        volumes = {
            "/etc/tf-raft": self._directory / f"etc-{server}",
            f"/var/lib/tf-raft/{server}": self._directory / server,
        }
        spec = Spec(f"machine-{server}", command.split(), dict(pair.split("=") for pair in pairs), volumes)
        self._running[server] = self._machine.start(spec)

    def type_as_root(self, commands):
        for line in commands.splitlines():
            match line.replace("@", " ").split():
                case ["systemctl", "start", "tf-raft", server]:
                    self.start(server)
                case ["systemctl", "stop", "tf-raft", server]:
                    assert self._running.pop(server).end() == 0
                case _:
                    prepared(changed(f"$ {line}", {"/var/lib/tf-raft": str(self._directory), **HERE}), self._directory)

    def tf_raft(self, server, *args, **options):
        login = ["--connect=localhost:7001", "--user=admin", "--password-file=/etc/tf-raft/password"]
        return self._running[server].run("tf-raft", *args, *login, **options)

    def start_own_machine(self):
        """The operator's machine, which has `certs/` and none of the unit's variables."""
        certs = self._directory / "certs"
        for path in (certs, *certs.iterdir()):
            os.chown(path, USER, USER)
        return self._machine.start(Spec("own", ["sleep", "infinity"], {}, {"/own/certs": certs}, "/own"))

    def wait_until_healthy(self):
        eventually(lambda: "healthy · quorum 2 of 3" in self.tf_raft("n2", "status").stdout, "a cluster of three")


@pytest.fixture
def units(tmp_path):
    prepared(changed(FIRST, HERE), tmp_path)
    (tmp_path / "password").write_text(PASSWORD)
    with Machine(tmp_path) as machine:
        units = Units(tmp_path, machine)
        for server in SERVERS:
            units.install(server)
            units.start(server)
        units.wait_until_healthy()
        yield units


def test_documented_login_is_enough_for_the_test_for_a_restart(units):
    own = units.start_own_machine()
    script = changed(f"{LOGIN}\n{RESTART_TEST}", HERE)
    eventually(lambda: own.run_at_a_terminal("sh", "-c", script, password=PASSWORD) == 0, "the test to succeed")


def test_backup_is_restored_as_documented(units, tmp_path):
    assert units.tf_raft("n1", "prompt", script="SET a saved\n").stdout == "OK\n"
    with (tmp_path / "monday.backup").open("wb") as backup:
        assert units.tf_raft("n1", "backup", "/dev/stdout", stdout=backup).returncode == 0
    assert units.tf_raft("n1", "prompt", script="SET a later\n").stdout == "OK\n"

    units.type_as_root(CHECK)
    for server in SERVERS:
        units.type_as_root(EMPTY.replace("n1", server))
    units.type_as_root(RESTORE)
    units.type_as_root("\n".join(START_OTHERS))
    units.wait_until_healthy()
    assert units.tf_raft("n3", "prompt", script="GET a\n").stdout == "saved\n"
    assert sorted(path.name for path in tmp_path.glob("old-*/n?")) == list(SERVERS)
    wait_until_nothing_is_found(lambda: units.tf_raft("n1", "doctor"))
