"""A node of `start_node` without data helps to elect no leader that may lack a write which it had acknowledged."""

import pytest

from tests.support.node_lab import Lab, asks_vote
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, InstallSnapshot, PreVote, RequestVoteReply
from tfraft.core.state import Role
from tfraft.errors import DataError
from tfraft.server.empty_start import FILE_NAME, EmptyStartGuard

FIRST_ENTRY = AppendEntries(1, "b", 0, 0, Entries.of(Entry(1, EntryKind.NO_OP, b"")))
HEARTBEAT_AT_9 = AppendEntries(1, "b", prev_log_index=9, prev_log_term=1)


class EmptyNode:
    """The node `a`, behind its guard."""

    def __init__(self, directory, **lab_arguments):
        self.lab = Lab(**lab_arguments)
        self._directory = directory
        self.restart()

    def restart(self):
        self._guard = EmptyStartGuard(self.lab.node, self._directory)

    def receive(self, *messages):
        for message in messages:
            self._guard.receive(message)
            self.lab.loop.run()
            while self.lab.disk.saves:
                self.lab.saved()

    def votes_for(self, candidate, last_index):
        """Whether it grants its vote in a new term, when its leader has long been silent."""
        self.lab.time_out()
        term = self.lab.node.raft.state.current_term + 1
        self.receive(asks_vote(term, candidate, last_index, last_term=min(last_index, 1)))
        return RequestVoteReply(term, "a", True) in [message for _, message in self.lab.take_sent()]

    def leads_with_votes_of(self, voters):
        self.lab.time_out()
        self.lab.saved()
        term = self.lab.node.raft.state.current_term
        self.receive(*(RequestVoteReply(term, voter, True) for voter in voters))
        return self.lab.node.raft.state.role is Role.LEADER


def test_it_does_not_vote_before_it_has_heard_from_all(tmp_path):
    assert not EmptyNode(tmp_path).votes_for("c", last_index=5)


@pytest.mark.parametrize(("last_index", "votes"), [(8, False), (9, True)])
@pytest.mark.parametrize(
    "heard",
    [
        PreVote(2, "b", last_log_index=9, last_log_term=1),
        HEARTBEAT_AT_9,
        InstallSnapshot(1, "b", Snapshot(Base(index=9, term=1), 100, 0), 0, 0),
    ],
    ids=["all", "leader", "snapshot"],
)
def test_it_votes_only_for_a_log_as_long_as_those_that_it_has_heard_of(tmp_path, heard, last_index, votes):
    node = EmptyNode(tmp_path)
    node.receive(heard)
    assert node.votes_for("c", last_index) is votes


@pytest.mark.parametrize(("last_index", "votes"), [(8, False), (9, True)])
def test_it_keeps_the_rule_after_a_restart_during_its_catch_up(tmp_path, last_index, votes):
    node = EmptyNode(tmp_path)
    node.receive(HEARTBEAT_AT_9, FIRST_ENTRY)
    node.restart()
    assert node.votes_for("c", last_index) is votes


def test_it_does_not_lead_before_it_has_caught_up(tmp_path):
    node = EmptyNode(tmp_path)
    node.receive(HEARTBEAT_AT_9, FIRST_ENTRY)
    assert not node.leads_with_votes_of("c")


def test_it_leads_with_a_majority_once_it_has_caught_up(tmp_path):
    node = EmptyNode(tmp_path)
    node.receive(FIRST_ENTRY)
    assert node.leads_with_votes_of("c")


@pytest.mark.parametrize(("voters", "leads"), [("b", False), ("bb", False), ("bc", True)])
def test_without_entries_it_needs_the_votes_of_all(tmp_path, voters, leads):
    assert EmptyNode(tmp_path).leads_with_votes_of(voters) is leads


def test_votes_of_different_terms_do_not_add_up(tmp_path):
    node = EmptyNode(tmp_path)
    node.leads_with_votes_of("b")
    assert not node.leads_with_votes_of("c")


def test_it_votes_for_the_first_leader_of_a_new_cluster(tmp_path):
    assert EmptyNode(tmp_path).votes_for("c", last_index=0)


def test_a_joining_node_does_not_vote_before_it_has_caught_up(tmp_path):
    node = EmptyNode(tmp_path, configuration=Configuration())
    node.receive(HEARTBEAT_AT_9, FIRST_ENTRY)
    assert not node.votes_for("c", last_index=8)


def test_it_takes_no_entries_until_it_has_stored_the_required_log(tmp_path):
    node = EmptyNode(tmp_path / "missing")
    node.receive(HEARTBEAT_AT_9)
    assert node.lab.take_sent() == []


def test_a_damaged_file_is_refused(tmp_path):
    (tmp_path / FILE_NAME).write_text("[1,")
    with pytest.raises(DataError, match=FILE_NAME):
        EmptyNode(tmp_path)
