"""How long does it take to replace a crashed leader? The experiment of the dissertation's §9.4, on the real core.

`elections.ipynb` plots the results. This file also shows how to drive the core without a node. `Raft` has no clock, no
network and no disk, so its caller does three things in a loop:

1. Give it an input: a message (`receive`), an expired timer (`tick`), or a finished save (`saved`).
2. Take its effects, and carry them out (`Trial.finish_turn`).
3. Read `deadline`, which says when it needs the next tick.

Time is virtual: it jumps from one event to the next. A seed always gives the same result, however fast the machine is.
The modules of `tfraft.core` are internal, and may change with any release.
"""

from collections import defaultdict
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from heapq import heappop, heappush
from itertools import permutations
from random import Random
from statistics import mean

from tfraft.core.base import Base
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.effects import Envelope, Save, Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, Message
from tfraft.core.raft import Raft

SERVERS = ("s0", "s1", "s2", "s3", "s4")
OLD_LEADER = "s0"
GIVE_UP_MS = 10_000.0
"""A trial that has no new leader after this time ends, and counts as this long."""

Range = tuple[float, float]
"""The bounds of a time that is chosen uniformly at random, each time that it is needed."""
Link = tuple[ServerId, ServerId]
"""Two servers, in either order. A link carries the messages of both directions."""


@dataclass(frozen=True, kw_only=True)
class Setup:
    """A cluster of five servers whose leader, s0, crashes."""

    timeout_ms: Range
    """The election timeout. The heartbeat interval is half of its minimum."""
    latency_ms: Range
    """The time that a message takes, one way."""
    save_ms: Range
    log_lengths: tuple[int, ...]
    """The number of entries of s1, s2 and so on. With only three numbers, s4 has failed, too."""
    crash_between_heartbeats: bool
    """Whether the leader crashes at a random time before its next heartbeat, instead of right after its last one."""
    pre_vote: bool = False
    crash_is_reported: bool = False
    """Whether the network tells the others that the leader's process has ended. Has no effect without PreVote."""
    loss: float = 0.0
    """The share of all messages that are lost."""
    cut_links: Collection[Link] = ()
    link_latency_ms: Mapping[Link, Range] = field(default_factory=dict)
    """The links that do not have `latency_ms`."""
    clock_speeds: Mapping[ServerId, float] = field(default_factory=dict)
    """The clocks that are wrong. At a speed of 2, a timer expires in half of its time."""
    raft_class: type[Raft] = Raft
    """To change a rule, pass a subclass."""

    def __post_init__(self) -> None:
        all_links: list[Link] = list(permutations(SERVERS, 2))
        for link in [*self.cut_links, *self.link_latency_ms]:
            if link not in all_links:
                raise ValueError(f"a link is a pair of the servers s0 to s4, as in [('s1', 's2')], not {link!r}")
        for server in self.clock_speeds:
            if server not in SERVERS:
                raise ValueError(f"the servers are s0 to s4, not {server!r}")

    def is_cut(self, one: ServerId, other: ServerId) -> bool:
        return (one, other) in self.cut_links or (other, one) in self.cut_links

    def latency_between(self, one: ServerId, other: ServerId) -> Range:
        for link in (one, other), (other, one):
            if link in self.link_latency_ms:
                return self.link_latency_ms[link]
        return self.latency_ms


WAN = Setup(
    timeout_ms=(300, 600),
    latency_ms=(30, 40),
    save_ms=(0, 0),
    log_lengths=(1, 1, 1, 1),
    crash_between_heartbeats=False,
)
"""The simulation of Figure 9.9, with one failed server. §9.4 states all of these settings."""
WAN_TWO_FAILED = replace(WAN, log_lengths=(1, 1, 1))

LAN = Setup(
    timeout_ms=(150, 300),
    latency_ms=(0.1, 0.3),
    save_ms=(10, 20),
    log_lengths=(1, 2, 3, 4),
    crash_between_heartbeats=True,
)
"""The benchmark of Figure 9.8. Latency and save are assumptions: §9.4 says only that a round trip and a save together
take roughly 15 ms."""


class ScaledRandom(Random):
    """The core chooses each timeout as `T * (1 + random())`. Scaling `random()` gives other ranges than T to 2T."""

    scale = 1.0

    def random(self) -> float:
        return super().random() * self.scale


def new_follower(setup: Setup, server: ServerId, log_length: int, seed: int) -> Raft:
    """A server that has received the old leader's last heartbeat at time 0."""
    shortest_ms, longest_ms = setup.timeout_ms
    timeout_s = shortest_ms / 1000
    config = RaftConfig(election_timeout_s=timeout_s, heartbeat_interval_s=timeout_s / 2, pre_vote=setup.pre_vote)
    rng = ScaledRandom(seed)
    rng.scale = (longest_ms - shortest_ms) / shortest_ms
    entries = [Entry(1, EntryKind.NO_OP)] * log_length
    disk = Saved(
        current_term=1,
        voted_for=OLD_LEADER,
        base=Base(configuration=Configuration.of(SERVERS)),
        entries=Entries.of(*entries),
    )
    raft = setup.raft_class(config, server, rng, now=0.0, saved=disk)
    heartbeat = AppendEntries(term=1, leader_id=OLD_LEADER, prev_log_index=1, prev_log_term=1, leader_commit=1)
    raft.receive(heartbeat, now=0.0)
    raft.take_effects(now=0.0)  # Only the reply, which the old leader no longer needs.
    return raft


@dataclass(frozen=True, order=True)
class Event:
    """A future input of a server. Events are ordered by their time, and then by their creation."""

    at_s: float
    number: int
    server: ServerId = field(compare=False)
    action: Callable[[], None] = field(compare=False)


class Trial:
    """One election: the running servers, with their network, disks and clocks."""

    def __init__(self, setup: Setup, seed: int) -> None:
        self.setup = setup
        self.rng = Random(seed)
        self.now_s = 0.0
        self.events: list[Event] = []
        self.event_count = 0
        self.servers: dict[ServerId, Raft] = {}
        for number, log_length in enumerate(setup.log_lengths, start=1):
            server = SERVERS[number]
            self.servers[server] = new_follower(setup, server, log_length, seed=self.rng.getrandbits(64))
        self.followers_by_term: defaultdict[int, set[ServerId]] = defaultdict(set)
        self.has_new_leader = False

    def run(self) -> float:
        """The milliseconds from the crash until a new leader has contacted all servers to which it has a link."""
        crash_s = 0.0
        if self.setup.crash_between_heartbeats:
            heartbeat_interval_ms = self.setup.timeout_ms[0] / 2
            crash_s = self.random_s((0, heartbeat_interval_ms))
        if self.setup.crash_is_reported:
            for server in self.servers:
                # Three messages: the connection is closed, the server connects again, and that is refused.
                delay_s = 3 * self.random_s(self.setup.latency_between(OLD_LEADER, server))
                self.schedule(crash_s + delay_s, server, partial(self.report_crash, server))
        elapsed_ms = 0.0
        while not self.has_new_leader and elapsed_ms < GIVE_UP_MS:
            self.step()
            elapsed_ms = (self.now_s - crash_s) * 1000
        return min(elapsed_ms, GIVE_UP_MS)

    def step(self) -> None:
        """Jump to the next event or timer, whichever comes first, and run one turn of its server."""
        server = min(self.servers, key=self.timer_at_s)
        if self.events and self.events[0].at_s <= self.timer_at_s(server):
            event = heappop(self.events)
            self.now_s = event.at_s
            server = event.server
            event.action()
        else:
            self.now_s = max(self.now_s, self.timer_at_s(server))
            self.tick(server)
        self.finish_turn(server)

    # --- The inputs of the core ---

    def tick(self, server: ServerId) -> None:
        raft = self.servers[server]
        # After rounding, a wrong clock may show slightly less than the deadline, and the timer would never expire.
        raft.tick(max(self.clock(server), raft.deadline))

    def deliver(self, server: ServerId, message: Message) -> None:
        raft = self.servers[server]
        raft.receive(message, self.clock(server))
        if isinstance(message, AppendEntries) and message.term == raft.state.current_term:
            self.count_follower(server, message.leader_id, message.term)

    def finish_save(self, server: ServerId, save: Save, replies: list[Envelope]) -> None:
        self.servers[server].saved(save.current_term, save.last_index, self.clock(server))
        self.send(server, replies)

    def report_crash(self, server: ServerId) -> None:
        self.servers[server].server_gone(OLD_LEADER, self.clock(server))

    # --- Its effects ---

    def finish_turn(self, server: ServerId) -> None:
        """Send `messages` at once, and `replies` after the save. A node would also apply `effects.committed`."""
        effects = self.servers[server].take_effects(self.clock(server))
        self.send(server, effects.messages)
        if effects.save is None:
            self.send(server, effects.replies)
        else:
            saved_at_s = self.now_s + self.random_s(self.setup.save_ms)
            self.schedule(saved_at_s, server, partial(self.finish_save, server, effects.save, effects.replies))

    def send(self, sender: ServerId, envelopes: list[Envelope]) -> None:
        for receiver, message in envelopes:
            if receiver not in self.servers or self.setup.is_cut(sender, receiver):
                continue
            if self.rng.random() < self.setup.loss:
                continue
            arrival_s = self.now_s + self.random_s(self.setup.latency_between(sender, receiver))
            self.schedule(arrival_s, receiver, partial(self.deliver, receiver, message))

    # --- Time, and the end of the trial ---

    def schedule(self, at_s: float, server: ServerId, action: Callable[[], None]) -> None:
        self.event_count += 1
        heappush(self.events, Event(at_s, self.event_count, server, action))

    def random_s(self, range_ms: Range) -> float:
        return self.rng.uniform(*range_ms) / 1000

    def clock(self, server: ServerId) -> float:
        """The time in seconds that the server's own clock shows."""
        return self.now_s * self.setup.clock_speeds.get(server, 1.0)

    def timer_at_s(self, server: ServerId) -> float:
        """The true time at which the server's clock reaches its deadline."""
        return self.servers[server].deadline / self.setup.clock_speeds.get(server, 1.0)

    def count_follower(self, follower: ServerId, leader: ServerId, term: int) -> None:
        self.followers_by_term[term].add(follower)
        reachable = {server for server in self.servers if server != leader and not self.setup.is_cut(leader, server)}
        self.has_new_leader = self.followers_by_term[term] == reachable


def election_times_ms(setup: Setup, trials: int) -> list[float]:
    """The durations of the elections with the seeds 0, 1, 2 and so on, the shortest first."""
    return sorted(Trial(setup, seed).run() for seed in range(trials))


if __name__ == "__main__":
    print(f"WAN, one server failed: {mean(election_times_ms(WAN, trials=200)):.0f} ms on average")
    print(f"WAN, two servers failed: {mean(election_times_ms(WAN_TWO_FAILED, trials=200)):.0f} ms on average")
