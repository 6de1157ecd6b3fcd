"""The scenes about snapshots (§5.1), which only `--snapshots` plays."""

from collections.abc import Sequence
from functools import partial
from typing import Final

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.network import TICK_MS, Packet
from tfraft.learn.course.final.scenarios.busy_plays import leave_behind, next_append, slow_follower
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS, RETRY_MS, DirectedNetwork
from tfraft.learn.course.final.scenarios.long_delays import FAULTS, Affected, LongFault, long_delays
from tfraft.learn.course.final.scenarios.long_logs import (
    MIN_ENTRY_BYTES,
    SavedSizes,
    approach_snapshot,
    fill,
    next_write,
    read_all,
    until_snapshot,
    write,
)
from tfraft.learn.course.final.scenarios.scenes import NodeScene, Play, random_play
from tfraft.learn.course.final.symptoms import AFTER_A_LONG_DELAY, GROWING_SNAPSHOT, UNBOUNDED, Milestone
from tfraft.learn.course.final.values import size_of
from tfraft.learn.course.server import CANDIDATE

_MORE_WRITES: Final = 400
_MAX_GROWTH_BYTES: Final = 3
"""The allowed growth of a snapshot per write. A node that wrongly remembers every request needs at least four bytes for
each, as a list of numbers."""


def _overwrite(world: DirectedNetwork, leader: str) -> ClientCall:
    return next_write(world, leader, "SET", f"filler-{len(world.calls) % 8 + 1}", f"{len(world.calls):05}")


def _same_keys(world: DirectedNetwork) -> None:
    """The data do not grow, so the snapshots must not."""
    world.elect("s1", *world.names)
    before = fill(world, *world.names, send=_overwrite)
    calls = len(world.calls)
    for _ in range(_MORE_WRITES):
        write(world, world.names, _overwrite)
    for name, size in fill(world, *world.names, send=_overwrite).items():
        writes = len(world.calls) - calls
        if size > 2 * before[name] + _MAX_GROWTH_BYTES * writes:
            facts = f"{name} saves {before[name]:,} bytes after a snapshot, and {size:,} after a later one"
            raise world.stalled(
                UNBOUNDED, f"{facts}, although {writes:,} writes only replaced values", GROWING_SNAPSHOT
            )


def _lose_answers(world: DirectedNetwork, leader: str) -> list[ClientCall]:
    """Writes that are executed, and whose clients still wait. Another write follows them."""
    world.loses_answers = True
    calls = [world.request(leader, verb, RETRY_MS, key) for verb, key in (("APPEND", "x"), ("SET", "y"))]
    world.loses_answers = False
    world.tell(f"the answers to {calls[0]} and {calls[1]} are lost", at=leader)
    for key in "xy":
        world.request(leader, key=key)
    return calls


def _catch_up(world: DirectedNetwork, leader: str, *followers: str) -> None:
    """Require a write that depends on these followers."""
    world.tell(f"{leader} reaches only {' and '.join(followers)}", at=leader)
    write(world, (leader, *followers))


def _lead_with_an_empty_value(world: DirectedNetwork) -> None:
    """Elect s1, and set a key to an empty value. `read_all` then shows whether a snapshot has lost that key."""
    world.lead("s1", "s2", "s3")
    write(world, world.names, lambda world, leader: world.send_request(leader, ("SET", "empty", "")))


def _far_behind(world: DirectedNetwork, more_writes: int) -> None:
    """A write depends on s3 while it gets the snapshot. Then s2, which lacks that write, tries to take over."""
    _lead_with_an_empty_value(world)
    fill(world, "s1", "s2")
    for _ in range(more_writes):
        world.request("s1")
    _catch_up(world, "s1", "s3")
    world.checkpoint()
    world.lead("s2", "s3")
    read_all(world, "s3", "s2")
    world.restart("s3")
    read_all(world, "s3", "s2")


def _restarts(world: DirectedNetwork) -> None:
    """All servers restart right after a snapshot, and again with entries after the snapshot."""
    _lead_with_an_empty_value(world)
    fill(world, *world.names)
    world.checkpoint()
    for _ in range(2):
        world.request("s1")
    for leader in world.names:
        world.restart_all()
        world.lead(leader, *world.names, writes=2)
        read_all(world, leader, *(name for name in world.names if name != leader))


def _repeated_request(world: DirectedNetwork, leader: str, restarts: bool) -> None:
    """Requests arrive again when only a snapshot records them: s1 has taken that snapshot, and s3 has installed it."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS // 2)
    world.connect(["s1", "s2"])
    for last in (("GET", "x"), ("GET", "missing"), ("SET", "y")):  # The audit repeats the writes of these clients.
        world.finish_session("s1", ("APPEND", "x"), last)
    world.finish_session("s1", ("SET", "y"), ("GET", "y"))
    calls = _lose_answers(world, "s1")
    fill(world, "s1", "s2")
    _catch_up(world, "s1", "s3")
    if restarts:
        world.restart_all()
    world.lead(leader, *world.names)
    for call in calls:
        world.ask_again(leader, call)
    world.run(RETRY_MS)
    world.serve(verb="GET")
    world.serve(verb="GET", key="y")


def _take_over(world: DirectedNetwork) -> None:
    """s1 crashes, and only s3 has its last write. s2 must not win, and s3 must have all data."""
    world.crash("s1")
    world.settle()
    world.checkpoint()
    world.lead("s2", "s3")
    read_all(world, "s3", "s2")


def _old_snapshot(world: DirectedNetwork, has_newer: bool) -> None:
    """All messages of s1 arrive again in reverse order: entries that s3 has discarded, and snapshots."""
    world.lead("s1", "s2", "s3")
    fill(world, "s1", "s2")
    _catch_up(world, "s1", "s3")
    old = world.between("s1", "s3")
    if has_newer:
        fill(world, "s3", "s1")
    world.request("s1")
    world.run(RETRY_MS // 2)
    world.connect()
    world.delayed([*reversed(old[-19:]), *reversed(old[:9])])
    _take_over(world)


class _SlowLink:
    """A link that is cut, and whose messages the scene delivers explicitly."""

    def __init__(self, world: DirectedNetwork, source: str, target: str) -> None:
        self._world = world
        self._ends = source, target
        self._taken = len(world.sent)

    def take(self) -> list[Packet]:
        """The messages since the last call."""
        packets = self._world.between(*self._ends, since=self._taken)
        self._taken = len(self._world.sent)
        return packets

    def deliver(self) -> None:
        """Let these messages arrive."""
        self._world.repeat(self.take())
        self._world.settle()


def _snapshot_behind_the_log(world: DirectedNetwork) -> list[Packet]:
    """s3 is one entry ahead of s2, but its replies are late. So s1 sends it a snapshot that ends before its log does.

    Returns the messages with that snapshot, which have not arrived. s1 then gets the replies, and commits the entry."""
    world.run(RETRY_MS // 2)
    world.settle()
    world.connect()
    world.tell("clients write until s1 takes a snapshot; s3 gets each entry first, and confirms it last")
    to_s2 = _SlowLink(world, "s1", "s2")
    to_s3 = _SlowLink(world, "s1", "s3")
    from_s2 = _SlowLink(world, "s2", "s1")
    from_s3 = _SlowLink(world, "s3", "s1")
    sizes = SavedSizes(world, "s1")
    replies: list[Packet] = []
    while not sizes.has_compacted and len(world.waiting) < 8:
        world.repeat(replies)
        to_s2.deliver()
        replies = from_s3.take()
        before = len(world.sent)
        next_write(world, "s1")
        world.run_clocks(["s1"])
        world.run(2 * TICK_MS)
        world.run(RETRY_MS // 2, lambda before=before: len(world.sent) > before)  # type: ignore[misc]
        to_s3.deliver()
        from_s2.deliver()
        sizes.update()
    world.run_clocks(["s1"])
    world.run(RETRY_MS // 2)
    snapshot = to_s3.take()
    world.delayed([*replies, *from_s3.take()])
    world.settle()
    return snapshot


def _entries_after_the_snapshot(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.delayed(_snapshot_behind_the_log(world))
    _take_over(world)


def _overtaken_snapshot(world: DirectedNetwork) -> None:
    """s3 receives a snapshot that is newer than its own snapshot, but older than its data.

    For that, s3 first applies several entries at once, so that it takes its snapshots later than s1."""
    world.lead("s1", "s2", "s3")
    _snapshot_behind_the_log(world)
    for names in (("s1", "s2"), ("s1", "s2"), ("s1", "s3"), world.names):
        write(world, names)
    snapshot = _snapshot_behind_the_log(world)
    world.give_turn("s1", "s3")
    world.run(RETRY_MS)
    world.delayed(snapshot)
    _take_over(world)


def _stale_candidate(world: DirectedNetwork, voter: str) -> None:
    """The voter's log may be empty after a snapshot. The log of s3 has entries, but ends before that snapshot."""
    world.lead("s1", "s2", "s3", writes=3)
    world.run(RETRY_MS // 2)
    fill(world, voter, "s1" if voter == "s2" else "s2")
    world.lead("s3", voter)
    world.restart(voter)
    world.lead("s3", voter)
    read_all(world, voter, "s3")


def _conflict(world: DirectedNetwork) -> None:
    """The log of s1 goes beyond the snapshot that it gets, but with entries that were never committed."""
    approach_snapshot(world, 4)
    world.strand("s1", 8)
    world.lead("s2", "s3")
    until_snapshot(world, "s2", "s3")
    _catch_up(world, "s2", "s1")
    read_all(world, "s1", "s2")


def _passed_on(world: DirectedNetwork) -> None:
    """s5 gets the snapshot from s4, which has not taken it itself."""
    world.lead("s1", "s2", "s3")
    fill(world, "s1", "s2", "s3")
    _catch_up(world, "s1", "s2", "s4")
    world.elect("s4", "s2", "s5")
    _catch_up(world, "s4", "s2", "s5")
    read_all(world, "s5", "s2", "s4")


def _in_a_later_term(world: DirectedNetwork, is_behind: bool) -> None:
    """s3 takes a snapshot of entries of term 1 when it is in a later term, and then runs for leader.

    If the snapshot has that later term, s3 wins although it is behind, or s2 refuses its entries for ever."""
    world.elect("s1", *world.names)
    period = until_snapshot(world, *world.names)  # The followers do not have this commit index yet.
    world.run_together(["s1", "s2"])
    for _ in range(min(period - 2, 140) if is_behind else 0):
        write(world, ("s1", "s2"))
    world.run(RETRY_MS // 2)
    world.elect("s3", "s1", role=CANDIDATE)
    world.connect(one_way=[("s3", "s1")])
    world.settle()
    world.elect("s1", "s3")
    host = world.hosts["s3"]
    size = size_of(host.disk)
    world.run(ATTEMPT_MS, lambda: abs(size_of(host.disk) - size) >= MIN_ENTRY_BYTES)
    world.crash("s1")
    world.lead("s3", "s2")
    read_all(world, "s3", "s2")


def _restart_after_an_install(world: DirectedNetwork) -> None:
    """No entry follows the snapshot that s3 confirms, so that is its only reason to save."""
    world.lead("s1", "s2", "s3")
    fill(world, "s1", "s2")
    world.settle()
    world.connect(["s1", "s3"])
    for _ in range(3):
        world.heartbeat("s1")
        world.run(ATTEMPT_MS)
        world.restart("s3")
    _catch_up(world, "s1", "s3")


def _random_faults(world: DirectedNetwork, seed: int) -> None:
    approach_snapshot(world, 3)
    random_play(0, seed).plays[0](world)


def _outgrow_logs(world: DirectedNetwork, names: Sequence[str]) -> None:
    fill(world, *names, send=next_append)


def _long_delays(world: DirectedNetwork, fault: LongFault, seed: int) -> None:
    """During each delay, the other servers replace their logs by snapshots."""
    long_delays(world, fault, seed, _outgrow_logs)


def _scene(title: str, *plays: Play, size: int = 3) -> NodeScene:
    return NodeScene(Milestone.SNAPSHOTS, title, plays, size=size)


SNAPSHOT_SCENES: Final = (
    _scene("the saved state stays bounded", _same_keys),
    _scene("servers restart from their snapshots", _restarts),
    _scene(
        "a follower needs a snapshot",
        partial(_far_behind, more_writes=0),
        partial(_far_behind, more_writes=2),
        _restart_after_an_install,
    ),
    _scene(
        "a request is sent again after a snapshot",
        partial(_repeated_request, leader="s1", restarts=True),
        partial(_repeated_request, leader="s3", restarts=False),
        partial(_repeated_request, leader="s3", restarts=True),
    ),
    _scene(
        "an old snapshot arrives late",
        partial(_old_snapshot, has_newer=False),
        partial(_old_snapshot, has_newer=True),
        _overtaken_snapshot,
    ),
    _scene("a snapshot ends before the log does", _entries_after_the_snapshot, _conflict),
    _scene(
        "an election follows a snapshot", partial(_stale_candidate, voter="s1"), partial(_stale_candidate, voter="s2")
    ),
    _scene(
        "a snapshot is taken in a later term",
        partial(_in_a_later_term, is_behind=True),
        partial(_in_a_later_term, is_behind=False),
    ),
    _scene("a follower passes a snapshot on", _passed_on, size=5),
    NodeScene(
        Milestone.SNAPSHOTS,
        "a busy leader has a slow follower",
        [partial(slow_follower, seed=seed) for seed in range(16)],
        preparation=leave_behind,
    ),
    _scene("many faults surround a snapshot", *(partial(_random_faults, seed=seed) for seed in range(2001, 2005))),
    NodeScene(
        Milestone.SNAPSHOTS,
        "snapshots are taken during long delays",
        [
            partial(_long_delays, fault=fault, seed=seed)
            for seed, fault in enumerate(FAULTS, 100)
            if fault.affected is not Affected.ALL_FOLLOWERS  # Without a majority, no entries are committed.
        ],
        advice=AFTER_A_LONG_DELAY,
    ),
)
