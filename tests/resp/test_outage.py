"""Clients leave a server that has had no leader for a while."""

from contextlib import asynccontextmanager
from dataclasses import replace

import pytest

from tests.resp.resp_lab import STATUS, lab, on_both_loops, requests
from tests.support.recorder import eventually
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.resp.outage import OutageWatch
from tfraft.resp.protocol.answers import NO_LEADER, UNKNOWN

PATIENCE_S = 2.0
FOLLOWER = replace(STATUS, role="follower", leader_id="b", peers=[], election_timeout_s=0.5)
LEADERLESS = replace(FOLLOWER, leader_id=None)
SUBSCRIBED = b"*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n"


@asynccontextmanager
async def watched():
    """A server, and a function that lets it have a status for some seconds."""
    async with lab() as one:
        one.server._outage_watch = None  # The test sets the time.
        watch = OutageWatch(one.server.state)
        now_s = one.server.state.loop.time() - 60  # SENTINEL reads the real clock, which must be later.

        def spend(seconds, status=LEADERLESS):
            nonlocal now_s
            one.gateway.current = status
            watch.check(one.server.connections, now_s)
            now_s += seconds
            watch.check(one.server.connections, now_s)

        yield one, spend


async def stays(client):
    """Whether the connection is open, and remains so after a reply."""
    return [await client.replies_to(b"") for _ in range(2)] == [b"", b""]


@pytest.mark.parametrize(
    ("question", "reply"),
    [
        ("GET-MASTER-ADDR-BY-NAME mymaster", b"*-1\r\n"),
        ("MASTERS", b"*0\r\n"),
        ("MASTER mymaster", b"-ERR No such master with that name\r\n"),
        ("REPLICAS mymaster", b"-ERR No such master with that name\r\n"),
    ],
)
@on_both_loops
async def test_server_that_is_cut_off_names_no_master(question, reply):
    async with watched() as (one, spend):
        spend(PATIENCE_S)
        await (await one.client()).ask(requests(f"SENTINEL {question}"), reply)


@pytest.mark.parametrize("question", ["SLOTS", "SHARDS", "NODES"])
@on_both_loops
async def test_server_that_is_cut_off_shows_no_slots_until_it_has_a_leader(question):
    async with watched() as (one, spend):
        spend(PATIENCE_S)
        client = await one.client()
        await client.ask(requests(f"CLUSTER {question}"), NO_LEADER)
        spend(0, FOLLOWER)
        assert b"16383" in await client.replies_to(requests(f"CLUSTER {question}"))


@on_both_loops
async def test_clients_stay_during_an_election():
    async with watched() as (one, spend):
        client = await one.client()
        await client.ask(requests("SET a 1"), b"+OK\r\n")
        spend(PATIENCE_S - 0.1)
        assert await stays(client)


@on_both_loops
async def test_server_names_a_master_as_soon_as_it_has_a_leader_again():
    async with watched() as (one, spend):
        spend(PATIENCE_S)
        one.gateway.current = STATUS
        assert b"127.0.0.1" in await (await one.client()).replies_to(requests("SENTINEL MASTERS"))


@pytest.mark.parametrize(
    ("commands", "replies"),
    [
        ("SET a 1", b"+OK\r\n"),
        ("GET a", b"$-1\r\n"),
        ("SCRIPT FLUSH", b"+OK\r\n"),
        ("WATCH a", b"+OK\r\n"),
        ("SESSION OPEN", b":1\r\n"),
        ("MULTI\nINCR a\nEXEC", b"+OK\r\n+QUEUED\r\n*1\r\n:1\r\n"),
    ],
)
@on_both_loops
async def test_idle_connection_that_uses_the_leader_is_closed(commands, replies):
    async with watched() as (one, spend):
        client = await one.client()
        await client.ask(requests(commands), replies)
        spend(PATIENCE_S)
        assert await client.read_until_closed() == b""


@pytest.mark.parametrize("commands", ["READMODE stale 60\nGET a", "INFO raft", "SENTINEL MASTERS"])
@on_both_loops
async def test_connection_that_needs_no_leader_stays(commands):
    async with watched() as (one, spend):
        client = await one.client()
        await client.replies_to(requests(commands))
        client.send(requests(commands.splitlines()[-1]))
        await client.reader.readline()
        spend(PATIENCE_S)
        await client.replies_to(b"")
        assert await stays(client)


@pytest.mark.parametrize(
    ("command", "error"),
    [
        ("BLPOP jobs 0", NO_LEADER),
        ("XREAD BLOCK 0 STREAMS jobs $", NO_LEADER),
        ("BLMOVE jobs active LEFT RIGHT 0", UNKNOWN),
    ],
)
@on_both_loops
async def test_waiting_client_gets_an_error_and_is_disconnected(command, error):
    async with watched() as (one, spend):
        client = await one.client()
        client.send(requests(command))
        await eventually(lambda: one.server.state.blocked_clients.count == 1)
        spend(PATIENCE_S)
        assert await client.read_until_closed() == error


@on_both_loops
async def test_pending_write_is_answered_before_the_connection_is_closed():
    async with watched() as (one, spend):
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("INCR a"))
        await one.asked(1)
        spend(PATIENCE_S)
        one.gateway.refusals.append(Answer(AnswerStatus.TIMEOUT))
        one.gateway.release()
        assert await client.read_until_closed() == UNKNOWN


@on_both_loops
async def test_incomplete_request_is_answered_before_the_connection_is_closed():
    async with watched() as (one, spend):
        client = await one.client()
        await client.ask(requests("INCR a") + b"*2\r\n$4\r\nINCR\r\n", b":1\r\n")
        spend(PATIENCE_S)
        client.send(b"$1\r\na\r\n")
        assert await client.read_until_closed() == b":2\r\n"


@on_both_loops
async def test_connection_stays_if_a_leader_returns_before_its_reply():
    async with watched() as (one, spend):
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("INCR a"))
        await one.asked(1)
        spend(PATIENCE_S)
        spend(1, FOLLOWER)
        one.gateway.release()
        await client.expect(b":1\r\n")
        assert await stays(client)


@on_both_loops
async def test_subscriber_is_disconnected_only_once():
    async with watched() as (one, spend):
        before, after = await one.client(), await one.client()
        await before.ask(requests("SUBSCRIBE news"), SUBSCRIBED)
        spend(PATIENCE_S)
        assert await before.read_until_closed() == b""
        await after.ask(requests("SUBSCRIBE news"), SUBSCRIBED)
        spend(PATIENCE_S)
        await (await one.client()).ask(requests("PUBLISH news hello"), b":1\r\n")


@on_both_loops
async def test_waiting_client_is_sent_away_by_a_server_that_is_behind_its_leader():
    async with watched() as (one, spend):
        client = await one.client()
        client.send(requests("BLPOP jobs 0"))
        await eventually(lambda: one.server.state.blocked_clients.count == 1)
        spend(0, replace(FOLLOWER, is_behind=True))
        assert (await client.read_until_closed()).startswith(b"-CLUSTERDOWN a does not keep up with the leader ")
