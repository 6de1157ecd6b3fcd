"""The run of the milestone "replication", for a node that does not commit entries yet.

Clients see nothing of such a node, so the run compares the logs that the servers show. A node that answers a client
must only copy a few more entries to a majority, and is then left to the later scenes.
"""

from textwrap import shorten

from tfraft.learn.course.final.network import TICK_MS, Handled
from tfraft.learn.course.final.program import ShownLog
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS, RETRY_MS, DirectedNetwork
from tfraft.learn.course.final.symptoms import (
    DELETES_MATCHING,
    FOLLOWER_APPENDS,
    KEEPS_CONFLICT,
    NO_REPAIR,
    NOT_APPENDED,
    NOT_REPLICATED,
    STAYS_CANDIDATE,
)
from tfraft.learn.course.server import CANDIDATE


def copy_logs(world: DirectedNetwork) -> None:
    """Entries reach healthy followers, then a follower that lags behind, and then one with conflicting entries.

    Then old requests reach a follower, and heartbeats a candidate. Finally, a conflict lies before the new entries,
    and a client asks a follower."""
    world.elect("s1", *world.names)
    for _ in range(3):
        if world.request("s1", ms=RETRY_MS).is_answered:
            _require_majority_of_copies(world, "s1")
            return
    if _shown_terms(world, "s1") is None:
        world.serve()
        return
    _require_copies(world, "s1", "s2", "s3")
    world.connect(["s1", "s2"])
    world.request("s1", ms=RETRY_MS)
    world.strand("s1", 2)
    world.elect("s2", "s3")
    world.request("s2", ms=TICK_MS)
    _require_copies(world, "s2", "s3", advice=NO_REPAIR)
    world.connect(world.names)
    world.tell("all links work again")
    _require_copies(world, "s2", "s1", advice=KEEPS_CONFLICT)
    if not any(call.is_answered for call in world.calls):
        _require_kept_entries(world, "s2", "s3")
        _require_stepping_down(world)
        _require_comparing_terms(world)
        _require_only_leader_appends(world, "s1")


def _require_majority_of_copies(world: DirectedNetwork, leader: str) -> None:
    """Several entries travel in one message. Afterwards, the log of a follower must end where the leader's does."""
    if _shown_log(world, leader) is None:
        return
    for _ in range(3):
        world.ask(leader)
    world.run_clocks(world.names)
    followers = [name for name in world.names if name != leader]
    for _ in range(2 * ATTEMPT_MS // RETRY_MS):
        world.run(RETRY_MS)
        has_copy = any(_last_index(world, name) in (None, _last_index(world, leader)) for name in followers)
        if has_copy or world.leaders != [leader]:
            return
    others = " and ".join(f"{name} has {_last_index(world, name)}" for name in followers)
    raise world.stalled(NOT_REPLICATED, f"the leader {leader} has {_last_index(world, leader)} entries, but {others}")


def _last_index(world: DirectedNetwork, name: str) -> int | None:
    log = _shown_log(world, name)
    return None if log is None else log.snapshot_index + len(log.terms)


def _require_comparing_terms(world: DirectedNetwork) -> None:
    """The log of s1 is as long as that of the new leader, so only the term of the previous entry shows the conflict."""
    world.settle()
    world.strand("s1", 2)
    world.elect("s2", "s3")
    for _ in range(2):
        world.request("s2", ms=RETRY_MS)
    world.elect("s3", "s2")
    world.request("s3", ms=RETRY_MS)
    world.connect(world.names)
    world.tell("all links work again")
    if world.run(ATTEMPT_MS, lambda: world.leaders == ["s3"]):
        _require_copies(world, "s3", "s1", advice=KEEPS_CONFLICT)


def _require_only_leader_appends(world: DirectedNetwork, follower: str) -> None:
    world.connect()  # A follower may forward the request, and would then get the entry from its leader.
    world.settle()
    before = _shown_terms(world, follower) or []
    world.request(follower, ms=TICK_MS)
    if follower not in world.leaders and len(_shown_terms(world, follower) or []) > len(before):
        facts = f"{follower} is not the leader, but appends a client's request to its log"
        raise world.stalled(NOT_REPLICATED, facts, FOLLOWER_APPENDS)


def _require_kept_entries(world: DirectedNetwork, leader: str, follower: str) -> None:
    old_packets = world.between(leader, follower)
    world.request(leader, ms=RETRY_MS)
    before = _shown_terms(world, follower) or []
    world.tell(f"old messages of {leader} arrive at {follower}", at=follower)
    for packet in old_packets:
        world.repeat([packet])
        after = _shown_terms(world, follower) or []
        if len(after) < len(before):
            facts = f"an old message of its leader shortens the log of {follower}"
            raise world.stalled(NOT_REPLICATED, f"{facts} from {len(before)} entries to {len(after)}", DELETES_MATCHING)


def _require_stepping_down(world: DirectedNetwork) -> None:
    world.settle()
    world.elect("s3", role=CANDIDATE)
    world.elect("s1", "s2")
    world.connect(world.names)
    world.tell("all links work again")
    loser = world.hosts["s3"]
    has_stepped_down = world.run(ATTEMPT_MS, lambda: loser.role != CANDIDATE)
    if not has_stepped_down and "s1" in world.leaders and world.hosts["s1"].term == loser.term:
        raise world.stalled(STAYS_CANDIDATE, f"s1 leads term {loser.term}, but s3 remains a candidate in that term")


def _require_copies(world: DirectedNetwork, leader: str, *followers: str, advice: str = "") -> None:
    world.run(ATTEMPT_MS)
    if any(call.is_answered for call in world.calls):
        return
    wanted = _shown_terms(world, leader)
    if not wanted:
        raise world.stalled(NOT_REPLICATED, f"{leader} has received requests, but its log is empty", NOT_APPENDED)
    for name in followers:
        terms = _shown_terms(world, name)
        if terms != wanted:
            facts = f"the entries of the leader {leader} have the terms {_listed(wanted)}"
            facts += f", but {name} has {_listed(terms)}"
            raise world.stalled(NOT_REPLICATED, facts, advice)


def _listed(terms: list[int] | None) -> str:
    return shorten(str(terms), 60, placeholder=" …]")


def _shown_terms(world: DirectedNetwork, name: str) -> list[int] | None:
    log = _shown_log(world, name)
    return None if log is None else log.terms


def _shown_log(world: DirectedNetwork, name: str) -> ShownLog | None:
    for event in reversed(world.events):
        if isinstance(event, Handled) and event.server == name and event.turn and event.turn.shown:
            return event.turn.shown
    return None
