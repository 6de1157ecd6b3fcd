"""Runs with one rule: whatever can be delayed is sometimes delayed for very long.

A fault holds up some servers, their messages, and the retries of some clients. Meanwhile, the other servers write and
change their leader. When the fault ends, old messages of each kind arrive, the cluster comes to rest, and the late
retries follow. Durations and numbers of writes are drawn on a logarithmic scale.

Minutes of heartbeats would take longer than all other scenes together. So the timers of a delay run only until a number
of messages has been sent, which takes a silent node longer, and the clocks skip the rest.

A new leader starts with new records of its followers, which hides any harm to the old ones. Even a skip of the clocks
can cause an election. So `lost_requests` and `late_refusals` do without both: the same leader must be able to commit
with the follower whose messages were held up.
"""

import random
from collections.abc import Callable, Sequence
from enum import Enum
from itertools import product
from typing import Final

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.network import MAX_MESSAGES_OF_A_TICK, TICK_MS, Packet
from tfraft.learn.course.final.scenarios.busy_plays import mix_in, next_append
from tfraft.learn.course.final.scenarios.directed_network import (
    ATTEMPT_MS,
    LONGEST_TIMEOUT_MS,
    RETRY_MS,
    DirectedNetwork,
)
from tfraft.learn.course.final.scenarios.long_logs import write
from tfraft.learn.course.final.scenarios.old_messages import OldMessages
from tfraft.learn.course.final.values import size_of
from tfraft.learn.course.server import CANDIDATE
from tfraft.support.record import record
from tfraft.support.sentences import join_names

_MINUTE_MS: Final = 60_000
LONGEST_DELAY_MS: Final = 10 * _MINUTE_MS
_MESSAGES_OF_ALL: Final = 300
"""All timers run until this many messages are sent. With the usual timeouts, that takes three or four seconds."""
_MESSAGES_OF_AFFECTED: Final = 2_400
"""Then the timers of the affected servers run. A leader that is cut off sends this many heartbeats in a minute."""
_MESSAGES_AT_REST: Final = 60
_EVENTS_OF_A_PHASE: Final = 10_000
"""This also ends the timers of a delay. It is for nodes that tick all the time, and seldom send."""
_MOST_MISSED_WRITES: Final = 64
"""More writes would take the slowest designs too long to repair."""
_MOST_WRITES: Final = 1_030
"""The number of writes before a late retry, if no server misses them. It exceeds limits such as 1,000 and 1,024."""
_MOST_SAVED_BYTES: Final = 50_000
"""The writes end earlier if the leader saves this much, because each of its events costs time for the whole log."""
_WRITES_AT_ONCE: Final = 10
_MESSAGES_OF_A_MINUTE: Final = 3_600
"""The usual heartbeats to two followers, and the replies of one."""
_WRITES_BETWEEN_REFUSALS: Final = (8, 4, 16, 32, 72)
"""Together they exceed a batch of 128 entries. The first steps are small, so that they come before a snapshot."""
_COPIES_OF_A_REFUSAL: Final = 20
"""Some leaders go back by only one entry for each."""


class Affected(Enum):
    """The servers that a fault holds up. A minority is the leader with as many followers as it can have."""

    NONE = "none"
    FOLLOWER = "follower"
    ALL_FOLLOWERS = "all followers"
    MINORITY = "minority"


class Trouble(Enum):
    """What happens to the affected servers. The value describes it."""

    CUT = "no message to or from {} arrives"
    MUTE = "no message from {} arrives"
    PAUSE = "{} cannot run"
    CRASH = "{} cannot start"


@record
class LongFault:
    """The fault of both delays of a run. With `keeps_leader`, late messages still belong to the leader's term."""

    affected: Affected
    trouble: Trouble = Trouble.CUT
    keeps_leader: bool = False


FAULTS: Final = (
    LongFault(Affected.NONE),
    LongFault(Affected.MINORITY, Trouble.CUT),
    LongFault(Affected.MINORITY, Trouble.PAUSE),
    LongFault(Affected.MINORITY, Trouble.CRASH),
    LongFault(Affected.FOLLOWER, Trouble.MUTE),
    LongFault(Affected.FOLLOWER, Trouble.PAUSE, keeps_leader=True),
    LongFault(Affected.FOLLOWER, Trouble.CRASH, keeps_leader=True),
    LongFault(Affected.ALL_FOLLOWERS, Trouble.CUT),
)

WriteMore = Callable[[DirectedNetwork, Sequence[str]], object]
"""Makes further writes with these servers, while the others are held up."""


def long_delays(world: DirectedNetwork, fault: LongFault, seed: int, write_more: WriteMore | None = None) -> None:
    """A delay of up to a minute, and then one of several minutes."""
    rng = random.Random(seed)
    old_messages = OldMessages(world)
    _delay_an_election(world, _duration_ms(rng, RETRY_MS, LONGEST_DELAY_MS))
    world.lead("s1", *world.names)

    first = _Delay(world, fault, rng)
    first.begin(_duration_ms(rng, TICK_MS, _MINUTE_MS))
    first.go_on_without_affected(round(_logarithmic(rng, 1, _MOST_MISSED_WRITES)), write_more)
    # These messages arrive while the affected servers catch up.
    mix_in(world, rng, first.end(old_messages))
    first.repeat_requests()

    second = _Delay(world, fault, rng)
    second.begin(_duration_ms(rng, LONGEST_DELAY_MS // 2, LONGEST_DELAY_MS))
    writes = _MOST_WRITES if fault.affected is Affected.NONE else round(_logarithmic(rng, 4, _MOST_MISSED_WRITES))
    second.go_on_without_affected(writes, write_more)
    # This time they arrive afterwards, because they could make up for the harm that other old messages have done.
    to_affected = second.end(old_messages)
    second.require_progress()
    world.delayed(to_affected)
    second.repeat_requests()


def lost_requests(world: DirectedNetwork) -> None:
    """The leader sends to s3 in vain for up to a minute, while it keeps its majority. Then a write depends on s3."""
    leader = _write_without_s3(world)
    start_ms = world.now_ms
    world.run_clocks([leader])
    _run_briefly(world, _MINUTE_MS, _MESSAGES_OF_A_MINUTE)
    world.tell(f"for {(world.now_ms - start_ms) / 1000:.0f} s, no message to s3 has arrived")
    world.restart("s3")
    write(world, (leader, "s3"))


def late_refusals(world: DirectedNetwork) -> None:
    """s3 catches up with a new leader. Its replies of that time arrive again, each time after more writes."""
    leader = _write_without_s3(world)
    world.restart(leader)
    world.elect(leader, "s1", "s2")
    world.restart("s3")
    names = (leader, "s3")
    before = len(world.between("s3", leader))
    write(world, names)
    replies = world.between("s3", leader)[before:]
    # The first reply is the refusal. It arrives last, because the others could make up for its harm.
    late = replies[:0:-1] + replies[:1] * _COPIES_OF_A_REFUSAL
    for writes in _WRITES_BETWEEN_REFUSALS:
        _write_many(world, names, writes)
        world.run(RETRY_MS // 2)
        end_ms = world.now_ms + RETRY_MS
        most_messages = len(world.sent) + MAX_MESSAGES_OF_A_TICK // 3
        world.delayed(late)
        write(world, names)
        if world.now_ms > end_ms or len(world.sent) > most_messages:
            return  # The leader has recovered batch by batch. With a longer log, that would look like a flood.


def _write_without_s3(world: DirectedNetwork) -> str:
    """Let s3 crash in a new cluster, and miss a write. Returns the leader."""
    world.lead("s1", *world.names)
    world.crash("s3")
    write(world, ("s1", "s2"))
    return world.require_leader(("s1", "s2"))


def _delay_an_election(world: DirectedNetwork, ms: int) -> None:
    """The requests of s3 for votes arrive long after s1 has won the same term."""
    voters = [name for name in world.names if name != "s3"]
    world.elect("s3", *world.names, role=CANDIDATE)
    world.elect("s1", *voters)
    world.tell(f"for {ms / 1000:g} s, s3 cannot run")
    _let_pass(world, ms, (voters, _MESSAGES_AT_REST))
    world.run_clocks(voters)
    world.run(TICK_MS)
    world.ask_for_votes("s3", *voters[1:])


class _Delay:
    """One delay. Call the public methods in their order."""

    def __init__(self, world: DirectedNetwork, fault: LongFault, rng: random.Random) -> None:
        self._world = world
        self._fault = fault
        self._rng = rng
        world.serve()
        self._first_leader = world.require_leader(world.names)
        self._affected = self._chosen_servers()
        self._others = [name for name in world.names if name not in self._affected]
        self._others_are_a_majority = 2 * len(self._others) > len(world.names)
        self._majority: list[str] = []
        """The servers that first reach each other after the fault."""
        self._answered: list[ClientCall] = []
        """Writes whose copies arrive after the fault."""

    def _chosen_servers(self) -> list[str]:
        followers = [name for name in self._world.names if name != self._first_leader]
        return {
            Affected.NONE: [],
            Affected.FOLLOWER: followers[-1:],
            Affected.ALL_FOLLOWERS: followers,
            Affected.MINORITY: [self._first_leader, *followers[: len(followers) // 2 - 1]],
        }[self._fault.affected]

    def begin(self, ms: int) -> None:
        """Cause the fault in the middle of some requests, and let its time pass."""
        world = self._world
        trouble = self._fault.trouble
        world.finish_session(self._first_leader, ("APPEND", "x"), (self._rng.choice(("GET", "SET")), "y"))
        self._answered = [world.calls[-2]]
        self._ask_without_answers(("APPEND", "x"), ("SET", "y"))
        if self._fault.affected is Affected.ALL_FOLLOWERS:  # The last of them lacks a committed entry.
            world.connect([self._first_leader, *self._affected[:-1]])
        self._answered.append(world.request(self._first_leader))
        self._cut_links()
        self._ask_without_answers(("APPEND", "x"), ("SET", "z"), ("GET", "x"))
        if trouble is Trouble.CRASH:
            for name in self._affected:
                world.crash(name)
        affected = self._affected
        text = trouble.value.format(join_names(affected)) if affected else "some clients wait for lost answers"
        world.tell(f"for {ms / 1000:g} s, {text}")
        if trouble is Trouble.PAUSE:
            _let_pass(world, ms, (self._others, _MESSAGES_OF_ALL))
        else:
            _let_pass(world, ms, (world.names, _MESSAGES_OF_ALL), (self._affected, _MESSAGES_OF_AFFECTED))
        world.tell(f"{ms / 1000:g} s have passed")

    def _ask_without_answers(self, *commands: tuple[str, str]) -> None:
        world = self._world
        world.loses_answers = True
        for verb, key in commands:
            world.ask(self._first_leader, verb, key)
        world.run(4 * TICK_MS)
        world.loses_answers = False

    def _cut_links(self) -> None:
        groups = [self._others]
        if self._fault.affected is Affected.MINORITY:
            groups.append(self._affected)
        one_way = product(self._others, self._affected) if self._fault.trouble is Trouble.MUTE else ()
        self._world.connect(*groups, one_way=one_way)

    def go_on_without_affected(self, writes: int, write_more: WriteMore | None) -> None:
        """If the other servers are a majority, they write, and may change their leader."""
        world = self._world
        if not self._others_are_a_majority:
            return
        write(world, self._others, lambda world, leader: world.ask(leader, "APPEND", "x"))
        self._answered.append(world.calls[-1])  # Its client goes on to send many more requests.
        _write_many(world, self._others, writes)
        if write_more is not None:
            write_more(world, self._others)
        for _ in range(0 if self._fault.keeps_leader else self._rng.randrange(3)):
            name = self._rng.choice(self._others)
            world.restart(name)
            world.elect(name, *self._others)

    def end(self, old_messages: OldMessages) -> list[Packet]:
        """Deliver old messages to the other servers, and connect a bare majority with the affected ones.

        Returns the old messages to the affected servers, which have not arrived."""
        world = self._world
        self._cut_links()
        self._ask_without_majority()
        if self._fault.trouble in (Trouble.CUT, Trouble.MUTE):
            for name in self._affected:
                self._lose_next_attempt(name)
        leaders = sorted(world.leaders, key=lambda name: -world.hosts[name].term)
        ranked = list(dict.fromkeys((*self._affected, *leaders, *world.names)))
        self._majority = ranked[: len(ranked) // 2 + 1]
        late = old_messages.between(self._majority)
        if self._rng.random() < 0.5:
            self._rng.shuffle(late)
        world.tell(f"old messages arrive, and then {join_names(self._majority)} reach each other")
        world.repeat(packet for packet in late if packet.target not in self._affected)
        world.settle()
        if self._affected and not self._fault.keeps_leader:
            world.elect(self._affected[-1], *self._majority)  # A server that is behind gets the first chance.
        world.run_together(self._majority)
        return [packet for packet in late if packet.target in self._affected]

    def _ask_without_majority(self) -> None:
        """Send requests to the servers that cannot answer, because they have been without a majority."""
        world = self._world
        for name in self._affected if self._others_are_a_majority else world.names:
            if not world.hosts[name].is_up:
                world.restart(name)
            world.ask(name, "GET")
            if name in world.leaders:
                world.ask(name, "APPEND")
        world.run_clocks(world.leaders)  # A follower that times out here would always end the leader's term.
        world.run(RETRY_MS)

    def _lose_next_attempt(self, name: str) -> None:
        """Let a server send once more, so that the fault ends when its wait for the next attempt is longest."""
        world = self._world
        world.lose_all()
        before = len(world.sent)
        world.run_clocks([name])
        world.run(LONGEST_DELAY_MS, lambda: len(world.sent) > before)

    def require_progress(self) -> None:
        """Require an answer that depends on the affected servers."""
        self._world.require_leader(self._majority)
        write(self._world, self._majority, lambda world, leader: world.ask(leader, "GET"))

    def repeat_requests(self) -> None:
        """All servers return, the first leader comes back, and the cluster rests. Then the late requests arrive."""
        world = self._world
        names = world.names
        world.require_leader(self._majority)
        world.tell("all links work again")
        world.run_together(names)
        world.run(RETRY_MS)
        world.elect(self._first_leader, *names)
        ms = _duration_ms(self._rng, RETRY_MS, LONGEST_DELAY_MS)
        world.tell(f"for {ms / 1000:g} s, no client sends anything")
        _let_pass(world, ms, (names, _MESSAGES_AT_REST))
        world.run_together(names)
        # One at a time, because the entry for one request could commit the others.
        for call in self._rng.sample(list(world.waiting.values()), len(world.waiting)):
            if not call.is_answered:
                world.run(RETRY_MS // 3)
                world.repeat_waiting(names, [call])
        for key in "xyz":
            world.require_answers(names, "GET", key)
        for call in self._answered:
            world.ask_again(world.require_leader(names), call)
        world.require_answers(names, "GET")


def _write_many(world: DirectedNetwork, names: Sequence[str], writes: int) -> None:
    calls_before = len(world.calls)
    write(world, names, lambda world, leader: world.ask(leader, "APPEND", "y"))
    for done in range(1, writes, _WRITES_AT_ONCE):
        leader = world.require_leader(names)
        if size_of(world.hosts[leader].disk) > _MOST_SAVED_BYTES:
            break
        _write_at_once(world, names, leader, min(writes - done, _WRITES_AT_ONCE))
    written = len(world.calls) - calls_before
    world.tell(f"meanwhile, {join_names(list(names))} have answered {written:,} more of the clients' writes")


def _write_at_once(world: DirectedNetwork, names: Sequence[str], leader: str, writes: int) -> None:
    before = len(world.sent)
    calls = [next_append(world, leader) for _ in range(writes)]
    # Usually the last message to each server has all these entries. Losing the others saves most events.
    last = {packet.target: packet for packet in world.sent[before:]}
    for packet in world.sent[before:]:
        if packet is not last[packet.target]:
            world.drop(packet)
    world.run(ATTEMPT_MS, lambda: all(call.is_answered for call in calls))
    world.repeat_waiting(names, calls)
    world.run(4 * TICK_MS)  # In some designs, messages multiply for as long as there are new entries.


def _let_pass(world: DirectedNetwork, ms: int, *phases: tuple[Sequence[str], int]) -> None:
    """Let this time pass on all clocks. Afterwards, the links may be cut and the clocks stopped.

    In each of `phases`, the timers of some servers run until a number of messages is sent."""
    end_ms = world.now_ms + ms
    clock_ends_ms = {name: host.clock_ms + ms for name, host in world.hosts.items()}
    for names, messages in phases:
        if names:
            world.run_clocks(names)
            _run_briefly(world, end_ms - world.now_ms, messages)
    if world.now_ms < end_ms:
        world.connect()  # Some designs keep exchanging messages without any timer.
        world.run_clocks([])
        world.run(end_ms - world.now_ms)
    for name, host in world.hosts.items():
        host.skip_to(clock_ends_ms[name], LONGEST_TIMEOUT_MS)


def _run_briefly(world: DirectedNetwork, ms: int, messages: int) -> None:
    most_messages = len(world.sent) + messages
    most_events = len(world.events) + _EVENTS_OF_A_PHASE
    world.run(ms, lambda: len(world.sent) >= most_messages or len(world.events) >= most_events)


def _logarithmic(rng: random.Random, low: int, high: int) -> float:
    return float(low * (high / low) ** rng.random())


def _duration_ms(rng: random.Random, shortest_ms: int, longest_ms: int) -> int:
    """A duration with two significant digits, in whole ticks."""
    ticks = _logarithmic(rng, shortest_ms, longest_ms) / TICK_MS
    return TICK_MS * round(float(f"{ticks:.2g}"))
