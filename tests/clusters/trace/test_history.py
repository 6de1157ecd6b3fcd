"""The recorded history of a cluster: an election is kept longer than repeated steps after it."""

import json

import pytest

from tests.support.systems import takes_long
from tfraft.clusters.trace.history import StepHistory
from tfraft.trace.step import LogChange, Step, TracedMessage


def message(t, node, kind, number, **fields):
    return Step(
        t, "Reply" if kind.endswith("Reply") else kind, node, message=TracedMessage(number, node, "n3", kind, 1, fields)
    )


def retry(row):
    """A leader resends its entries to a stopped node."""
    return [message(row / 30, "n1", "AppendEntries", row, entries={"count": 1})]


def pre_vote(row):
    """A partitioned node sends pre-votes."""
    return [message(row / 10, "n2", "PreVote", 7)]


def refused_pre_vote(row):
    """A pre-vote that is received and refused."""
    refusal = message(row / 10, "n1", "PreVoteReply", 8)
    refusal.text = "n1 would not vote for n2: it has a leader"
    return [*pre_vote(row), refusal]


def piece(row):
    """A snapshot is sent in chunks."""
    return [message(row / 100, "n1", "InstallSnapshot", row, offset=row)]


def write(row):
    """A client sends many writes."""
    index, t = row + 2, row / 100
    return [
        Step(t, "ClientRequest", "n1", {"last": index}, LogChange(index, [1], [0], [f"SET a {row}"]), text="appends"),
        message(t, "n1", "AppendEntries", row, entries={"count": 1}),
        Step(t, "AdvanceCommitIndex", "n1", {"commit": index}, text=f"entry {index} is committed"),
    ]


@pytest.mark.ci
@pytest.mark.parametrize("repeated", [retry, pre_vote, refused_pre_vote, piece, write])
def test_election_is_kept_longer_than_repeated_steps(repeated):
    past = StepHistory(limit=500, recent=100)
    past.add(Step(0.0, "Timeout", "n1", {"role": "candidate", "term": 1}, text="n1 → candidate of term 1"))
    past.add(message(0.0, "n1", "RequestVote", 1))
    past.add(Step(0.0, "BecomeLeader", "n1", {"role": "leader"}, LogChange(1, [1], [1], ["no-op"]), text="n1 leads"))
    for row in range(20_000):
        for step in repeated(row):
            past.add(step)
    actions = [json.loads(line)["action"] for line in past.complete_trace()]
    assert [action for action in actions if action in ("Timeout", "RequestVote", "BecomeLeader")] == [
        "Timeout",
        "RequestVote",
        "BecomeLeader",
    ]
    assert len(actions) <= 601


def test_events_are_kept_longer_than_messages_of_endless_elections():
    past = StepHistory(limit=500, recent=100)
    past.add(Step(0.0, "Fault", text="n1 is cut off"))
    for term in range(300):
        past.add(Step(term / 3, "Timeout", "n2", {"term": term}, text=f"n2 → candidate of term {term}"))
        for number in range(20):
            past.add(message(term / 3, "n2", "RequestVote", 100 * term + number))
    assert json.loads(next(past.complete_trace()))["action"] == "Fault"


@takes_long
def test_dropped_steps_do_not_change_the_resulting_node_states():
    past, state, told = StepHistory(limit=60, recent=10), {}, {}
    for row in range(3_000):
        for step in write(row):
            past.add(step)
            state |= step.state
    for line in past.complete_trace():
        told |= json.loads(line).get("state", {})
    assert told == state


def test_thinned_history_stays_in_chronological_order_and_keeps_lost_entries():
    past = StepHistory(limit=500, recent=10)
    for row in range(200):
        for step in write(row):
            past.add(step)
    drops = message(2.0, "n1", "AppendEntries", 1, entries={"count": 1})
    drops.log, drops.text = LogChange(150, [2], [0], ["x"]), "n1 drops entry 150, never committed"
    past.add(drops)
    for row in range(200, 2_000):
        for step in write(row):
            past.add(step)
    steps = [json.loads(line) for line in past.complete_trace()]
    assert [step["t"] for step in steps] == sorted(step["t"] for step in steps)
    assert drops.text in [step.get("text") for step in steps]
