"""The run of the milestone "replication", for a node that does not commit entries yet.

Clients see nothing of such a node, so the run compares the logs that the servers show. A node that answers a client
is past this milestone, and is left to the later scenes.
"""

from tfraft.course.final.network import TICK_MS, Handled
from tfraft.course.final.scenarios.moves import ATTEMPT_MS, RETRY_MS, DirectedNetwork
from tfraft.course.final.symptoms import KEEPS_CONFLICT, NO_REPAIR, NOT_APPENDED, NOT_REPLICATED


def copy_logs(world: DirectedNetwork) -> None:
    """Entries reach healthy followers, then a follower that lags behind, and then one with conflicting entries."""
    world.elect("s1", *world.names)
    for _ in range(3):
        if world.request("s1", ms=RETRY_MS).is_answered:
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
    world.narrate("Tell", None, "all links work again")
    _require_copies(world, "s2", "s1", advice=KEEPS_CONFLICT)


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
            facts = f"the entries of the leader {leader} have the terms {wanted!s:.60}, but {name} has {terms!s:.60}"
            raise world.stalled(NOT_REPLICATED, facts, advice)


def _shown_terms(world: DirectedNetwork, name: str) -> list[int] | None:
    for event in reversed(world.events):
        if isinstance(event, Handled) and event.server == name and event.turn and event.turn.shown:
            return event.turn.shown.terms
    return None
