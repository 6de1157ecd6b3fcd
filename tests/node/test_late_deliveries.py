"""An unconfirmed item is put back when its server or client has failed, or after five minutes."""

import pytest

from tests.support.node_lab import Lab
from tests.support.script_lab import encoded
from tests.support.systems import takes_long
from tfraft.core.messages import AppendEntriesReply
from tfraft.core.requests import ClientRequest, TransferLeadership


def seconds_until_put_back(server, *, is_open=False, mode=">=1", returned_after_s=None):
    """`a` leads, `b` answers it, and `c` is silent."""
    lab = Lab().lead()
    lab.machine.wait_listener.is_open = lambda ticket: is_open
    lab.ask(ClientRequest(encoded("RPUSH", "jobs", "job")))
    lab.ask(ClientRequest(encoded("TF.BLOCK", "BLPOP", "jobs", 0, f"a ticket@{server}", 1, mode)))
    for step in range(1240):
        if step / 4 == returned_after_s:
            lab.ask(ClientRequest(encoded("TF.RETURN", f"a ticket@{server}")))
        while lab.disk.saves:
            lab.saved()
        lab.receive(AppendEntriesReply(1, "b", True, match_index=lab.node.raft.state.log.last_index))
        if lab.machine.query(encoded("LLEN", "jobs")) == b":1\r\n":
            return step // 4
        lab.loop.advance(lab.loop.now + 0.25)
    return None


@pytest.mark.parametrize("server", ["c", "d", ""], ids=["silent", "removed", "Python client"])
def test_the_item_of_a_failed_server_or_client_is_put_back_after_ten_seconds(server):
    assert seconds_until_put_back(server) == 10


def test_a_server_soon_gives_up_the_deliveries_from_before_its_restart():
    assert seconds_until_put_back("a") == 2


@takes_long
def test_a_follower_that_answers_has_five_minutes():
    assert seconds_until_put_back("b") == 300


@takes_long
def test_a_python_client_can_give_back_a_claimed_item_after_it_was_cut_off():
    assert seconds_until_put_back("", mode="<=1", returned_after_s=290) == 290


@takes_long
def test_the_leader_keeps_its_own_open_deliveries():
    assert seconds_until_put_back("a", is_open=True) is None


TICKET = "a ticket@"
POP = ("TF.BLOCK", "BLPOP", "jobs", 0, TICKET, 1, "<=1")


def run_for(lab, seconds, *, commits):
    """Let time pass. Without `commits`, `b` answers its leader `a`, but takes no entries."""
    raft = lab.node.raft.state
    for _ in range(4 * seconds):
        while lab.disk.saves:
            lab.saved()
        lab.receive(AppendEntriesReply(1, "b", True, match_index=raft.log.last_index if commits else raft.commit_index))
        lab.loop.advance(lab.loop.now + 0.25)


def served_python_client():
    """A leader with a job that is assigned to a Python client, which has not claimed it."""
    lab = Lab().lead()
    lab.ask(ClientRequest(encoded(*POP)))
    lab.ask(ClientRequest(encoded("RPUSH", "jobs", "job")))
    run_for(lab, 1, commits=True)
    return lab


def jobs_after_return(lab):
    run_for(lab, 2, commits=True)
    lab.ask(ClientRequest(encoded("TF.RETURN", TICKET)))
    run_for(lab, 1, commits=True)
    return lab.machine.query(encoded("LLEN", "jobs"))


@pytest.mark.parametrize("claim", [POP, ("TF.UNBLOCK", TICKET)], ids=["repeated command", "end of the wait"])
@pytest.mark.parametrize("ahead_bytes", [0, 4_000_000], ids=["in the log", "in the backlog"])
def test_a_python_client_can_give_back_an_item_whose_claim_was_committed_late(claim, ahead_bytes):
    lab = served_python_client()
    lab.ask(ClientRequest(encoded("SET", "key", "x" * ahead_bytes)))
    lab.ask(ClientRequest(encoded(*claim)))
    run_for(lab, 12, commits=False)
    assert jobs_after_return(lab) == b":1\r\n"


def test_a_python_client_can_give_back_an_item_whose_claim_waited_for_a_transfer():
    lab = served_python_client()
    run_for(lab, 9, commits=True)
    lab.ask(TransferLeadership("c"))
    lab.ask(ClientRequest(encoded(*POP)))
    run_for(lab, 12, commits=True)
    assert jobs_after_return(lab) == b":1\r\n"


def test_the_claim_of_another_client_does_not_keep_an_item_from_being_put_back():
    lab = served_python_client()
    lab.ask(ClientRequest(encoded("TF.UNBLOCK", "other@")))
    run_for(lab, 12, commits=False)
    log = lab.node.raft.state.log
    assert b"TF.ABANDON" in log.entry(log.last_index).data
