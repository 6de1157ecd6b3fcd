"""Each fault does the same on every network. The name of each function below states what that is."""

import pytest

from tests.support.cluster_lab import CALM, caught_up, leader_of, others, until
from tests.support.systems import TAKES_SECONDS
from tfraft import SettingError
from tfraft.clusters.faults import FAULTS
from tfraft.clusters.local.open import open_cluster

pytestmark = TAKES_SECONDS

LONG_S = 30.0
"""A delay that outlasts a test."""


async def write(cluster):
    """The index of a committed entry. Further commits follow, which gives a healthy follower time to store it."""
    await cluster.set("a", 1)
    index = (await cluster.status(leader_of(cluster)[0])).commit_index
    for _ in range(5):
        await cluster.set("a", 2)
    return index


async def has_stored(cluster, node, index):
    return (await cluster.status(node)).last_index >= index


async def has_confirmed(cluster, node, index):
    leader = await cluster.status(leader_of(cluster)[0])
    return any(peer.server_id == node and peer.match_index >= index for peer in leader.peers)


async def killed_node_confirms_nothing(cluster, node):
    await cluster.kill_node(node)
    assert not await has_confirmed(cluster, node, await write(cluster))


async def stopped_node_confirms_nothing(cluster, node):
    await cluster.stop_node(node)
    assert not await has_confirmed(cluster, node, await write(cluster))


async def started_node_has_its_saved_log(cluster, node):
    index = await write(cluster)
    await until(lambda: has_confirmed(cluster, node, index))
    await cluster.kill_node(node)
    await cluster.partition([[node]])
    await cluster.start_node(node)
    assert await has_stored(cluster, node, index)


async def restarted_node_catches_up(cluster, node):
    await FAULTS["restart"].run(cluster, node)
    await write(cluster)
    await caught_up(cluster, node)


async def paused_node_takes_no_step(cluster, node):
    steps = []
    cluster.watch(steps.append)
    await cluster.pause_node(node)
    assert not await has_confirmed(cluster, node, await write(cluster))
    (pause,) = [step for step in steps if step.action == "Pause"]
    assert [step for step in steps if step.node == node and step.t > pause.t] == []


async def resumed_node_catches_up(cluster, node):
    await cluster.pause_node(node)
    await write(cluster)
    await cluster.resume_node(node)
    await caught_up(cluster, node)


async def only_a_cluster_in_one_process_has_a_pace(cluster, node):
    if cluster.info.has_slow_motion:
        await cluster.set_pace(0.5)
        assert cluster.pace == 0.5
    else:
        with pytest.raises(SettingError):
            await cluster.set_pace(0.5)


async def isolated_node_gets_no_entry(cluster, node):
    await cluster.partition([[node]])
    assert not await has_stored(cluster, node, await write(cluster))


async def cut_loses_only_one_direction(cluster, node):
    await cluster.cut(node, leader_of(cluster)[0])
    index = await write(cluster)
    await until(lambda: has_stored(cluster, node, index))
    assert not await has_confirmed(cluster, node, index)


async def healed_node_catches_up(cluster, node):
    await cluster.partition([[node]])
    await cluster.slow_disk(node, LONG_S)
    await write(cluster)
    await cluster.heal()
    await caught_up(cluster, node)


async def slow_node_gets_no_entry_yet(cluster, node):
    await cluster.slow(node, LONG_S)
    assert not await has_stored(cluster, node, await write(cluster))


async def slow_link_carries_no_entry_yet(cluster, node):
    await cluster.slow_link(node, leader_of(cluster)[0], LONG_S)
    assert not await has_stored(cluster, node, await write(cluster))


async def node_that_loses_everything_gets_no_entry(cluster, node):
    await cluster.lose(node, 1.0)
    assert not await has_stored(cluster, node, await write(cluster))


async def slow_disk_delays_only_the_confirmation(cluster, node):
    await cluster.slow_disk(node, LONG_S)
    index = await write(cluster)
    await until(lambda: has_stored(cluster, node, index))
    assert not await has_confirmed(cluster, node, index)
    await cluster.heal()


async def held_entries_reach_nobody(cluster, node):
    leader, _ = leader_of(cluster)
    index = (await cluster.status(leader)).last_index + 1
    await cluster.inject("hold", leader, amount=index)
    write = await cluster.execute_on(leader, ["SET", "a", "1"])
    assert (write.index, write.holders) == (index, (leader,))
    await cluster.heal()


STATEMENTS = {
    "kill": killed_node_confirms_nothing,
    "stop": stopped_node_confirms_nothing,
    "start": started_node_has_its_saved_log,
    "restart": restarted_node_catches_up,
    "pause": paused_node_takes_no_step,
    "resume": resumed_node_catches_up,
    "pace": only_a_cluster_in_one_process_has_a_pace,
    "partition": isolated_node_gets_no_entry,
    "cut": cut_loses_only_one_direction,
    "heal": healed_node_catches_up,
    "slow": slow_node_gets_no_entry_yet,
    "slow-link": slow_link_carries_no_entry_yet,
    "lose": node_that_loses_everything_gets_no_entry,
    "slow-disk": slow_disk_delays_only_the_confirmation,
    "hold": held_entries_reach_nobody,
}


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize(
    "kind",
    [
        pytest.param("memory", marks=pytest.mark.virtual_time),
        *(pytest.param(kind, marks=pytest.mark.slow) for kind in ("tcp", "rpc")),
    ],
)
async def test_fault_does_what_it_states(kind, fault):
    async with open_cluster(kind, 3, config=None if kind == "memory" else CALM) as cluster:
        await write(cluster)
        await caught_up(cluster)
        await STATEMENTS[fault](cluster, others(cluster)[0])
