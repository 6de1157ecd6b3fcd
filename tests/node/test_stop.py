"""A node that stops first transfers its leadership (§3.10), stops within a time limit, and releases its resources."""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any

import pytest

from tests.support.node_lab import Lab, ManualDisk, ManualSnapshotStore, asks_vote
from tests.support.recorder import eventually, run_virtually
from tfraft.adapters.network.memory import MemoryNetwork, MemoryServer
from tfraft.adapters.state.memory import MemoryStateManager
from tfraft.core.config import IN_PROCESS
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.effects import Save
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, AppendEntriesReply
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest, TransferLeadership
from tfraft.errors import StorageFailed
from tfraft.node.node import RaftNode
from tfraft.node.reporting.status import Event, EventKind
from tfraft.node.settings import NodeSettings
from tfraft.ports import OnSaved
from tfraft.store import codec

SET = ClientRequest(codec.encode([b"SET", b"k", b"v"]))
NAMES = ("a", "b", "c")


async def run_until_idle() -> None:
    """Run all tasks until they wait for something."""
    for _ in range(10):
        await asyncio.sleep(0)


class ThreeNodes:
    """Three nodes with an in-memory network."""

    def __init__(self) -> None:
        self.nodes: dict[ServerId, RaftNode] = {}
        self.events: list[Event] = []

    async def start(self) -> None:
        network = MemoryNetwork()
        for name in NAMES:
            server = MemoryServer()
            network.add(name, server)
            self.nodes[name] = await RaftNode.create(
                name,
                server,
                MemoryStateManager(),
                network.connect,
                configuration=Configuration.of({name: name for name in NAMES}),
                config=IN_PROCESS,
                observe=self.events.append,
            )
            self.nodes[name].busy.count_all_delays()

    def roles(self, role: str) -> list[RaftNode]:
        """The running nodes with this role."""
        return [node for node in self.nodes.values() if node._running and node.status().role == role]

    async def leader(self) -> RaftNode:
        """The leader, once it has committed an entry of its term and has two followers."""

        def settled() -> bool:
            return any(
                node.raft.state.has_committed_in_term and all(peer.match_index for peer in node.status().peers)
                for node in self.roles("leader")
            )

        await eventually(settled)
        return self.roles("leader")[0]

    async def leader_without_successor(self) -> RaftNode:
        """The leader, without a possible successor: both others have halted."""
        leader = await self.leader()
        for node in self.roles("follower"):
            node.halt()
        return leader


def with_three(test: Callable[[ThreeNodes], Coroutine[Any, Any, None]]) -> None:
    """Run `test` with three nodes."""

    async def main() -> None:
        three = ThreeNodes()
        try:
            await three.start()
            await test(three)
        finally:
            for node in three.nodes.values():
                await node.stop(hand_over=False)

    run_virtually(main())


def test_a_stopping_leader_transfers_leadership_and_no_request_fails() -> None:
    """§3.10: the successor commits its proposals; later requests are refused, and clients send them again."""

    async def test(three: ThreeNodes) -> None:
        leader = await three.leader()
        answers: list[Answer] = []
        for _ in range(50):
            leader.request(SET, answers.append)
        stopping = asyncio.create_task(leader.stop())
        while not stopping.done():
            leader.request(SET, answers.append)
            await asyncio.sleep(0)
        await stopping
        assert {answer.status for answer in answers} == {AnswerStatus.OK, AnswerStatus.NOT_LEADER}
        assert [answer.status for answer in answers[:50]].count(AnswerStatus.OK) > 0
        # The successor is already leader, without an election timeout.
        assert len(three.roles("leader")) == 1
        assert three.roles("leader")[0].status().current_term > 1 or leader.status().current_term > 1
        assert EventKind.TRANSFER in [event.kind for event in three.events]

    with_three(test)


@pytest.mark.virtual_time
async def test_a_stopping_leader_waits_until_its_successor_has_committed_its_writes() -> None:
    """Otherwise the outcome of these writes would be unknown to the clients."""
    lab = Lab().lead()
    lab.ask(SET)
    lab.commit(2, followers="")
    stopping = asyncio.create_task(lab.node.stop())
    await run_until_idle()
    lab.receive(AppendEntries(2, "b", 2, 1, Entries.of(Entry(2, EntryKind.NO_OP)), leader_commit=1))
    lab.saved()
    await run_until_idle()
    assert lab.answers == []
    lab.receive(AppendEntries(2, "b", 3, 2, leader_commit=3))
    await stopping
    assert [answer.status for answer in lab.answers] == [AnswerStatus.OK]


@pytest.mark.virtual_time
async def test_a_stopping_server_that_was_just_deposed_also_waits_for_its_writes() -> None:
    lab = Lab().lead()
    lab.ask(SET)
    lab.commit(2, followers="")
    lab.receive(AppendEntries(2, "b", 2, 1, Entries.of(Entry(2, EntryKind.NO_OP)), leader_commit=1))
    lab.saved()
    stopping = asyncio.create_task(lab.node.stop())
    await run_until_idle()
    assert lab.answers == []
    lab.receive(AppendEntries(2, "b", 3, 2, leader_commit=3))
    await stopping
    assert [answer.status for answer in lab.answers] == [AnswerStatus.OK]


def test_a_leader_without_a_live_successor_also_stops() -> None:
    """The answer to waiting requests is that their outcome is unknown."""

    async def test(three: ThreeNodes) -> None:
        leader = await three.leader_without_successor()
        answers: list[Answer] = []
        leader.request(SET, answers.append)
        await leader.stop()
        assert [answer.status for answer in answers] == [AnswerStatus.TIMEOUT]

    with_three(test)


def test_a_stopping_follower_starts_no_transfer() -> None:
    async def test(three: ThreeNodes) -> None:
        leader = await three.leader()
        term = leader.status().current_term
        await three.roles("follower")[0].stop()
        assert (leader.status().role, leader.status().current_term) == ("leader", term)
        assert EventKind.TRANSFER not in [event.kind for event in three.events]

    with_three(test)


def test_a_stopping_leader_waits_for_a_transfer_in_progress() -> None:
    async def test(three: ThreeNodes) -> None:
        leader = await three.leader()
        answers: list[Answer] = []
        target = three.roles("follower")[0].server_id
        leader.request(TransferLeadership(target), answers.append)
        await leader.stop()
        assert [answer.status for answer in answers] == [AnswerStatus.OK]
        assert [node.server_id for node in three.roles("leader")] == [target]

    with_three(test)


def test_cancelling_stop_during_the_transfer_stops_the_node_immediately() -> None:
    """Otherwise the node would keep running without a way to stop it."""

    async def test(three: ThreeNodes) -> None:
        leader = await three.leader_without_successor()
        stopping = asyncio.create_task(leader.stop())
        await asyncio.sleep(0)
        stopping.cancel()
        await asyncio.wait([stopping])
        answers: list[Answer] = []
        leader.request(SET, answers.append)
        assert [answer.reason for answer in answers] == [f"{leader.server_id} is stopped"]
        assert (leader.server_id, EventKind.STOPPED) in [(event.server_id, event.kind) for event in three.events]

    with_three(test)


def test_a_leader_that_halts_during_its_transfer_stops_waiting() -> None:
    async def test(three: ThreeNodes) -> None:
        leader = await three.leader_without_successor()
        stopping = asyncio.create_task(leader.stop())
        await asyncio.sleep(0)
        leader.halt()
        for _ in range(3):
            await asyncio.sleep(0)
        handed_over = leader._shutdown._done
        assert handed_over is not None
        assert handed_over.done()
        await stopping

    with_three(test)


@pytest.mark.virtual_time
async def test_a_single_server_stops_without_a_transfer() -> None:
    network, server = MemoryNetwork(), MemoryServer()
    network.add("a", server)
    answers: list[Answer] = []
    async with await RaftNode.create("a", server, MemoryStateManager(), network.connect, leader=True) as node:
        await eventually(lambda: node.status().role == "leader")
        node.request(TransferLeadership(), answers.append)
        await eventually(lambda: answers)
    assert answers == [
        Answer(AnswerStatus.REFUSED, leader_hint="a", leader_address="a", reason="there is no other voter")
    ]


@pytest.mark.virtual_time
async def test_a_single_server_answers_accepted_requests_before_it_stops():
    network, server = MemoryNetwork(), MemoryServer()
    network.add("a", server)
    answers = []
    async with await RaftNode.create("a", server, MemoryStateManager(), network.connect, leader=True) as node:
        await eventually(lambda: node.status().role == "leader")
        node.request(SET, answers.append)
    assert [answer.status for answer in answers] == [AnswerStatus.OK]


# --- Removal ---


def without(server: str) -> Entries:
    """The entry that removes this server."""
    configuration = Configuration.of({"a": "a:1", "b": "b:1", "c": "c:1"}).without_server(server)
    return Entries.of(Entry(1, EntryKind.CONFIGURATION, configuration.encode()))


def test_a_removed_server_stops_and_reports_why() -> None:
    """§4.2.2: it waits until it knows that the removal is committed, because until then it may be undone."""
    lab = Lab()
    lab.receive(AppendEntries(1, "b", 0, 0, without("a")))
    lab.saved()
    assert EventKind.REMOVED not in [kind for kind, _ in lab.take_events()]
    lab.receive(AppendEntries(1, "b", 1, 1, leader_commit=1))
    assert lab.take_events() == [(EventKind.REMOVED, "a stops: it was removed from the cluster")]
    lab.ask(SET)
    assert lab.answers[-1].reason == "a is stopped"


def test_the_removal_of_another_server_does_not_stop_a_node() -> None:
    lab = Lab()
    lab.receive(AppendEntries(1, "b", 0, 0, without("c"), leader_commit=1))
    lab.saved()
    lab.ask(SET)
    assert lab.answers[-1].reason == ""


# --- Resources ---


class FailingDisk(ManualDisk):
    """A disk on which every save fails immediately."""

    def save(self, save: Save, on_saved: OnSaved) -> None:
        on_saved(StorageFailed("disk full"))


def timers(lab: Lab) -> int:
    """The number of active timers."""
    return sum(not timer.cancelled for timer in lab.loop.timers)


def test_a_node_that_stops_during_a_turn_sets_no_timer() -> None:
    """A timer would call a core that has halted."""
    failed = Lab(disk=FailingDisk())
    failed.receive(asks_vote(1))
    assert timers(failed) == 0
    removed = Lab()
    removed.receive(AppendEntries(1, "b", 0, 0, without("a"), leader_commit=1))
    assert timers(removed) == 0


def test_a_node_whose_disk_fails_in_the_same_turn_begins_no_snapshot() -> None:
    snapshots = ManualSnapshotStore()
    lab = Lab(snapshots=snapshots, settings=NodeSettings(snapshot_log_entries=2)).lead()
    lab.ask(SET)
    lab.saved()
    lab.disk.save = FailingDisk().save  # type: ignore[method-assign]
    lab.node.request(SET, lab.answers.append)
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2))
    assert [answer.status for answer in lab.answers] == [AnswerStatus.TIMEOUT, AnswerStatus.OK]
    assert snapshots.writers == []
