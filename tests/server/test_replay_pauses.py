"""A server that replays its log is shown as that, and pauses after slow turns so that it can say so."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

from tests.support.cluster_lab import make, run
from tfraft.server import replay_pauses
from tfraft.server.replay_pauses import ReplayPauses
from tfraft.tools.doctor.facts_from_cluster import facts_of
from tfraft.tools.doctor.quorum import down


def test_other_work_gets_many_iterations_of_the_loop_after_a_slow_turn(monkeypatch):
    monkeypatch.setattr(replay_pauses, "SLOW_TURN_S", 1.0)
    monkeypatch.setattr(replay_pauses, "perf_counter", iter([0.0, 36_000.0]).__next__)
    node, turns = SimpleNamespace(lag=SimpleNamespace(was_up_to_date=False)), []

    def turn():
        turns.append(turn)
        node.call_turn(turn)

    async def story():
        ReplayPauses(node).start()
        node.call_turn(turn)
        for _ in range(20):
            await asyncio.sleep(0)

    run(story())
    assert len(turns) == 1


async def test_a_node_that_is_up_to_date_schedules_its_turns_directly():
    node = SimpleNamespace(lag=SimpleNamespace(was_up_to_date=True))
    ReplayPauses(node).start()
    node.call_turn(lambda: None)
    assert node.call_turn == asyncio.get_running_loop().call_soon


async def test_doctor_does_not_count_a_server_that_replays_its_log():
    async with make("memory", 3) as cluster:
        await cluster.set("a", "1")
        facts = await facts_of(cluster)
    statuses = facts.cluster.statuses
    statuses["n3"] = replace(statuses["n3"], catching_up=True, commit_index=9, last_applied=4)
    assert "n3" not in facts.available_voters
    assert "It is replaying its log, and has applied 4 of 9 entries." in [one.why for one in down(facts)]
