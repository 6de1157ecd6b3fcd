"""The slow log shows what clients have sent, whichever internal commands carried it."""

from hashlib import sha1

import pytest

from tests.support.node_lab import NOW_S, Lab
from tfraft.core.requests import ClientQuery, ClientRequest, Consistency
from tfraft.node.service.slow_log import SlowLog
from tfraft.store import Store, codec
from tfraft.support.batch_format import join_commands


def encoded(line, *more):
    return codec.encode([*line.encode().split(), *more])


def logged(command, duration_s=0.02):
    log = SlowLog(lambda: NOW_S)
    log.add(command, duration_s)
    return [(one.name, one.words) for one in log.commands]


def test_node_logs_writes_and_reads_that_reach_the_threshold():
    lab = Lab().lead()
    lab.node.service.slow_log.configure(0, 10)
    lab.ask(ClientRequest(encoded("SET a 1")))
    lab.commit(2)
    lab.ask(ClientQuery(encoded("GET a"), Consistency.STALE, max_staleness_s=1e9))
    found = [(one.number, one.time_s, one.words) for one in lab.node.service.slow_log.commands]
    assert found == [(1, NOW_S, [b"GET", b"a"]), (0, NOW_S, [b"SET", b"a", b"1"])]


def test_the_removal_of_expired_keys_does_not_count_for_the_next_command():
    class SlowToAdvance(Store):
        def advance(self, time_ms):
            super().advance(time_ms)
            seconds[0] += 1

    seconds = [0.0]
    lab = Lab(machine=SlowToAdvance()).lead()
    lab.node._applier._stopwatch = lambda: seconds[0]
    lab.ask(ClientRequest(encoded("SORT l")))
    lab.commit(2)
    assert seconds == [1]
    assert not lab.node.service.slow_log.commands


def test_leader_logs_a_script_and_then_its_writes():
    script = b"return redis.call('incr', 'n')"
    lab = Lab().lead()
    lab.node.service.slow_log.configure(0, 10)
    lab.ask(ClientRequest(encoded("EVAL", script, b"0")))
    lab.commit(2)
    found = [one.words for one in lab.node.service.slow_log.commands]
    assert found == [[b"EVALSHA", sha1(script).hexdigest().encode()], [b"EVAL", script, b"0"]]


@pytest.mark.parametrize("threshold_us", [-1, 10**9])
def test_node_logs_nothing_below_the_threshold_or_without_one(threshold_us):
    lab = Lab().lead()
    lab.node.service.slow_log.configure(threshold_us, 10)
    lab.ask(ClientRequest(encoded("SET a 1")))
    lab.commit(2)
    lab.ask(ClientQuery(encoded("GET a"), Consistency.STALE, max_staleness_s=1e9))
    assert (len(lab.answers), len(lab.node.service.slow_log.commands)) == (2, 0)


@pytest.mark.parametrize("line", ["ZRANGE z 0 -1", "TF.ZRANGE z 0 -1", "TF.IN 3 TF.ZRANGE z 0 -1"])
def test_internal_commands_are_unwrapped(line):
    assert logged(encoded(line)) == [("ZRANGE", [b"ZRANGE", b"z", b"0", b"-1"])]


@pytest.mark.parametrize(
    "command",
    [b"no command", encoded("NOPE"), encoded("TF.IN"), encoded("TF.VERSIONS a"), encoded("TF.IN 1 " * 5000 + "GET a")],
    ids=["bytes", "unknown", "incomplete", "internal", "nested"],
)
def test_only_commands_of_clients_are_logged(command):
    assert logged(command) == []


def test_transaction_is_logged_with_its_commands():
    assert logged(encoded("TF.EXEC 0", encoded("SORT l"))) == [("EXEC", [b"EXEC", b"SORT l"])]


@pytest.mark.parametrize(
    ("others", "expected"),
    [
        ([], []),
        (["DEL a"], [("DEL", [b"DEL", b"a"])]),
        (["DEL a", "SORT l"], [("BATCH", [b"BATCH", b"DEL a", b"SORT l"])]),
    ],
)
def test_time_of_a_batch_is_attributed_to_the_commands_that_can_be_slow(others, expected):
    assert logged(join_commands([encoded(line) for line in ["SET a 1", "INCR b", "INCR c", *others]])) == expected


def test_long_commands_are_abbreviated_as_in_redis():
    [(_, words)] = logged(encoded("DEL", b"k" * 130, *[b"k"] * 40))
    assert words == [b"DEL", b"k" * 128 + b"... (2 more bytes)", *[b"k"] * 29, b"... (11 more arguments)"]


def test_metrics_have_the_longest_duration_of_each_command():
    log = SlowLog(lambda: NOW_S)
    for line, duration_s in [("SORT a", 0.5), ("SORT b", 2.0), ("SORT c", 1.0), ("DEL a", 0.25)]:
        log.add(encoded(line), duration_s)
    longest_s = {labels["command"]: value for name, labels, value in log.samples() if name == "slow_command_seconds"}
    assert longest_s == {"SORT": 2.0, "DEL": 0.25}
