"""The scenes of the final step by milestone, and its random runs."""

import random
from collections.abc import Callable, Iterable, Sequence
from functools import partial
from itertools import product
from typing import Final

from tfraft.learn.course.final.network import TICK_MS
from tfraft.learn.course.final.scenarios import busy_plays, client_plays, past_plays, plays, repair_plays, replication
from tfraft.learn.course.final.scenarios.directed_network import DirectedNetwork
from tfraft.learn.course.final.scenarios.long_delays import (
    FAULTS,
    Affected,
    LongFault,
    late_refusals,
    long_delays,
    lost_requests,
)
from tfraft.learn.course.final.symptoms import (
    AFTER_A_LONG_DELAY,
    EXECUTED_TWICE,
    LOST_WRITE,
    NO_ANSWER,
    NO_LEADER,
    OLD_REPLIES,
    STALE_READ,
    TWO_LEADERS,
    Milestone,
    Symptom,
)
from tfraft.learn.course.server import CANDIDATE
from tfraft.learn.course.steps.check import UNSCORED_SCENE
from tfraft.support.record import record

NODE_SEEDS: Final = 40
"""The number of random runs. Each is much longer than a random run of the first five steps."""
_ROUNDS: Final = 14
_MAX_WAITING: Final = 8

Play = Callable[[DirectedNetwork], None]


@record
class NodeScene:
    """A situation for a cluster of `size` servers. Each of `plays` is a run.

    `symptom` is the failure that the scene is designed to provoke. If there is a `preparation`, each run begins with a
    restart from the disks that the preparation leaves. With `needs_audit`, each run ends with the audit of
    `directed_network.py`.
    `advice` says what is special about the scene, and is added to the advice for each of its failures.
    """

    milestone: Milestone
    title: str
    plays: Sequence[Play]
    symptom: Symptom | None = None
    size: int = 3
    preparation: Play | None = None
    needs_audit: bool = True
    advice: str = ""


def _variants(play: Callable[..., None], arguments: Iterable[tuple[object, ...]]) -> list[Play]:
    """One run of `play` for each tuple of arguments."""

    def with_arguments(values: tuple[object, ...]) -> Play:
        return lambda world: play(world, *values)

    return [with_arguments(values) for values in arguments]


def random_play(number: int, seed: int) -> NodeScene:
    """A random cluster."""
    size = random.Random(seed).choice((3, 3, 3, 4, 5))
    return NodeScene(Milestone.CLIENTS, f"random cluster {number}", _variants(_random_run, [(seed,)]), size=size)


def _random_run(world: DirectedNetwork, seed: int) -> None:
    """Random faults and requests. Many follow each other so closely that the cluster cannot recover in between."""
    rng = random.Random(seed)
    if rng.random() < 0.6:
        world.tell("messages are lost, repeated and delayed")
        world.noise = rng
    # A SET hides what was lost before it, so it has a key of its own.
    commands = [("APPEND", "x")] * 4 + [("GET", "x")] * 2 + [(rng.choice(("SET", "APPEND")), "y"), ("GET", "y")]
    for number in range(_ROUNDS):
        _random_fault(world, rng)
        for _ in range(rng.randrange(3)):
            name = rng.choice(world.leaders if world.leaders and rng.random() < 0.9 else world.names)
            if len(world.waiting) < _MAX_WAITING and (rng.random() < 0.8 or not world.calls):
                call = world.ask(name, *rng.choice(commands))
            else:
                call = rng.choice([*world.waiting.values(), *world.calls[-3:]])
                world.ask_again(name, call)
            world.run(rng.choice((0, 10, 20, 200)), lambda call=call: call.answered_by)  # type: ignore[misc]
        if number == _ROUNDS // 2:
            world.checkpoint()
        world.run(rng.choice((0, 0, 10, 30, 100, 400)))


def _random_fault(world: DirectedNetwork, rng: random.Random) -> None:
    names = rng.sample(world.names, len(world.names))
    name = names[0]
    half = len(names) // 2
    for other, host in world.hosts.items():
        if not host.is_up and rng.random() < 0.7:
            world.restart(other)
    world.run_clocks(world.names)
    leader = max(world.leaders, key=lambda server: world.hosts[server].term, default=name)
    match rng.choice(("elect",) * 4 + ("strand", "pair", "pair", "run", "split", "heal", "crash", "restart", "repeat")):
        case "elect":
            world.elect(*names[: half + 1])
        case "run":
            world.elect(*names[: half + 1], role=CANDIDATE)
            world.run(rng.randrange(2) * TICK_MS)
            world.connect()
        case "strand":
            world.strand(leader, min(rng.choice((1, 2, 4)), _MAX_WAITING - len(world.waiting)))
        case "pair":
            followers = [other for other in names if other != leader]
            count = rng.choice((1, half))
            world.give_turn(leader, *followers[:count])
        case "split":
            one_way = [(names[-1], name)] if rng.randrange(2) == 1 else []
            world.connect(names[:half], names[half:], one_way=one_way)
        case "heal":
            world.connect(names)
        case "crash":
            world.crash(leader)
        case "restart":
            world.restart(name)
            world.hosts[names[1]].is_fragile = True
        case _:
            old = world.between(name, rng.choice((leader, names[1])))
            world.delayed(rng.sample(old, min(len(old), 8)))


_election_scene = partial(NodeScene, Milestone.ELECTIONS)
_ELECTIONS: Final = (
    _election_scene("a leader is elected", [plays.first_election, plays.vote_without_clocks]),
    _election_scene("an idle cluster keeps its leader", [plays.quiet]),
    _election_scene("the leader crashes", [plays.leader_crashes]),
    _election_scene("the first elections fail", [plays.failed_elections], NO_LEADER),
    _election_scene("an old leader still sends heartbeats", [plays.old_heartbeats], NO_LEADER, size=5),
    _election_scene(
        "two candidates ask the same server",
        [*_variants(plays.second_vote, product(("s2", "s1"), (0, 3, 12))), past_plays.lonely_leader],
        TWO_LEADERS,
    ),
    _election_scene(
        "a vote arrives in a later term",
        [*_variants(plays.late_vote, [(True,), (False,)]), plays.rival_gives_up],
        TWO_LEADERS,
    ),
    _election_scene(
        "votes of five servers are counted",
        [plays.vote_twice, plays.votes_of_two_terms, plays.candidates_with_one_vote],
        TWO_LEADERS,
        size=5,
    ),
    _election_scene("two of four servers are no majority", [plays.halves], TWO_LEADERS, size=4),
    _election_scene(
        "a reply tells a leader of a later term",
        _variants(past_plays.news_of_a_later_term, [(0,), (1,), (-1,)]),
        TWO_LEADERS,
    ),
)
_REPLICATION: Final = NodeScene(Milestone.REPLICATION, UNSCORED_SCENE, [replication.copy_logs], needs_audit=False)
_log_scene = partial(NodeScene, Milestone.LOG)
_LOG: Final = (
    _log_scene(
        "a healthy cluster answers clients",
        [plays.commands, plays.longer_texts, client_plays.writes_without_effect, plays.write_without_clocks],
    ),
    _log_scene(
        "the leader crashes during a write",
        _variants(plays.leader_crashes_after_a_write, [(0,), (1,), (2,)]),
    ),
    _log_scene(
        "a follower catches up",
        [*_variants(plays.catching_up, [("s1",), ("s2",)]), plays.far_behind],
        NO_ANSWER,
    ),
    _log_scene(
        "a candidate lacks a committed entry",
        [
            *_variants(plays.short_candidate, [("s2",), ("s1",)]),
            plays.overtaken_candidate,
            *_variants(plays.stale_candidate, [(0, 1, "s3"), (1, 1, "s2"), (2, 1, "s3"), (4, 1, "s3"), (1, 4, "s3")]),
            past_plays.much_longer_candidate,
            past_plays.tenth_term,
        ],
        LOST_WRITE,
    ),
    _log_scene("replies arrive late", [plays.old_replies, plays.refusals_of_an_earlier_term], LOST_WRITE),
    _log_scene(
        "an old leader has entries that are not committed",
        [
            *_variants(plays.conflict, [(1, 1, "s2"), (4, 1, "s3"), (2, 3, "s2"), (3, 2, "s3"), (4, 0, "s2")]),
            plays.conflict_in_a_long_log,
            plays.later_entries_lose,
            repair_plays.heartbeat_before_repair,
            repair_plays.repair_after_a_no_op,
        ],
    ),
    _log_scene(
        "an old leader sends entries",
        _variants(plays.old_leader, product((1, 0), ("s3", "s2"))),
        LOST_WRITE,
    ),
    _log_scene(
        "a write arrives while a log is repaired",
        [
            *_variants(plays.write_during_repair, product((1, 2, 7), (0, 1), ("s2", "s3"), (0,))),
            *_variants(plays.write_during_repair, product((7,), (0, 1), ("s2", "s3"), (3, 8, 14))),
            *_variants(plays.replaced_at_once, [(1, 1), (2, 1), (3, 1), (1, 2), (3, 2)]),
            *_variants(repair_plays.slow_repair, product((0, 1), ("none", "reactions"))),
            *_variants(repair_plays.long_repair, [(1, False)]),
        ],
    ),
    _log_scene(
        "only one server can win, and another keeps asking for votes",
        _variants(plays.only_one_can_win, [("s1",), ("s2",)]),
        NO_LEADER,
    ),
    _log_scene(
        "two candidates ask a server that lags behind",
        _variants(plays.voter_lags_behind, [(False,), (True,)]),
        TWO_LEADERS,
        size=5,
    ),
    _log_scene(
        "entries arrive late",
        _variants(plays.old_requests, [(1, 1), (3, 2), (3, 99), (1, 99, 2)]),
        LOST_WRITE,
    ),
    _log_scene(
        "replies arrive twice, or in a later term",
        [plays.repeated_confirmation, plays.replies_of_an_earlier_term, plays.entry_on_a_minority],
        size=5,
    ),
    _log_scene("each half of four servers gets a write", [plays.halves_with_writes], size=4),
    _log_scene(
        "an entry of an earlier term is on a majority (Figure 8)",
        [
            *_variants(plays.figure_8, [(1, 1, 0), (1, 1, 1), (1, 99, 0), (2, 2, 1), (12, 1, 0), (12, 2, 1)]),
            *_variants(plays.figure_8, [(12, 99, 0), (1, 1, 0, True)]),
        ],
        LOST_WRITE,
    ),
    _log_scene(
        "a write depends on a follower with entries of an old leader",
        [
            *_variants(past_plays.stale_follower, [(0,), (3,)]),
            past_plays.same_request_in_two_terms,
            repair_plays.repair_after_uncommitted_entries,
        ],
        LOST_WRITE,
        size=5,
    ),
    _log_scene(
        "the repair of a log is interrupted",
        _variants(past_plays.interrupted_repair, [(False,)]),
        LOST_WRITE,
    ),
)
_crash_scene = partial(NodeScene, Milestone.CRASHES)
_CRASHES: Final = (
    _crash_scene("all servers crash", [plays.all_restart], LOST_WRITE),
    _crash_scene(
        "a server crashes during a write",
        _variants(plays.restart_during_a_write, product(("s1", "s2"), (0, 1, 2, 7))),
    ),
    _crash_scene(
        "a server crashes between two requests for its vote",
        [*_variants(plays.second_vote, product(("s2", "s1"), (0,), (True,))), plays.vote_in_a_known_term],
        TWO_LEADERS,
    ),
    _crash_scene(
        "old messages arrive after a restart",
        [plays.messages_after_a_restart, *_variants(past_plays.replies_from_before_a_restart, [(0,), (150,)])],
        advice=OLD_REPLIES,
    ),
    _crash_scene(
        "a server crashes, and hears from an old leader",
        _variants(plays.forgotten_term, product((0, 1), ("s3", "s2"))),
        LOST_WRITE,
    ),
    _crash_scene(
        "a server restarts with entries that are not committed",
        [
            *_variants(past_plays.restart_with_stale_entries, [(("s3",),), (("s1", "s3"),)]),
            *_variants(past_plays.interrupted_repair, [(True,)]),
            *_variants(past_plays.restart_after_a_no_op, [(1,), (2,)]),
            *_variants(repair_plays.long_repair, [(2, True)]),
            repair_plays.figure_8_after_restarts,
        ],
        LOST_WRITE,
    ),
)
_client_scene = partial(NodeScene, Milestone.CLIENTS)
_CLIENTS: Final = (
    _client_scene(
        "a request is sent again",
        [
            *_variants(client_plays.repeated_request, product(("APPEND", "SET"), ("s1", "s2"))),
            *_variants(client_plays.repeated_request, [("APPEND", "s1", True)]),
            *_variants(client_plays.impatient_client, [("s1",), ("s2",)]),
            *_variants(client_plays.copy_at_a_new_leader, product(("APPEND", "SET"), ("s1", "s2"))),
            client_plays.equal_commands,
            client_plays.two_digits,
            client_plays.equal_commands_at_one_index,
            *_variants(client_plays.uncommitted_request, product(("APPEND", "SET", "GET"), ("s1", "s2"))),
            *_variants(client_plays.replaced_requests, [("s1", 3, 0), ("s1", 1, 2), ("s1", 1, 0), ("s2", 3, 0)]),
        ],
        EXECUTED_TWICE,
    ),
    _client_scene(
        "clients read while the leader changes",
        [
            client_plays.read_at_old_leader,
            *_variants(client_plays.read_at_new_leader, [("s2", "s3"), ("s2",)]),
            client_plays.read_in_a_later_term,
            *_variants(client_plays.read_after_old_requests, [(True,), (False,)]),
        ],
        STALE_READ,
    ),
    _client_scene(
        "an old leader with one of four followers gets a read",
        [client_plays.read_with_one_follower],
        STALE_READ,
        size=5,
    ),
    _client_scene("a follower that lags behind gets a read", [client_plays.read_at_a_follower], STALE_READ),
    _client_scene(
        "a request arrives during an election",
        _variants(plays.second_vote, product(("s2", "s1"), (0,), (False,), ("GET", "APPEND"))),
    ),
    _client_scene(
        "servers lead for the second time",
        _variants(
            past_plays.second_time,
            [
                (client_plays.read_at_new_leader, "s2"),
                (client_plays.read_at_old_leader,),
                (plays.figure_8, 1, 99, 0),
                (plays.write_during_repair, 2, 1, "s2", 0),
            ],
        ),
        STALE_READ,
    ),
    # Fixed seeds, the same for all students, to find mistakes that no scene tests.
    _client_scene(
        "many faults follow each other",
        [*_variants(_random_run, product(range(1001, 1013))), *_variants(busy_plays.slow_follower, product(range(3)))],
    ),
    _client_scene(
        "delays last up to minutes",
        [*_variants(long_delays, [(fault, seed) for seed, fault in enumerate(FAULTS)]), lost_requests, late_refusals],
        advice=AFTER_A_LONG_DELAY,
    ),
    _client_scene(
        "two of five servers are cut off for minutes",
        _variants(long_delays, [(LongFault(Affected.MINORITY), len(FAULTS))]),
        size=5,
        advice=AFTER_A_LONG_DELAY,
    ),
)
SCENES: Final = (*_ELECTIONS, _REPLICATION, *_LOG, *_CRASHES, *_CLIENTS)
