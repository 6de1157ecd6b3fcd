"""Redis clients that send random pipelines."""

from tfraft.testing.simulator.clients.redis_clients import RedisClient


class RedisProgram(RedisClient):
    """A Redis client of a run with a mix."""
