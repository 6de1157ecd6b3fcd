"""Servers with clocks and disks, the links between them, and their clients, in simulated time.

Time passes in ticks. In a healthy network a message arrives in the next tick, if the link exists at that moment.
Clients reach every server at once. Everything that happens is kept as an event, from which a failure is explained.

`__init__.py` defines moment.
"""

import random
import string
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from itertools import chain
from math import ceil, inf
from typing import Any, Final

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.guarantees import NodeGuarantees
from tfraft.learn.course.final.program import CLIENTS, NodeProgram, NodeTurn
from tfraft.learn.course.final.program import Packet as Packet
from tfraft.learn.course.final.promises import NodePromises
from tfraft.learn.course.final.symptoms import FLOOD, NO_ANSWER, RESULT_CHANGES, Finding, SeenSymptom, Stalled, Symptom
from tfraft.learn.course.final.witnesses import Witnesses
from tfraft.learn.course.printed import PRINTED
from tfraft.learn.course.server import CANDIDATE, FOLLOWER, LEADER
from tfraft.learn.course.student import Broken
from tfraft.trace.step import DOWN, Changes, Network, Step

TICK_MS: Final = 10
SHORT_MS: Final = 20
"""The longest short timer. A node may delay its sends with a short timer, to save once for all of them (group commit).
So even a stopped clock runs on to the next short timer if a message, a request or a new role has caused no send."""
MAX_MESSAGES_OF_A_TICK: Final = 1_000
MAX_MESSAGES: Final = 100_000
"""Maximum number of messages in a run, which needs about a thousand."""
MAX_ECHOES: Final = 4_000
"""An echo is a message that a leader sends in reaction to another. If there are this many while no client is answered
and no message causes a save, a request is being refused and sent again for ever. Such a run would reach the time limit
before MAX_MESSAGES."""
_LONGEST_REPAIR_MS: Final = 3_200
"""For this long, any number of echoes is accepted: a leader may go back through the longest log entry by entry."""
_LETTERS: Final = string.ascii_letters + string.digits
"""The texts of writes. Each write to a key has its own letter, so that a value shows which writes were executed."""
_ORDINALS: Final = {1: "first", 2: "second", 3: "third"}


@dataclass(slots=True)
class NodeHost:
    """The machine of a server. `role` and `term` are what the student's code claims."""

    is_up: bool = False
    role: str = FOLLOWER
    term: int = 0
    disk: Any = None
    """The saved value. Scenes may use only its size, because grading replays them without the contents."""
    disk_at_last_send: Any = None
    """The saved value at the last send. A crash right after that send would leave this disk, and other servers could
    not notice the difference."""
    has_late_save: bool = False
    """Whether the server has saved since its last send."""
    clock_ms: int = 0
    clock_runs: bool = True
    runs_until_ms: float = -1
    """The clock runs up to this time even if `clock_runs` is false (see `SHORT_MS`)."""
    timers: dict[Any, float] = field(default_factory=dict)
    short_timer_at_ms: float = -1
    """When the most recently set short timer elapses."""
    is_fragile: bool = False
    """Whether the server crashes instead of saving, if it has already sent something in the same call."""
    saves: int = 0
    knowledge: int = 0
    """A bit set that records which requests have reached which servers (see witnesses.py)."""
    pre_votes: int = 0
    """How often a timer has made the server send something as a follower, as for a pre-vote (§9.6)."""

    def set_timer(self, name: Any, ms: float | None) -> None:
        """Set a timer, or cancel it if there is no duration."""
        if ms is None:
            self.timers.pop(name, None)
            return
        self.timers[name] = self.clock_ms + max(ms, 1)
        if ms <= SHORT_MS:
            self.short_timer_at_ms = self.timers[name]

    def skip_to(self, clock_ms: int, postponed_ms: int) -> None:
        """Move the clock on at once. Timers with at most `postponed_ms` left keep that time, and others may elapse."""
        skipped_ms = max(clock_ms - self.clock_ms, 0)
        for name, at_ms in self.timers.items():
            if at_ms <= self.clock_ms + postponed_ms:
                self.timers[name] = at_ms + skipped_ms
        self.short_timer_at_ms += skipped_ms
        self.clock_ms += skipped_ms


@dataclass(slots=True)
class Handled:
    """An event in which the student's code was called. `received` is the message that caused it, if any.

    `turn` is None if the code has failed, or if a crash has interrupted the effects of the call."""

    now_ms: int
    server: str
    received: Packet | None
    turn: NodeTurn | None = None
    sent: list[Packet] = field(default_factory=list)
    printed: str = ""
    timers: int = 0
    """The number of timers that the server has afterwards."""
    done: int = 0
    """The number of its effects that were carried out. A crash prevents the others."""
    is_forgotten: bool = False
    """Whether `turn` has lost its effects and its log, to save memory."""


Observer = Callable[[Any, Step | Handled], None]


class NodeNetwork:
    """A cluster of `size` servers that run `program`. Methods raise Stalled if the run cannot continue.

    A server whose code raises has crashed. The run goes on, because that must not hide a violation of safety."""

    def __init__(self, program: NodeProgram, size: int, seed: int = 0) -> None:
        self.hosts = {f"s{number}": NodeHost() for number in range(1, size + 1)}
        self.names = tuple(self.hosts)
        self.now_ms = 0
        self.noise: random.Random | None = None
        """If this generator is set, it decides which messages are lost, repeated or delayed."""
        self.loses_answers = False
        self.has_flooded = False
        """Whether messages have multiplied in an earlier run. If so, this run gives up after fewer echoes."""
        self.links: set[tuple[str, str]] = set()
        self.sent: list[Packet] = []
        self.calls: list[ClientCall] = []
        self.waiting: dict[str, ClientCall] = {}
        self.events: list[Step | Handled] = []
        self.findings: dict[Symptom | None, Finding] = {}
        """The first finding of each kind."""
        self.observer: Observer | None = None
        """Called with the network after each event at which the debugger can stop."""
        self._after_call: Callable[[Handled], None] | None = None
        self.crash_after: int | None = None
        """If it is set, a server crashes when it has done this many saves, sends and replies in one call."""
        self.retired: set[str] = set()
        """Clients that send no new requests, so that the servers must keep the result of their last one."""
        self._promises = NodePromises(program, self.names)
        self._last_calls: dict[str, ClientCall] = {}
        self._writes = 0
        self._letters: set[tuple[str, ...]] = set()
        """The key and the text of each write."""
        self._forgotten = 0
        self._program = program
        self._seed = seed
        self._echoes: list[int] = []
        """The times of the echoes since the last progress (see `MAX_ECHOES`)."""
        self._guarantees = NodeGuarantees()
        self._witnesses = Witnesses(self.names)
        self._in_flight: defaultdict[int, list[Packet]] = defaultdict(list)
        self._arriving: deque[Packet] = deque()
        self._elapsed: deque[tuple[str, Any]] = deque()
        """The elapsed timers of this tick. They are handled after the messages in `_arriving`."""
        program.begin(self.names, seed)

    @property
    def has_raised(self) -> bool:
        """Whether the student's code has failed in this run. That is the finding without a symptom."""
        return None in self.findings

    def start(self) -> None:
        """Connect all servers, and start them."""
        self.connect(self.names)
        self.restart_all()

    # --- Faults ---

    @contextmanager
    def after_each_call(self, action: Callable[[Handled], None]) -> Iterator[None]:
        """Within the block, `action` follows each call of the student's code. It may cause faults."""
        outer = self._after_call
        self._after_call = action
        try:
            yield
        finally:
            self._after_call = outer

    def connect(self, *groups: Iterable[str], one_way: Iterable[tuple[str, str]] = ()) -> None:
        """Replace all links. Servers in the same group reach each other, and `one_way` adds links (source, target)."""
        links = {(source, target) for group in map(list, groups) for source in group for target in group}
        links.update(one_way, zip(self.names, self.names, strict=True))
        if links != self.links:
            self.links = links
            cuts = [(source, target) for source in self.names for target in self.names if (source, target) not in links]
            self.events.append(Step(self.now_ms / 1000, "Fault" if cuts else "Heal", network=Network(cuts=cuts)))
            self._observe(self.events[-1])

    def crash(self, name: str, text: str = "crashes") -> None:
        """Stop a server, which keeps only its disk."""
        if self.hosts[name].is_up:
            self._stop(name, text)
            self._observe(self.events[-1])

    def _stop(self, name: str, text: str) -> None:
        host = self.hosts[name]
        host.is_up = False
        host.is_fragile = False
        host.role = "down"
        host.timers.clear()
        self._guarantees.forget(name)
        self.narrate("Crash", name, f"{name} {text}" if text else "", DOWN)

    def restart(self, name: str) -> None:
        """Start a server from its disk, after a crash if it is running."""
        host = self.hosts[name]
        verb = "crashes and restarts" if host.is_up else "restarts"
        self.crash(name, "")
        self.boot(name)
        if host.role != "down":
            self.narrate("Restart", name, f"{name} {verb} in term {host.term}" if self.now_ms else "")

    def restart_all(self) -> None:
        """Restart the servers, one after the other."""
        for name in self.names:
            self.restart(name)

    def boot(self, name: str) -> None:
        """Start a server that is down."""
        self.hosts[name].is_up = True
        self._call(name, None, "on_start", self.hosts[name].disk)

    def repeat(self, packets: Iterable[Packet]) -> None:
        """Deliver messages that were sent earlier, whatever has happened to them and to their links."""
        for packet in list(packets):
            self._call(packet.target, packet, "on_message", packet.source, packet.message)

    def between(self, source: str, target: str, since: int = 0) -> list[Packet]:
        """The messages that `source` has sent to `target` so far, from the message number `since` on."""
        return [packet for packet in self.sent[since:] if packet.source == source and packet.target == target]

    def in_flight(self) -> Iterator[Packet]:
        """The messages that are on their way, in the order of their arrival."""
        return chain(self._arriving, *(self._in_flight[at_ms] for at_ms in sorted(self._in_flight)))

    def drop(self, packet: Packet) -> None:
        """Remove one copy of a message from the network, if one is in flight."""
        for queue in (self._arriving, *self._in_flight.values()):
            for position, other in enumerate(queue):
                if other is packet:
                    del queue[position]
                    return

    def duplicate(self, packet: Packet) -> None:
        """Put another copy of a message on its way."""
        self._in_flight[self.now_ms + TICK_MS].append(packet)

    def fire(self, name: str, timer: Any) -> None:
        """Move the clock of a server on to a timer, and let only that one elapse."""
        host = self.hosts[name]
        host.clock_ms = max(host.clock_ms, ceil(host.timers.pop(timer)))
        self._call(name, None, "on_timer", timer)

    # --- Clients ---

    def ask(self, name: str, verb: str = "APPEND", key: str = "x", text: str = "") -> ClientCall:
        """Send a new request to a server, from a client that waits for no other. `text` replaces the write's letter."""
        if verb == "GET":
            return self.send_request(name, (verb, key))
        return self.send_request(name, (verb, key, text or self._new_letter(key)))

    def _new_letter(self, key: str) -> str:
        letters = (2 * _LETTERS)[self._writes % len(_LETTERS) :]
        return next((letter for letter in letters if (key, letter) not in self._letters), letters[0])

    def send_request(self, name: str, command: tuple[str, ...]) -> ClientCall:
        """Like `ask`, with exactly this command."""
        client = next(
            (candidate for candidate in CLIENTS if candidate not in self.waiting and candidate not in self.retired),
            None,
        )
        if client is None:
            raise self.stalled(NO_ANSWER, f"all {len(CLIENTS)} clients wait for an answer")
        number = 1 + self._last_calls[client].number if client in self._last_calls else 1
        call = ClientCall(len(self.calls), client, number, command, sent_at=[], first_server=name)
        self.waiting[client] = call
        self._add_call(call)
        self.ask_again(name, call)
        return call

    def _add_call(self, call: ClientCall) -> None:
        self.calls.append(call)
        self._last_calls[call.client] = call
        if call.verb != "GET":
            self._writes += 1
        self._letters.add(call.command[1:])

    @property
    def repeatable_writes(self) -> list[ClientCall]:
        """The last two answered writes of each client, the older one first."""
        writes: defaultdict[str, list[ClientCall]] = defaultdict(list)
        for call in self.calls:
            if call.is_answered and call.verb != "GET":
                writes[call.client].append(call)
        return [call for of_client in writes.values() for call in of_client[-2:]]

    def ask_again(self, name: str, call: ClientCall, *, in_story: bool = True) -> None:
        """Deliver a request to a server."""
        text = f"{call.client} sends {call} to {name}{' again' if call.sent_at else ''}{self._remark_on_links(name)}"
        self.narrate("ClientRequest", name, text if in_story else "")
        call.sent_at.append(len(self.events))
        if self.hosts[name].is_up:
            self.hosts[name].knowledge |= self._witnesses.of_request(call.position)
            if self.hosts[name].role == LEADER:
                call.leaders += (name,)
            self._call(name, None, "on_request", call.client, call.number, call.command)

    def _on_answer(self, name: str, role: str, client: str, number: int, result: int | str | None) -> None:
        call = self._last_calls.get(client)
        if call is None or call.number != number:
            return
        if call.is_answered:
            self._on_second_answer(name, call, result)
            return
        if self.loses_answers or (self.noise and self.noise.random() < 0.1):
            return
        del self.waiting[client]
        self._echoes.clear()
        self.narrate("Reply", name, f"{name} answers {call} of {client} with {result!r:.60}")
        call.answered_at = len(self.events)
        call.answered_by = name
        call.result = result
        call.has_outlived_leader = name in call.leaders and role != LEADER
        if violation := self._witnesses.violation(name, call.position, self.hosts[name].knowledge, call.verb == "GET"):
            self._found(replace(violation, facts=f"{name} answers {call}, although {violation.facts}"), call.position)

    def _on_second_answer(self, name: str, call: ClientCall, result: int | str | None) -> None:
        """Report a repeated write that gets a different result.

        The client would use it if the first answer were lost."""
        if result != call.result and call.verb != "GET" and len(call.sent_at) > 1:
            first = f"{call.answered_by} has answered {call} of {call.client} with {call.result!r:.60}"
            self._found(
                SeenSymptom(RESULT_CHANGES, f"{first}. Now {name} answers it with {result!r:.60}"), call.position
            )

    # --- Time ---

    def run(self, ms: int, until: Callable[[], object] = lambda: False) -> bool:
        """Let time pass, but stop right after the call that makes `until` true. Returns whether `until` became true."""
        end_ms = self.now_ms + ms
        while not until():
            while not (self._arriving or self._elapsed):
                if self.now_ms >= end_ms:
                    return False
                self._tick(end_ms)
            if self._arriving:
                packet = self._arriving.popleft()
                if packet.link in self.links:
                    self._call(packet.target, packet, "on_message", packet.source, packet.message)
            else:
                name, timer = self._elapsed.popleft()
                host = self.hosts[name]
                at_ms = host.timers.get(timer, inf)
                if at_ms <= host.clock_ms and (host.clock_runs or at_ms <= host.runs_until_ms):
                    del host.timers[timer]
                    self._call(name, None, "on_timer", timer)
        return True

    def _tick(self, end_ms: int) -> None:
        """Go on to the next tick in which anything happens."""
        running = [
            (name, host) for name, host in self.hosts.items() if host.clock_runs or host.clock_ms < host.runs_until_ms
        ]
        passed = TICK_MS
        if self.now_ms + TICK_MS not in self._in_flight:
            timers = [at_ms - host.clock_ms for _, host in running for at_ms in host.timers.values()]
            next_arrival_ms = min([end_ms, *self._in_flight])
            wait_ms = min([next_arrival_ms - self.now_ms, *timers])
            passed *= max(ceil(wait_ms / TICK_MS), 1)
        self.now_ms += passed
        self._arriving.extend(self._in_flight.pop(self.now_ms, ()))
        for name, host in running:
            host.clock_ms += passed
            for timer, at_ms in host.timers.items():
                if at_ms <= host.clock_ms:
                    self._elapsed.append((name, timer))
        if len(self._arriving) > MAX_MESSAGES_OF_A_TICK or len(self.sent) > MAX_MESSAGES or self._is_echoing():
            self._arriving.clear()
            self._echoes.clear()  # A run that goes on must not report the same echoes again.
            raise self.stalled(FLOOD, f"the servers have sent {len(self.sent):,} in {self.now_ms / 1000:.1f} s")

    def _is_echoing(self) -> bool:
        if self.has_flooded:
            return len(self._echoes) > MAX_ECHOES // 4
        return len(self._echoes) > MAX_ECHOES and self.now_ms - self._echoes[0] > _LONGEST_REPAIR_MS

    def _call(self, name: str, packet: Packet | None, function: str, *arguments: Any) -> None:
        if self.hosts[name].is_up:
            event = Handled(self.now_ms, name, packet)
            self.events.append(event)
            self._handle(event, function, arguments)
            self._observe(event)
            if self._after_call is not None:
                self._after_call(event)

    def _handle(self, event: Handled, function: str, arguments: tuple[Any, ...]) -> None:
        name = event.server
        packet = event.received
        host = self.hosts[name]
        if function == "on_start":
            for violation in self._promises.before_start(name, host.clock_ms, host.disk, self._guarantees.committed):
                self._found(violation)
        try:
            turn = self._program.call(name, host.clock_ms, function, *arguments)
        except Broken as broken:
            now = len(self.events)
            self.findings.setdefault(None, Finding(None, broken.mistake.facts, now, now, error=broken.mistake))
            self._stop(name, "stops, because its code has failed")
            return
        finally:
            if PRINTED.tell():
                event.printed = PRINTED.take()
        if function != "on_timer":
            if packet:
                host.knowledge |= packet.knowledge
            host.knowledge = self._witnesses.after_receiving(name, host.knowledge)
        disk = host.disk
        crash = self._carry_out(turn, event)
        if taken_back := self._promises.after_call(name, turn, packet, event.sent):
            self._found(taken_back)
        if host.disk is not disk:
            self._promises.note_save(name, disk, len(self.events))
        if crash:
            self._stop(name, crash)
            return
        event.turn = turn
        event.timers = len(host.timers)
        if packet and event.sent and turn.role == LEADER:
            self._echoes += [self.now_ms] * len(event.sent)
        is_new = turn.role != host.role or turn.term != host.term
        # The node may be delaying a send, so let even a stopped clock reach the short timer (see `SHORT_MS`).
        if not event.sent and (is_new or function in ("on_message", "on_request")):
            host.runs_until_ms = host.short_timer_at_ms
        if is_new:
            host.role = turn.role
            host.term = turn.term
            if host.role == LEADER:
                self.narrate(
                    "BecomeLeader", name, f"{name} becomes the leader of term {host.term}{self._remark_on_links(name)}"
                )
        elif function == "on_timer" and event.sent and host.role not in (LEADER, CANDIDATE):
            host.pre_votes += 1
        if is_new or turn.shown is not None:
            for violation in self._guarantees.violations(name, turn, len(self.events)):
                self._found(violation)

    def _carry_out(self, turn: NodeTurn, event: Handled) -> str:
        """Carry out the effects of a call. Returns the description of a crash that interrupts them, or else ""."""
        name = event.server
        has_sent = False
        host = self.hosts[name]
        actions: list[str] = []
        for position, (kind, subject, value) in enumerate(turn.effects):
            event.done = position
            if kind == "timer":
                host.set_timer(subject, value)
                continue
            actions.append(kind)
            if len(actions) - 1 == self.crash_after:
                return f"crashes between its {_last_action(actions[:-1])} and its {_last_action(actions)} in one event"
            if kind == "save":
                if has_sent and host.is_fragile:
                    return "crashes after a send, before the save that follows it"
                if event.received:
                    self._echoes.clear()
                host.disk = value
                host.has_late_save = True
                host.saves += 1
                host.knowledge = self._witnesses.after_saving(name, host.knowledge)
            else:
                has_sent = True
                host.disk_at_last_send = host.disk
                host.has_late_save = False
                if kind == "send":
                    packet = Packet(name, subject, value, host.knowledge, number=len(self.sent))
                    self._post(packet)
                    event.sent.append(packet)
                else:
                    self._on_answer(name, turn.role, subject, *value)
        event.done = len(turn.effects)
        return ""

    def _post(self, packet: Packet) -> None:
        self.sent.append(packet)
        ticks: Iterable[int] = (1,)
        if (rng := self.noise) is not None and rng.random() < 0.3:
            # Each choice has the delay of each copy, in ticks. So () loses the message, and (1, 4) repeats it.
            long_delay = rng.randrange(2, 80)
            long_delay_of_copy = rng.randrange(2, 80)
            ticks = rng.choice(((), (), (2,), (3,), (5,), (1, 4), (long_delay,), (1, long_delay_of_copy)))
        for tick in ticks:
            self._in_flight[self.now_ms + tick * TICK_MS].append(packet)

    # --- The story ---

    def is_calm(self, end: int) -> bool:
        """Whether the first `end` events have no fault, and only one leader."""
        steps = [event.action for event in self.events[:end] if isinstance(event, Step)]
        return sum(action in ("BecomeLeader", "Crash", "Fault", "Tell") for action in steps) <= 1

    def narrate(self, action: str, name: str | None, text: str, state: Changes | None = None) -> None:
        """Add a step to the trace, and its text to the story."""
        self.events.append(Step(self.now_ms / 1000, action, name, state or {}, text=text))

    def tell(self, text: str, at: str | None = None) -> None:
        """Add a sentence of the scene to the story. `at` is the server that it concerns, if any."""
        self.narrate("Tell", at, text)
        self._observe(self.events[-1])

    def forget_contents(self, kept: int) -> None:
        """Free the saved values and logs of all but the last events. A run with a long log would need gigabytes."""
        for event in self.events[max(self._forgotten, kept) : -kept]:
            if isinstance(event, Handled) and event.turn is not None:
                event.turn = NodeTurn([], event.turn.role, event.turn.term)
                event.is_forgotten = True
        self._forgotten = len(self.events) - kept

    def _observe(self, event: Step | Handled) -> None:
        if self.observer is not None:
            self.observer(self, event)

    def stalled(self, symptom: Symptom, facts: str, advice: str = "") -> Stalled:
        """The error to raise if the cluster shows this symptom now."""
        return Stalled(Finding(symptom, facts, len(self.events), len(self.events), advice=advice))

    def _found(self, violation: SeenSymptom, *calls: int) -> None:
        if (symptom := violation.symptom) not in self.findings:
            now = len(self.events)
            self.findings[symptom] = Finding(
                symptom,
                violation.facts,
                moment=now,
                end=now,
                calls=calls,
                advice=violation.advice,
                origin=violation.origin,
            )

    def _remark_on_links(self, name: str) -> str:
        """A remark for the story if some links of this server are cut."""
        others = [other for other in self.names if other != name and (name, other) in self.links]
        if len(others) == len(self.names) - 1:
            return ""
        return f" ({name} reaches only {' '.join(others)})" if others else f" ({name} is cut off)"


def _last_action(kinds: Sequence[str]) -> str:
    """Names the last of the actions of a call, such as "second save"."""
    number = kinds.count(kinds[-1])
    return f"{_ORDINALS.get(number, 'next')} {kinds[-1]}"
