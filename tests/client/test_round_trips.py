"""Scans and pipelines take few round trips, and few changes of the thread."""

import pytest

from tests.client.lab import ReadableLeader, blocking_client
from tfraft.client.background import BackgroundLoop
from tfraft.client.settings import CallSettings
from tfraft.client.typed.scans import PART_BYTES


class MeasuredLeader(ReadableLeader):
    """Notes the size of each reply."""

    def __init__(self):
        super().__init__()
        self.sizes = []

    def request(self, request, on_answer):
        def note(answer):
            self.sizes.append(len(answer.response))
            on_answer(answer)

        super().request(request, note)


SCANS = {
    "keys": (lambda client, names: client.mset(dict.fromkeys(names, 1)), lambda client: client.scan_iter()),
    "set": (lambda client, names: client.sadd("k", *names), lambda client: client.sscan_iter("k")),
    "hash": (
        lambda client, names: client.hset("k", mapping=dict.fromkeys(names, 1)),
        lambda client: (name for name, _ in client.hscan_iter("k")),
    ),
    "sorted set": (
        lambda client, names: client.zadd("k", dict.fromkeys(names, 1)),
        lambda client: (name for name, _ in client.zscan_iter("k")),
    ),
}


@pytest.mark.parametrize(("fill", "scan"), SCANS.values(), ids=SCANS)
@pytest.mark.parametrize(("count", "round_trips"), [(100, 1), (500, 7), (5000, 12)])
def test_scan_finds_each_item_once_in_few_round_trips(fill, scan, count, round_trips):
    leader, names = MeasuredLeader(), [b"%04d" % number for number in range(count)]
    with blocking_client(leader, CallSettings(60.0)) as client:
        fill(client, names)
        leader.sizes.clear()
        assert sorted(scan(client)) == names
    assert len(leader.sizes) <= round_trips


@pytest.mark.parametrize(("small", "large", "size"), [(0, 300, 20_000), (1800, 40, 200_000)])
@pytest.mark.parametrize("options", [{}, {"no_values": True}, {"match": "large*"}], ids=str)
def test_scan_of_large_values_keeps_its_replies_small(small, large, size, options):
    leader = MeasuredLeader()
    fields = {f"f{number}": "x" for number in range(small)} | {f"large{number}": "x" * size for number in range(large)}
    with blocking_client(leader, CallSettings(60.0)) as client:
        client.hset("k", mapping=fields)
        assert len(list(client.hscan_iter("k", **options))) == (large if "match" in options else small + large)
    assert max(leader.sizes) < 3 * PART_BYTES


@pytest.mark.parametrize("transaction", [False, True])
@pytest.mark.parametrize("executes", [False, True])
def test_blocking_pipeline_calls_the_background_loop_once(transaction, executes, monkeypatch):
    calls, run = [], BackgroundLoop.run
    with blocking_client(ReadableLeader(), CallSettings(60.0)) as client:
        monkeypatch.setattr(BackgroundLoop, "run", lambda *args, **named: calls.append(1) or run(*args, **named))
        with client.pipeline(transaction) as pipeline:
            pipeline.get("k")
            if executes:
                pipeline.execute()
        assert calls == [1]
