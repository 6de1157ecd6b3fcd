"""What the doctor says about the slow log."""

from dataclasses import replace

from tests.support.node_lab import Lab
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.store import codec
from tfraft.tools.doctor.facts import RECENT_S, Facts
from tfraft.tools.doctor.rules import examine


def node(server, **durations_s):
    running = Lab().node
    for name, duration_s in durations_s.items():
        running.service.slow_log.add(codec.encode([name.encode(), b"key"]), duration_s)
    return replace(running.status(), server_id=server)


def found(*statuses):
    facts = Facts(ClusterStatus({}, {status.server_id: status for status in statuses}))
    return [one.why for one in examine(facts) if one.what.startswith("Slow commands")]


def test_each_slow_command_is_named_with_its_longest_duration():
    why = "SORT took 3 s on b; DUMP took 500 ms on a. A server executes one command at a time."
    assert found(node("a", SORT=2.0, DUMP=0.5), node("b", SORT=3.0)) == [why]


def test_commands_that_clients_hardly_notice_are_not_reported():
    assert found(node("a", SORT=0.02)) == []


def test_note_ends_when_a_command_has_not_been_slow_for_a_while():
    running = Lab().node
    slow_log = running.service.slow_log
    slow_log.add(codec.encode([b"SORT", b"key"]), 2.0)
    slow_log.commands[0] = replace(slow_log.commands[0], time_s=slow_log.commands[0].time_s - RECENT_S - 1)
    assert found(running.status()) == []


def test_slow_command_is_reported_if_the_server_does_not_state_its_age():
    status = node("a", SORT=2.0)
    metrics = tuple(sample for sample in status.metrics if sample[0] != "slow_command_age_seconds")
    assert len(found(replace(status, metrics=metrics))) == 1
