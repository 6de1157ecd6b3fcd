"""The runs of the scenes in which a follower accepts a request that ends before the entries that matter.

Some mistakes show only then: the follower commits or confirms entries that the request has not checked, or the leader
counts copies of an entry of an earlier term. A request ends early if it is an empty heartbeat, or if the leader limits
the entries in a message (its batch), and has gone back further than that.

The check can read neither the batch nor the way of going back from the messages. So these runs make the log grow until
a follower needs several saves to catch up, and then give the leader every reason to go back far: all shared entries
have the term of the conflict, the follower may not know that they are committed, and its refusal arrives many times.
"""

from collections.abc import Sequence
from typing import Final, Literal

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.network import SHORT_MS, TICK_MS, Packet
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS, RETRY_MS, DirectedNetwork

_GROWTH: Final = (12, 48, 100, 100)
"""The numbers of entries by which a log grows. Together they exceed a batch of 256, or two of 128. A leader
that goes back through a larger step entry by entry could be taken for one whose messages multiply."""
_SEVERAL_SAVES: Final = 4
"""A follower that needs this many saves to catch up has received several batches. A design without a batch limit needs
fewer, even if it probes with one entry and saves its commit index."""
_CONCURRENT_WRITES: Final = 12
"""The number of clients that write at the same time."""
_SLOW_ROUNDS: Final = 6
_NO_OPS: Final = 130

Loss = Literal["none", "reactions", "outage"]
"""Which requests are lost during a repair. Without the leader's "reactions" to replies, only heartbeats are left. An
"outage" follows the second request, and lasts until a pipeline has reached the end of the log."""


def slow_repair(world: DirectedNetwork, writes: int, loss: Loss) -> None:
    """A short log is repaired message by message."""
    world.lead("s1", "s2", "s3", writes=3)
    _replace_leader(world, writes)
    _repair_slowly(world, 1, loss)


def heartbeat_before_repair(world: DirectedNetwork) -> None:
    """s1 only gets the first heartbeat of s3, whose commit index is beyond the conflict. s2 repairs its log."""
    world.lead("s1", "s2", "s3")
    world.strand("s1", 2)
    world.lead("s2", "s3")
    world.run(RETRY_MS)
    world.elect("s3", "s2")
    world.connect(["s2", "s3"], one_way=[("s3", "s1")])
    world.run(RETRY_MS // 2)
    world.lead("s2", "s3", writes=2)
    world.serve("s1", "s2")


def repair_after_a_no_op(world: DirectedNetwork) -> None:
    """s2 has committed its no-op, if it has one, and may not have sent it to s1, which has a write at that index."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS // 2)
    world.strand("s1", 1)
    world.elect("s2", "s3")
    world.run(RETRY_MS)
    world.connect(["s2", "s3"], one_way=[("s2", "s1")])
    world.run(RETRY_MS // 2)
    world.run_clocks(["s1", "s2"])
    world.run(SHORT_MS)
    world.serve("s1", "s2")


def long_repair(world: DirectedNetwork, writes: int, restarts: bool) -> None:
    """The conflict comes after more than two batches. A restart makes s1 forget that they are committed."""
    world.elect("s1", "s2", "s3")
    if not (length := _outgrow_batch(world)):
        return
    _replace_leader(world, writes)
    if restarts:
        world.restart("s1")
    _repair_slowly(world, length, "none" if restarts else "outage")


def repair_after_uncommitted_entries(world: DirectedNetwork) -> None:
    """s1 shares many entries with s2 alone, so its commit index stays far before the conflict. Needs five servers."""
    world.elect("s1", *world.names)
    if not _fill(world, 1):
        return
    if not _append_copies(world, _GROWTH[1]):
        for _ in range(_CONCURRENT_WRITES // 2):  # The rest of the run may need all other clients.
            _send_filler_write(world)
    world.connect(["s1", "s2"])
    _count_saves(world, "s2", ATTEMPT_MS)
    _replace_leader(world, 1)
    _repair_slowly(world, 1, "none")


def figure_8_after_restarts(world: DirectedNetwork) -> None:
    """Figure 8 for a leader that appends no copies of a request: its no-ops of many terms fill the first batch."""
    world.lead("s1", "s2", "s3")
    world.run(6 * TICK_MS)
    call = world.strand("s1", 1)[0]
    host = world.hosts["s1"]
    for _ in range(1 if _append_copies(world, 2) else _NO_OPS):
        world.restart("s1")
        world.elect("s1", "s2", "s3")
        world.lose_all()
        if "s1" not in world.leaders or not host.saves:
            break
    world.elect("s3", "s2")
    world.strand("s3", 1)
    world.elect("s1", "s2")
    world.ask_again("s1", call)
    world.run(10 * ATTEMPT_MS, lambda: call.answered_by or "s1" not in world.leaders)
    world.checkpoint()
    world.lead("s3", "s2")


# --- Long logs. The leader is s1. ---


def _outgrow_batch(world: DirectedNetwork) -> int:
    """Commit entries on three servers until they fill several messages. Returns their number, or 0 if that fails.

    A fixed length would take a node with a small batch minutes to repair."""
    length = 0
    for count in _GROWTH:
        length += count
        is_appended = _append_copies(world, count)
        world.connect(["s1", "s2"])
        if not _fill(world, 1 if is_appended else count):
            return 0
        world.connect(world.names)
        if not world.hosts["s2"].saves or _count_saves(world, "s3", world.stall_timeout_ms) >= _SEVERAL_SAVES:
            break
    return length


def _send_filler_write(world: DirectedNetwork) -> ClientCall:
    """Send a write with a key of its own, because there are not enough letters for one value."""
    return world.ask("s1", "SET", f"k{len(world.calls)}")


def _append_copies(world: DirectedNetwork, count: int) -> bool:
    """Cut the leader off, and repeat a write, the cheapest way to a long log. Returns whether s1 saves the copies."""
    world.connect()
    call = _send_filler_write(world)
    world.run(SHORT_MS)
    saves = world.hosts["s1"].saves
    world.tell(f"{call.client} sends {call} to s1 {count} more times, to make its log long", at="s1")
    for _ in range(count):
        world.ask_again("s1", call, in_story=False)
    world.run(SHORT_MS + TICK_MS)
    return world.hosts["s1"].saves > saves


def _fill(world: DirectedNetwork, count: int) -> bool:
    """Send `count` new writes. Returns whether all are confirmed."""
    for done in range(0, count, _CONCURRENT_WRITES):
        for _ in range(min(_CONCURRENT_WRITES, count - done)):
            _send_filler_write(world)
        for ms in (RETRY_MS, ATTEMPT_MS, world.stall_timeout_ms):
            if world.run(ms, lambda: not world.waiting):
                break
            for call in list(world.waiting.values()):  # A new leader may ignore requests.
                world.ask_again("s1", call)
        else:
            return False
    return True


def _count_saves(world: DirectedNetwork, name: str, first_ms: int = RETRY_MS) -> int:
    """Let a follower catch up, which may take `first_ms` to begin. Returns how many calls have changed its disk."""
    host = world.hosts[name]
    most = sum(_GROWTH)
    for count in range(most):
        ms = RETRY_MS if count else first_ms
        if not world.run(ms, lambda saves=host.saves: host.saves > saves):  # type: ignore[misc]
            return count
    return most


# --- The repair of the log of s1 by s3 ---


def _replace_leader(world: DirectedNetwork, writes: int) -> None:
    """s1 keeps the longest log. s2 writes other entries, and s3 commits them, so that s1 will refuse its requests."""
    world.run(6 * TICK_MS)
    world.strand("s1", writes + 4)
    world.lead("s2", *world.names[1:], writes=writes)
    _count_saves(world, "s3")
    world.lead("s3", *world.names[1:])


def _repair_slowly(world: DirectedNetwork, copies: int, loss: Loss) -> None:
    """s3 repairs the log of s1 one request at a time, while a write depends on s1.

    s1 has time to apply entries after each request, and its first reply arrives `copies` times. Then s2 takes over if
    it can, without that write."""
    rest = ["s3", *world.names[4:]]
    call = world.strand("s3", 1)[0]
    world.connect(rest)
    world.tell("some messages between s3 and s1 arrive again", at="s1")
    start = len(world.sent)  # Earlier requests have arrived, or are lost.
    for number in range(_SLOW_ROUNDS):
        request = _next_request(world, start)
        replies = _replies_of_s1(world, request)
        is_first_round = number == 0
        start = request[0].number + 1 if request and not is_first_round else len(world.sent)
        for _ in range(copies if is_first_round else 1):
            before = len(world.sent)
            world.repeat(replies)
            if is_first_round and len(world.sent) > before:
                start = before
        world.run_clocks(["s3"])
        if world.run(SHORT_MS, lambda: call.answered_by):
            break
        has_outage = loss == "outage" and number == 1
        if has_outage:
            world.run(2 * ATTEMPT_MS // 3)
        if has_outage or loss == "reactions":
            start = len(world.sent)
    else:
        world.connect(["s1", *rest])
        world.repeat(world.between("s3", "s1", since=start))
        world.run(ATTEMPT_MS, lambda: call.answered_by)
    world.lose_all()
    world.elect("s2", "s1", *world.names[3:4])
    world.connect(world.names)
    world.request("s2")
    world.serve("s1", *rest)


def _next_request(world: DirectedNetwork, start: int) -> list[Packet]:
    world.run_clocks(["s3"])
    world.run(RETRY_MS, lambda: world.between("s3", "s1", since=start))
    return world.between("s3", "s1", since=start)[:1]


def _replies_of_s1(world: DirectedNetwork, requests: Sequence[Packet]) -> list[Packet]:
    before = len(world.sent)
    world.repeat(requests)
    world.run_clocks(["s1"])
    world.run(SHORT_MS)
    return world.between("s1", "s3", since=before)
