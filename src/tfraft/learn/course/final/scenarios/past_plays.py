"""The runs in which a server has state left from an earlier term: a role, a vote, entries or variables.

`directed_network.py` explains the methods of `world`.
"""

from collections.abc import Callable

from tfraft.learn.course.final.network import TICK_MS
from tfraft.learn.course.final.scenarios.directed_network import ATTEMPT_MS, RETRY_MS, DirectedNetwork
from tfraft.learn.course.server import CANDIDATE


def news_of_a_later_term(world: DirectedNetwork, position: int) -> None:
    """The leader s1 learns of the next term from the reply to one old message, such as a request for a vote."""
    world.elect("s1", "s2")
    world.run(RETRY_MS // 2)
    old = world.between("s1", "s3")[position:][:1]
    world.elect("s3", "s2")
    world.lose_all()
    before = len(world.between("s3", "s1"))
    world.delayed(old)
    world.settle()
    world.delayed(world.between("s3", "s1")[before:])


def lonely_leader(world: DirectedNetwork) -> None:
    """s1 is cut off, and in some designs steps down without a new term (§6.2). Then its rival's request arrives."""
    world.elect("s3", "s2", role=CANDIDATE)
    world.elect("s1", "s2")
    world.connect()
    world.run(ATTEMPT_MS, lambda: "s1" not in world.leaders)
    world.ask_for_votes("s3", "s1")


def second_time(world: DirectedNetwork, play: Callable[..., None], *arguments: object) -> None:
    """Before the play, each server leads, writes, reads and follows, so that all its variables have been used."""
    for name in world.names:
        world.lead(name, *world.names)
        world.request(name, "GET", RETRY_MS)
        world.run(6 * TICK_MS)
    play(world, *arguments)


def stale_follower(world: DirectedNetwork, ticks: int) -> None:
    """A write depends on s2, which has accepted entries of the old leader.

    This needs five servers: with three, s1 and s2 would be a majority, and these entries would stay."""
    world.lead("s1", *world.names)
    world.connect(["s1", "s2"])
    for _ in range(4):
        world.request("s1", ms=6 * TICK_MS)
    world.elect("s3", "s4", "s5")
    world.connect(["s2", "s3", "s4"])
    world.run(ticks * TICK_MS)
    world.request("s3")
    world.lead("s5", "s1", "s2")


def same_request_in_two_terms(world: DirectedNetwork) -> None:
    """s1 and s3 have the same request at the same index. s2 has another one, of a term between theirs."""
    world.elect("s1", *world.names)
    call = world.strand("s1", 1)[0]
    world.elect("s2", "s4", "s5")
    world.strand("s2", 1)
    world.elect("s3", "s4", "s5")
    world.connect(["s1", "s3", "s4"])
    world.ask_again("s3", call)
    world.run(RETRY_MS, lambda: call.answered_by)
    world.lead("s2", "s1", "s5")


def much_longer_candidate(world: DirectedNetwork) -> None:
    """s1 has missed a term with a write, and its log is longer by more than a hundred entries."""
    world.lead("s1", "s2", "s3")
    world.pile_up("s1", world.strand("s1", 1)[0])
    world.lead("s2", "s3")
    world.elect("s1", "s3")


def tenth_term(world: DirectedNetwork) -> None:
    """s1 has missed term 10, which sorts before its own term if terms are compared as text."""
    for _ in range(9):
        if world.hosts["s1"].term < 9:
            world.elect("s1", "s2", "s3", role=CANDIDATE)
            world.connect()
    world.lead("s1", "s2", "s3")
    world.lead("s2", "s3")
    world.elect("s1", "s3")


def interrupted_repair(world: DirectedNetwork, restarts: bool) -> None:
    """s1 refuses entries of s2, and gets no more. Only these two have the confirmed write before the conflict."""
    world.lead("s1", "s2")
    world.strand("s1", 3)  # Even with no-ops, its log is not refused for being too short.
    world.settle()
    world.elect("s2", "s3")
    world.strand("s2", 1)
    world.elect("s1", "s2", role=CANDIDATE)
    world.elect("s1", "s2", role=CANDIDATE)
    world.settle()
    if restarts:
        world.restart("s1")
    world.elect("s2", "s1")
    world.connect(one_way=[("s2", "s1")])
    world.settle()
    world.lead("s3", "s1")


def restart_with_stale_entries(world: DirectedNetwork, voters: tuple[str, ...]) -> None:
    """s1 restarts with an entry that will be replaced. If it has voted, it knows that its term is over."""
    world.lead("s1", "s2", "s3")
    world.strand("s1", 1)
    world.settle()
    world.elect("s2", *voters)
    world.connect(["s2", "s3"])
    world.request("s2")
    world.restart("s1")


def restart_after_a_no_op(world: DirectedNetwork, stranded: int) -> None:
    """A no-op, if there is one, replaces the entries of s1. If a restart brings them back, s2 skips the first."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS // 2)
    world.strand("s1", stranded)
    world.settle()
    world.elect("s2", "s1", "s3")
    world.connect(["s1", "s2"])
    world.run(2 * RETRY_MS)
    world.restart("s1")
    world.lead("s1", "s3")
    world.serve("s1", "s2")


def replies_from_before_a_restart(world: DirectedNetwork, connected_ms: int) -> None:
    """s1 restarts and leads again. If its message numbers restart too, old replies seem to confirm a new entry."""
    world.lead("s1", "s2", "s3", writes=3)
    world.run(3 * RETRY_MS)  # The old replies must cover all numbers that s1 uses after its restart.
    old = [world.between(follower, "s1") for follower in ("s2", "s3")]
    world.restart("s1")
    world.elect("s1", "s2", "s3")
    world.run(connected_ms)  # Some leaders ignore requests until they have committed a no-op.
    world.strand("s1", 1)
    world.run(RETRY_MS // 2)  # Some send the entry only with the next heartbeat.
    for replies in old:
        world.delayed(replies)
    world.run(RETRY_MS)
    world.lead("s2", "s3")
