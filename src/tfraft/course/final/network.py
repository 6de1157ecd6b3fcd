"""Servers with clocks and disks, the links between them, and their clients, in simulated time.

Time passes in ticks. In a healthy network a message arrives in the next tick, if the link exists at that moment.
Clients reach every server at once, and their history is what the linearizability checker judges.
"""

import random
import string
from collections import defaultdict, deque
from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from itertools import count, cycle
from math import inf
from typing import Any, Final

from tfraft.course.final.program import CLIENTS, NodeProgram
from tfraft.course.server import FOLLOWER, LEADER
from tfraft.course.student import Broken, Guarantee, Mistake, Rule
from tfraft.record import record
from tfraft.testing.judge.history import Operation
from tfraft.trace.step import DOWN, Changes, Network, Step

TICK_MS: Final = 10
MAX_MESSAGES_OF_A_TICK: Final = 1_000
MAX_MESSAGES: Final = 100_000
"""Maximum number of messages in a run, which needs about a thousand."""

FEW_MESSAGES: Final = Rule(
    "Messages do not multiply: a reply causes another request only if there is more to send.", "", Guarantee.PROGRESS
)

Packet = tuple[str, str, Any]
"""The sender, the target and a message."""


@dataclass(slots=True)
class NodeHost:
    """The machine of a server. `role` and `term` are what the student's code claims."""

    is_up: bool = False
    role: str = FOLLOWER
    term: int = 0
    disk: Any = None
    clock_ms: int = 0
    clock_runs: bool = True
    timers: dict[Any, float] = field(default_factory=dict)
    is_fragile: bool = False
    """Whether it crashes when it is about to save after it has sent something in the same call."""


@record
class ClientCall:
    """A request of a client, and its place in the history."""

    client: str
    number: int
    command: tuple[str, ...]
    operation: Operation

    def __str__(self) -> str:
        return " ".join(self.command)


class NodeNetwork:
    """A cluster of `size` servers that run `program`. Methods raise Broken if the student's code cannot continue."""

    def __init__(self, program: NodeProgram, size: int, seed: int = 0) -> None:
        self.hosts = {f"s{number}": NodeHost() for number in range(1, size + 1)}
        self.names = tuple(self.hosts)
        self.now_ms = 0
        self.noise: random.Random | None = None
        """If it is set, it decides which messages are lost, repeated or delayed."""
        self.loses_answers = False
        self.links: set[tuple[str, str]] = set()
        self.sent: list[Packet] = []
        self.calls: list[ClientCall] = []
        self.waiting: dict[str, ClientCall] = {}
        self.steps: list[Step] = []
        """What has happened, as a trace."""
        self._program = program
        self._in_flight: defaultdict[int, list[Packet]] = defaultdict(list)
        self._due: deque[tuple[str | None, str, Any]] = deque()
        """The rest of this tick: messages, and timers, which have no sender."""
        self._letters = cycle(string.ascii_letters)
        self._moments = count(1)
        """The time of the history, in which no two events are simultaneous."""
        program.begin(self.names, seed)

    # --- Faults ---

    def connect(self, *groups: Iterable[str], one_way: Iterable[tuple[str, str]] = ()) -> None:
        """From now on, only servers of the same group reach each other, and the first of a pair reaches the second."""
        self.links = {(one, other) for group in map(list, groups) for one in group for other in group}
        self.links |= {*one_way, *zip(self.names, self.names, strict=True)}
        cuts = [(one, other) for one in self.names for other in self.names if (one, other) not in self.links]
        self.steps.append(Step(self.now_ms / 1000, "Fault" if cuts else "Heal", network=Network(cuts=cuts)))

    def crash(self, name: str, text: str = "crashes") -> None:
        """Stop a server, which keeps only its disk."""
        host = self.hosts[name]
        if host.is_up:
            host.is_up, host.is_fragile, host.role = False, False, "down"
            host.timers.clear()
            self.tell("Crash", name, text and f"{name} {text}", DOWN)

    def restart(self, name: str) -> None:
        """Start a server from its disk, after a crash if it is running."""
        host = self.hosts[name]
        verb = "crashes and restarts" if host.is_up else "restarts"
        self.crash(name, "")
        host.is_up = True
        self._call(name, "on_start", host.disk)
        text = f"{name} {verb} in term {host.term}" if self.now_ms else ""
        self.tell("Restart", name, text, {"role": host.role, "term": host.term, "voters": list(self.names)})

    def repeat(self, packets: Iterable[Packet]) -> None:
        """Deliver messages that were sent earlier, whatever has happened to them and to their links."""
        for source, target, message in list(packets):
            self._call(target, "on_message", source, message)

    def between(self, source: str, target: str) -> list[Packet]:
        """All messages that `source` has sent to `target` so far."""
        return [packet for packet in self.sent if packet[:2] == (source, target)]

    # --- Clients ---

    def ask(self, name: str, verb: str = "APPEND", key: str = "x") -> ClientCall:
        """Send a new request to a server, from a client that waits for no other."""
        client = next(client for client in CLIENTS if client not in self.waiting)
        command = (verb, key) if verb == "GET" else (verb, key, next(self._letters))
        operation = Operation(client, (tuple(word.encode() for word in command),), next(self._moments))
        call = ClientCall(client, 1 + sum(call.client == client for call in self.calls), command, operation)
        self.calls.append(call)
        self.waiting[client] = call
        self.tell("ClientRequest", name, f"{client} sends {call} to {name}{self._reach(name)}")
        self.ask_again(name, call)
        return call

    def ask_again(self, name: str, call: ClientCall) -> None:
        """Deliver a request to a server."""
        self._call(name, "on_request", call.client, call.number, call.command)

    def _on_answer(self, name: str, client: str, number: int, result: int | str | None) -> None:
        call = self.waiting.get(client)
        if call is None or call.number != number or self.loses_answers or (self.noise and self.noise.random() < 0.1):
            return
        del self.waiting[client]
        call.operation.returned_at = next(self._moments)
        call.operation.replies = (result.encode(errors="replace") if isinstance(result, str) else result,)
        self.tell("Reply", name, f"{name} answers {call} of {client} with {result!r:.60}")

    # --- Time ---

    def run(self, ms: int, until: Callable[[], object] = lambda: False) -> bool:
        """Let time pass, but stop right after the call that makes `until` true. Returns whether it is."""
        end_ms = self.now_ms + ms
        while not until():
            while not self._due:
                if self.now_ms >= end_ms:
                    return False
                self._tick()
            source, target, what = self._due.popleft()
            host = self.hosts[target]
            if source is not None:
                if (source, target) in self.links:
                    self._call(target, "on_message", source, what)
            elif host.clock_runs and host.timers.get(what, inf) <= host.clock_ms:
                del host.timers[what]
                self._call(target, "on_timer", what)
        return True

    def _tick(self) -> None:
        self.now_ms += TICK_MS
        self._due.extend(self._in_flight.pop(self.now_ms, ()))
        if len(self._due) > MAX_MESSAGES_OF_A_TICK or len(self.sent) > MAX_MESSAGES:
            facts = f"the servers have sent {len(self.sent):,} messages in {self.now_ms / 1000:.1f} s"
            raise Broken(Mistake(FEW_MESSAGES, facts))
        for name, host in self.hosts.items():
            host.clock_ms += TICK_MS * host.clock_runs
            for timer, at_ms in host.timers.items():
                if at_ms <= host.clock_ms:
                    self._due.append((None, name, timer))

    def _call(self, name: str, function: str, *arguments: Any) -> None:
        host = self.hosts[name]
        if not host.is_up:
            return
        turn = self._program.call(name, host.clock_ms, function, *arguments)
        has_sent = False
        for kind, subject, value in turn.effects:
            has_sent |= kind in ("send", "answer")
            if kind == "send":
                self._post((name, subject, value))
            elif kind == "answer":
                self._on_answer(name, subject, *value)
            elif kind == "save" and has_sent and host.is_fragile:
                self.crash(name, "crashes after a send, before the save that follows it")
                return
            elif kind == "save":
                host.disk = value
            elif value is None:
                host.timers.pop(subject, None)
            else:
                host.timers[subject] = host.clock_ms + max(value, 1)
        if (turn.role, turn.term) != (host.role, host.term):
            host.role, host.term = turn.role, turn.term
            text = f"{name} becomes the leader of term {host.term}{self._reach(name)}" if host.role == LEADER else ""
            self.tell("BecomeLeader" if text else "UpdateTerm", name, text, {"role": host.role, "term": host.term})

    def _post(self, packet: Packet) -> None:
        self.sent.append(packet)
        ticks: Iterable[int] = (1,)
        if (rng := self.noise) is not None and rng.random() < 0.3:
            ticks = rng.choice(((), (), (2,), (3,), (5,), (1, 4), (rng.randrange(2, 80),), (1, rng.randrange(2, 80))))
        for tick in ticks:
            self._in_flight[self.now_ms + tick * TICK_MS].append(packet)

    # --- The story ---

    def tell(self, action: str, name: str | None, text: str, state: Changes | None = None) -> None:
        """Add a step to the trace, and its text to the story."""
        self.steps.append(Step(self.now_ms / 1000, action, name, state or {}, text=text))

    def _reach(self, name: str) -> str:
        others = [other for other in self.names if other != name and (name, other) in self.links]
        if len(others) == len(self.names) - 1:
            return ""
        return f" ({name} reaches only {' '.join(others)})" if others else f" ({name} is cut off)"
