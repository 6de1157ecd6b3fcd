"""A cluster with manual elections does what it is told, and nothing else."""

import asyncio
from contextlib import closing

import pytest

import tfraft
from tests.support.cluster_lab import run, until
from tests.support.recorder import DEADLINE_S
from tests.support.systems import TAKES_SECONDS
from tfraft import open_cluster
from tfraft.clusters import health
from tfraft.clusters.health_requests import request_health
from tfraft.clusters.local.client_port import ClientPort
from tfraft.clusters.local.fork import Fork
from tfraft.errors import Refused, SettingError, Unavailable
from tfraft.tools.doctor.facts_from_cluster import facts_of
from tfraft.tools.doctor.rules import examine

pytestmark = TAKES_SECONDS


def directed(nodes=3, **settings):
    """Make a test of a scene, which gets a running cluster."""

    def decorate(scene):
        async def main():
            async with open_cluster("memory", nodes, **{"manual": True, **settings}) as cluster:
                await scene(cluster)

        def test():
            run(main())

        return test

    return decorate


@directed()
async def test_n1_leads_term_1(cluster):
    assert cluster.leader == ("n1", 1)


@directed(manual=False)
async def test_timeout_is_refused_unless_elections_are_manual(cluster):
    for call in (cluster.time_out("n2"), cluster.request_votes("n2", 9, [])):
        with pytest.raises(SettingError, match="--manual"):
            await call


@directed(5)
async def test_split_vote_stays_split_after_the_network_heals(cluster):
    await cluster.partition([["n1"], ["n2", "n3"]])
    await cluster.time_out("n2")
    await cluster.time_out("n4")
    await cluster.heal()
    await cluster.settle()
    roles = [(await cluster.status(member.server_id)).role for member in cluster.members]
    assert roles == ["follower", "candidate", "follower", "candidate", "follower"]


@directed()
async def test_timeout_names_a_voter_with_a_more_recent_log(cluster):
    await cluster.partition([["n3"]])
    await cluster.execute_on("n1", ["SET", "x", "1"])
    await cluster.kill_node("n1")
    await cluster.heal()
    assert await cluster.time_out("n3") == (
        "n3 timed out, and remains a candidate in term 2. Votes: n3 (1 of 3). "
        "n1: not running. n2: refused, with a more recent log (entry 2 of term 1)."
    )


@directed()
async def test_timeout_names_a_vote_whose_reply_is_lost(cluster):
    await cluster.cut("n1", "n3")
    assert (await cluster.time_out("n3")).endswith("Votes: n2 n3 (2 of 3). n1: voted, but the reply is lost.")


@directed()
async def test_held_write_is_committed_after_its_release(cluster):
    await cluster.inject("hold", "n1", amount=2)
    outcome = await cluster.execute_on("n1", ["SET", "x", "1"])
    assert (outcome.reply, outcome.holders, await cluster.fate_of(outcome)) == (None, ("n1",), "open")
    await cluster.heal()
    await cluster.settle()
    assert await cluster.fate_of(outcome) == "committed"


@directed()
async def test_hold_lets_only_the_earlier_entries_reach_a_follower_that_was_down(cluster):
    await cluster.kill_node("n3")
    for value in "123":
        await cluster.execute_on("n1", ["SET", "x", value])
    await cluster.inject("hold", "n1", amount=4)
    await cluster.start_node("n3")
    await cluster.settle()
    held = await cluster.status("n3")
    await cluster.heal()
    await cluster.settle()
    released = await cluster.status("n3")
    assert (held.last_index, released.last_index) == (3, 4)


@directed()
async def test_held_snapshot_is_not_waited_for(cluster):
    await cluster.kill_node("n3")
    for value in "123":
        await cluster.execute_on("n1", ["SET", "x", value])
    await cluster.take_snapshot("n1")
    await cluster.inject("hold", "n1", amount=4)
    await cluster.start_node("n3")
    await cluster.settle()
    assert (await cluster.status("n3")).last_index == 1


@directed()
async def test_follower_refuses_a_write(cluster):
    with pytest.raises(Refused, match="it follows n1"):
        await cluster.execute_on("n2", ["SET", "x", "1"])


@directed()
async def test_cut_off_leader_answers_no_read(cluster):
    await cluster.partition([["n1"]])
    with pytest.raises(Unavailable, match="no majority"):
        await cluster.execute_on("n1", ["GET", "x"])


@directed()
async def test_every_python_client_is_told_to_time_out(cluster):
    async with ClientPort(cluster) as port, await tfraft.aconnect(port.address) as remote:
        await remote.set("x", "1")
        await cluster.partition([["n1"]])
        for client in (cluster, cluster.as_client(), remote):
            for call in (client.set("x", "2"), client.get("x")):
                with pytest.raises(Refused, match="TIMEOUT"):
                    await call


@directed(redis_port=0)
async def test_redis_client_is_told_to_time_out(cluster):
    await cluster.kill_node("n1")
    reader, writer = await asyncio.open_connection(*cluster.members[1].redis.split(":"))
    for command in (b"GET x\r\n", b"SET x 1\r\n"):
        writer.write(command)
        reply = await reader.readline()
        assert reply.startswith(b"-CLUSTERDOWN")
        assert b"TIMEOUT" in reply
    writer.close()
    await writer.wait_closed()


@directed()
async def test_doctor_names_timeout(cluster):
    await cluster.partition([["n1"]])
    assert any("TIMEOUT" in diagnosis.remedy for diagnosis in examine(await facts_of(cluster)))


@directed()
async def test_fork_stays_manual(cluster):
    async with Fork(cluster, cluster.moment()) as fork:
        assert (await fork.time_out("n2")).startswith("n2 timed out, and leads term 2.")


async def reply_of_n1(cluster, command):
    host, _, port = cluster.members[0].redis.rpartition(":")
    reader, writer = await asyncio.open_connection(host, int(port))
    writer.write(command)
    with closing(writer):
        return await reader.readline()


@directed(redis_port=0)
async def test_redis_write_at_a_leader_without_a_majority_is_refused_before_the_log(cluster):
    async def has_noticed():
        status = await cluster.status("n1")
        return min(status.heard_s.values()) > status.election_timeout_s

    await cluster.partition([["n1"]])
    await until(has_noticed)
    assert (await reply_of_n1(cluster, b"INCR p\r\n")).startswith(b"-CLUSTERDOWN")
    assert (await cluster.status("n1")).last_index == 1


@pytest.mark.slow
@directed(redis_port=0)
async def test_redis_read_at_a_leader_that_has_just_lost_its_majority_ends(cluster):
    await cluster.partition([["n1"]])
    assert b"TIMEOUT" in await reply_of_n1(cluster, b"GET p\r\n")


@directed()
async def test_paused_node_gets_nothing_of_a_leader_that_has_crashed_meanwhile(cluster):
    await cluster.pause_node("n2")
    await cluster.execute_on("n1", ["SET", "x", "1"])
    await cluster.kill_node("n1")
    await cluster.resume_node("n2")
    await cluster.settle()
    assert (await cluster.status("n2")).last_index == 1


@pytest.mark.lua
@directed()
async def test_entry_of_a_script_is_followed(cluster):
    await cluster.partition([["n1"]])
    write = await cluster.execute_on("n1", ["EVAL", "redis.call('SET', 'x', 1)", "0"])
    await cluster.heal()
    await cluster.settle()
    assert (write.holders, await cluster.fate_of(write)) == (("n1",), "committed")


@pytest.mark.lua
@directed()
async def test_script_behind_an_open_entry_is_refused_for_good(cluster):
    await cluster.partition([["n1"]])
    await cluster.execute_on("n1", ["SET", "t", "1", "EX", "100"])
    with pytest.raises(Refused, match="all earlier entries"):
        await cluster.execute_on("n1", ["EVAL", "redis.call('SET', 'x', 1)", "0"])
    await cluster.heal()
    assert await cluster.get("x") is None


@directed()
async def test_hold_is_named_wherever_it_keeps_a_write_waiting(cluster):
    await cluster.inject("hold", "n1", amount=2)
    found = await request_health(cluster)
    assert health.describe_health(health.quorum_in(found)).startswith("entries held back from index 2")
    assert [diagnosis.what for diagnosis in examine(await facts_of(cluster))] == ["Writes wait."]
    with pytest.raises(Unavailable, match="held back from index 2 on: HEAL"):
        await cluster.as_client().with_timeout(0.2).set("x", 1)


@pytest.mark.parametrize(("nodes", "summary"), [(3, "can lose 0 nodes"), (5, "can lose 2 nodes")])
async def test_cut_between_two_voters_is_counted(nodes, summary):
    async with open_cluster("memory", nodes, manual=True) as cluster:
        await cluster.cut("n1", "n3")
        found = await request_health(cluster)
    state, _, losses = health.describe_health(health.quorum_in(found)).split(" · ")
    assert (state, losses) == ("degraded", summary)


@directed()
async def test_joint_consensus_is_described_with_both_majorities(cluster):
    await cluster.inject("hold", "n1", amount=3)
    changing = asyncio.create_task(cluster.change(["n3", "n4", "n5"], timeout_s=DEADLINE_S))

    async def is_joint():
        return (await cluster.status("n3")).old_voters

    await until(is_joint)
    await cluster.settle()
    changing.cancel()
    await asyncio.wait([changing])
    await cluster.kill_node("n1")
    await cluster.kill_node("n2")
    assert "(1 of 3 old voters, 3 of 3 new ones)" in await cluster.time_out("n4")
    assert any("n1 and n2 are missing" in diagnosis.why for diagnosis in examine(await facts_of(cluster)))


def test_restarted_cluster_is_led_by_a_node_with_the_latest_log(tmp_path):
    with open_cluster("memory", 3, data=tmp_path, manual=True).blocking() as cluster:
        cluster.kill_node("n1")
        cluster.time_out("n3")
    with open_cluster(data=tmp_path, manual=True).blocking() as cluster:
        assert cluster.leader == ("n2", 3)
