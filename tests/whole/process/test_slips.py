"""The procedures of the manual on a real deployment (see `deployment.py`).

Done right, a procedure raises no alert and leaves nothing behind, and afterwards each server can be killed. After any
one slip, either `doctor` and an alert report a problem, or there is none."""

import re
import shutil
import signal
from random import Random

import pytest

from tests.support import people
from tests.support.programs import needs_program
from tests.support.server_processes import eventually
from tests.whole.deploy.containers import needs_namespaces
from tests.whole.process.careless_operator import STEP_S, Operator, Slip
from tests.whole.process.deployment import LASTING_S, PROXY_HOST, install
from tests.whole.process.leftovers import check_nothing_is_left
from tests.whole.process.machines import machines
from tests.whole.programs.test_as_printed import needs_haproxy
from tests.whole.upgrade.releases import RELEASES

pytestmark = [pytest.mark.process, pytest.mark.slow, pytest.mark.timeout(900)]
pytestmark += [needs_namespaces, needs_haproxy, needs_program("promtool", "ss")]


@pytest.fixture
def newcomer(tmp_path, monkeypatch):
    """An operator who has not started a server yet."""
    people.cheap(monkeypatch)
    with machines() as all_machines:
        yield Operator(all_machines, tmp_path, Random(1))


@pytest.fixture
def operator(newcomer):
    newcomer.set_up()
    return newcomer


def check_the_end(operator):
    operator.pause()
    operator.wait_until_all_is_well()
    eventually(lambda: not operator.alerts_if_this_lasts(), "the metrics to show no problem")
    operator.note_state(LASTING_S)
    assert operator.history.firing() == ""
    check_nothing_is_left(operator)
    operator.check_promise()


@pytest.mark.parametrize("task", Operator.TASKS, ids=lambda task: task.__name__)
def test_change_of_files_raises_no_alert_and_leaves_a_cluster_that_can_lose_each_server(operator, task):
    for _ in task(operator):
        operator.pause()
        operator.deliver()
        operator.wait_until_all_is_well()
        operator.note_state(STEP_S)
    check_the_end(operator)


@pytest.mark.parametrize("procedure", Operator.PROCEDURES, ids=lambda procedure: procedure.__name__)
def test_procedure_raises_no_alert_and_leaves_a_cluster_that_can_lose_each_server(operator, procedure):
    procedure(operator)
    check_the_end(operator)


def test_upgrade_with_a_rollback_raises_no_alert_and_leaves_a_cluster_that_can_lose_each_server(
    newcomer, tmp_path_factory
):
    last_release = RELEASES[-1]
    source = last_release.source(tmp_path_factory)
    newcomer.sources = dict.fromkeys(newcomer.hosts, source)
    newcomer.settings["max_cluster_version"] = last_release.cluster_version
    newcomer.set_up()
    newcomer.roll_out(None)
    newcomer.pause()
    newcomer.roll_out(source)
    del newcomer.settings["max_cluster_version"]
    newcomer.roll_out(None)
    check_the_end(newcomer)


@pytest.mark.parametrize("seed", [1, *(pytest.param(seed, marks=pytest.mark.campaign) for seed in range(2, 13))])
def test_cluster_without_reported_problems_survives_the_loss_of_each_server(seed, operator):
    operator.rng = Random(seed)
    for task in operator.rng.sample(Operator.TASKS, len(Operator.TASKS)):
        for _ in task(operator):
            slip = operator.deliver_with_a_slip()
            print(f"{task.__name__}, {slip}")
            if operator.doctor_is_content():
                operator.check_promise()
            else:
                eventually(lambda: operator.alerts_if_this_lasts() or operator.doctor_is_content(), "an alert")
            for name in filter(operator.is_running, operator.hosts):
                if operator.outdated_files(name) == ["settings.toml"]:
                    operator.stop(name)
            operator.deliver()
            operator.wait_until_all_is_well()
    operator.check_promise()


def wait_for_report(operator, finding):
    """Wait until `doctor` prints this, and an alert would fire."""
    eventually(lambda: finding in " ".join(operator.run("tf-raft doctor").stdout.split()), f"doctor to say {finding}")
    eventually(operator.alerts_if_this_lasts, "an alert")


def test_restore_on_each_machine_is_reported(operator):
    operator.restore(operator.hosts)
    wait_for_report(operator, "another cluster")


def test_restart_with_the_certificate_of_another_server_is_reported(operator):
    operator.stop("n3")
    operator.make(Slip.OTHER_SERVER, "n3", "own.crt")
    operator.start("n3")
    wait_for_report(operator, "n3 has a certificate that other servers refuse")
    assert not operator.may_stop_a_server()


@pytest.mark.parametrize(
    ("line", "address"),
    [
        ("", "127.0.0.1:"),
        ('resp_listen = "10.0.0.3:6379"\nresp_advertise = "10.0.0.3:6397"', "10.0.0.3:6397"),
        ('resp_listen = "10.0.0.3:6379"\nresp_advertise = "10.0.0.2:6379"', "10.0.0.2:6379"),
        ('resp_listen = "10.0.0.3:6379"\nresp_advertise = "10.0.0.3:7001"', "10.0.0.3:7001"),
    ],
    ids=["no resp_listen", "a wrong port", "the address of another server", "the port for servers"],
)
def test_address_that_would_not_lead_redis_clients_to_a_server_is_reported(operator, line, address):
    operator.stop("n3")
    settings = operator.folder("n3") / "settings.toml"
    settings.write_text(settings.read_text().replace('resp_listen = "10.0.0.3:6379"', line))
    operator.start("n3")
    wait_for_report(operator, f"n3 sends Redis clients to {address}")
    assert f"10.0.0.3:7001\t{address}" in operator.run("tf-raft status").stdout


def test_servers_that_all_lack_resp_listen_are_reported(operator):
    for name in operator.hosts:
        operator.stop(name)
        operator.make(Slip.NO_RESP_LISTEN, name, "settings.toml")
        operator.start(name)
    wait_for_report(operator, "It has settings for Redis clients, but no resp_listen")


def test_server_that_is_moved_with_its_old_certificate_gets_a_leader(operator):
    operator.type("tf-raft transfer n1 && tf-raft update n3 10.0.0.7:7001")
    operator.pause()
    operator.stop("n3")
    operator.hosts["n3"] = "10.0.0.7"
    operator.copy_files("n3")
    operator.start("n3")
    eventually(lambda: "n3 follows" in operator.logs[-1].read_text(), "n3 to get a leader")
    wait_for_report(operator, "not valid for 10.0.0.7")


def test_server_that_is_moved_with_the_settings_file_of_deploy_is_reported_until_advertise_is_changed(operator):
    def start_n3(advertised_host):
        operator.copy_files("n3")
        settings = operator.folder("n3") / "settings.toml"
        everywhere = settings.read_text().replace('listen = "10.0.0.7', 'listen = "0.0.0.0')
        settings.write_text(f'{everywhere}advertise = "{advertised_host}:7001"\n')
        operator.start("n3")

    operator.type("tf-raft transfer n1 && tf-raft update n3 10.0.0.7:7001")
    operator.stop("n3")
    operator.hosts["n3"] = "10.0.0.7"
    operator.founders = list(operator.hosts.values())
    operator.certify("n3")
    operator.reload_proxy()
    start_n3("10.0.0.3")
    wait_for_report(operator, "If it has moved, set advertise to 10.0.0.7:7001")
    operator.stop("n3")
    start_n3("10.0.0.7")
    operator.wait_until_all_is_well()
    operator.type("tf-raft transfer n3")
    operator.write()
    check_nothing_is_left(operator)


def test_memory_limit_that_stops_all_writes_stops_a_rolling_change(operator):
    operator.settings["max_memory_bytes"] = "30_000_000"
    operator.restart("n3")
    eventually(lambda: "no writes" in operator.run("tf-raft status").stdout, "n3 to be full")
    assert not operator.may_stop_a_server()


def test_certificates_without_the_host_of_the_proxy_are_reported_on_any_number_of_servers(operator):
    for name in operator.hosts:
        operator.make(Slip.NO_PROXY_HOST, name, "own.crt")
        wait_for_report(operator, f"{name} has no certificate for {PROXY_HOST}")


def test_summary_is_the_last_line_and_shows_a_stopped_server_while_settings_differ(operator):
    def last_line():
        return operator.run("tf-raft status").stdout.splitlines()[-1]

    operator.settings["max_memory_bytes"] = "900_000_000"
    operator.restart("n1")
    eventually(lambda: last_line().startswith("degraded · quorum 2 of 3 · can lose 1 node · n1 differs"), "n1")
    operator.stop("n3")
    eventually(lambda: last_line().startswith("degraded · quorum 2 of 3 · can lose 0 nodes"), "n3 to be missed")


def test_typo_in_data_dir_forbids_a_restart(operator):
    settings = operator.folder("n3") / "settings.toml"
    install(settings, settings.read_bytes().replace(b'"data"', b'"dada"'))
    wait_for_report(operator, "the new data_dir dada does not have the data of n3")
    assert not operator.may_stop_a_server()


def test_follower_that_returns_with_an_old_copy_of_its_directory_is_logged(operator):
    operator.type("tf-raft transfer n1")
    data = operator.folder("n3") / "data"
    operator.stop("n3")
    shutil.copytree(data, operator.path / "old copy")
    operator.start("n3")
    eventually(lambda: operator.serves("n3"), "n3 to store a write")
    operator.wait_until_all_is_well()
    operator.stop("n3", signal.SIGKILL)
    shutil.rmtree(data)
    shutil.move(operator.path / "old copy", data)
    operator.start("n3")
    eventually(lambda: any("n3 has lost entries" in log.read_text() for log in operator.logs), "a warning")


@pytest.mark.parametrize("order", ["n1 n1 n2 n3", "n4 n1 n2 n3"], ids=["the leader first", "itself first"])
def test_server_joins_through_a_proxy_without_a_complaint_about_the_leader(operator, order):
    operator.type("tf-raft transfer n1")
    operator.hosts["n4"] = "10.0.0.4"
    lines = ["listen servers", "bind 10.0.0.9:7001", "mode tcp", "balance roundrobin", "timeout connect 1s"]
    lines += ["timeout client 1h", "timeout server 1h"]
    lines += [f"server s{number} {operator.hosts[name]}:7001" for number, name in enumerate(order.split())]
    operator.start_proxy("servers.cfg", "\n".join(lines) + "\n")
    for name in operator.hosts:
        operator.pairs[name] = operator.new_pair(name, PROXY_HOST, "10.0.0.9")
        operator.copy_files(name)
    settings = operator.folder("n4") / "settings.toml"
    lines = [line for line in settings.read_text().splitlines() if not line.startswith("founders")]
    settings.write_text("\n".join([*lines, 'join = ["10.0.0.9:7001"]']))
    operator.start("n4")
    eventually(lambda: "n4 is now a voter" in operator.logs[-1].read_text(), "n4 to vote")
    operator.pause()
    assert not re.search("Traceback|untrusted certificate", operator.logs[-1].read_text())
