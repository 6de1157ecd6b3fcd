"""The scenes of the final step, its random runs, and its hints."""

import random
from collections.abc import Callable, Sequence
from itertools import product
from typing import Final

from tfraft.course.final.moves import ANSWERS, ATTEMPT_MS, KEEPS_LEADER, PATIENCE_MS, RETRY_MS, DirectedNetwork
from tfraft.course.final.network import TICK_MS
from tfraft.course.server import CANDIDATE, LEADER
from tfraft.course.student import USES_WHAT_EXISTS, Broken, Mistake
from tfraft.record import record

NODE_SEEDS: Final = 40
"""The number of random runs. Each is much longer than one of the other steps."""


@record
class NodeScene:
    """A situation for a cluster of `size` servers. Each of `plays` is a run; `advice` says where to look."""

    title: str
    advice: str
    plays: Sequence[Callable[[DirectedNetwork], None]]
    size: int = 3


# --- Without faults ---


def _commands(world: DirectedNetwork) -> None:
    for verb in ("GET", "APPEND", "GET", "SET", "APPEND", "GET"):
        world.serve(verb=verb)
    for name in world.names * 3:
        world.ask(name)
    world.serve()


def _quiet(world: DirectedNetwork) -> None:
    world.serve()
    world.run(ATTEMPT_MS)
    before = [(host.role, host.term) for host in world.hosts.values()]
    if len(world.leaders) != 1:
        raise Broken(Mistake(KEEPS_LEADER, f"{len(world.leaders)} servers lead, although no message was lost"))
    if not world.hosts[world.leaders[0]].term:
        raise Broken(Mistake(USES_WHAT_EXISTS, f"{world.leaders[0]} leads, and its me.current_term is still 0"))
    if world.run(2 * ATTEMPT_MS, lambda: before != [(host.role, host.term) for host in world.hosts.values()]):
        name, host = max(world.hosts.items(), key=lambda item: item[1].term)
        raise Broken(Mistake(KEEPS_LEADER, f"{name} becomes a {host.role} in term {host.term}, without any fault"))


# --- Timers ---


def _leader_crashes(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.crash("s1")
    world.serve("s2", "s3")


def _failed_elections(world: DirectedNetwork) -> None:
    world.connect()
    world.tell("Tell", None, "all messages are lost for a while")
    world.run(ATTEMPT_MS)
    world.serve()


def _only_one_can_win(world: DirectedNetwork, winner: str) -> None:
    """s3 lacks an entry, and asks for votes in vain. The winner is the old leader, or its follower."""
    world.lead("s1", "s2")
    world.run(ATTEMPT_MS // 2)
    world.crash("s2" if winner == "s1" else "s1")
    world.connect()
    world.run_clocks(["s3"])
    world.run(ATTEMPT_MS)
    world.connect([winner, "s3"])
    world.run_clocks([winner])
    world.tell("Tell", winner, f"s3 reaches {winner} again, and its last request for a vote keeps arriving")
    host, term, request = world.hosts[winner], world.hosts["s3"].term, world.between("s3", winner)[-1:]
    for _ in range(PATIENCE_MS // (2 * TICK_MS)):
        world.repeat(request)
        if world.run(2 * TICK_MS, lambda: host.role == LEADER and host.term >= term):
            world.serve(winner, "s3")
            return
    facts = f"{winner} has the only complete log, and has not won an election in {PATIENCE_MS // 1000} s"
    raise Broken(Mistake(ANSWERS, facts))


def _old_heartbeats(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.lead("s2", "s3")
    world.restart("s2")
    world.connect(["s2", "s3"], one_way=[("s1", "s2"), ("s1", "s3")])
    world.tell("Tell", "s1", "the messages of s1 arrive again, but it receives none")
    world.run_clocks(world.names)
    world.require_answers(["s2", "s3"])


# --- Logs ---


def _catching_up(world: DirectedNetwork, leader: str) -> None:
    world.lead("s1", "s2", writes=8)
    world.elect(leader, "s1", "s2")
    world.crash("s2" if leader == "s1" else "s1")
    world.serve(leader, "s3")


def _old_leader(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.lead("s2", "s3")
    world.connect(["s1", "s3"])
    world.request("s1", ms=RETRY_MS)
    world.delayed(world.between("s1", "s3"))


def _halves(world: DirectedNetwork) -> None:
    world.lead("s1", *world.names)
    world.connect(["s1", "s2"])
    world.run(RETRY_MS)
    world.lead("s3", "s4")
    world.lead("s1", "s2")


def _conflict(world: DirectedNetwork, stranded: int, writes: int, leader: str) -> None:
    world.lead("s1", "s2", "s3")
    world.strand("s1", stranded)
    world.lead("s2", "s3", writes=writes)
    world.run(RETRY_MS)
    world.elect(leader, "s2", "s3")
    world.connect(world.names)
    world.run(RETRY_MS)
    world.crash("s2" if leader == "s3" else "s3")
    world.serve("s1", leader)


def _stale_candidate(world: DirectedNetwork, has_longer_log: bool) -> None:
    world.lead("s1", "s2", "s3")
    if has_longer_log:
        world.strand("s1", 4)
    world.lead("s2", "s3")
    world.connect()
    world.lead("s1", "s3")
    world.serve("s1", "s3")


def _short_candidate(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.connect(["s1", "s2"])
    world.request("s1")
    world.lead("s3", "s2")


def _figure_8(world: DirectedNetwork, stranded: int, ticks: int) -> None:
    """s1 copies entries of its earlier term to s2, and is cut off after some ticks. Then s3 can still replace them."""
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.strand("s1", stranded)
    world.elect("s3", "s2")
    world.strand("s3", 1)
    world.elect("s1", "s2")
    world.run(ticks * TICK_MS)
    world.lead("s3", "s2", writes=2)


# --- Late and repeated messages ---


def _old_requests(world: DirectedNetwork, writes: int) -> None:
    world.lead("s1", "s2", writes=writes)
    old = world.between("s1", "s2")
    world.request("s1")
    world.crash("s1")
    world.delayed(old[::-1] if writes > 1 else old[-1:])
    world.lead("s3", "s2")
    world.serve("s2", "s3")


def _old_replies(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.strand("s1", 1)
    world.delayed(world.between("s2", "s1"))
    world.lead("s2", "s3")


def _replies_of_an_earlier_term(world: DirectedNetwork) -> None:
    """s2 has confirmed more entries in term 1 than s1 has when it leads again."""
    world.elect("s1", *world.names)
    world.connect(["s1", "s2"])
    for _ in range(6):
        world.ask("s1")
    world.run(ATTEMPT_MS // 3)
    old = world.between("s2", "s1")
    world.lead("s3", "s4", "s5")
    world.connect(["s1", "s3", "s4", "s5"])
    world.run(ATTEMPT_MS // 3)
    world.elect("s1", "s3", "s4")
    world.connect(["s1", "s3"])
    world.request("s1", ms=RETRY_MS)
    world.delayed(old)
    world.run(RETRY_MS)
    world.lead("s4", "s2", "s5")


def _repeated_confirmation(world: DirectedNetwork) -> None:
    world.lead("s1", *world.names)
    world.connect(["s1", "s2"])
    world.request("s1", ms=RETRY_MS)
    world.delayed(world.between("s2", "s1") * 2)
    world.lead("s3", "s4", "s5")


def _both_write(world: DirectedNetwork, first: str, second: str, *voters: str) -> None:
    """If both servers lead the same term, the voters take an entry of one for that of the other."""
    for name in (first, second):
        world.connect([name, *voters])
        world.run_clocks([name])
        world.request(name, ms=RETRY_MS)


def _late_vote(world: DirectedNetwork) -> None:
    world.elect("s1", "s2", "s3", role=CANDIDATE)
    world.connect(one_way=[("s1", "s2"), ("s1", "s3")])
    world.run(3 * TICK_MS)
    old = world.between("s2", "s1")
    world.elect("s1", role=CANDIDATE)
    world.delayed(old)
    world.elect("s3", "s2")
    _both_write(world, "s3", "s1", "s2")


def _vote_twice(world: DirectedNetwork) -> None:
    world.elect("s1", *world.names, role=CANDIDATE)
    world.connect(["s1", "s2"])
    world.run(3 * TICK_MS)
    world.delayed(world.between("s2", "s1") * 2)
    world.elect("s3", "s4", "s5")
    _both_write(world, "s3", "s1", "s2", "s4")


def _votes_of_two_terms(world: DirectedNetwork) -> None:
    world.elect("s1", *world.names, role=CANDIDATE)
    world.connect(["s1", "s2"], one_way=[("s1", "s3")])
    world.run(3 * TICK_MS)
    world.elect("s1", "s5", role=CANDIDATE)
    world.run(3 * TICK_MS)
    world.elect("s3", "s2", "s4")
    _both_write(world, "s3", "s1", "s2", "s4")


# --- Crashes ---


def _second_vote(world: DirectedNetwork, crashes: bool) -> None:
    world.elect("s3", "s2", role=CANDIDATE)
    world.hosts["s2"].is_fragile = crashes
    world.elect("s1", "s2")
    if crashes:
        world.restart("s2")
    else:
        world.run(3 * TICK_MS)
    world.connect(["s2", "s3"])
    world.delayed(world.between("s3", "s2"))
    world.elect("s3", "s2")
    _both_write(world, "s3", "s1", "s2")


def _forgotten_entry(world: DirectedNetwork, name: str) -> None:
    world.lead("s1", "s2", "s3")
    world.connect(["s1", "s2"])
    world.hosts["s2"].is_fragile = True
    world.request("s1")
    world.connect()
    world.restart(name)
    world.lead("s3", name)


def _messages_after_a_restart(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.lead("s2", "s1", "s3")
    for name in world.names:
        world.restart(name)
    for source, target in product(world.names, repeat=2):
        world.delayed(world.between(source, target))


def _forgotten_term(world: DirectedNetwork, writes: int) -> None:
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.lead("s2", "s3", writes=writes)
    world.connect()
    world.restart("s3")
    _both_write(world, "s1", "s2", "s3")


# --- Clients ---


def _read_at_old_leader(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3")
    world.run(RETRY_MS)
    world.lead("s2", "s3")
    world.request("s3", "GET")
    world.request("s1", "GET", RETRY_MS)
    world.delayed(world.between("s3", "s1"))


def _read_at_new_leader(world: DirectedNetwork) -> None:
    world.lead("s1", "s2", "s3", writes=2)
    world.connect()
    world.elect("s2", "s3")
    world.request("s2", "GET")


def _repeated_request(world: DirectedNetwork, leader: str) -> None:
    world.elect("s1", "s2", "s3")
    first = world.request("s1")
    world.loses_answers = True
    second = world.request("s1", ms=RETRY_MS)
    world.loses_answers = False
    world.request("s1")
    world.elect(leader, *world.names)
    world.tell("Tell", leader, f"the answer to {second} was lost; it arrives at {leader} again, and so does {first}")
    for call in (second, second, first):
        world.ask_again(leader, call)
    world.run(RETRY_MS)


def _variants(play: Callable[..., None], *arguments: tuple[object, ...]) -> list[Callable[[DirectedNetwork], None]]:
    def with_arguments(values: tuple[object, ...]) -> Callable[[DirectedNetwork], None]:
        return lambda world: play(world, *values)

    return [with_arguments(values) for values in arguments]


SCENES: Final = (
    NodeScene(
        "a healthy cluster answers clients",
        "Are election timeouts random, does the winner set me.role, and does it answer when it applies an entry?",
        [_commands],
    ),
    NodeScene(
        "an idle cluster keeps its leader",
        "Does the leader send heartbeats again and again, and does each one restart the election timer?",
        [_quiet],
    ),
    NodeScene("the leader crashes", "Does every follower have a running election timer?", [_leader_crashes]),
    NodeScene("the first elections fail", "Does a candidate set its election timer again?", [_failed_elections]),
    NodeScene(
        "a follower catches up",
        "After a refusal, does the leader send earlier entries, with the index and term of the entry before them?",
        _variants(_catching_up, ("s1",), ("s2",)),
    ),
    NodeScene(
        "replies arrive late",
        "Does the leader learn from the reply itself which entries it confirms?",
        [_old_replies],
    ),
    NodeScene(
        "an old leader sends entries",
        "Does a follower refuse requests of older terms?",
        [_old_leader],
    ),
    NodeScene(
        "an old leader has entries that are not committed",
        "Does a follower check the previous entry and delete conflicts, and does an answer belong to its entry?",
        _variants(_conflict, (1, 1, "s2"), (4, 1, "s3"), (2, 3, "s2"), (3, 2, "s3")),
    ),
    NodeScene(
        "a candidate lacks a committed entry",
        "Does a voter compare the last terms first, and the lengths only if they are equal?",
        [_short_candidate, *_variants(_stale_candidate, (False,), (True,))],
    ),
    NodeScene(
        "only one server can win, and another keeps asking for votes",
        "Does a leader that steps down start its election timer, and does a refused candidate leave it running?",
        _variants(_only_one_can_win, ("s1",), ("s2",)),
    ),
    NodeScene(
        "an old leader still sends heartbeats",
        "Does only the leader of the current term restart the election timer?",
        [_old_heartbeats],
    ),
    NodeScene(
        "a request is sent again",
        "Does each server remember the last number and result of each client, when it applies an entry?",
        _variants(_repeated_request, ("s1",), ("s2",)),
    ),
    NodeScene(
        "clients read while the leader changes",
        "Does a read go through the log?",
        [_read_at_old_leader, _read_at_new_leader],
    ),
    NodeScene(
        "entries arrive late",
        "Does a follower delete entries only if they conflict with new ones?",
        _variants(_old_requests, (1,), (3,)),
    ),
    NodeScene(
        "replies arrive twice, or in a later term",
        "Does a new leader reset match_index, ignore replies of other terms, and count each server once?",
        [_repeated_confirmation, _replies_of_an_earlier_term],
        size=5,
    ),
    NodeScene("a vote arrives in a later term", "Does a candidate ignore votes of other terms?", [_late_vote]),
    NodeScene(
        "votes of five servers are counted",
        "Does each server count once, and does each election begin without votes?",
        [_vote_twice, _votes_of_two_terms],
        size=5,
    ),
    NodeScene("two of four servers are no majority", "Is a majority more than half?", [_halves], size=4),
    NodeScene(
        "two candidates ask the same server",
        "Is a vote saved before it is sent, and kept until the term changes?",
        _variants(_second_vote, (False,), (True,)),
    ),
    NodeScene(
        "a server crashes after a write",
        "Do the leader and the follower save an entry before they count or confirm it?",
        _variants(_forgotten_entry, ("s1",), ("s2",)),
    ),
    NodeScene(
        "old messages arrive after a restart",
        "Does a server ignore votes unless it is a candidate, and confirmations unless it leads?",
        [_messages_after_a_restart],
    ),
    NodeScene(
        "an entry of an earlier term is on a majority (Figure 8)",
        "Does the leader count copies only for entries of its own term?",
        _variants(_figure_8, (1, 100), *((12, ticks) for ticks in (2, 4, 6, 12, 18, 26, 32, 60))),
    ),
    NodeScene(
        "a server crashes, and hears from an old leader",
        "Is the term saved and restored?",
        _variants(_forgotten_term, (0,), (1,)),
    ),
)


def random_play(number: int, seed: int) -> NodeScene:
    """Random faults and requests. Many moves follow each other so closely that the cluster cannot recover between."""
    rng = random.Random(seed)

    def play(world: DirectedNetwork) -> None:
        world.tell("Tell", None, "messages are lost, repeated and delayed")
        world.noise = rng
        for _ in range(14):
            _random_fault(world, rng)
            for _ in range(rng.randrange(3)):
                name = rng.choice(world.leaders if world.leaders and rng.random() < 0.8 else world.names)
                if len(world.waiting) < 4:
                    world.ask(name, rng.choice(("APPEND", "APPEND", "APPEND", "APPEND", "GET", "GET", "SET")))
                else:
                    world.ask_again(name, rng.choice(world.calls[-8:]))
                world.run(rng.choice((0, 10, 20, 50)))
            world.run(rng.choice((0, 10, 30, 100, 400)))

    return NodeScene(f"random cluster {number}", "", [play], rng.choice((3, 3, 3, 4, 5)))


def _random_fault(world: DirectedNetwork, rng: random.Random) -> None:
    names = rng.sample(world.names, len(world.names))
    name, half = names[0], len(names) // 2
    for other, host in world.hosts.items():
        if not host.is_up and rng.random() < 0.7:
            world.restart(other)
    world.run_clocks(world.names)
    match rng.choice(("elect", "elect", "split", "heal", "heal", "crash", "restart", "fragile", "repeat")):
        case "elect":
            world.elect(*names[: half + rng.choice((0, 1, 1, 1))])
        case "split":
            world.connect(names[:half], names[half:], one_way=[(names[-1], name)][: rng.randrange(2)])
        case "heal":
            world.connect(names)
        case "crash":
            world.crash(rng.choice(world.leaders or names))
        case "restart":
            world.restart(name)
        case "fragile":
            world.hosts[name].is_fragile = True
        case _:
            old = world.between(name, names[1])
            world.delayed(rng.sample(old, min(len(old), 8)))


HINTS: Final = (
    "Work in the order of the scenes. Begin with two timers, one for elections and one for heartbeats, and with "
    "messages that are dicts with a type and a term. Figure 3.1 (Figure 2 of the paper) lists their fields.",
    "Handle terms once, at the top of on_message: a higher term makes you a follower, and a reply of a lower term is "
    "ignored.",
    "Restart the election timer in three cases only: you start an election, you grant a vote, or the leader of your "
    "term sends entries. A leader that steps down needs a running timer, too.",
    "An AppendEntries has the entries from next_index on, and the index and term of the entry before them. Let the "
    "reply say up to which index it confirms: by the time it arrives, the leader's log may be longer.",
    "Put the client, the number and the command into the entry, for reads as well. Answer when you apply the entry.",
    "A request can be in the log twice. When you apply an entry, look up the last number of its client: execute only a "
    "higher one, and answer the same one with the result that you remember.",
    "Whenever the term, the vote or the log changes, save before the next send. After a restart the state is empty, "
    "and is rebuilt when the entries are committed again.",
)
