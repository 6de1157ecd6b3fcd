"""TIMEOUT reports the votes that were cast, and STATUS, DOCTOR and the prompt give one verdict on the quorum."""

import asyncio

import pytest

from tests.support.changed_core import drop_election_restriction, edit_election, let_half_commit, let_half_elect
from tests.support.systems import TAKES_SECONDS
from tfraft import open_cluster
from tfraft.clusters.directing import quorum_of
from tfraft.clusters.health import describe_health, quorum_after_removal
from tfraft.errors import Unavailable
from tfraft.tools.doctor.facts_from_cluster import facts_of
from tfraft.tools.doctor.rules import examine
from tfraft.trace.reported_state import quorum_sizes

pytestmark = [pytest.mark.virtual_time, *TAKES_SECONDS]


def manual(nodes):
    return open_cluster("memory", nodes, manual=True)


async def diagnoses(cluster):
    return {diagnosis.name: diagnosis for diagnosis in examine(await facts_of(cluster))}


async def begin_but_hold(cluster, change):
    """Let the leader n1 append a change of members, which no other node gets."""
    await cluster.inject("hold", "n1", amount=2)
    changing = asyncio.create_task(change)
    await cluster.settle()
    while (await cluster.status("n1")).last_index < 2 and not changing.done():
        await cluster.settle()
    changing.cancel()
    await asyncio.wait([changing])


# --- Votes ---


@pytest.mark.parametrize("held_from", [2, 0], ids=["voter lives", "voter fails"])
async def test_timeout_names_a_vote_that_a_correct_core_would_refuse(held_from, monkeypatch):
    """Unless the entries of n3 are held back, they overwrite a committed one, and n2 stops on an assertion."""
    asyncio.get_running_loop().set_exception_handler(lambda *_: None)
    drop_election_restriction(monkeypatch)
    async with manual(3) as cluster:
        await cluster.partition([["n3"]])
        await cluster.execute_on("n1", ["SET", "x", "1"])
        await cluster.kill_node("n1")
        await cluster.heal()
        await cluster.inject("hold", "n3", amount=held_from)
        said = await cluster.time_out("n3")
    assert said == "n3 timed out, and leads term 2. Votes: n2 n3 (2 of 3). n1: not running."


async def test_timeout_ends_if_the_votes_could_commit_but_not_elect(monkeypatch):
    let_half_commit(monkeypatch)
    async with manual(4) as cluster:
        await cluster.partition([["n1", "n2"]])
        said = await cluster.time_out("n3")
    assert said == "n3 timed out, and remains a candidate in term 2. Votes: n3 n4 (2 of 4). n1 n2: not reached."


async def test_timeout_reports_a_second_leader_of_one_term(monkeypatch):
    let_half_elect(monkeypatch)
    async with manual(4) as cluster:
        await cluster.partition([["n1", "n2"]])
        await cluster.time_out("n2")
        assert (await cluster.time_out("n3")).startswith("n3 timed out, and leads term 2.")
        await cluster.settle()


async def test_refusal_names_the_log_if_the_rule_of_one_vote_is_deleted(monkeypatch):
    edit_election(monkeypatch, "on_request_vote", "and raft.voted_for in (None, request.candidate_id)", "")
    async with manual(3) as cluster:
        await cluster.partition([["n3"]])
        await cluster.time_out("n2")
        await cluster.partition([["n2"]])
        events = []
        cluster.observe(lambda event: events.append(event.text))
        said = await cluster.time_out("n3")
    assert "n1: refused, already voted for n2, and with a more recent log (entry 2 of term 2)." in said
    assert "n1 refuses n3: it has voted for n2 in term 2, and its own log is ahead" in events


async def test_event_does_not_call_a_log_up_to_date_that_is_behind(monkeypatch):
    drop_election_restriction(monkeypatch)
    async with manual(3) as cluster:
        await cluster.partition([["n3"]])
        await cluster.execute_on("n1", ["SET", "x", "1"])
        await cluster.partition([["n1"]])
        await cluster.inject("hold", "n3", amount=2)
        events = []
        cluster.observe(lambda event: events.append(event.text))
        await cluster.time_out("n3")
    assert "n2 votes for n3 in term 2 (although its log is behind)" in events


async def test_timeout_shows_a_refusal_that_the_candidate_counts(monkeypatch):
    edit_election(monkeypatch, "count_vote", "reply.vote_granted and ", "")
    async with manual(3) as cluster:
        await cluster.partition([["n1"], ["n2"]])
        await cluster.time_out("n2")
        await cluster.partition([["n1"]])
        said = await cluster.time_out("n3")
    assert "Votes: n3 (1 of 3). n1: not reached. n2: refused, already voted for n2, but n3 counts it as a vote." in said


async def test_timeout_does_not_wait_for_a_refusal_that_is_never_sent(monkeypatch):
    edit_election(monkeypatch, "on_request_vote", "raft.replies.append(", "granted and raft.replies.append(")
    async with manual(3) as cluster:
        await cluster.partition([["n3"]])
        await cluster.execute_on("n1", ["SET", "x", "1"])
        await cluster.partition([["n1"]])
        assert (await cluster.time_out("n3")).endswith("n1: not reached. n2: no reply.")


async def test_election_without_an_end_names_the_candidate_that_counts_no_vote(monkeypatch):
    async with manual(3) as cluster:
        edit_election(monkeypatch, "count_vote", "reply.vote_granted and ", "False and ")
        with pytest.raises(Unavailable, match="n1 n2: voted, but n3 has not counted it"):
            await cluster.time_out("n3", timeout_s=0.5)


async def test_timeout_does_not_wait_for_a_voter_that_has_left():
    async with manual(4) as cluster:
        await begin_but_hold(cluster, cluster.remove("n1"))
        await cluster.partition([["n2"]])
        await cluster.inject("hold", "n1", amount=0)
        await cluster.settle()
        await cluster.heal()
        assert "n1: removed." in await cluster.time_out("n2")


async def test_trace_has_the_sizes_of_flexible_quorums(monkeypatch):
    let_half_commit(monkeypatch)
    async with manual(4) as cluster:
        assert quorum_sizes((await quorum_of(cluster)).configuration) == {"to_elect": [3], "to_commit": [2]}


# --- The quorum ---


async def test_side_that_lacks_a_change_of_members_has_the_quorum_of_the_old_ones():
    async with manual(5) as cluster:
        await begin_but_hold(cluster, cluster.change(["n1", "n2", "n3"]))
        await cluster.partition([["n1", "n2"]])
        quorum = await quorum_of(cluster)
        assert (quorum.holds, quorum.connected) == (True, ("n3", "n4", "n5"))


async def test_side_that_lacks_a_change_of_members_has_no_quorum_of_the_new_ones():
    async with manual(4) as cluster:
        await begin_but_hold(cluster, cluster.remove("n2"))
        await cluster.partition([["n1", "n2"]])
        assert not (await quorum_of(cluster)).holds


async def test_only_node_that_reaches_the_others_is_no_quorum_without_their_entries():
    async with manual(5) as cluster:
        await cluster.partition([["n3"]])
        await cluster.execute_on("n1", ["SET", "x", "1"])
        await cluster.kill_node("n1")
        await cluster.kill_node("n2")
        await cluster.heal()
        await cluster.cut("n4", "n5")
        assert "recent enough to be elected" in (await quorum_of(cluster)).sentence()


async def test_nodes_without_a_leader_can_lose_as_many_as_with_one():
    async with manual(5) as cluster:
        await cluster.kill_node("n1")
        await cluster.start_node("n1")
        assert describe_health(await quorum_of(cluster)) == "no leader · quorum 3 of 5 · can lose 2 nodes"


@pytest.mark.parametrize(("removed", "holds"), [("n3", True), ("n2", False)])
async def test_removal_keeps_the_quorum_only_if_it_is_that_of_the_missing_node(removed, holds):
    async with manual(3) as cluster:
        await cluster.kill_node("n3")
        assert quorum_after_removal((await quorum_of(cluster)).health, removed).holds is holds


async def test_leader_without_a_quorum_of_the_old_voters_is_not_waited_for():
    async with manual(5) as cluster:
        await begin_but_hold(cluster, cluster.change(["n1", "n2", "n3"]))
        await cluster.partition([["n1", "n2"]])
        with pytest.raises(Unavailable):
            await cluster.wait_for_leader(0)


async def test_error_does_not_deny_the_quorum_of_a_leader_that_can_commit(monkeypatch):
    let_half_commit(monkeypatch)
    async with manual(4) as cluster:
        await cluster.kill_node("n3")
        await cluster.kill_node("n4")
        await cluster.inject("hold", "n1", amount=2)
        with pytest.raises(Unavailable, match="2 of 4 left: still a quorum"):
            await cluster.as_client().with_timeout(0.2).set("x", 1)


# --- The doctor ---


@pytest.mark.parametrize(("nodes", "names"), [(3, ["no-spare", "weak-link"]), (5, ["weak-link"])])
async def test_doctor_reports_a_cut_between_followers(nodes, names):
    async with manual(nodes) as cluster:
        await cluster.cut("n2", "n3")
        found = await diagnoses(cluster)
    assert list(found) == names
    assert found["weak-link"].what == "An election may fail between n2 and n3."


async def test_doctor_reports_that_held_entries_of_a_follower_allow_no_loss():
    async with manual(3) as cluster:
        await cluster.inject("hold", "n2", amount=2)
        assert "the entries of n2 are held back" in (await diagnoses(cluster))["no-spare"].why


async def test_doctor_advises_heal_if_only_a_partition_prevents_a_quorum():
    async with manual(3) as cluster:
        await cluster.partition([["n1"], ["n2"]])
        assert (await diagnoses(cluster))["no-quorum"].remedy == "Type HEAL."


async def test_doctor_names_the_direction_of_a_cut_from_the_leader():
    async with manual(3) as cluster:
        await cluster.cut("n2", "n3")
        await cluster.time_out("n2")
        await asyncio.sleep(5)  # Of virtual time, so that n3 counts as silent.
        found = (await diagnoses(cluster))["cut-off"]
    assert (found.why, found.remedy) == ("Injected faults lose the messages from n2 to n3.", "Type HEAL.")
