"""Faults that last until they are healed: their effect on a node, and how they are reported."""

from tests.support.cluster_lab import BOTH_KINDS, caught_up, leader_after, leader_of, make, others
from tests.support.systems import takes_long
from tfraft.trace.step import InjectedFault, Network, Step


@BOTH_KINDS
async def test_node_that_loses_all_messages_receives_entries_only_after_the_heal(kind: str) -> None:
    async with make(kind, calm=True) as cluster:
        await cluster.set("k", "v")
        await caught_up(cluster)
        deaf = others(cluster)[0]
        before = await cluster.status(deaf)
        await cluster.lose(deaf, 1.0)
        await cluster.set("k", "w")
        after = await cluster.status(deaf)
        assert before is not None
        assert after is not None
        assert after.last_index == before.last_index
        await cluster.heal()
        await caught_up(cluster)


@takes_long
@BOTH_KINDS
async def test_cluster_with_message_loss_loses_no_write(kind: str) -> None:
    """§3.5: a leader resends entries until each follower has them."""
    async with make(kind, calm=True) as cluster:
        for node in ("n1", "n2", "n3"):
            await cluster.lose(node, 0.1)
        for number in range(20):
            await cluster.set(f"k{number}", str(number))
        await cluster.heal()
        await caught_up(cluster)
        assert [await cluster.get(f"k{number}") for number in range(20)] == [b"%d" % number for number in range(20)]


@takes_long
@BOTH_KINDS
async def test_leader_steps_down_if_its_disk_is_slower_than_an_election_timeout(kind: str) -> None:
    """§6.2: it could not answer clients, while its heartbeats prevented an election."""
    async with make(kind) as cluster:
        await cluster.set("k", "v")
        leader, term = leader_of(cluster)
        await cluster.slow_disk(leader, 60.0)
        await cluster.set("k", "w")
        assert await leader_after(cluster, term) != leader
        await cluster.heal()
        await caught_up(cluster)


async def test_trace_reports_the_start_and_end_of_faults() -> None:
    steps: list[Step] = []
    async with make("memory") as cluster:
        cluster.watch(steps.append)
        await cluster.lose("n2", 0.2)
        await cluster.slow_disk("n3", 0.005)
        await cluster.heal()
    told = [(step.action, step.text, step.network) for step in steps if step.network is not None]
    loss, slow_disk = InjectedFault("lose", ("n2",), 0.2), InjectedFault("slow-disk", ("n3",), 0.005)
    assert told == [
        ("Fault", "20 % of the messages to and from n2 are lost", Network(losses={"n2": 0.2}, injected=[loss])),
        (
            "Fault",
            "each save of n3 is delayed by 5 ms",
            Network(losses={"n2": 0.2}, disk_delays_ms={"n3": 5.0}, injected=[loss, slow_disk]),
        ),
        ("Heal", "all faults removed: no partitions, delays, lost messages or slow disks", Network()),
    ]
