"""Leadership transfers, and the consistency levels of reads, in a whole cluster."""

import asyncio
from collections.abc import Awaitable, Callable

import pytest

from tests.support.cluster_lab import BOTH_KINDS, AnyCluster, caught_up, leader_after, leader_of, make, others
from tests.support.recorder import eventually
from tests.support.systems import takes_long
from tfraft.core.requests import AnswerStatus, Consistency, TransferLeadership
from tfraft.errors import CommandError, Refused

WRITERS = 64


async def longest_write_s(cluster: AnyCluster, change: Callable[[], Awaitable[object]]) -> float:
    """The duration of the longest write while 64 clients write and `change` runs. Raises if a write fails."""
    loop = asyncio.get_running_loop()
    done = asyncio.Event()
    took: list[float] = []

    async def writer(number: int) -> None:
        counter = 0
        while not done.is_set():
            counter += 1
            started = loop.time()
            assert await cluster.sset(f"set{number}", f"member{counter}") == 1, "a write was done twice"
            took.append(loop.time() - started)

    writers = [asyncio.create_task(writer(number)) for number in range(WRITERS)]
    try:
        # Each client has written before the change, and writes after it.
        await eventually(lambda: len(took) >= WRITERS)
        took.clear()
        await change()
        seen = len(took)
        await eventually(lambda: len(took) >= seen + WRITERS)
    finally:
        done.set()
        outcomes = await asyncio.gather(*writers, return_exceptions=True)
    assert [outcome for outcome in outcomes if outcome is not None] == []
    return max(took)


@BOTH_KINDS
async def test_leadership_is_transferred_to_the_named_node(kind: str) -> None:
    """§3.10."""
    async with make(kind, calm=True) as cluster:
        await cluster.set("k", "v")
        _, term = leader_of(cluster)
        target = others(cluster)[0]
        answer = await cluster.ask(TransferLeadership(target))
        assert answer.status is AnswerStatus.OK
        assert await leader_after(cluster, term) == target
        assert await cluster.get("k") == b"v"


@pytest.mark.parametrize(("target", "why"), [("n9", "n9 is not a voter"), ("n4", "n4 is not a voter")])
@pytest.mark.virtual_time
async def test_leadership_is_not_transferred_to_a_node_without_a_vote(target: str, why: str) -> None:
    async with make("memory") as cluster:
        await cluster.add("n4", learner=True)
        leader = leader_of(cluster)
        answer = await cluster.ask(TransferLeadership(target))
        assert (answer.status, answer.reason) == (AnswerStatus.REFUSED, why)
        assert leader_of(cluster) == leader


@BOTH_KINDS
async def test_no_request_fails_during_a_leadership_transfer(
    kind: str, record_property: Callable[[str, object], None]
) -> None:
    """§3.10: proposals wait until the successor leads, or are sent to it again."""
    async with make(kind, calm=True) as cluster:
        longest_s = await longest_write_s(cluster, lambda: cluster.ask(TransferLeadership()))
        record_property("longest write in ms", round(longest_s * 1000))


@takes_long
@BOTH_KINDS
async def test_no_request_fails_while_the_leader_is_stopped(
    kind: str, record_property: Callable[[str, object], None]
) -> None:
    """§3.10: it transfers leadership first; a write whose answer is lost is retried in its session (§6.3)."""
    async with make(kind) as cluster:
        longest_s = await longest_write_s(cluster, lambda: cluster.stop_node(leader_of(cluster)[0]))
        record_property("longest write in ms", round(longest_s * 1000))


@takes_long
@BOTH_KINDS
async def test_no_request_fails_while_the_leader_is_removed(
    kind: str, record_property: Callable[[str, object], None]
) -> None:
    """§4.2.2: it leads until its removal is committed, then lets another server start an election immediately."""
    async with make(kind, 5) as cluster:
        longest_s = await longest_write_s(cluster, lambda: cluster.remove(leader_of(cluster)[0]))
        record_property("longest write in ms", round(longest_s * 1000))


@takes_long
@BOTH_KINDS
async def test_no_request_fails_or_is_executed_twice_while_the_leader_is_killed(kind: str) -> None:
    """§6.3: `longest_write_s` checks that no write is executed twice."""
    async with make(kind) as cluster:
        await longest_write_s(cluster, lambda: cluster.kill_node(leader_of(cluster)[0]))


@BOTH_KINDS
async def test_reads_are_answered_at_each_consistency_level(kind: str) -> None:
    """§6.4: by the leader, by its lease, or by any node."""
    async with make(kind, lease_reads=True) as cluster:
        await cluster.set("k", "v")
        await caught_up(cluster)
        for consistency in Consistency:
            for _ in range(3):
                reply = await cluster.execute([b"GET", b"k"], 10.0, consistency, 60.0)
                assert reply == b"$1\r\nv\r\n", consistency


@pytest.mark.virtual_time
async def test_follower_read_includes_all_earlier_writes() -> None:
    """§6.4: a client reads its own writes at any node, without having to wait."""
    async with make("memory") as cluster:
        for number in range(30):
            await cluster.set("k", str(number))
            reply = await cluster.execute([b"GET", b"k"], consistency=Consistency.FOLLOWER)
            assert reply.split(b"\r\n")[1] == b"%d" % number


@pytest.mark.virtual_time
async def test_consistency_level_does_not_affect_writes() -> None:
    async with make("memory") as cluster:
        assert await cluster.execute([b"SET", b"k", b"v"], 10.0, Consistency.STALE, 5.0) == b"+OK\r\n"
        with pytest.raises(CommandError):
            await cluster.execute([b"GET"], 10.0, Consistency.STALE, 5.0)


@pytest.mark.virtual_time
async def test_stale_read_is_answered_without_a_quorum_if_the_state_is_fresh_enough() -> None:
    """This is the purpose of stale reads. A state older than the limit is never returned."""
    async with make("memory") as cluster:
        await cluster.set("k", "v")
        await caught_up(cluster)
        await cluster.partition([["n1"], ["n2"], ["n3"]])
        assert await cluster.execute([b"GET", b"k"], 5.0, Consistency.STALE, 3600.0) == b"$1\r\nv\r\n"


@pytest.mark.virtual_time
async def test_requests_beyond_the_queue_limit_are_refused() -> None:
    """They are refused immediately, as the waiting time of all others would grow without limit."""
    async with make("memory", max_waiting=5) as cluster:
        await cluster.set("k", "v")
        client = cluster.as_client()  # SETs would be combined into a few requests.
        outcomes = await asyncio.gather(*(client.getset("k", n) for n in range(200)), return_exceptions=True)
        refused = [outcome for outcome in outcomes if isinstance(outcome, BaseException)]
        assert refused
        assert {type(outcome).__name__ for outcome in refused} == {"Overloaded"}
        assert all(isinstance(outcome, Refused) for outcome in refused)
        await cluster.set("k", "again")
