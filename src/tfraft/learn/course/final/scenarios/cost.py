"""What a node costs in messages and bytes, and the scenes that judge waste. The limits are far above what is needed."""

import random
from functools import partial
from typing import Final

from tfraft.learn.course.final.program import NodeProgram
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS, RETRY_MS, DirectedNetwork
from tfraft.learn.course.final.scenarios.scenes import NodeScene
from tfraft.learn.course.final.symptoms import SLOW_REPAIR, WASTE, Milestone, Stalled
from tfraft.learn.course.final.values import size_of
from tfraft.learn.course.steps.check import WriteCost

LARGE_VALUE_BYTES: Final = 2_000
MAX_BYTES_PER_LARGE_WRITE: Final = 40_000
MAX_MESSAGES_PER_WRITE: Final = 50
MAX_IDLE_MESSAGE_BYTES: Final = 1_000
REPAIRED_ENTRIES: Final = 16
"""The number of entries that a follower lacks. Each entry needs a client of its own. The entries are not committed, so
that no snapshot can replace them."""
MAX_REPAIR_HEARTBEATS: Final = 12
_SMALL_BYTES: Final = 10
_WRITES: Final = 30


def write_cost(program: NodeProgram) -> WriteCost | None:
    """The cost of small writes in a healthy cluster of three servers. None if they get no answers."""
    world = DirectedNetwork(program, 3, stall_timeout_ms=2 * ATTEMPT_MS)
    try:
        world.start()
        return _cost_of_writes(world, _SMALL_BYTES)
    except Stalled:
        return None


def _cost_of_writes(world: DirectedNetwork, size_bytes: int) -> WriteCost:
    _write(world, size_bytes)
    before = len(world.sent)
    for _ in range(_WRITES):
        _write(world, size_bytes)
    sizes = [size_of(packet.message) for packet in world.sent[before:]]
    return WriteCost(round(len(sizes) / _WRITES, 1), sum(sizes) // _WRITES)


def _write(world: DirectedNetwork, size_bytes: int) -> None:
    rng = random.Random(len(world.calls))
    world.serve(verb="SET", key="data", text=rng.randbytes(size_bytes // 2).hex())


def _large_writes(world: DirectedNetwork) -> None:
    cost = _cost_of_writes(world, LARGE_VALUE_BYTES)
    if cost.messages > MAX_MESSAGES_PER_WRITE:
        raise world.stalled(WASTE, f"a write takes {cost.messages:.0f} messages; the limit is {MAX_MESSAGES_PER_WRITE}")
    if cost.size_bytes > MAX_BYTES_PER_LARGE_WRITE:
        facts = f"a write of {LARGE_VALUE_BYTES:,} bytes takes {cost.size_bytes:,} bytes of messages"
        raise world.stalled(WASTE, f"{facts}; the limit is {MAX_BYTES_PER_LARGE_WRITE:,}")


def _idle(world: DirectedNetwork) -> None:
    """An idle leader must send small messages. Tested three times, as the log can be empty right after a snapshot."""

    def is_large() -> bool:
        return any(size_of(packet.message) > MAX_IDLE_MESSAGE_BYTES for packet in world.sent[-2:])

    for _ in range(3):
        _write(world, LARGE_VALUE_BYTES)
        world.run(ATTEMPT_MS // 3)
        if world.run(ATTEMPT_MS // 3, is_large):
            size, source, target = max((size_of(packet.message), *packet.link) for packet in world.sent[-2:])
            facts = f"a second after the last write, {source} still sends {size:,} bytes to {target} in one message"
            raise world.stalled(WASTE, f"{facts}; the limit is {MAX_IDLE_MESSAGE_BYTES:,}")


def _repair(world: DirectedNetwork, follower: str) -> None:
    """s2 lacks the last entries of s1, and s3 has others. The leader's clock runs only when nothing else happens."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.connect()
    calls = [world.ask("s1") for _ in range(REPAIRED_ENTRIES)]
    world.settle()
    world.elect("s3", "s2")
    world.connect()
    for call in calls:
        world.ask_again("s3", call)
    world.settle()
    world.elect("s1", "s2")
    world.connect(["s1", follower])
    saves = world.hosts["s1"].saves
    call = world.ask("s1")
    for _ in range(MAX_REPAIR_HEARTBEATS):
        world.heartbeat("s1")
        if world.run(ATTEMPT_MS, lambda: call.is_answered or "s1" not in world.leaders):
            return
        if world.hosts["s1"].saves == saves or calls[-1].is_answered:  # It may ignore requests until it has committed.
            world.ask_again("s1", call)
    facts = f"{follower} lacks {REPAIRED_ENTRIES} entries of s1, and still holds up a write"
    raise world.stalled(SLOW_REPAIR, f"{facts} after {MAX_REPAIR_HEARTBEATS} heartbeats")


COST_SCENES: Final = (
    NodeScene(Milestone.COST, "heartbeats are small", [_idle]),
    NodeScene(Milestone.COST, "a write is sent only a few times", [_large_writes]),
    NodeScene(Milestone.COST, "a log is repaired quickly", [partial(_repair, follower=name) for name in ("s2", "s3")]),
)
