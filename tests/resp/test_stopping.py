"""A node that shuts down gracefully answers the requests in progress, and executes no others."""

import asyncio

import pytest

from tests.resp.counting import CountingClients
from tests.resp.resp_lab import lab, on_both_loops, request, requests
from tests.support.cluster_lab import until
from tfraft import AnswerStatus, MemoryCluster, TcpCluster


@on_both_loops
async def test_a_request_in_progress_is_answered_before_the_connection_ends():
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(request("INCR", "n"))
        await one.asked(1)
        draining = asyncio.create_task(one.server.drain(20))
        await asyncio.sleep(0)
        one.gateway.release()
        assert await client.read_until_closed() == b":1\r\n"
        await draining


@on_both_loops
async def test_a_pipeline_that_has_arrived_is_executed_as_a_whole():
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET n\nINCR n"))  # The write waits for the read.
        await one.asked(1)
        draining = asyncio.create_task(one.server.drain(20))
        await asyncio.sleep(0)
        one.gateway.holds = False
        one.gateway.release()
        assert await client.read_until_closed() == b"$-1\r\n:1\r\n"
        await draining


@on_both_loops
async def test_a_client_without_a_request_in_progress_is_disconnected_immediately():
    async with lab() as one:
        idle, listener = await one.client(), await one.client()
        await idle.ask(requests("PING"), b"+PONG\r\n")
        await listener.ask(requests("SUBSCRIBE news"), b"*3\r\n$9\r\nsubscribe\r\n$4\r\nnews\r\n:1\r\n")
        await one.server.drain(600)
        assert (await idle.read_until_closed(), await listener.read_until_closed()) == (b"", b"")


@on_both_loops
async def test_a_server_that_drains_accepts_no_connections():
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(request("INCR", "n"))
        await one.asked(1)
        draining = asyncio.create_task(one.server.drain(20))
        await asyncio.sleep(0)
        refused = await asyncio.gather(one.client(), return_exceptions=True)
        assert isinstance(refused[0], OSError)
        one.gateway.release()
        await draining


@on_both_loops
async def test_requests_that_have_not_started_at_shutdown_are_not_executed():
    async with lab() as one:
        client = await one.client()
        one.gateway.holds = True
        client.send(requests("GET n\nINCR n"))
        await one.asked(1)
        await one.server.drain(0.01)
        one.gateway.release()
        await one.server.stop()
        assert len(one.gateway.asked) == 1


# --- In a cluster ---


async def leave(cluster, verb, server_id):
    """Let this node leave. The removal is refused until the leader has received replies from the others."""

    async def is_done():
        answer = await getattr(cluster, verb)(server_id)
        return answer is None or answer.status is AnswerStatus.OK

    await until(is_done)


@pytest.mark.process
@pytest.mark.parametrize("kind", [MemoryCluster, TcpCluster])
@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize("verb", ["stop_node", "remove"])
async def test_each_increment_at_a_node_that_leaves_is_answered_if_it_was_executed(kind, role, verb):
    async with kind(3, redis_port=0) as cluster:
        clients = CountingClients(cluster.members)
        await clients.until_counting()
        [leader, _] = cluster.leader
        leaving = next(one for one in cluster.members if (one.server_id == leader) == (role == "leader"))
        await leave(cluster, verb, leaving.server_id)
        await clients.until_disconnected(leaving.redis)
        await clients.until_counting()
        await clients.finish()
        assert (int(await cluster.get("n")), clients.errors) == (clients.counted, [])


@pytest.mark.process
@pytest.mark.parametrize("kind", [MemoryCluster, TcpCluster])
async def test_each_increment_is_answered_if_it_was_executed_before_the_whole_cluster_ends(kind, tmp_path):
    async with kind(3, redis_port=0, data=tmp_path) as cluster:
        clients = CountingClients(cluster.members)
        await clients.until_counting()
    await clients.finish()
    async with kind(3, data=tmp_path) as cluster:
        assert (int(await cluster.get("n")), clients.errors) == (clients.counted, [])
