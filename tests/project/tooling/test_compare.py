"""`python -m bench.compare` counts no error as an answer, and keeps all other results when a system fails."""

import json
import subprocess
from functools import partial

import pytest

from bench.compare import latency_table, measure, report, sustained_row
from bench.loads import Figure, Load, protobuf_field
from bench.mixed import READ_KEY, WRITTEN_KEY, by_threads, redis_client
from bench.rivals import System
from tests.support.systems import needs_unix
from tests.tools.bench.fake_redis import FakeRedis

SMALL, LARGE, READS = LOADS = (Load(1), Load(1, value_bytes=100_000), Load(1, reads=True))
FIGURE = Figure(1000.0, 0.001, 0.002)


class Healthy(System):
    name = "healthy"
    writes = 0

    def run(self, load, seconds):
        self.writes += 1
        return FIGURE

    def written(self):
        return self.writes


def crashing_with(error):
    class Crashing(Healthy):
        name = "crashing"
        has_crashed = False

        def run(self, load, seconds):
            self.has_crashed |= load == LARGE
            if self.has_crashed:
                raise error
            return super().run(load, seconds)

    return Crashing


@pytest.mark.parametrize(
    "error", [subprocess.CalledProcessError(1, "load"), subprocess.TimeoutExpired("load", 120), StopIteration()]
)
def test_a_system_that_crashes_in_one_load_is_started_again_for_the_next(error):
    assert measure([crashing_with(error), Healthy], LOADS, rounds=2, seconds=0) == {
        "crashing": {SMALL: [FIGURE] * 2, LARGE: [None] * 2, READS: [FIGURE] * 2},
        "healthy": {load: [FIGURE] * 2 for load in LOADS},
    }


def test_a_system_that_does_not_start_is_tried_once_in_each_round():
    starts = []

    class Broken(System):
        name = "broken"

        def start(self):
            starts.append(self)
            raise TimeoutError

    assert measure([Broken], LOADS, rounds=2, seconds=0) == {"broken": {load: [None] * 2 for load in LOADS}}
    assert len(starts) == 2


def test_writes_without_an_effect_count_as_a_failure():
    class Forgetful(Healthy):
        def written(self):
            return 0

    assert measure([Forgetful], LOADS, rounds=1, seconds=0) == {
        "healthy": {SMALL: [None], LARGE: [None], READS: [FIGURE]}
    }


@needs_unix("the benchmarks show the load of the machine")
def test_the_table_shows_the_failed_rounds_beside_the_results_of_the_others(capsys):
    report({"etcd": {SMALL: [None, None]}, "other": {SMALL: [None, FIGURE]}}, LOADS, "title")
    *_, first, second, rates = capsys.readouterr().out.splitlines()
    assert " ".join(first.split()) == "SET, 1 client: etcd 2 of 2"
    assert " ".join(second.split()) == "SET, 1 client: other 1,000 1.00 ms 2.00 ms 1 of 2"
    assert json.loads(rates) == {"etcd": {"SET, 1 client": [None, None]}, "other": {"SET, 1 client": [None, 1000.0]}}


def test_the_latency_table_shows_milliseconds_and_failed_rounds():
    load = Load(1, reads=True, neighbours=10)
    assert latency_table({"a": {load: [FIGURE, None]}, "b": {load: [None, None]}}, [load]).splitlines() == [
        "| median (p99) in ms | a | b |",
        "|---|---|---|",
        "| GET, 1 client beside 10 writers | 1.0 (2.0), 1 of 2 failed | 2 of 2 failed |",
    ]


def test_a_sustained_load_counts_the_snapshots_of_a_new_system_in_each_round():
    class Compacting(Healthy):
        def snapshots(self):
            return self.writes

    load = Load(50, requests=1000)
    rounds = measure([Compacting], [load], rounds=2, seconds=0)["healthy"][load]
    assert [figure.snapshots for figure in rounds] == [1, 1]


def test_a_sustained_row_has_medians_but_the_longest_wait_of_all_rounds():
    load = Load(50, value_bytes=10_000, requests=60_000)
    rounds = [Figure(1000.0 * n, 0.0, 0.002 * n, longest_s=0.1 * n, snapshots=n) for n in (1, 9, 2)]
    assert [sustained_row(load, "a", [*rounds, None]), sustained_row(load, "b", [None])] == [
        "| 60,000 of 10 KB | a, 1 of 4 failed | 2,000 | 4.0 ms | 900 ms | 2 |",
        "| 60,000 of 10 KB | b, 1 of 1 failed | | | | |",
    ]


@pytest.mark.parametrize(("length", "head"), [(127, b"\x12\x7f"), (128, b"\x12\x80\x01"), (300, b"\x12\xac\x02")])
def test_a_protobuf_field_has_its_length_as_a_varint(length, head):
    assert protobuf_field(2, b"x" * length) == head + b"x" * length


@pytest.mark.parametrize("refused", [[b"GET", READ_KEY], [b"SET", WRITTEN_KEY]])
def test_an_error_for_a_reader_or_its_neighbour_fails_the_load(refused):
    with FakeRedis(lambda words: b"-NOLEADER\r\n" if words[:2] == refused else None) as server:
        connect = partial(redis_client, int(server.address.partition(":")[2]))
        with pytest.raises(RuntimeError, match="NOLEADER"):
            by_threads(connect, Load(1, reads=True, neighbours=1), seconds=0)
