"""Mistakes in the core are reported with their file and line."""

import re
import sys

import pytest

from tests.support.node_lab import Lab
from tfraft.node.reporting.status import EventKind
from tfraft.trace.core_guard import LoopDetector, reporting_mistakes
from tfraft.trace.watch import WatchedRaft


@pytest.mark.parametrize(
    ("rule", "name", "args"),
    [
        ("election.on_election_timeout", "tick", [1e9]),
        ("snapshot.compact", "snapshot_taken", [None]),
        ("fast_failover.on_server_gone", "server_gone", ["b", 0.0]),
    ],
)
@pytest.mark.parametrize("is_traced", [False, True])
def test_exception_at_an_input_stops_the_node_and_names_the_place(rule, name, args, is_traced, monkeypatch):
    lab = Lab()
    if is_traced:
        lab.node.raft = WatchedRaft(lab.node.raft, lambda: 1.0)
    monkeypatch.setattr(f"tfraft.core.{rule}", None)
    with pytest.raises(TypeError):
        getattr(lab.node.raft, name)(*args)
    [text] = [text for kind, text in lab.take_events() if kind is EventKind.STORAGE_FAILED]
    assert re.search(r"TypeError.* at raft\.py:\d+$", text)


def test_request_with_wrong_arguments_does_not_stop_the_node():
    lab = Lab()
    with pytest.raises(AttributeError):
        lab.node.raft.transfer_leadership(None, None)
    assert EventKind.STORAGE_FAILED not in dict(lab.take_events())


def test_exception_in_a_request_stops_a_node_of_tf_raft_start():
    lab = Lab()
    with reporting_mistakes(print), pytest.raises(AttributeError):
        lab.node.raft.transfer_leadership(None, None)
    assert "at transfer.py:" in dict(lab.take_events())[EventKind.STORAGE_FAILED]


@pytest.mark.parametrize(("calls", "samples", "loops"), [(1, 20, 1), (20, 4, 0)])
def test_only_a_single_long_call_of_the_core_counts_as_a_loop(calls, samples, loops, monkeypatch):
    found = []
    detector = LoopDetector(found.append)

    def take_samples(raft):
        for _ in range(samples):
            detector.sample(sys._getframe())

    lab = Lab()
    monkeypatch.setattr("tfraft.core.reads.ping_leader", take_samples)
    for _ in range(calls):
        lab.node.raft.ping_leader()
    assert len(found) == loops


def test_long_call_outside_the_core_does_not_count_as_a_loop():
    found = []
    detector = LoopDetector(found.append)
    for _ in range(20):
        detector.sample(sys._getframe())
    assert found == []
