"""Actions that write until a node takes a snapshot, whatever its threshold is.

The check cannot read what a node saves, but it knows the size. A write that does not make the saved state grow has
caused a snapshot. A state that is too small for the last N entries has none of the entries before them.

The writes are ordinary requests, so the loss of any of them shows in `read_all`. They move on to a new key before its
letters are used up.
"""

from collections.abc import Callable, Sequence
from typing import Final

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.scenarios.directed_network import RETRY_MS, DirectedNetwork
from tfraft.learn.course.final.symptoms import NO_ANSWER, UNBOUNDED
from tfraft.learn.course.final.values import size_of

MAX_SAVED_ENTRIES: Final = 1_000
_MAX_WRITES_WITHOUT_SNAPSHOT: Final = MAX_SAVED_ENTRIES + 100
WRITES_PER_KEY: Final = 50
MIN_ENTRY_BYTES: Final = 12
"""A lower bound for the size of a saved entry, which has at least the key, the letter, the client and a number."""
_KEPT_EVENTS: Final = 300


class SavedSizes:
    """Follows the size of what a server has saved. Call `update` after each write."""

    def __init__(self, world: DirectedNetwork, name: str) -> None:
        self.name = name
        self.size = size_of(world.hosts[name].disk)
        self.has_compacted = False
        """Whether the last write has caused a snapshot."""
        self.has_discarded = False
        """Whether the server has discarded all entries that it had when this object was created."""
        self._world = world
        self._saves = world.hosts[name].saves
        self._writes = 0
        self._compacted_at = 0
        self._growths: list[int] = []

    def update(self) -> None:
        """Measure the saved state after a write. Raises Stalled if it has grown for too long."""
        host = self._world.hosts[self.name]
        before = self.size
        self.size = size_of(host.disk)
        self._writes += 1
        has_grown = self.size - before >= MIN_ENTRY_BYTES
        self.has_compacted = not has_grown and (host.saves > self._saves or not host.saves)
        self._saves = host.saves
        if has_grown:
            self._growths.append(self.size - before)
        elif self.has_compacted:
            self._compacted_at = self._writes
        growths = sorted(self._growths[-20:]) or [MIN_ENTRY_BYTES]
        entry_bytes = growths[len(growths) // 4]  # The lower quartile, as a cautious estimate.
        # The state is too small for the entries of all writes since the start, so it has none of the older ones.
        if self._compacted_at and self.size < 0.8 * entry_bytes * self._writes:
            self.has_discarded = True
        if (
            self._writes - self._compacted_at > _MAX_WRITES_WITHOUT_SNAPSHOT
            or self._writes > 3 * _MAX_WRITES_WITHOUT_SNAPSHOT
        ):
            facts = f"what {self.name} saves has grown to {self.size:,} bytes in {self._writes:,} writes"
            raise self._world.stalled(UNBOUNDED, facts)


def next_write(world: DirectedNetwork, leader: str, verb: str = "APPEND", key: str = "", text: str = "") -> ClientCall:
    """Send one of the many writes that make a log long."""
    world.forget_contents(_KEPT_EVENTS)
    return world.ask(leader, verb, key or f"filler-{len(world.calls) // WRITES_PER_KEY + 1}", text)


def write(
    world: DirectedNetwork, names: Sequence[str], send: Callable[[DirectedNetwork, str], ClientCall] = next_write
) -> None:
    """Connect these servers, and require the answer to one more request. Other requests are not sent again."""
    world.run_together(names)
    call = send(world, world.require_leader(names))
    end_ms = world.now_ms + world.stall_timeout_ms
    # A follower that is far behind may need a heartbeat for each entry, which only the scenes about cost judge.
    end_ms += len(world.calls) * RETRY_MS // 3
    while not world.run(RETRY_MS * len(call.sent_at), lambda: call.answered_by):
        if world.now_ms > end_ms:
            facts = f"{call.client} has sent {call} for at least {world.stall_timeout_ms // 1000} s in vain"
            raise world.stalled(NO_ANSWER, f"{facts}, while {' and '.join(names)} reach each other")
        world.ask_again(world.require_leader(names), call)


def fill(
    world: DirectedNetwork, *names: str, send: Callable[[DirectedNetwork, str], ClientCall] = next_write
) -> dict[str, int]:
    """Write until these servers have discarded their present entries, and the first has just taken a snapshot.

    Returns for each server the smallest size that it has saved without those entries."""
    world.tell(f"clients write until {' and '.join(names)} have replaced their entries by snapshots")
    servers = [SavedSizes(world, name) for name in names]
    smallest: dict[str, int] = {}
    while not (servers[0].has_compacted and servers[0].has_discarded and len(smallest) == len(names)):
        write(world, names, send)
        if size_of(world.hosts[names[0]].disk) < servers[0].size:
            world.run(RETRY_MS // 2)  # The followers learn of the commit, and may take snapshots, too.
        for server in servers:
            server.update()
            if server.has_discarded:
                smallest[server.name] = min(server.size, smallest.get(server.name, server.size))
    world.run(RETRY_MS // 2)
    return smallest


def until_snapshot(world: DirectedNetwork, *names: str) -> int:
    """Write until the first of these servers takes a snapshot. Returns the number of writes."""
    sizes = SavedSizes(world, names[0])
    writes = 0
    while not sizes.has_compacted:
        write(world, names)
        sizes.update()
        writes += 1
    return writes


def approach_snapshot(world: DirectedNetwork, writes_left: int) -> None:
    """Elect s1 in a new cluster, and write until its second snapshot is about this many writes away."""
    world.elect("s1", *world.names)
    world.tell("clients write until shortly before the second snapshot")
    for _ in range(until_snapshot(world, *world.names) - writes_left):
        write(world, world.names)
    world.run(RETRY_MS // 2)


def read_all(world: DirectedNetwork, leader: str, *voters: str) -> None:
    """Try to elect a server, and read all keys there."""
    world.elect(leader, *voters)
    for key in dict.fromkeys(call.key for call in world.calls):
        write(world, (leader, *voters), lambda world, name, key=key: world.ask(name, "GET", key))  # type: ignore[misc]
