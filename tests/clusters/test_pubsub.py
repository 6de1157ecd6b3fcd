"""A message that a Redis client publishes at any node reaches the subscribers at all others."""

from contextlib import AsyncExitStack

from tests.support.cluster_lab import BOTH_KINDS, make
from tests.whole.process.redis_client import redis_client


@BOTH_KINDS
async def test_published_message_reaches_subscribers_at_all_running_nodes(kind: str) -> None:
    async with make(kind, 3, redis_port=0) as cluster, AsyncExitStack() as stack:
        addresses = {member.server_id: member.redis for member in cluster.members}
        listeners = {name: await stack.enter_async_context(redis_client(at)) for name, at in addresses.items()}
        for listener in listeners.values():
            assert await listener.ask("SUBSCRIBE", "news") == [b"subscribe", b"news", 1]
        for name, address in addresses.items():
            async with redis_client(address) as client:
                assert await client.ask("PUBLISH", "news", f"from {name}") == 3
                assert await client.ask("PUBSUB", "NUMSUB", "news") == [b"news", 3]
            for listener in listeners.values():
                assert await listener.next() == [b"message", b"news", f"from {name}".encode()]

        leader = cluster.leader
        assert leader is not None
        await cluster.kill_node(leader[0])
        del addresses[leader[0]], listeners[leader[0]]
        for address in addresses.values():
            async with redis_client(address) as client:
                assert await client.ask("PUBLISH", "news", "still here") == 2
            for listener in listeners.values():
                assert await listener.next() == [b"message", b"news", b"still here"]
