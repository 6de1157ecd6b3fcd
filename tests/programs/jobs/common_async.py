"""The connections of the programs that use asyncio."""

from common import FOREVER, LOGIN, OPTIONS, SENTINELS
from redis.asyncio.retry import Retry
from redis.asyncio.sentinel import Sentinel, SentinelManagedConnection, SentinelManagedSSLConnection


class Connection(SentinelManagedSSLConnection if "ssl" in LOGIN else SentinelManagedConnection):
    async def send_packed_command(self, *args, **kwargs):
        await self.connect()
        await super().send_packed_command(*args, **kwargs)


sentinel = Sentinel(SENTINELS, retry=Retry(*FOREVER), **OPTIONS)
pool = sentinel.master_for("mymaster", connection_class=Connection).connection_pool
