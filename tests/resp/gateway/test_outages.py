"""With default settings, each write is answered before redis-py gives up, and silently sends it again."""

import asyncio
from itertools import permutations

import pytest
from redis import Redis

from tests.resp.gateway_lab import three_gateways
from tests.support.recorder import run_virtually
from tests.support.redis_py import needs_new_redis_py
from tfraft.core.config import RaftConfig
from tfraft.core.requests import AnswerStatus
from tfraft.resp.gateway.deadlines import CHECK_INTERVAL_S, request_timeouts

pytestmark = pytest.mark.ci

SERVER = RaftConfig()
MARGIN_S = 0.5
"""For the network, and for a loaded machine."""
CUTS = {
    "isolated": lambda me, leader, source, target: me in (source, target),
    "cannot send": lambda me, leader, source, target: source == me,
    "cannot receive": lambda me, leader, source, target: target == me,
    "cannot send to the leader": lambda me, leader, source, target: (source, target) == (me, leader),
    "leader is isolated": lambda me, leader, source, target: leader in (source, target),
    "no link works": lambda me, leader, source, target: True,
}


async def keep_writing(gateway, pause_s, seconds, *, only_reads=False):
    """The duration and the status of each write, or read, of one client."""
    loop = asyncio.get_running_loop()
    end = loop.time() + seconds
    results = []
    while loop.time() < end:
        await asyncio.sleep(pause_s)
        sent_at = loop.time()
        answer = loop.create_future()
        if only_reads:
            gateway.read(b"read", answer.set_result)
        else:
            gateway.write([b"write"], answer.set_result)
        status = (await answer).status
        results.append((loop.time() - sent_at, status))
    return results


def writes_during(cut, role, *, are_others_writing):
    """The results of three clients at a server with this role, from shortly before the cut."""

    async def scenario():
        async with three_gateways(config=SERVER, timeouts=request_timeouts(SERVER)) as nodes:
            leader = await nodes.leader()
            me = leader if role == "leader" else min(nodes.nodes.keys() - {leader})
            links = [link for link in permutations(nodes.nodes, 2) if CUTS[cut](me, leader, *link)]
            asyncio.get_running_loop().call_later(0.5, nodes.cuts.update, links)
            clients = [keep_writing(nodes.gateways[me], pause_s, 9) for pause_s in (0.1, 0.9, 2.3)]
            if are_others_writing:
                clients.append(keep_writing(nodes.gateways[max(nodes.nodes.keys() - {me})], 0.3, 9))
            return [result for results in (await asyncio.gather(*clients))[:3] for result in results]

    return run_virtually(scenario(), limit_s=100)


@needs_new_redis_py
@pytest.mark.parametrize("are_others_writing", [False, pytest.param(True, marks=pytest.mark.slow)])
@pytest.mark.parametrize("role", ["follower", pytest.param("leader", marks=pytest.mark.slow)])
@pytest.mark.parametrize("cut", CUTS)
def test_write_is_answered_before_redis_py_gives_up(cut, role, are_others_writing):
    longest_s, _ = max(writes_during(cut, role, are_others_writing=are_others_writing))
    assert longest_s <= Redis().get_connection_kwargs()["socket_timeout"] - MARGIN_S


@pytest.mark.virtual_time
@pytest.mark.parametrize("only_reads", [False, True], ids=["write", "read"])
@pytest.mark.parametrize("role", ["follower", "leader"])
@pytest.mark.parametrize("election_timeout_s", [1.0, 10.0])
@pytest.mark.parametrize("reply_timeout_s", [1.5, 4.0])
async def test_reply_timeout_holds_with_any_election_timeout(reply_timeout_s, election_timeout_s, role, only_reads):
    config = RaftConfig(election_timeout_s=election_timeout_s, heartbeat_interval_s=0.25)
    async with three_gateways(config=config, timeouts=request_timeouts(config, reply_timeout_s)) as nodes:
        nodes.start_election("a")
        assert await nodes.leader() == "a"
        asyncio.get_running_loop().call_later(0.5, nodes.cuts.update, list(permutations(nodes.nodes, 2)))
        gateway = nodes.gateways["a" if role == "leader" else "b"]
        clients = [keep_writing(gateway, pause_s, 5, only_reads=only_reads) for pause_s in (0.1, 0.9)]
        longest_s = max(seconds for results in await asyncio.gather(*clients) for seconds, _ in results)
    assert longest_s <= reply_timeout_s + CHECK_INTERVAL_S


def test_writes_at_a_follower_succeed_when_the_leader_vanishes():
    results = writes_during("leader is isolated", "follower", are_others_writing=False)
    assert {status for _, status in results} == {AnswerStatus.OK}


@needs_new_redis_py
@pytest.mark.parametrize("recovers_after_s", [7, pytest.param(9, marks=pytest.mark.slow)])
def test_write_behind_a_congested_link_is_answered_before_redis_py_gives_up(recovers_after_s):
    async def congest(nodes, link):
        for step in range(recovers_after_s * 10):
            nodes.delays_s[link] = min(step * 0.06, 3.4)
            await asyncio.sleep(0.1)
        nodes.delays_s.clear()

    async def scenario():
        async with three_gateways(config=SERVER, timeouts=request_timeouts(SERVER)) as nodes:
            leader = await nodes.leader()
            me = min(nodes.nodes.keys() - {leader})
            clients = [keep_writing(nodes.gateways[me], pause_s, 10) for pause_s in (0.1, 0.4, 0.9, 2.3)]
            others = keep_writing(nodes.gateways[leader], 0.3, 14)
            *results, _, _ = await asyncio.gather(*clients, others, congest(nodes, (leader, me)))
            return max(seconds for result in results for seconds, _ in result)

    longest_s = run_virtually(scenario(), limit_s=100)
    assert longest_s <= Redis().get_connection_kwargs()["socket_timeout"] - MARGIN_S
