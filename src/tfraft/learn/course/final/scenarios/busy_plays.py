"""Long random runs in which clients write without pause, while a follower gets its messages late or never.

The writes go to many keys in turn. So a snapshot has several chunks, and each chunk differs in the next snapshot.
"""

import random
from typing import Final

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.network import MAX_MESSAGES, TICK_MS, Packet
from tfraft.learn.course.final.scenarios.directed_network import RETRY_MS, DirectedNetwork
from tfraft.learn.course.final.scenarios.long_logs import WRITES_PER_KEY, fill, next_write, read_all, write

_KEYS: Final = 24
_MIN_WRITES: Final = 40
_MAX_CLIENTS: Final = 4
_LATE_MESSAGES: Final = 30


def next_append(world: DirectedNetwork, leader: str) -> ClientCall:
    """Send a write to the next key."""
    rounds, key = divmod(len(world.calls), _KEYS)
    first_key = 1 + rounds // WRITES_PER_KEY * _KEYS
    return next_write(world, leader, key=f"filler-{first_key + key}")


def leave_behind(world: DirectedNetwork) -> None:
    """Write until s3 needs a snapshot."""
    world.elect("s1", *world.names)
    fill(world, "s1", "s2", send=next_append)


def slow_follower(world: DirectedNetwork, seed: int) -> None:
    """s3 gets a few messages while s1 is busy, and some others while it catches up. Then it must have all data."""
    rng = random.Random(seed)
    # After `leave_behind`, the same number of writes causes another snapshot, whatever the threshold is.
    writes = max(len(world.calls), _MIN_WRITES)
    end = len(world.calls) + writes
    world.elect("s1", *world.names)
    world.run(rng.randrange(6) * TICK_MS)
    start = len(world.between("s1", "s3"))
    most_messages = len(world.sent) + MAX_MESSAGES // 4
    world.tell("clients write without pause, and few messages reach s3")
    chance = rng.choice((4, 8, 16)) / writes
    while len(world.calls) < end and len(world.sent) < most_messages:
        _write_together(world, rng.randint(1, _MAX_CLIENTS))
        if rng.random() < chance:
            recent = world.between("s1", "s3")[-rng.choice((1, 1, 8)) :]
            world.repeat(rng.sample(recent, min(len(recent), 1)))
    late = world.between("s1", "s3")[start:]
    if rng.random() < 0.8:
        _catch_up_with_noise(world, rng, rng.sample(late, min(len(late), _LATE_MESSAGES)))
    write(world, ("s1", "s3"), next_append)
    read_all(world, "s3", "s1")


def _catch_up_with_noise(world: DirectedNetwork, rng: random.Random, late: list[Packet]) -> None:
    """Connect s3 to s1, and deliver old messages between the new ones."""
    world.tell("old messages of s1 arrive at s3, between new ones", at="s3")
    world.give_turn("s1", "s3")
    world.noise = rng.choice((rng, None))
    mix_in(world, rng, late)
    world.noise = None


def mix_in(world: DirectedNetwork, rng: random.Random, late: list[Packet]) -> None:
    """Deliver old messages between new events, also between those of one tick."""
    for packet in late:
        end = len(world.events) + rng.randrange(3)
        world.run(RETRY_MS, lambda end=end: len(world.events) >= end)  # type: ignore[misc]
        world.repeat([packet])


def _write_together(world: DirectedNetwork, clients: int) -> None:
    """Send a write in each tick, and require all answers from s1 and s2."""
    names = ("s1", "s2")
    world.connect(names, one_way=[("s3", "s1")])
    world.run_clocks(names)
    for _ in range(clients):
        next_append(world, world.require_leader(names))
        world.run(TICK_MS)
    world.run(RETRY_MS, lambda: not world.waiting)
    world.repeat_waiting(names)
