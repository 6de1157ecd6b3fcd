"""Plays a history with faults, and audits the damage before later messages can repair it.

A history is a short scripted run (see `histories.py`). To audit a server is to require that it can still serve
requests, lead, and return all data.
"""

from collections import defaultdict
from collections.abc import Iterable, Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import Final

from tfraft.learn.course.final.client_call import ClientCall
from tfraft.learn.course.final.network import Handled
from tfraft.learn.course.final.program import Packet
from tfraft.learn.course.final.scenarios.directed_network import DirectedNetwork
from tfraft.learn.course.final.scenarios.long_logs import write
from tfraft.learn.course.final.scenarios.old_messages import first_and_last, rough_size
from tfraft.learn.course.final.scenarios.scenes import Play
from tfraft.learn.course.final.search.kinds import EventSorter, SearchEventKind
from tfraft.learn.course.final.symptoms import NO_ANSWER
from tfraft.learn.course.server import CANDIDATE

LOSS: Final = "loss"
OLD_MESSAGES: Final = "old messages"
_CRASH: Final = "crash "
"""The prefix of a crash fault. The number of saves, sends and replies before the crash follows."""
_READ_KEYS: Final = 3


def faults_for(actions: Sequence[str]) -> list[str]:
    """The faults at an event with these actions. Of equal sends in a row, only the last is followed by a crash."""
    faults = [OLD_MESSAGES]
    if not all(action.startswith("save") for action in actions):
        faults.append(LOSS)
    for done, action in enumerate(actions, 1):
        if action.startswith("save") or action not in actions[done : done + 1]:
            faults.append(f"{_CRASH}{done}")
    return faults


class _Reached(Exception):
    """Ends a history at the event of the fault."""

    def __init__(self, event: Handled) -> None:
        self.event = event


def with_fault(world: DirectedNetwork, history: Play, call: int, fault: str) -> None:
    """Play a history up to this call of the student's code, cause the fault there, and audit that server."""
    event = _played_until(world, history, call, fault)
    if event is None:  # The node has been changed since the search, or does not repeat itself.
        return
    name = event.server
    sender = event.received.source if event.received else None
    others = [other for other in world.names if other != name]
    # The partner is the sender of the message, or else a leader.
    partner, third = sorted(others, key=lambda other: (other != sender, other not in world.leaders))
    if fault == OLD_MESSAGES:
        _deliver_old_messages(world, name)
        world.checkpoint()
    elif fault == LOSS:
        for packet in event.sent:
            world.drop(packet)
        world.tell(f"what {name} has just sent is lost", at=name)
    else:
        for packet in [packet for packet in world.in_flight() if packet.target == name]:
            world.drop(packet)
        world.restart(name)
        world.checkpoint((name, third))  # The partner could make up for what the crash has lost.
    with _ending_at_an_error(world):
        _let_rivals_ask(world, name, sender)
        _audit(world, name, partner, third)


def _played_until(world: DirectedNetwork, history: Play, call: int, fault: str) -> Handled | None:
    calls = 0

    def arm() -> None:
        if calls + 1 == call:
            world.loses_answers = fault == LOSS
            world.crash_after = int(fault.removeprefix(_CRASH)) if fault.startswith(_CRASH) else None

    def count(event: Handled) -> None:
        nonlocal calls
        calls += 1
        if calls == call:
            raise _Reached(event)
        arm()

    arm()
    try:
        with world.after_each_call(count):
            history(world)
    except _Reached as reached:
        return reached.event
    finally:
        world.crash_after = None
        world.loses_answers = False
    return None


def _audit(world: DirectedNetwork, name: str, partner: str, third: str) -> None:
    """Require that the server and its partner serve requests. Then require that it and `third` have all data."""
    answered = world.repeatable_writes
    world.retired.update(call.client for call in answered)
    world.connect([name, partner])
    world.settle()  # Otherwise the new request could cause messages that repair the damage.
    world.run_clocks([name, partner])
    world.repeat_waiting([name, partner])
    world.serve(name, partner)
    world.elect(name, partner)
    for call in answered:
        world.ask_again(name, call)
    keys = dict.fromkeys(call.key for call in reversed(world.calls))
    for key in list(keys)[:_READ_KEYS]:
        write(world, (name, third), partial(_read, key=key))


def _ending_at_an_error(world: DirectedNetwork) -> AbstractContextManager[None]:
    """End the run when the student's code fails. That server stays down, so its only partner could only wait."""

    def end(event: Handled) -> None:
        if world.has_raised:
            raise world.stalled(NO_ANSWER, f"{event.server} has stopped")

    return world.after_each_call(end)


def _read(world: DirectedNetwork, leader: str, key: str) -> ClientCall:
    return world.ask(leader, "GET", key)


def _let_rivals_ask(world: DirectedNetwork, name: str, sender: str | None) -> None:
    """Deliver the last request of each other candidate, after so long that the server no longer expects a leader."""
    for rival, host in world.hosts.items():
        if host.role == CANDIDATE and rival not in (name, sender):
            world.connect([rival, name])
            world.delay_timers(name)
            world.delayed(world.between(rival, name)[-1:])
            world.settle()


def _deliver_old_messages(world: DirectedNetwork, name: str) -> None:
    """Deliver a sample of the earlier messages to a server, including messages that were lost."""
    world.tell(f"old messages arrive at {name}", at=name)
    world.repeat(_some_of(packet for packet in world.sent if packet.target == name))


def _some_of(packets: Iterable[Packet]) -> list[Packet]:
    """The first and the last message of each sender and rough size, the newest first."""
    by_kind: defaultdict[tuple[str, int], list[Packet]] = defaultdict(list)
    for packet in packets:
        by_kind[packet.source, rough_size(packet)].append(packet)
    chosen = first_and_last(by_kind.values())
    return [chosen[number] for number in sorted(chosen, reverse=True)]


def with_copies(world: DirectedNetwork, history: Play) -> None:
    """Play a whole history. After each new kind of event in a term, the server gets copies of its old messages.

    Then the servers go on without their leader, and each gets old messages once more, now in a later term."""
    with world.after_each_call(_Copier(world).after_own_call):
        history(world)
    leader, *others = sorted(world.names, key=lambda name: (name not in world.leaders, -world.hosts[name].term))
    with _ending_at_an_error(world):
        _audit(world, others[0], others[1], leader)
        for name in world.names:
            _deliver_old_messages(world, name)
        world.checkpoint()
        _audit(world, others[1], leader, others[0])


class _Copier:
    """Delivers copies of old messages after each new kind of event.

    What a server sends in reaction to a copy is dropped, so that the history continues as it would without copies."""

    def __init__(self, world: DirectedNetwork) -> None:
        self._world = world
        self._sorter = EventSorter(world)
        self._known: set[tuple[str, int, SearchEventKind]] = set()
        self._received: dict[str, list[Packet]] = {name: [] for name in world.names}

    def after_own_call(self, event: Handled) -> None:
        if event.turn is None:
            return
        if event.received:
            self._received[event.server].append(event.received)
        key = event.server, event.turn.term, self._sorter.kind_of(event)
        if key not in self._known:
            self._known.add(key)
            self._send_copies(event.server)

    def _send_copies(self, name: str) -> None:
        world = self._world
        waiting = len(world.waiting)
        with world.after_each_call(self._after_copy):
            world.repeat(_some_of(self._received[name]))
        if len(world.waiting) < waiting:  # A copy has caused an answer, which a crash must not undo.
            world.checkpoint()

    def _after_copy(self, event: Handled) -> None:
        if event.turn is not None:
            self._sorter.kind_of(event)
        for packet in event.sent:
            self._world.drop(packet)
