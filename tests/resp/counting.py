"""Redis clients that increment a counter, to compare their replies with the executed commands."""

import asyncio

from redis.asyncio import Redis
from redis.asyncio.retry import Retry
from redis.backoff import NoBackoff
from redis.exceptions import ConnectionError, RedisError

from tests.support.recorder import eventually


class CountingClients:
    """Clients that increment `n` on these nodes until their connection ends, without retries."""

    def __init__(self, members):
        self.counted = 0
        self.errors = []
        self._is_running = True
        addresses = [member.redis for member in members] * 3
        self._tasks = {asyncio.create_task(self._count(address)): address for address in addresses}

    async def _count(self, address):
        host, port = address.split(":")
        async with Redis(host=host, port=int(port), retry=Retry(NoBackoff(), 0), socket_timeout=20) as redis:
            while self._is_running:
                try:
                    await redis.incr("n")
                except ConnectionError:
                    return
                except RedisError as error:
                    self.errors.append(error)
                    return
                self.counted += 1

    async def until_counting(self):
        """Wait until all clients are counting."""
        begin = self.counted
        await eventually(lambda: self.counted > begin + 30)

    async def until_disconnected(self, address):
        """Wait until the clients of this node have lost their connection."""
        await asyncio.wait([task for task, place in self._tasks.items() if place == address])

    async def finish(self):
        """Let each client finish its request."""
        self._is_running = False
        await asyncio.gather(*self._tasks)
