"""What a server reports about its files and settings, and how the reports of several are compared."""

import asyncio
import re
import shutil
from contextlib import suppress
from dataclasses import replace
from types import SimpleNamespace

import pytest
from cryptography.hazmat.primitives import serialization

from tests.support import people
from tests.support.certificates import DAYS, HERE, authority, of_client, write
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.servers import server
from tests.support.systems import TAKES_SECONDS, needs_unix
from tfraft.adapters.network.access import trust_watch
from tfraft.adapters.network.listening import listen
from tfraft.adapters.security.rank import Rank
from tfraft.adapters.state.worker import BoundedCall
from tfraft.node.reporting.status import NodeStatus
from tfraft.server.access import Guards
from tfraft.server.config.setting_sources import read_settings
from tfraft.server.config.settings import ServeSettings
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.server.health.settings_file import SettingsFile, SettingsFileCheck
from tfraft.server.health.setup_checks import SHARED_REDIS_SETTINGS, SHARED_SETTINGS, SetupChecks
from tfraft.server.moved_members import MovedMembers
from tfraft.server.node_storage import StateKind, state_file
from tfraft.server.server_directory import ServerDirectory
from tfraft.tools.doctor.facts import Facts
from tfraft.tools.doctor.setup import wrong_setup

pytestmark = TAKES_SECONDS

MEMBERS = {"n1": "127.0.0.1:7001", "n2": "127.0.0.1:7002"}


class Machine:
    """The files of n1, and the checks of a server that has loaded them."""

    def __init__(self, path, pair=None, members=MEMBERS, **settings):
        self.path = path
        write(path, "n1", pair or authority().server("n1", HERE, DAYS))
        self.users = people.users_file(path / "users.toml")
        files = {"tls_ca": "n1-ca.crt", "tls_cert": "n1.crt", "tls_key": "n1.key", "users": "users.toml"}
        self.settings = ServeSettings(
            "n1", "data", **{key: str(path / name) for key, name in files.items()}, **settings
        )
        self.guards = Guards.of(self.settings)
        self.moved = MovedMembers()
        self.directory = ServerDirectory.open(path / "data", "n1")
        self.directory.begin("0" * 32, ())
        self.directory.close()
        node = SimpleNamespace(raft=server("n1", members), reports=SimpleNamespace(redis_address="10.0.0.1:6379"))
        self.checks = SetupChecks(self.settings, self.guards, self.directory, self.moved, node)

    def kinds(self):
        return [problem.kind for problem in self.checks.problems()]


@pytest.fixture(autouse=True)
def cheap_passwords_and_patient_checks(monkeypatch):
    people.cheap(monkeypatch)
    monkeypatch.setattr(BoundedCall.__init__, "__defaults__", (DEADLINE_S,))


def test_renewal_that_others_would_refuse_is_reported(tmp_path):
    machine = Machine(tmp_path)
    write(tmp_path, "n1", authority().server("n2", HERE, DAYS))
    (problem,) = machine.checks.problems()
    assert problem.kind == "restart-fails"
    assert "not valid for the id n1" in problem.why


def test_key_with_a_passphrase_is_named_as_such(tmp_path):
    machine = Machine(tmp_path)
    key = serialization.load_pem_private_key((tmp_path / "n1.key").read_bytes(), None)
    form = serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8
    (tmp_path / "n1.key").write_bytes(key.private_bytes(*form, serialization.BestAvailableEncryption(b"secret")))
    (problem,) = machine.checks.problems()
    assert "n1.key is protected by a passphrase" in problem.why


def test_deleted_data_directory_is_reported(tmp_path):
    machine = Machine(tmp_path)
    shutil.rmtree(tmp_path / "data")
    assert machine.kinds() == ["restart-fails"]


def test_http_port_keeps_the_previous_certificate_after_a_wrong_renewal(tmp_path):
    current_context = Machine(tmp_path).guards.http_context()
    before = current_context()
    write(tmp_path, "n1", authority().server("n2", HERE, DAYS))
    assert current_context() is before


async def test_removal_of_an_authority_ends_the_connections_with_certificates(tmp_path, monkeypatch):
    monkeypatch.setattr(trust_watch, "CHECK_INTERVAL_S", 0.01)

    machine = Machine(tmp_path)
    listener, port = await listen(asyncio.Protocol, "127.0.0.1", 0, machine.guards.servers)
    reader, writer = await asyncio.open_connection("127.0.0.1", port, ssl=of_client(tmp_path).client())
    write(tmp_path, "n1", authority("other").server("n1", HERE, DAYS), authority("other"))
    with suppress(OSError):
        assert await reader.read() == b""
    writer.close()
    listener.close()
    await listener.wait_closed()


def test_correct_renewal_ends_the_problem(tmp_path):
    machine = Machine(tmp_path, authority().server("n2", HERE, DAYS))
    assert machine.kinds() == ["certificate-refused"]
    write(tmp_path, "n1", authority().server("n1", HERE, DAYS))
    assert machine.kinds() == []


def test_single_server_needs_no_certificate_for_its_id(tmp_path):
    machine = Machine(tmp_path, authority().server("other", HERE, DAYS), members={"n1": MEMBERS["n1"]})
    write(tmp_path, "n1", authority().server("other", HERE, DAYS))
    assert (machine.kinds(), machine.guards.servers.tls.version) == ([], 1)


@pytest.mark.parametrize("file", ["n1.key", "users.toml"])
@needs_unix("Windows has no modes of files")
def test_wrong_mode_of_a_loaded_file_is_reported(file, tmp_path):
    machine = Machine(tmp_path)
    (tmp_path / file).chmod(0o644)
    assert machine.kinds() == ["restart-fails"]


@needs_unix("Windows has no modes of files")
def test_users_are_loaded_once_their_mode_is_corrected(tmp_path):
    machine = Machine(tmp_path)
    people.users_file(machine.users, {"ada": Rank.ADMIN}).chmod(0o644)
    assert machine.kinds() == ["restart-fails"]
    machine.users.chmod(0o600)
    assert (machine.kinds(), machine.guards.servers.users.names()) == ([], ["ada"])


def test_reload_reads_files_that_look_unchanged(tmp_path):
    machine = Machine(tmp_path)
    machine.guards.reload()
    assert machine.guards.servers.tls.version == 1


def test_digest_of_users_ignores_the_layout_of_the_file(tmp_path):
    machine = Machine(tmp_path)
    before = machine.checks.shared_settings()
    head, *users = machine.users.read_text().split("\n\n")
    machine.users.write_bytes("\n\n".join([head, *reversed(users)]).replace("\n", "\r\n").encode())
    assert (machine.kinds(), machine.checks.shared_settings()) == ([], before)


def test_digest_of_users_cannot_be_computed_from_their_passwords(tmp_path):
    digests = {Machine(tmp_path).checks.shared_settings()["users"] for _ in range(2)}
    assert len(digests) == 2


def test_server_that_has_moved_asks_for_an_update(tmp_path):
    machine = Machine(tmp_path)
    machine.moved.record("n1", MEMBERS["n1"], "127.0.0.1:8001")
    (problem,) = machine.checks.problems()
    assert problem.remedy.endswith("start it at 127.0.0.1:7001 now. Otherwise run tf-raft update n1 127.0.0.1:8001")


@pytest.mark.parametrize(
    ("addition", "kinds"),
    [
        ("# A comment.", []),
        ('join = "a:1"', []),
        ("lease_reads = true", ["restart-needed"]),
        ("lease_read = true", ["restart-fails"]),
        ('users = "missing.toml"', ["restart-fails"]),
        ('http_listen = "127.0.0.1:7070"', ["restart-needed"]),
        ('insecure = true\nhttp_listen = "192.0.2.1:7070"', ["restart-fails"]),
    ],
)
def test_changed_settings_file_is_reported(addition, kinds, tmp_path):
    path = tmp_path / "n1.toml"
    path.write_text('id = "n1"\ndata_dir = "data"\n')
    file = SettingsFile(path, lambda: read_settings({}, {}, config=str(path)))
    check = SettingsFileCheck(file, file.read())
    assert list(check.problems()) == []
    path.write_text(path.read_text() + addition)
    assert [problem.kind for problem in check.problems()] == kinds


@pytest.mark.parametrize(("has_data", "kind"), [(False, "restart-fails"), (True, "restart-needed")])
def test_changed_data_dir_needs_the_data_of_the_server(has_data, kind, tmp_path):
    path = tmp_path / "n1.toml"
    path.write_text('id = "n1"\ndata_dir = "data"\n')
    file = SettingsFile(path, lambda: read_settings({}, {}, config=str(path)))
    check = SettingsFileCheck(file, file.read())
    path.write_text(f"id = 'n1'\ndata_dir = '{tmp_path}'\n")
    if has_data:
        state = state_file(StateKind.WAL, tmp_path, "n1")
        state.parent.mkdir()
        state.touch()
    assert [problem.kind for problem in check.problems()] == [kind]


def findings(*shared_settings):
    empty = NodeStatus("", "follower", 1, None, None, 1, 1, 1, 1, {}, [])
    statuses = {
        f"n{number}": replace(empty, server_id=f"n{number}", shared_settings=shared)
        for number, shared in enumerate(shared_settings, 1)
    }
    return [diagnosis.what for diagnosis in wrong_setup(Facts(ClusterStatus({}, statuses)))]


def test_doctor_names_the_server_with_other_users():
    assert findings({"users": "a"}, {"users": "b"}, {"users": "a"}) == ["n2 differs in users."]


def test_doctor_names_all_servers_if_no_value_is_the_most_common():
    assert findings({"lease_reads": "true"}, {"lease_reads": "false"}) == ["Each of n1, n2 differs in lease_reads."]


@pytest.mark.parametrize(
    ("hosts_of_n2", "found"),
    [("n2", ["n2 has no certificate for queue.example."]), ("n2,queue.example", []), ("n2,*.example", [])],
)
def test_doctor_names_the_server_whose_certificate_lacks_a_host_of_the_others(hosts_of_n2, found):
    hosts = ("n1,localhost,queue.example", hosts_of_n2, "n3,localhost,queue.example")
    assert findings(*({"tls_cert": names} for names in hosts)) == found


@pytest.mark.parametrize(("uptime_s", "found"), [(60, ["n1 cannot connect to n2."]), (0.5, [])])
def test_doctor_names_a_failed_connection_unless_its_target_has_just_started(uptime_s, found):
    n1 = NodeStatus("n1", "follower", 1, None, None, 1, 1, 1, 1, MEMBERS, [], unreached_s={"n2": 0.3, "n3": 0.3})
    n2 = replace(n1, server_id="n2", unreached_s={}, uptime_s=uptime_s)
    assert [one.what for one in wrong_setup(Facts(ClusterStatus({}, {"n1": n1, "n2": n2})))] == found


def test_new_server_needs_no_certificate_for_the_machine_of_a_removed_one():
    voters = {"n1": "10.0.0.1:1", "n2": "10.0.0.2:1", "n4": "10.0.0.4:1"}
    hosts = {"n1": "10.0.0.1,10.0.0.2,10.0.0.3", "n2": "10.0.0.1,10.0.0.2,10.0.0.3", "n4": "10.0.0.4"}
    base = NodeStatus("", "follower", 1, None, None, 1, 1, 1, 1, voters, [], removed=["n3"])
    statuses = {name: replace(base, server_id=name, shared_settings={"tls_cert": hosts[name]}) for name in voters}
    assert list(wrong_setup(Facts(ClusterStatus({}, statuses)))) == []


def test_new_server_needs_no_certificate_for_the_names_of_the_others_in_their_domain():
    voters = {name: f"{name}.hosts:1" for name in ("n1", "n2", "n3")}
    base = NodeStatus("", "follower", 1, None, None, 1, 1, 1, 1, voters, [])
    names = {"n1": "n1.raft,n2.raft,n1.hosts", "n2": "n1.raft,n2.raft,n2.hosts", "n3": "n3.raft,n3.hosts"}
    shared = {name: {"tls_cert": names[name], "tls_domain": "raft"} for name in voters}
    statuses = {name: replace(base, server_id=name, shared_settings=shared[name]) for name in voters}
    assert list(wrong_setup(Facts(ClusterStatus({}, statuses)))) == []


def test_all_advice_on_different_domains_asks_for_certificates_before_a_restart():
    n1 = NodeStatus("n1", "follower", 1, None, None, 1, 1, 1, 1, MEMBERS, [], unreached_s={"n2": 0.3}, uptime_s=60)
    n2 = replace(n1, server_id="n2", unreached_s={}, shared_settings={"tls_cert": "n2", "tls_domain": ""})
    n1 = replace(n1, shared_settings={"tls_cert": "n1,n1.raft", "tls_domain": "raft"})
    remedies = [one.remedy for one in wrong_setup(Facts(ClusterStatus({}, {"n1": n1, "n2": n2})))]
    assert ["first give every server a certificate" in remedy for remedy in remedies] == [True, True]


def test_older_server_that_reports_no_settings_is_not_compared():
    assert findings({"users": "a"}, {}, {"users": "a"}) == []


def test_order_of_patterns_is_no_difference(tmp_path):
    one, other = (Machine(tmp_path, at_most_once_keys=keys).checks for keys in (("a", "b"), ("b", "a")))
    assert one.shared_settings()["at_most_once_keys"] == other.shared_settings()["at_most_once_keys"]


def test_reference_lists_the_settings_that_must_be_equal():
    page = (ROOT / "docs/reference/servers.md").read_text()
    paragraph = page.partition("These settings must be equal")[2].partition("\n\n")[0]
    assert re.findall(r"`(\w+)`", paragraph) == [*SHARED_SETTINGS, *SHARED_REDIS_SETTINGS, "tls_ca", "users"]


@pytest.mark.parametrize(
    ("stored", "kinds"), [("10.0.0.1:7001", []), ("n1.example:7001", []), ("10.0.0.7:7001", ["redis-address"])]
)
def test_server_that_advertises_its_former_machine_is_reported(tmp_path, stored, kinds):
    assert Machine(tmp_path, members=MEMBERS | {"n1": stored}, advertise="10.0.0.1:7001").kinds() == kinds


def test_repaired_server_reports_that_its_note_is_missing(tmp_path):
    machine = Machine(tmp_path)
    machine.checks._raft.repair.incarnation = 1
    assert machine.kinds() == ["restart-fails"]
