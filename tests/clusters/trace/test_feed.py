"""The events of a cluster, as one trace for all followers of the feed."""

import asyncio
import json
from collections.abc import Sequence
from contextlib import aclosing
from math import inf
from pathlib import Path
from typing import Any

import pytest

from tests.support.cluster_lab import (
    BOTH_KINDS,
    QuickCluster,
    caught_up,
    leader_after,
    leader_of,
    make,
    others,
    until,
)
from tests.support.recorder import run_virtually
from tfraft.clusters.trace.feed import Feed, TraceBatch
from tfraft.clusters.trace.history import StepHistory
from tfraft.clusters.trace.recording import Recording
from tfraft.node.reporting.status import Event, EventKind
from tfraft.trace.step import LogChange, Step, TracedMessage, line_of, read_header
from tfraft.trace.traced_raft import TracedRaft


def steps_in(lines: Sequence[bytes]) -> list[dict[str, Any]]:
    return [json.loads(line) for line in lines]


async def follow_until(feed: Feed, action: str, after: int | None = None, count: int = 1) -> list[TraceBatch]:
    """The batches of the feed, until they have `count` steps with this name. A batch can end after any step."""
    batches = []
    actions = []
    async with aclosing(feed.follow(after)) as following:
        async for batch in following:
            batches.append(batch)
            actions += [step["action"] for step in steps_in(batch.lines)]
            if actions.count(action) >= count:
                return batches
    raise AssertionError("the feed has ended")


@BOTH_KINDS
async def test_recording_contains_all_steps_from_the_first_start_to_the_last_stop(kind: str, tmp_path: Path) -> None:
    cluster, path = make(kind, 3), tmp_path / "demo.trace"
    async with Recording(cluster, path), cluster:
        await until(lambda: asyncio.sleep(0, path.read_bytes().count(b'"Look"') == 3))
        await cluster.set("a", "1")
        # A killed node loses the steps that it has not reported yet.
        await until(lambda: asyncio.sleep(0, b'"ClientRequest"' in path.read_bytes()))
        leader, term = leader_of(cluster)
        await cluster.kill_node(leader)
        await leader_after(cluster, term)
        await cluster.partition([["n1"]])
        await cluster.heal()
    assert read_header(path).servers == ["n1", "n2", "n3"]
    _, *steps = steps_in(path.read_bytes().splitlines())
    assert [step["t"] for step in steps] == sorted(step["t"] for step in steps)
    actions = [step["action"] for step in steps]
    assert {"Restart", "BecomeLeader", "ClientRequest", "AdvanceCommitIndex", "Crash", "Heal"} <= set(actions)
    assert [step["network"]["groups"] for step in steps if step["action"] == "Fault"] == [[["n1"]]]
    assert actions[-2:] == ["Stop", "Stop"]
    assert any("SET a 1" in step["log"]["commands"] for step in steps if "log" in step)


async def test_nodes_are_traced_only_while_the_feed_has_a_follower() -> None:
    cluster = QuickCluster(3)
    feed = Feed(cluster)

    def watched() -> set[bool]:
        assert cluster._nodes is not None
        return {isinstance(node.raft, TracedRaft) for node in cluster._nodes._nodes.values()}  # type: ignore[attr-defined]

    async with cluster:
        assert watched() == {False}
        async with aclosing(feed.follow()) as one, aclosing(feed.follow()) as other:
            await anext(one)
            await anext(other)
            assert watched() == {True}
            await one.aclose()
            assert watched() == {True}
        assert watched() == {False}


class WatchedCluster:
    """A cluster that reports one step to each new observer."""

    members = ()
    is_traced = False

    def observe(self, on_event):
        pass

    def watch(self, on_step):
        self.is_traced = True
        on_step(Step(0.0, "Look", "n1"))
        return lambda: setattr(self, "is_traced", False)


@pytest.mark.parametrize(
    ("linger_s", "absences_s", "is_traced"),
    [(60, [59], True), (60, [61], False), (60, [40, 40], True), (inf, [86_400], True)],
)
def test_nodes_are_traced_for_a_while_after_the_last_follower(linger_s, absences_s, is_traced):
    async def story():
        cluster = WatchedCluster()
        feed = Feed(cluster, linger_s=linger_s)
        for absence_s in absences_s:
            await follow_until(feed, "Look")
            await asyncio.sleep(absence_s)
        assert cluster.is_traced == is_traced

    run_virtually(story(), limit_s=100_000)


@pytest.mark.virtual_time
async def test_closed_feed_does_not_trace_for_an_absent_follower():
    cluster = WatchedCluster()
    feed = Feed(cluster, linger_s=inf)
    await follow_until(feed, "Look")
    feed.close()
    assert not cluster.is_traced


async def test_late_follower_receives_the_history_then_the_current_states() -> None:
    cluster = QuickCluster(3)
    feed = Feed(cluster)
    async with cluster:
        await caught_up(cluster)
        batches = await follow_until(feed, "Look", count=3)
        assert batches[0].header is not None
        told = [step for batch in batches for step in steps_in(batch.lines)]
        assert "BecomeLeader" in [step["action"] for step in told]
        looks = [step for step in told if step["action"] == "Look"]
        assert {step["node"] for step in looks} == {"n1", "n2", "n3"}
        assert all(step["state"]["last"] >= 1 for step in looks)


@pytest.mark.ci
async def test_follower_continues_after_a_short_absence_and_restarts_after_a_long_one() -> None:
    cluster = QuickCluster(3)
    feed = Feed(cluster)
    async with cluster:
        seen = (await follow_until(feed, "AppendEntries"))[-1].last_number
        after = await follow_until(feed, "AppendEntries", seen)
        assert [batch.header for batch in after] == [None] * len(after)
        assert sum(len(batch.lines) for batch in after) == after[-1].last_number - seen
        feed._history._max_recent = 3
        for _ in range(3):
            feed._on_event(Event(0.0, "n1", EventKind.SNAPSHOT, 1, "something"))
        await until(lambda: asyncio.sleep(0, not feed._history.has(seen)))
        async with aclosing(feed.follow(seen)) as following:
            assert (await anext(following)).header is not None


async def test_trace_marks_a_paused_node_until_it_resumes_or_stops() -> None:
    cluster = QuickCluster(3, slow_motion=True)
    feed = Feed(cluster)
    async with cluster, aclosing(feed.follow()) as following:
        await anext(following)
        node = others(cluster)[0]
        await cluster.pause_node(node)
        await cluster.resume_node(node)
        await cluster.pause_node(node)
        await cluster.kill_node(node)
        told = [step for batch in await follow_until(feed, "Crash") for step in steps_in(batch.lines)]
        ours = [step["state"]["paused"] for step in told if "paused" in step.get("state", {}) and step["node"] == node]
        assert ours == [True, False, True, False]


def test_dropped_steps_are_merged_into_the_initial_state() -> None:
    past = StepHistory(limit=1, recent=1)
    past.add(Step(1.0, "Restart", "n1", {"role": "follower", "last": 2}, LogChange(1, [1, 1], [1, 0], ["x", "y"])))
    past.add(Step(2.0, "Fault"))
    past.add(Step(3.0, "Timeout", "n1", {"role": "candidate"}, LogChange(2, [2], [0], ["z"])))
    past.add(Step(4.0, "Heal"))
    past.add(Step(5.0, "Heal"))
    before, *rest = steps_in(list(past.complete_trace()))
    assert (before["action"], before["state"]) == ("Look", {"role": "candidate", "last": 2})
    assert before["log"] == {"from": 1, "terms": [1, 2], "kinds": [1, 0], "commands": ["x", "z"]}
    assert [step["t"] for step in rest] == [4.0, 5.0]
    assert past.has(4)
    assert not past.has(3)


def test_old_heartbeats_are_dropped_before_steps_with_changes() -> None:
    def sent(kind: str, **fields: object) -> Step:
        return Step(0.0, "Reply", "n1", {"timeout_at": 1.0}, message=TracedMessage(1, "n1", "n2", kind, 1, fields))

    kept = [
        sent("AppendEntries", entries={"count": 1}),
        sent("AppendEntriesReply", success=True, match_index=3, prev_log_index=2),
        sent("AppendEntriesReply", success=False, prev_log_index=2),
        sent("RequestVoteReply", vote_granted=True),
        Step(0.0, "AdvanceCommitIndex", "n1", {"commit": 3}),
    ]
    beats = [sent("AppendEntries"), sent("AppendEntriesReply", success=True, match_index=2, prev_log_index=2)]
    past = StepHistory(recent=0)
    for step in [*beats, *kept, *beats]:
        past.add(step)
    assert list(past.complete_trace()) == [line_of(step) for step in kept]
