"""The node executes the effects of the core in order, runs its timers, and answers each request once."""

import asyncio
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

import pytest

from tests.support.node_lab import NOW_S, VOTERS, Lab, ManualDisk, asks_vote, heartbeat
from tfraft.core.base import Base
from tfraft.core.configuration import EMPTY, Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import (
    AppendEntries,
    AppendEntriesReply,
    Reply,
    RequestVote,
    RequestVoteReply,
)
from tfraft.core.requests import (
    AddServer,
    Answer,
    AnswerStatus,
    ClientQuery,
    ClientRequest,
    RemoveServer,
)
from tfraft.errors import StorageFailed
from tfraft.node.deadline_timer import READ_GRACE_S
from tfraft.node.node import RaftNode
from tfraft.node.opening import open_state
from tfraft.node.reporting.status import EventKind, LogEntry, PeerStatus
from tfraft.ports import Handler, OnSaved
from tfraft.store import Store, codec
from tfraft.store.sessions import Sessions

SET = ClientRequest(codec.encode([b"SET", b"k", b"v"]))
GET = ClientQuery(codec.encode([b"GET", b"k"]))


def test_a_vote_is_sent_only_after_it_is_on_disk() -> None:
    """§3.8: a server must not vote twice in one term, even across a restart."""
    lab = Lab()
    lab.receive(asks_vote(1))
    assert lab.take_sent() == []
    assert lab.disk.saves[0][0] == Save(1, "b")
    assert lab.disk.waits == 1, "a client waits for the answer"
    lab.saved()
    assert lab.take_sent() == [("b@b:1", RequestVoteReply(1, "a", True))]


def test_a_leader_sends_its_entries_while_its_own_disk_is_busy() -> None:
    """§10.2.1: the leader writes to its disk in parallel with replicating to the others."""
    lab = Lab().lead()
    waits = lab.disk.waits
    lab.ask(SET)
    assert len(lab.disk.saves) == 1
    assert lab.disk.waits == waits, "a leader must also handle its clients"
    assert [to for to, message in lab.take_sent() if isinstance(message, AppendEntries)] == ["b@b:1"]


def test_a_large_log_is_applied_in_several_turns() -> None:
    """After a restart, applying 64 MB in one turn would block a new leader until it is deposed."""
    lab = Lab()
    large = Entry(1, EntryKind.COMMAND, bytes(400 * 1024))
    lab.node.receive(AppendEntries(1, "b", 0, 0, Entries.of(*[large] * 5), leader_commit=5))
    applied = []
    while lab.loop.ready:
        lab.loop.turn()
        applied.append(lab.node.raft.state.last_applied)
    assert applied == [2, 4, 5]


def test_requests_that_arrive_before_a_turn_form_one_batch() -> None:
    """§10.2.2: they share one save and one AppendEntries."""
    lab = Lab().lead()
    for _ in range(5):
        lab.node.request(SET, lab.answers.append)
    lab.loop.run()
    assert len(lab.disk.saves[0][0].entries) == 5
    assert [len(message.entries) for _, message in lab.take_sent() if isinstance(message, AppendEntries)] == [5]


def test_a_write_is_answered_with_the_result_once_it_is_committed_and_applied() -> None:
    """§6.1: the leader answers after it has applied the command."""
    lab = Lab().lead()
    lab.ask(SET)
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2))
    assert lab.answers == []
    lab.saved()
    assert lab.answers == [Answer(AnswerStatus.OK, b"+OK\r\n")]


def test_a_read_is_answered_once_a_majority_has_confirmed_the_leader() -> None:
    """§6.4: the leader exchanges heartbeats with a majority before it answers."""
    lab = Lab().lead()
    lab.ask(GET)
    assert lab.answers == []
    lab.receive(AppendEntriesReply(1, "b", True, match_index=1, read_round=1))
    assert lab.answers == [Answer(AnswerStatus.OK, b"_\r\n")]


def test_a_follower_answers_with_the_leader_and_its_address() -> None:
    """§6.2: a server that is not the leader rejects the request and names the leader."""
    lab = Lab()
    lab.receive(heartbeat())
    lab.ask(SET)
    lab.ask(GET)
    assert lab.answers == [Answer(AnswerStatus.NOT_LEADER, leader_hint="b", leader_address="b:1")] * 2


def test_the_status_contains_the_time_since_the_last_message_of_each_server_and_the_current_time() -> None:
    """With these values of several nodes, tools can find out which connections work."""
    lab = Lab()
    lab.receive(heartbeat(), asks_vote(1, "c"))
    lab.loop.advance(lab.loop.now + 0.25)
    status = lab.node.status()
    assert (status.heard_s, status.clock_s, status.last_term) == ({"b": 0.25, "c": 0.25}, NOW_S, 0)


def test_a_membership_change_is_answered_when_its_entry_is_committed() -> None:
    """Figure 4.1: reply OK once the configuration entry is committed."""
    lab = Lab().lead()
    lab.receive(AppendEntriesReply(1, "c", True, match_index=1))
    lab.ask(RemoveServer("c"))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=1, sent_at=lab.loop.now))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2))
    lab.saved()
    assert lab.answers == [Answer(AnswerStatus.OK)]
    assert lab.node.status().voters == {"a": "a:1", "b": "b:1"}


def test_messages_to_a_server_that_is_being_added_go_to_the_address_of_the_request() -> None:
    """§4.2.1: it catches up before it is part of the configuration."""
    lab = Lab().lead()
    lab.ask(AddServer("d", "d:9"))
    assert "d@d:9" in [to for to, _ in lab.take_sent()]


def test_a_node_uses_one_connection_to_each_server() -> None:
    lab = Lab().lead()
    lab.loop.advance(lab.loop.now + 1.0)
    assert len(lab.take_sent()) > 10
    assert sorted(wire.name for wire in lab.wires) == ["b@b:1", "c@c:1"]


def test_a_node_uses_the_new_address_of_a_server_that_has_moved() -> None:
    """The latest configuration contains the address (§4.1)."""
    lab = Lab()
    lab.receive(asks_vote(1))
    lab.saved()
    moved = Configuration.of({"a": "a:1", "b": "b:2", "c": "c:1"})
    entries = Entries.of(Entry(1, EntryKind.CONFIGURATION, moved.encode()))
    lab.take_sent()
    lab.receive(AppendEntries(1, "b", 0, 0, entries))
    lab.saved()
    assert [to for to, _ in lab.take_sent()] == ["b@b:2"]
    asyncio.run(lab.node.stop())
    assert all(wire.closed for wire in lab.wires)
    assert len(lab.wires) == 2


def test_a_call_gets_the_one_reply_to_its_request() -> None:
    """The unary calls of the service `RaftNode`; the next reply to the same server goes to its connection."""
    lab = Lab()
    replies: list[Reply] = []
    lab.node.receive(heartbeat(), replies.append)
    lab.loop.run()
    lab.saved()
    lab.receive(heartbeat())
    assert replies == [AppendEntriesReply(1, "a", True)]
    assert lab.take_sent() == [("b@b:1", AppendEntriesReply(1, "a", True))]


def test_a_call_never_gets_an_early_reply():
    lab = Lab()
    lab.receive(heartbeat())
    lab.saved()
    replies = []
    lab.node.receive(AppendEntries(1, "b", 0, 0, Entries.of(Entry(1, EntryKind.NO_OP)), read_round=1), replies.append)
    lab.loop.run()
    lab.saved()
    assert replies == [AppendEntriesReply(1, "a", True, match_index=1, read_round=1)]


def test_a_server_without_a_configuration_replies_to_the_address_in_the_request() -> None:
    """§4.2.1: a server that is catching up does not know the address of the leader yet."""
    lab = Lab(configuration=EMPTY)
    lab.receive(AppendEntries(1, "b", 0, 0, leader_address="b:7"))
    lab.saved()
    assert lab.take_sent() == [("b@b:7", AppendEntriesReply(1, "a", True))]


def test_a_vote_request_is_never_returned_to_the_caller_of_a_unary_call() -> None:
    """A call only accepts a reply to its request."""
    lab = Lab()
    replies: list[Reply] = []
    lab.node.receive(asks_vote(1), replies.append)
    lab.loop.run()
    lab.saved()
    lab.time_out()
    lab.saved()
    assert [message for to, message in lab.take_sent() if to.startswith("b")] == [RequestVote(2, "a", 0, 0, "a:1")]


def test_a_failed_save_stops_the_node_without_an_acknowledgement() -> None:
    """A failed fsync is not retried; the answer to waiting requests is that the outcome is unknown."""
    lab = Lab().lead()
    lab.ask(SET)
    lab.take_sent()
    lab.disk.saves.pop()[1](StorageFailed("disk.json: no space left"))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2), heartbeat(9))
    assert [answer.status for answer in lab.answers] == [AnswerStatus.TIMEOUT]
    assert lab.take_events() == [(EventKind.STORAGE_FAILED, "a stops: disk.json: no space left")]
    assert lab.take_sent() == []


def test_a_save_that_completes_after_the_stop_has_no_effect() -> None:
    """A stopped node neither sends nor writes."""
    lab = Lab()
    lab.receive(asks_vote(1))
    lab.node.halt()
    lab.saved()
    assert lab.take_sent() == []


def test_a_node_that_stops_answers_waiting_requests_and_refuses_new_ones() -> None:
    """Each request is answered exactly once."""
    lab = Lab().lead()
    lab.ask(SET)
    lab.ask(GET)
    asyncio.run(lab.node.stop(hand_over=False))
    asyncio.run(lab.node.stop(hand_over=False))
    lab.ask(SET)
    assert sorted(answer.status for answer in lab.answers) == [
        AnswerStatus.NOT_LEADER,
        AnswerStatus.NOT_LEADER,
        AnswerStatus.TIMEOUT,
    ]
    assert lab.answers[-1].reason == "a is stopped"
    assert lab.take_events()[-1] == (EventKind.STOPPED, "a stopped")


def test_a_turn_that_is_scheduled_when_the_node_stops_has_no_effect() -> None:
    """Its inputs are discarded."""
    lab = Lab()
    lab.node.receive(asks_vote(1))
    lab.node.halt()
    lab.loop.run()
    assert lab.disk.saves == []


class RaisingMachine:
    """A state machine that violates its contract by raising exceptions."""

    def apply(self, command: bytes) -> bytes:
        raise ValueError("poison")

    def query(self, query: bytes) -> bytes:
        return b""

    def snapshot(self) -> Iterator[bytes]:
        yield b""

    def restore(self, pieces: Iterable[bytes]) -> None:
        pass


def test_a_node_answers_with_the_exception_of_its_state_machine_and_continues() -> None:
    """Otherwise every server would stop at the same entry, and again after each restart."""
    lab = Lab(machine=RaisingMachine()).lead()
    lab.ask(SET)
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2))
    lab.saved()
    assert lab.answers == [Answer(AnswerStatus.FAILED, reason="the state machine raised ValueError('poison')")]
    assert lab.node.status().last_applied == 2


# --- Time ---


def test_the_election_timer_expires_without_a_leader() -> None:
    """§3.4: a follower that receives no messages for an election timeout becomes a candidate."""
    lab = Lab()
    lab.time_out()
    assert lab.node.status().role == "candidate"


def test_a_heartbeat_restarts_the_election_timer() -> None:
    """§3.4: a server remains a follower as long as it receives valid RPCs from a leader."""
    lab = Lab()
    first_deadline = lab.node.raft.deadline
    lab.loop.now = first_deadline - 0.01
    lab.receive(heartbeat())
    lab.loop.advance(first_deadline)
    assert lab.node.status().role == "follower"
    assert lab.loop.timers[-1].when() == lab.node.raft.deadline > first_deadline


def test_a_paused_node_reads_its_messages_before_it_starts_an_election() -> None:
    """After a pause, the election timer has expired, but there may be a heartbeat in the socket."""
    lab = Lab()
    lab.loop.pause(lab.node.raft.deadline + 5)
    assert lab.node.status().role == "follower"
    lab.receive(heartbeat())
    lab.loop.pause(lab.loop.now + READ_GRACE_S)
    assert lab.node.status().role == "follower"


def test_a_node_that_is_late_twice_starts_an_election() -> None:
    """Otherwise an overloaded server would never become a candidate."""
    lab = Lab()
    lab.loop.pause(lab.node.raft.deadline + 5)
    lab.loop.pause(lab.loop.now + 5)
    assert lab.node.status().role == "candidate"


def test_a_leader_sends_heartbeats_when_its_timer_expires() -> None:
    """§3.4: a leader sends periodic heartbeats."""
    lab = Lab().lead()
    lab.loop.advance(lab.node.raft.deadline)
    assert sorted(to for to, _ in lab.take_sent()) == ["b@b:1", "c@c:1"]


# --- Status and log ---


def test_the_status_shows_the_node_and_its_followers() -> None:
    """STATUS: node, role, term, log, commit, applied, match, and the time of the last message of each server."""
    lab = Lab().lead()
    status = lab.node.status()
    assert (status.role, status.current_term, status.voted_for, status.leader_id) == ("leader", 1, "a", "a")
    assert (status.first_index, status.last_index, status.commit_index, status.last_applied) == (1, 1, 1, 1)
    assert status.voters == {"a": "a:1", "b": "b:1", "c": "c:1"}
    assert status.peers[0] == PeerStatus("b", match_index=1, next_index=2, inflight=0, heard_s=0.0)


def test_log_returns_the_existing_entries_of_the_requested_range() -> None:
    """LOG: each entry with term and kind."""
    lab = Lab().lead()
    lab.ask(SET)
    first = LogEntry(1, 1, "no-op", b"cluster version %d" % lab.machine.newest_version)
    assert lab.node.log(-5, 99) == [first, LogEntry(2, 1, "command", SET.command)]


# --- Start ---


class FailingDisk(ManualDisk):
    """A disk on which every save fails."""

    def save(self, save: Save, on_saved: OnSaved) -> None:
        on_saved(StorageFailed("read-only"))


def test_a_cluster_cannot_be_founded_if_the_disk_fails() -> None:
    """§3.8: the initial configuration must be on disk."""
    disk = FailingDisk()
    with pytest.raises(StorageFailed):
        asyncio.run(open_state(disk, None, Sessions(Store()), VOTERS))
    assert disk.closed == 1


@dataclass
class FakeServer:
    """A server whose start can fail."""

    opens: bool = True
    address: str = "a:1"

    async def start(self, handler: Handler) -> None:
        if not self.opens:
            raise StorageFailed("the port is taken")

    async def stop(self) -> None:
        pass


class DiskWithState(ManualDisk):
    """A disk with a saved state, on which every save succeeds immediately."""

    def __init__(self, saved: Saved | None = None) -> None:
        super().__init__()
        self.saved = saved

    def load(self) -> Saved | None:
        return self.saved

    def save(self, save: Save, on_saved: OnSaved) -> None:
        on_saved(None)


def test_a_founder_leads_a_cluster_of_one_server() -> None:
    """§4.4: the first server starts alone, and others join by AddServer."""

    async def run() -> None:
        async with await RaftNode.create("a", FakeServer(), DiskWithState(), Lab()._connect, leader=True) as node:
            assert node.status().voters == {"a": "a:1"}

    asyncio.run(run())


def test_a_server_that_will_join_a_cluster_starts_without_a_configuration() -> None:
    """§4.4: with an empty configuration, it never becomes a candidate."""

    async def run() -> None:
        async with await RaftNode.create("a", FakeServer(), DiskWithState(), Lab()._connect) as node:
            assert node.status().voters == {}

    asyncio.run(run())


def test_a_saved_configuration_has_precedence_over_founding_a_cluster() -> None:
    """Thus a server can be restarted with the same arguments."""

    async def run() -> None:
        disk = DiskWithState(Saved(current_term=7, base=Base(configuration=VOTERS)))
        async with await RaftNode.create("a", FakeServer(), disk, Lab()._connect, leader=True) as node:
            assert (node.status().current_term, len(node.status().voters)) == (7, 3)

    asyncio.run(run())


def test_a_node_whose_server_cannot_start_closes_its_files() -> None:
    """The next attempt must be able to lock them."""
    disk = DiskWithState()
    with pytest.raises(StorageFailed):
        asyncio.run(RaftNode.create("a", FakeServer(opens=False), disk, Lab()._connect, leader=True))
    assert disk.closed == 1
