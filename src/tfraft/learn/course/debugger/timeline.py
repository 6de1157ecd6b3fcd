"""One run as a list of events. The student can leave it after any event, and continue with moves of their own.

A *move* is one action of the student, such as dropping a message or crashing a server. It replaces all later events.
The *world* is the simulated cluster, a `DirectedNetwork`. The *tape* has each call of the student's node with its
result (see `tape.py`).

The world calls an observer, `RunTimeline._observe`, after each event. While a run is recorded, the observer stores a
`RunEvent`, which is enough to show the cluster. It is not enough to continue the run: the node's memory may be in
another process, and cannot be copied. So to go back, the scene and the earlier moves are played again in a new world,
with the node's answers from the tape. A scene is an ordinary function that cannot be paused, so the observer ends it at
the right event by raising `_Stop`. This works only if a replay calls the observer exactly as the recording did.

Four numbers say where an event is. They differ, so never use one for another:

    number   its position in `RunTimeline.events`, from 1. The page and `OwnMove.event` use it.
    count    the calls of the observer so far. A replay stops by it. It also counts events that the timeline leaves out:
             those of continuations after crashes (see `directed_network.py`) that do not lead to the failure.
    calls    the length of the tape. Going back cuts the tape there. An event such as a cut link adds no call.
    end      the length of `world.events`, which also has steps that the observer does not see, such as a client's
             request. Findings use this unit, and call it a moment.
"""

from bisect import bisect_left
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice
from typing import Any, Final, assert_never

from tfraft.errors import SettingError
from tfraft.learn.course.debugger.requests import OwnMove
from tfraft.learn.course.debugger.tape import DebuggedProgram, Tape, TapedCall
from tfraft.learn.course.final.failures import NodeRun, RunFailure, failures_of, failures_so_far
from tfraft.learn.course.final.network import Handled, Packet
from tfraft.learn.course.final.program import ShownLog
from tfraft.learn.course.final.scenarios.directed_network import DirectedNetwork
from tfraft.learn.course.final.symptoms import Milestone, Stalled, Symptom
from tfraft.learn.course.student import Mistake
from tfraft.support.record import record
from tfraft.trace.step import Step

WAIT_MS: Final = 100
"""The simulated time that the move "wait" lets pass."""
_MAX_IN_FLIGHT: Final = 40
"""Maximum number of messages in flight that are stored with an event. Those that arrive first are kept."""


@record
class ServerAfterEvent:
    """A server after an event. `timers` pairs each timer with its remaining milliseconds.

    `shown` is the log that the node has last shown, and `variables` are its own variables, in JSON."""

    role: str = "down"
    term: int = 0
    disk: Any = None
    timers: Sequence[tuple[Any, float]] = ()
    shown: ShownLog | None = None
    variables: bytes = b"null"


@record
class RunEvent:
    """An event and the cluster after it.

    `call` is None unless the event is a call of the node. The top of this file explains `count`, `calls` and `end`."""

    what: Step | Handled
    call: TapedCall | None
    now_ms: int
    servers: dict[str, ServerAfterEvent]
    links: set[tuple[str, str]]
    in_flight: Sequence[Packet]
    count: int
    calls: int
    end: int


@record
class MadeMove:
    """A move of the student. `count` is the number of calls of the observer before it."""

    count: int
    move: OwnMove


@record
class _RecordedRun:
    """The run without the student's moves."""

    events: list[RunEvent]
    tape: Tape
    world: DirectedNetwork
    failure: RunFailure | None


class _Stop(Exception):
    """Raised by the observer to end a replay."""

    def __init__(self, world: DirectedNetwork) -> None:
        self.world = world


class RunTimeline:
    """Records a run, and lets the student continue it from any event.

    If the run fails, `failure` is a failure with `symptom` if there is one, and `events` lead to that failure."""

    def __init__(self, program: DebuggedProgram, run: NodeRun, symptom: Symptom | None = None) -> None:
        self.run = run
        self.events: list[RunEvent] = []
        self.moves: list[MadeMove] = []
        self._program = program
        self._tape = Tape(program, [])
        self._count = 0
        self._stops_at: int | None = None
        """The `count` at which the present replay ends. None while events are recorded."""
        program.recover()
        world = run.played(self._tape, self._observe)
        failures = list(failures_of(run.scene, world))
        # False sorts first: prefer the given symptom, and then a failure that counts against this scene's milestone.
        failures.sort(key=lambda failure: (failure.finding.symptom is not symptom, failure.is_of_later_milestone))
        self.failure: RunFailure | None = next(iter(failures), None)
        self.world = self.failure.world if self.failure else world
        # The observer has also recorded the continuations after crashes (see directed_network.py). Keep only the
        # events that lead to the failure.
        ids_in_story = {id(event) for event in self.world.events}
        self.events = [event for event in self.events if id(event.what) in ids_in_story]
        # The timeline ends where the node has hung or could not start, because later calls only repeat that error.
        for number, event in enumerate(self.events, 1):
            if event.call and event.call.is_fatal:
                del self.events[number:]
        self._recorded = _RecordedRun(self.events, self._tape, self.world, self.failure)

    def event(self, number: int) -> RunEvent:
        """The event of this number. Raises SettingError if there is none."""
        if not 1 <= number <= len(self.events):
            raise SettingError(f"there is no event {number}; reload the page")
        return self.events[number - 1]

    def number_at(self, moment: int) -> int:
        """The number of the event that contains `moment`, which counts the events of the network."""
        return min(bisect_left(self.events, moment, key=lambda event: event.end) + 1, len(self.events))

    def discard_moves(self) -> None:
        """Return to the recorded run."""
        self.moves = []
        self.events = self._recorded.events
        self._tape = self._recorded.tape
        self.world = self._recorded.world
        self.failure = self._recorded.failure

    def move(self, move: OwnMove) -> None:
        """Replace the events after `move.event` by those of the move. Raises SettingError if it is impossible."""
        event = self.event(move.event)
        self._require_possible(move, event)
        self._program.recover()
        # Only the world after a move can be continued as it is. The recorded one must stay for `discard_moves`.
        if not self.moves or event is not self.events[-1]:
            self._go_back_to(event)
        self.events = self.events[: move.event]
        self.moves.append(MadeMove(self._count, move))
        _make_move(self.world, move)
        # Prefer a failure that the student's moves have caused to one that the scene had caused before.
        left_at = self.event(self.moves[0].move.event).end
        failures = sorted(
            failures_so_far(self.run.scene, self.world), key=lambda failure: failure.finding.end <= left_at
        )
        self.failure = next(iter(failures), None)

    def _require_possible(self, move: OwnMove, event: RunEvent) -> None:
        """Raise SettingError unless the move's server exists, and the message, timer or request of its `number`.

        The other moves need no number, and accept only 0."""
        if move.server not in event.servers:
            raise SettingError(f"there is no server {move.server!r:.20}")
        sent = sum(len(past.sent) for past in self.world.events[: event.end] if isinstance(past, Handled))
        limits = dict.fromkeys(("deliver", "drop", "duplicate"), sent)
        limits["fire"] = len(event.servers[move.server].timers)
        limits["repeat"] = sum(call.sent_at[0] <= event.end for call in self.world.calls)
        if move.number >= limits.get(move.action, 1):
            raise SettingError(f"there is nothing to {move.action} after event {move.event}")

    def _go_back_to(self, event: RunEvent) -> None:
        """Make `world` a new cluster in its state right after this event, and forget the later moves and calls."""
        self.moves = [made for made in self.moves if made.count < event.count]
        self._tape = Tape(self._program, self._tape.calls[: event.calls])
        self._count = 0
        # The scene runs until the first move, each move until the next one, and the last of them until the event.
        stops = [made.count for made in self.moves] + [event.count]
        self._replay_until(stops[0], self._play_scene)
        for made, stop in zip(self.moves, stops[1:], strict=True):
            self._replay_until(stop, partial(_make_move, self.world, made.move))

    def _play_scene(self) -> None:
        world = self.run.played(self._tape, self._observe)
        list(failures_of(self.run.scene, world))  # This plays the continuations after crashes.

    def _replay_until(self, count: int, play: Callable[[], None]) -> None:
        """Run `play` without recording, until the observer's call of this `count`. `world` is then its cluster."""
        self._stops_at = count
        try:
            play()
        except _Stop as stop:
            self.world = stop.world
        finally:
            self._stops_at = None

    def _observe(self, world: DirectedNetwork, what: Step | Handled) -> None:
        self._count += 1
        if self._stops_at is None:
            self._record(world, what)
        elif self._count == self._stops_at:
            raise _Stop(world)

    def _record(self, world: DirectedNetwork, what: Step | Handled) -> None:
        call = self._tape.calls[-1] if isinstance(what, Handled) else None
        event = RunEvent(
            what=what,
            call=call,
            now_ms=world.now_ms,
            servers={name: self._state_of(world, name, call) for name in world.names},
            links=world.links,
            in_flight=list(islice(world.in_flight(), _MAX_IN_FLIGHT)),
            count=self._count,
            calls=len(self._tape.calls),
            end=len(world.events),
        )
        self.events.append(event)

    def _state_of(self, world: DirectedNetwork, name: str, call: TapedCall | None) -> ServerAfterEvent:
        """Only a call reveals a server's log and variables, so other events take them from the previous event."""
        host = world.hosts[name]
        before = self.events[-1].servers[name] if self.events else ServerAfterEvent()
        if not host.is_up:  # Its last log is still shown, unless this is a continuation with another disk.
            before = ServerAfterEvent(shown=before.shown if before.disk is host.disk else None)
        if call is not None and call.server == name:
            shown = None if isinstance(call.result, Mistake) else call.result.shown
            variables = before.variables if call.variables == before.variables else call.variables  # Saves memory.
            before = replace(before, shown=shown or before.shown, variables=variables)
        return ServerAfterEvent(
            role=host.role if host.is_up else "down",
            term=host.term,
            disk=host.disk,
            timers=[(timer, at_ms - host.clock_ms) for timer, at_ms in host.timers.items()],
            shown=before.shown,
            variables=before.variables,
        )


def _make_move(world: DirectedNetwork, move: OwnMove) -> None:
    """Make a move. The scene's faults end, except for cut links. A move always ends with an event.

    Without an event, the page would have nothing to show, and a replay no `count` at which to stop after the move."""
    world.noise = None
    world.loses_answers = False
    world.run_clocks(world.names)
    for host in world.hosts.values():
        host.is_fragile = False
    try:
        if text := _apply_move(world, move):
            world.tell(text)
    except Stalled as stalled:
        world.findings[stalled.finding.symptom] = stalled.finding
        world.tell(stalled.finding.facts)


def _apply_move(world: DirectedNetwork, move: OwnMove) -> str:
    """Carry out a move. Returns a sentence that describes it, or "" if it has caused an event of its own."""
    name = move.server
    host = world.hosts[name]
    if not host.is_up and move.action in ("crash", "request", "repeat"):
        return f"nothing happens, because {name} is down"
    match move.action:
        case "deliver" | "drop" | "duplicate":
            return _apply_to_message(world, move.action, world.sent[move.number])
        case "fire":
            world.fire(name, list(host.timers)[move.number])
        case "crash":
            world.crash(name)
        case "restart":
            world.crash(name)
            world.boot(name)
        case "request":
            world.ask(name, move.verb, move.key)
        case "repeat":
            world.ask_again(name, world.calls[move.number])
        case "isolate" | "heal":
            before = world.links
            if move.action == "heal":
                world.connect(world.names)
            else:
                world.connect(one_way=[link for link in world.links if name not in link])
            return "the links stay as they are" if world.links is before else ""
        case "wait":
            world.run(WAIT_MS)
            return f"{WAIT_MS} ms have passed"
        case "audit":
            down = [name for name, host in world.hosts.items() if not host.is_up]
            # The audit of these milestones restarts no server, and would report a stall without a majority.
            if 2 * len(down) >= len(world.names):
                for name in down:
                    world.restart(name)
            world.audit(Milestone.LOG if world.calls else Milestone.ELECTIONS)
            return "the healed cluster has been checked"
        case _:
            assert_never(move.action)
    return ""


def _apply_to_message(world: DirectedNetwork, action: str, packet: Packet) -> str:
    """Deliver, drop or duplicate a message, and return what `_apply_move` does.

    A delivery takes the message out of the network first, or it would arrive a second time."""
    message = f"a message from {packet.source} to {packet.target}"
    if action == "duplicate":
        world.duplicate(packet)
        return f"{message} is duplicated"
    world.drop(packet)
    if action == "drop" or not world.hosts[packet.target].is_up:
        return f"{message} is dropped"
    world.repeat([packet])
    return ""
