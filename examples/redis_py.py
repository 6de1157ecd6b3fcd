"""Code for redis-py works unchanged, with any node. Needs `pip install redis`.

python examples/redis_py.py
"""

import asyncio

import redis

from tfraft import TcpCluster


def use(address: str) -> None:
    """Use the node at this address, whether it is the leader or not."""
    host, _, port = address.rpartition(":")
    with redis.Redis(host, int(port)) as client:
        client.set("greeting", "hello world")
        with client.lock("report", timeout=30):  # Held in the whole cluster.
            client.incr("reports")
        client.hset("user", mapping={"name": "Ada", "born": 1815})
        print(client.get("greeting"), client.hgetall("user"))
        with client.pipeline() as pipeline:  # MULTI and EXEC: atomic.
            pipeline.incr("visits")
            pipeline.incr("visits")
            print(pipeline.execute())


if __name__ == "__main__":

    async def main() -> None:
        """Start a cluster."""
        async with TcpCluster(3, redis_port=0) as cluster:
            for member in cluster.members:
                await asyncio.to_thread(use, member.redis)

    asyncio.run(main())
