"""A follower waits until it has applied an entry that the leader has answered, but not for long."""

import asyncio

import pytest

from tests.resp.gateway_lab import PATIENT, follower, three_gateways
from tests.support.recorder import run_virtually
from tests.support.systems import takes_long
from tfraft.core.config import IN_PROCESS
from tfraft.core.requests import ClientRequest


async def timed_wait(gateway, index):
    """Whether the entry was applied, and after how many seconds the wait has ended."""
    loop = asyncio.get_running_loop()
    began = loop.time()
    ended = loop.create_future()
    gateway.after_applying(index, ended.set_result)
    return await ended, loop.time() - began


@pytest.mark.virtual_time
async def test_follower_applies_an_answered_write_without_waiting_for_a_heartbeat():
    async with three_gateways() as nodes:
        leader = await nodes.leader()
        name = next(name for name in nodes.gateways if name != leader)
        gateway = nodes.gateways[name]
        for number in range(10):
            answered = asyncio.get_running_loop().create_future()
            gateway.request(ClientRequest(b"%d" % number), answered.set_result)
            index = (await answered).index
            is_applied, took_s = await timed_wait(gateway, index)
            assert is_applied
            assert nodes.nodes[name].machine.written[-1] == b"%d" % number
            assert took_s < IN_PROCESS.heartbeat_interval_s / 4


@takes_long
def test_wait_for_a_silent_leader_ends_after_an_election_timeout():
    async def scenario():
        async with follower("b") as lab:
            is_applied, took_s = await timed_wait(lab.gateway, 1)
            assert (is_applied, round(took_s)) == (False, PATIENT.election_timeout_s)

    run_virtually(scenario(), limit_s=2 * PATIENT.election_timeout_s)


@pytest.mark.virtual_time
async def test_node_without_a_leader_does_not_wait():
    async with follower("") as lab:
        is_applied, took_s = await timed_wait(lab.gateway, 1)
        assert (is_applied, round(took_s)) == (False, 0)


@pytest.mark.virtual_time
async def test_wait_ends_when_the_requests_are_aborted():
    async with follower("b") as lab:
        ends = []
        lab.gateway.after_applying(1, ends.append)
        lab.gateway.abort_requests()
        assert ends == [False]
