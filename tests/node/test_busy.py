"""A node is busy while its event loop computes without running its timers."""

import pytest

from tests.node.test_cluster_version import OldCluster
from tests.support.node_lab import Lab, heartbeat
from tfraft.core.messages import AppendEntriesReply, Busy
from tfraft.core.requests import ClientRequest
from tfraft.core.state import Role
from tfraft.node.busy import LATE_S, REPEAT_S, SAMPLE_S, still_arriving
from tfraft.node.settings import NodeSettings


class Watched:
    """A leader whose processor time the test controls."""

    def __init__(self, kind=Lab, **settings):
        self.lab = kind(settings=NodeSettings(**settings))
        self.lab.lead()
        self.used_s = 0.0
        self.watch = self.lab.node.busy
        self.watch.start(lambda: self.used_s)

    def block(self, seconds, *, computing=True):
        """Let time pass without running the event loop, and return what the other thread would send then."""
        self.lab.loop.now += seconds
        self.used_s += seconds * computing
        return self.watch.notice()

    def role_afterwards(self):
        self.lab.loop.advance(self.lab.loop.now + 0.05)
        return self.lab.node.raft.state.role


def test_node_that_computes_without_a_break_sends_a_notice():
    node = Watched()
    assert node.block(0.08) == Busy(1, "a", node.lab.loop.now)


def test_node_that_is_fully_loaded_with_short_requests_sends_no_notice():
    node = Watched()
    for _ in range(20):
        assert node.block(SAMPLE_S + LATE_S / 2) is None
        node.lab.loop.pause(node.lab.loop.now)


def test_other_thread_waits_until_the_node_can_be_busy():
    node = Watched()
    node.block(0.03)
    assert node.block(node.watch.pause_s() - 0.001) is None
    assert node.block(0.002) is not None


def test_notices_are_repeated_at_intervals():
    node = Watched()
    assert [node.block(0.8 * REPEAT_S) is not None for _ in range(5)] == [True, False, True, False, True]


def test_leader_that_has_stepped_down_sends_no_notice():
    node = Watched()
    node.lab.loop.advance(node.lab.loop.now + 1.2)
    assert (node.lab.node.raft.state.role, node.block(0.08)) == (Role.FOLLOWER, None)


def test_node_that_waits_sends_no_notice():
    assert Watched().block(5.0, computing=False) is None


def test_notices_end_when_a_busy_node_starts_to_wait():
    node = Watched()
    node.block(1.0)
    assert node.block(1.0, computing=False) is None


def test_no_notice_is_sent_while_older_servers_may_be_members():
    assert Watched(OldCluster).block(1.0) is None


def test_stopped_node_sends_no_notice():
    node = Watched()
    node.lab.node.halt()
    assert node.block(1.0) is None


def test_leader_stays_in_office_after_it_was_busy():
    node = Watched()
    node.block(5.0)
    assert node.role_afterwards() is Role.LEADER


def test_leader_steps_down_after_it_was_frozen():
    node = Watched()
    node.block(5.0, computing=False)
    assert node.role_afterwards() is Role.FOLLOWER


def test_leader_without_a_majority_steps_down_during_a_series_of_long_commands():
    node = Watched()
    for _ in range(50):
        node.block(0.1)
        node.lab.loop.pause(node.lab.loop.now)
    assert node.lab.node.raft.state.role is not Role.LEADER


def test_follower_starts_no_election_while_a_message_of_its_leader_arrives():
    lab = Lab()
    lab.receive(heartbeat(), still_arriving("b"))
    lab.loop.advance(lab.loop.now + 2.5)
    assert lab.node.raft.state.leader_id == "b"


def test_follower_asks_only_its_leader_to_wait_while_a_message_arrives(monkeypatch):
    monkeypatch.setattr("tfraft.node.busy.OLDEST_LIVE_VERSION", 0)
    lab = Lab()
    lab.receive(heartbeat())
    lab.saved()
    lab.receive(still_arriving("b"), still_arriving("c"))
    assert [sent for sent in lab.take_sent() if type(sent[1]) is Busy] == [("b@b:1", Busy(1, "a", lab.loop.now))]


def test_leader_stays_while_a_message_of_a_follower_arrives():
    lab = Lab().lead()
    lab.loop.advance(lab.loop.now + 0.01)
    lab.receive(still_arriving("b"))
    lab.loop.advance(lab.loop.now + 2.5)
    assert lab.node.raft.state.role is Role.LEADER


@pytest.mark.parametrize(("syncs", "role"), [(1, Role.LEADER), (0, Role.FOLLOWER)])
def test_leader_stays_during_a_long_save_only_while_its_syncs_finish(syncs, role):
    lab = Lab().lead()
    lab.ask(ClientRequest(b"x"))
    for _ in range(6):
        lab.disk.syncs += syncs
        lab.receive(AppendEntriesReply(1, "b", success=True, match_index=1))
        lab.loop.advance(lab.loop.now + 0.3)
    assert lab.node.raft.state.role is role


@pytest.mark.parametrize(("steps", "role"), [(8, Role.LEADER), (12, Role.FOLLOWER)])
def test_leader_gives_a_large_save_time_for_its_size(monkeypatch, steps, role):
    monkeypatch.setattr("tfraft.node.busy.SAVED_BYTES_PER_S", 5_000)
    lab = Lab().lead()
    lab.ask(ClientRequest(bytes(10_000)))
    for _ in range(steps):
        lab.receive(AppendEntriesReply(1, "b", success=True, match_index=1))
        lab.loop.advance(lab.loop.now + 0.3)
    assert lab.node.raft.state.role is role


@pytest.mark.parametrize("syncs", [1, 0])
def test_follower_asks_its_leader_to_wait_for_a_long_save_only_while_its_syncs_finish(monkeypatch, syncs):
    monkeypatch.setattr("tfraft.node.busy.OLDEST_LIVE_VERSION", 0)
    lab = Lab()
    lab.disk.syncs = 7
    lab.receive(heartbeat())
    for _ in range(3):
        lab.disk.syncs += syncs
        lab.loop.advance(lab.loop.now + 0.3)
        lab.receive(heartbeat(), heartbeat())
    assert [to for to, message in lab.take_sent() if type(message) is Busy] == ["b@b:1"] * 3 * syncs
