"""A Redis Cluster or Valkey Cluster as a source or a target. To the other modules, it looks like one Redis.

The given node names the masters and their slots. The commands are then sent over one connection to each master, and
redirections are not followed. SCAN misses keys that move between masters, so an import or export stops if slots are
moved.
"""

from collections.abc import Callable
from itertools import chain
from typing import Any, Final

from tfraft.errors import CommandError, DataError, MoveFailed, SettingError
from tfraft.resp.protocol.slots import SLOTS, slot_of
from tfraft.support.terminal.escapes import quoted
from tfraft.tools.import_export.endpoint import KeyCount, Replies, code_of
from tfraft.tools.import_export.parts import Words, as_dict
from tfraft.tools.import_export.redis_endpoint import RedisEndpoint, RedisSide, url_of

_Step = tuple[int, Words]
"""The number of a master, and a command for it."""
_Plan = tuple[list[_Step], Callable[[list[Any]], Any]]
"""The steps that replace a command, and the function that combines their replies."""

_KEY_IS_THIRD: Final = (b"MEMORY", b"XGROUP", b"XINFO")
"""Commands with a subcommand before their key."""
_REDIRECTIONS: Final = ("MOVED", "ASK", "TRYAGAIN")
_WAIT: Final = "repeat the command when `redis-cli --cluster check` finds nothing"


class RedisClusterEndpoint(RedisSide):
    """The Redis Cluster of the node `seed`. It supports only the commands that `parts.py` and `redis_source.py` use."""

    def __init__(self, seed: RedisEndpoint, timeout_s: float) -> None:
        self.name = f"the Redis Cluster of {seed.name}"
        owners = _find_owners(seed, self.name)
        numbers = {address: number for number, address in enumerate(sorted(set(owners)))}
        self._owners = [numbers[address] for address in owners]
        """The number of the master of each slot."""
        self.servers: list[RedisEndpoint] = []
        for host, port in numbers:
            options = {**seed.options, "host": host, "port": port}
            self.servers.append(RedisEndpoint(url_of(options), options, timeout_s))

    def connect(self) -> None:
        for server in self.servers:
            server.connect()

    def close(self) -> None:
        for server in self.servers:
            server.close()

    def require_whole(self) -> None:
        for number, server in enumerate(self.servers):
            if b"cluster_state:ok" not in server.require(0, [b"CLUSTER", b"INFO"]):
                raise DataError(f"{self.name} is down, according to {server.name}: {_WAIT}")
            # A line of CLUSTER NODES has the flags of a node as its third word, and its slots from the ninth on.
            lines = [line.split() for line in server.require(0, [b"CLUSTER", b"NODES"]).splitlines()]
            ranges = next(words[8:] for words in lines if b"myself" in words[2])
            expected = {slot for slot, owner in enumerate(self._owners) if owner == number}
            is_migrating = any(slot_range.startswith(b"[") for slot_range in ranges)
            if is_migrating or _slots_in(ranges) != expected:
                raise DataError(self._moving(server))

    def require_writable(self, *, flushes: bool) -> None:
        for server in self.servers:  # Otherwise, some masters would be emptied before another refuses.
            server.require_writable(flushes=flushes)

    def key_counts(self) -> dict[int, KeyCount]:
        total: dict[int, KeyCount] = {}
        for server in self.servers:
            for database, count in server.key_counts().items():
                before = total.get(database, KeyCount(0, 0))
                total[database] = KeyCount(before.keys + count.keys, before.expiring + count.expiring)
        return dict(sorted(total.items()))

    def send(self, database: int, commands: list[Words], *, writes: bool) -> Replies:
        plans = [self._plan(words) for words in commands]
        queues: dict[int, list[Words]] = {}
        for steps, _ in plans:
            for number, words in steps:
                queues.setdefault(number, []).append(words)
        sent = {number: self.servers[number].send(database, queue, writes=writes) for number, queue in queues.items()}

        def replies() -> list[Any]:
            by_master = {number: wait_for_replies() for number, wait_for_replies in sent.items()}
            for number, master_replies in by_master.items():
                if any(_is_redirection(reply) for reply in master_replies):
                    raise MoveFailed(self._moving(self.servers[number]))
            unread = {number: iter(master_replies) for number, master_replies in by_master.items()}
            combined = []
            for steps, combine in plans:
                step_replies = [next(unread[number]) for number, _ in steps]
                combined.append(combine(step_replies))
            return combined

        return replies

    def _plan(self, words: Words) -> _Plan:
        match words[0]:
            case b"MGET":
                steps = [self._step([b"GET", key]) for key in words[1:]]
                return steps, _values
            case b"MSET":
                pairs = zip(words[1::2], words[2::2], strict=True)
                steps = [self._step([b"SET", key, value]) for key, value in pairs]
                return steps, _first
            case b"SCAN":
                return self._scan(words)
            case b"FLUSHALL" | b"FUNCTION":
                steps = [(number, words) for number in range(len(self.servers))]
                if words[:2] != [b"FUNCTION", b"LIST"]:
                    return steps, _first
                if b"LIBRARYNAME" in words:
                    return steps, _common_libraries
                return steps, self._all_libraries
            case _:
                return [self._step(words)], _first

    def _step(self, words: Words) -> _Step:
        key = words[2] if words[0] in _KEY_IS_THIRD else words[1]
        return self._owners[slot_of(key)], words

    def _scan(self, words: Words) -> _Plan:
        """Scans one master after the other. A cursor is the number of a master, a colon, and the cursor there."""
        master, _, cursor = words[1].rpartition(b":")
        number = int(master or 0)

        def with_next_cursor(replies: list[Any]) -> Any:
            if isinstance(replies[0], CommandError):
                return replies[0]
            next_cursor, keys = replies[0]
            next_number = number + 1 if next_cursor == b"0" else number
            if next_number >= len(self.servers):
                return [b"0", keys]
            return [b"%d:%b" % (next_number, next_cursor), keys]

        return [(number, [b"SCAN", cursor, *words[2:]])], with_next_cursor

    def _all_libraries(self, replies: list[Any]) -> Any:
        """The libraries of all masters together. Redis Cluster does not copy a library to the other masters."""
        first = _first(replies)
        if isinstance(first, CommandError):
            return first
        libraries: dict[bytes, dict[bytes, Any]] = {}
        for library in map(as_dict, chain.from_iterable(replies)):
            name = library[b"library_name"]
            earlier = libraries.setdefault(name, library)
            if earlier.get(b"library_code") != library.get(b"library_code"):
                problem = f"the masters of {self.name} have different versions of the function library {quoted(name)}"
                raise DataError(f"{problem}: load the right one on all of them")
        return list(libraries.values())

    def _moving(self, server: RedisEndpoint) -> str:
        return f"{self.name} is moving slots to or from {server.name}, or has replaced that master: {_WAIT}"


def _find_owners(seed: RedisEndpoint, name: str) -> list[tuple[str, int]]:
    """The host and the port of the master of each slot."""
    if "path" in seed.options:
        raise SettingError(f"{seed.name} is a node of a Redis Cluster: use its host and port")
    if b"cluster_state:ok" not in seed.require(0, [b"CLUSTER", b"INFO"]):
        raise DataError(f"{name} is down, or some of its slots have no master: {_WAIT}")
    owners: dict[int, tuple[str, int]] = {}
    for first, last, master, *_ in seed.require(0, [b"CLUSTER", b"SLOTS"]):
        host, port, *_ = master
        # With `cluster-preferred-endpoint-type unknown-endpoint`, all have the host at which the seed was reached.
        address = host.decode(errors="replace") if host else seed.options["host"], port
        owners.update(dict.fromkeys(range(first, last + 1), address))
    if len(owners) < SLOTS:
        raise DataError(f"some slots of {name} have no master: {_WAIT}")
    return [owners[slot] for slot in range(SLOTS)]


def _slots_in(ranges: list[bytes]) -> set[int]:
    """The slots in words such as `0-5460` and `7000`."""
    slots: set[int] = set()
    for slot_range in ranges:
        limits = slot_range.split(b"-")
        slots.update(range(int(limits[0]), int(limits[-1]) + 1))
    return slots


def _is_redirection(reply: Any) -> bool:
    return isinstance(reply, CommandError) and code_of(reply) in _REDIRECTIONS


def _first(replies: list[Any]) -> Any:
    """The first error, or else the first reply."""
    for reply in replies:
        if isinstance(reply, CommandError):
            return reply
    return replies[0]


def _values(replies: list[Any]) -> Any:
    """The reply of MGET, given those of GET. MGET returns nil for a key of another type."""
    values = []
    for reply in replies:
        if not isinstance(reply, CommandError):
            values.append(reply)
        elif code_of(reply) == "WRONGTYPE":
            values.append(None)
        else:
            return reply
    return values


def _common_libraries(replies: list[Any]) -> Any:
    """The libraries that every master has. Only these count as loaded."""
    first = _first(replies)
    if isinstance(first, CommandError):
        return first
    codes_by_master = [{as_dict(library)[b"library_code"] for library in reply} for reply in replies]
    common_codes = set.intersection(*codes_by_master)
    return [library for library in first if as_dict(library)[b"library_code"] in common_codes]
