"""The histories of the search: short runs of three servers, with several leaders and logs of several lengths.

The search injects its faults into these runs. `scenarios/directed_network.py` explains the methods of `world`.
"""

import random
from collections.abc import Sequence
from functools import partial
from itertools import product
from typing import Any, Final

from tfraft.learn.course.final.network import TICK_MS
from tfraft.learn.course.final.scenarios.directed_network import RETRY_MS, DirectedNetwork
from tfraft.learn.course.final.scenarios.long_logs import approach_snapshot, fill
from tfraft.learn.course.final.scenarios.scenes import Play
from tfraft.learn.course.server import CANDIDATE
from tfraft.support.record import record

_SEEDS: Final = range(3001, 3019)
_LEADERS: Final = 4
_MAX_WAITING: Final = 8
_COMMANDS: Final = (("APPEND", "x"), ("APPEND", "x"), ("SET", "y"), ("GET", "x"))
"""A SET hides what was lost before it, so it has a key of its own."""
_REPAIRS: Final[dict[str, tuple[Any, Any]]] = {
    "common": (1, 12),
    "stale": (0, 3),
    "newer": (1, 4),
    "unsent": (0, 3),
    "restarts": (False, True),
    "repairer": ("s2", "s3"),
}
"""Two values for each argument of `_repair`."""
_WRITES_BEFORE_A_SNAPSHOT: Final = 3


@record
class SearchHistory:
    """A run for the search.

    If there is a `preparation`, `play` restarts from the disks that it leaves. So the run stays short, however many
    writes the node needs for a snapshot."""

    play: Play
    preparation: Play | None = None
    has_own_kinds: bool = False
    """Whether the snapshot events of this history get faults even if a shorter history has events of the same kind.
    Such events differ only in the logs, which a kind does not include."""


def _commit(world: DirectedNetwork, leader: str, *voters: str, writes: int) -> None:
    """Elect a leader, and write. The client of the first write sends no further requests."""
    world.elect(leader, *voters)
    for number in range(writes):
        call = world.request(leader)
        if number == 0:
            world.retired.add(call.client)


def _bring_up_to_date(world: DirectedNetwork, leader: str, *others: str) -> None:
    """Give a leader the time to bring these servers up to date."""
    world.connect([leader, *others])
    world.heartbeat(leader)
    world.run(8 * TICK_MS)
    world.heartbeat(leader)
    world.settle()


def _repair(
    world: DirectedNetwork, common: int, stale: int, newer: int, unsent: int, restarts: bool, repairer: str
) -> None:
    """s1 and then s2 commit some writes, and get others while they are cut off. Then a leader repairs the log of s1."""
    for names, committed, stranded in ((world.names, common, stale), (world.names[1:], newer, unsent)):
        _commit(world, *names, writes=committed)
        world.heartbeat(names[0])
        world.settle()
        world.strand(names[0], stranded)
    if restarts:
        world.restart("s1")
    if repairer == "s3":
        world.elect("s3", "s2")
    _bring_up_to_date(world, repairer, "s1")


def _rival(world: DirectedNetwork, writes: int, successor: str) -> None:
    """s3 is a candidate whose requests are on their way, while s1 wins the same term, and a successor the next."""
    world.elect("s3", "s2", role=CANDIDATE)
    _commit(world, "s1", "s2", writes=writes)
    world.lose_all()
    if successor == "s1":
        world.restart("s1")
    _commit(world, successor, "s1", "s2", writes=1)
    _bring_up_to_date(world, successor, *world.names)


def _depose_after(world: DirectedNetwork, writes: int, rival: str) -> None:
    """s1 commits these writes with s2, and loses its term before it sends the new commit index."""
    _commit(world, "s1", "s2", writes=writes)
    for _ in range(2):  # Its second election has a term that ends that of s1.
        world.elect(rival, role=CANDIDATE)
    world.connect(one_way=[(rival, "s1")])
    world.settle()


def _handover(world: DirectedNetwork, writes: int, successor: str) -> None:
    """s2 gets the last commit index of s1 only in the next term, together with a new entry. s3 gets nothing."""
    _depose_after(world, writes, rival="s3")
    world.elect(successor, "s1", "s2")
    world.lose_all()
    _commit(world, successor, "s1", "s2", writes=1)


def _burst(world: DirectedNetwork, followers: Sequence[str]) -> None:
    """A write arrives in each tick, so that every commit leaves entries that are saved and not yet committed."""
    _commit(world, "s1", *followers, writes=1)
    for _ in range(_MAX_WAITING):
        world.request("s1", ms=TICK_MS)
    _bring_up_to_date(world, "s1", *world.names)


def _random(world: DirectedNetwork, seed: int) -> None:
    """Leaders commit some requests, get others while they are cut off, and then reach some of the servers."""
    rng = random.Random(seed)
    for _ in range(_LEADERS):
        leader, *others = rng.sample(world.names, len(world.names))
        _commit(world, leader, *others[: rng.choice((1, 1, 2))], writes=0)
        if leader not in world.leaders:
            continue
        _ask(world, rng, leader, rng.choice((0, 0, 1, 4, 12)), RETRY_MS)
        world.connect()
        _ask(world, rng, leader, rng.choice((0, 1, 2, 4)), TICK_MS)
        if rng.random() < 0.3:
            world.restart(rng.choice(others))
        if rng.random() < 0.6:
            reached = rng.choice((1, 1, 2))
            _bring_up_to_date(world, leader, *others[-reached:])


def _ask(world: DirectedNetwork, rng: random.Random, leader: str, requests: int, ms: int) -> None:
    for _ in range(requests):
        if len(world.waiting) < _MAX_WAITING:
            verb, key = rng.choice(_COMMANDS)
            world.request(leader, verb, ms, key)


def _before_a_snapshot(world: DirectedNetwork) -> None:
    """All servers have a snapshot, and will soon take the next."""
    _commit(world, *world.names, writes=1)
    approach_snapshot(world, _WRITES_BEFORE_A_SNAPSHOT - 1)  # It does not count the write above.


def _far_behind(world: DirectedNetwork) -> None:
    """s3 has entries that are not committed, and needs a snapshot, however many entries the others keep."""
    _commit(world, "s3", "s1", "s2", writes=1)
    world.finish_session("s3", ("APPEND", "x"), ("GET", "x"))
    world.strand("s3", 3)
    _commit(world, "s1", "s2", writes=1)
    fill(world, "s1", "s2")


def _catch_up(world: DirectedNetwork, writes: int, successor: str) -> None:
    """s1 brings s3 up to date while clients write. Then a successor does the same for the server that was left out."""
    _commit(world, "s1", "s3", writes=writes)
    _bring_up_to_date(world, "s1", "s3")
    _commit(world, successor, "s3", "s2", writes=1)
    _bring_up_to_date(world, successor, *world.names)


def _commit_unannounced(world: DirectedNetwork, unconfirmed: int) -> None:
    """s1 commits enough for a snapshot, and sends no commit index. s3 has more entries, but has not confirmed them."""
    _commit(world, *world.names, writes=0)
    _bring_up_to_date(world, *world.names)
    sent_before = len(world.between("s2", "s1"))
    for followers, writes in ((["s2", "s3"], _WRITES_BEFORE_A_SNAPSHOT), (["s3"], unconfirmed)):
        world.connect(one_way=product(["s1"], followers))
        for _ in range(writes):
            world.request("s1", ms=2 * TICK_MS)
        world.heartbeat("s1")
        world.settle()
    world.connect()
    world.delayed(world.between("s2", "s1")[sent_before:])
    world.settle()


def _late_replies(world: DirectedNetwork) -> None:
    """The replies of s3 arrive while the next message of s1, which may be a snapshot, is on its way to s3."""
    _commit_unannounced(world, unconfirmed=2)
    replies = world.between("s3", "s1")
    world.connect(["s1", "s3"])
    world.heartbeat("s1")
    world.delayed(replies)
    world.run(TICK_MS)
    world.checkpoint()
    _bring_up_to_date(world, "s1", "s3")


def _stale_tail(world: DirectedNetwork, stale: int, newer: int) -> None:
    """s3 leads, but commits nothing. Then s1 repairs the log of s3, which has stale entries after a snapshot's end."""
    _commit_unannounced(world, unconfirmed=0)
    world.strand("s1", 1)  # So its first message to s3 is refused, and many designs go back further than necessary.
    world.elect("s3", "s2")
    world.strand("s3", stale)
    _commit(world, "s1", "s2", writes=newer)
    _bring_up_to_date(world, "s1", "s3")


def _idle_successor(world: DirectedNetwork, writes: int) -> None:
    """s2 gets the last commit index of s1 only in the next term, which has no entry unless s1 adds a no-op."""
    _depose_after(world, writes, rival="s2")
    world.elect("s1", "s2")
    _bring_up_to_date(world, "s1", "s2")


def _plays() -> list[Play]:
    plays: list[Play] = []
    for writes, successor in product((0, 1), ("s1", "s2")):
        plays.append(partial(_rival, writes=writes, successor=successor))
    for writes, successor in product(range(_WRITES_BEFORE_A_SNAPSHOT + 1), ("s1", "s2")):
        plays.append(partial(_handover, writes=writes, successor=successor))
    plays += [partial(_burst, followers=followers) for followers in (["s2"], ["s2", "s3"])]
    for choices in product((0, 1), repeat=len(_REPAIRS)):
        if sum(choices) % 2 == 0:  # This half still has every combination of any five of the six choices.
            arguments = {name: _REPAIRS[name][choice] for name, choice in zip(_REPAIRS, choices, strict=True)}
            plays.append(partial(_repair, **arguments))
    plays += [partial(_random, seed=seed) for seed in _SEEDS]
    return plays


def _histories_with_snapshots() -> list[SearchHistory]:
    histories = [SearchHistory(play, _before_a_snapshot) for play in _plays()]
    for writes, successor in product((0, 2), ("s1", "s3")):
        histories.append(SearchHistory(partial(_catch_up, writes=writes, successor=successor), _far_behind))
    plays: list[Play] = [_late_replies]
    plays += [partial(_stale_tail, stale=stale, newer=newer) for stale, newer in ((4, 1), (2, 3))]
    plays += [partial(_idle_successor, writes=writes) for writes in range(1, _WRITES_BEFORE_A_SNAPSHOT + 1)]
    histories += [SearchHistory(play, _before_a_snapshot, has_own_kinds=True) for play in plays]
    return histories


HISTORIES: Final = [SearchHistory(play) for play in _plays()]
HISTORIES_WITH_SNAPSHOTS: Final = _histories_with_snapshots()
