"""Typed methods for HyperLogLogs; names and order of arguments are those of redis-py."""

from tfraft.client.conversion import Text, Word
from tfraft.client.request import Request, command
from tfraft.client.typed.return_types import as_done, as_int


class HyperLogLogCommands:
    """Estimates of the number of distinct members."""

    @command
    def pfadd(self, key: Text, *members: Word, once: Text | None = None) -> Request[int]:
        """Add members to a HyperLogLog. Returns 1 if it has changed, otherwise 0."""
        return Request(["PFADD", key, *members], as_int, once)

    @command
    def pfcount(self, *keys: Text) -> Request[int]:
        """The estimated number of distinct members in all these HyperLogLogs."""
        return Request(["PFCOUNT", *keys], as_int)

    @command
    def pfmerge(self, destination: Text, *sources: Text, once: Text | None = None) -> Request[bool]:
        """Add the members of the HyperLogLogs `sources` to `destination`."""
        return Request(["PFMERGE", destination, *sources], as_done, once)
