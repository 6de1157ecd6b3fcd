"""Neither a busy server nor a dead one holds up a join."""

import asyncio
from dataclasses import replace

import pytest

from tests.server.test_join import LEADER
from tests.support.hosted import CLUSTER, Hosted
from tests.support.relay import Relay
from tfraft.adapters.network.access.credentials import NO_CREDENTIALS
from tfraft.adapters.network.grpc.channel import CONNECT_TIMEOUT_MS
from tfraft.adapters.network.wire.identity import related_id
from tfraft.server.joining.join import find_cluster
from tfraft.server.joining.leader_search import ROUND_S, LeaderFinder, Rounds, choose_cluster


async def answer_after(address):
    """The address is the number of seconds that its answer takes."""
    await asyncio.sleep(float(address))
    return "answer"


@pytest.mark.virtual_time
async def test_answer_that_takes_longer_than_a_round_counts_in_a_later_one():
    rounds = Rounds(answer_after)
    slow = str(2.5 * ROUND_S)
    counts = []
    for _ in range(3):
        await rounds.run(lambda: [slow], lambda: False)
        counts.append(len(rounds.answers))
    assert counts == [0, 0, 1]


@pytest.mark.virtual_time
async def test_round_with_enough_answers_does_not_wait_for_a_dead_server():
    rounds = Rounds(answer_after)
    began = asyncio.get_running_loop().time()
    await rounds.run(lambda: ["3600", "0"], lambda: bool(rounds.answers))
    assert asyncio.get_running_loop().time() - began < ROUND_S / 2
    await rounds.reset()


async def test_leader_is_found_through_a_follower_beside_a_frozen_seed_and_another_cluster():
    async with Hosted("n1", "n2") as hosted, Hosted("m1", cluster_id="d" * 32) as other:
        await other.leader()
        leader = await hosted.leader()
        (follower,) = hosted.nodes.keys() - {leader}
        async with Relay(hosted.address(leader)) as frozen:
            frozen.flowing.clear()
            seeds = [other.address("m1"), frozen.address, hosted.address(follower)]
            search = LeaderFinder("n3", seeds, CLUSTER, NO_CREDENTIALS)
            status = await search.query()
            for _ in range(30):
                if status.leader is None:
                    status = await search.query()
            await search.close()
        assert status.leader.server_id == leader


@pytest.mark.slow
async def test_cluster_is_found_through_a_seed_that_is_slow_for_each_new_connection():
    class SlowRelay(Relay):
        async def _relay(self, reader, writer):
            self._tasks.add(asyncio.current_task())
            await asyncio.sleep(1.25 * CONNECT_TIMEOUT_MS / 1000)
            await super()._relay(reader, writer)

    async with Hosted("n1") as hosted, SlowRelay(hosted.address("n1")) as seed:
        assert await find_cluster([seed.address], "n2") == CLUSTER


OLD = replace(LEADER, cluster_id=CLUSTER)
RESTORED = replace(LEADER, cluster_id=related_id(CLUSTER, "1" * 32), voters={"n1": "a:1"}, learners={})


def test_new_server_skips_the_old_cluster_only_for_one_that_was_made_from_it():
    unrelated = replace(RESTORED, cluster_id="2" * 32)
    assert choose_cluster([OLD, RESTORED], "n2") == RESTORED.cluster_id
    assert choose_cluster([OLD, RESTORED], "m2") == RESTORED.cluster_id
    assert choose_cluster([OLD, unrelated], "n2") == CLUSTER


def test_new_server_does_not_choose_between_two_restored_servers():
    second = replace(RESTORED, cluster_id=related_id(CLUSTER, "2" * 32), voters={"n3": "a:3"})
    assert choose_cluster([RESTORED, second], "n2") == ""
