"""Formats the events of a timeline: as documents for the page, and as lines for the terminal."""

import re
from collections.abc import Hashable, Iterable, Iterator
from itertools import combinations, product
from typing import Any, Final

import msgspec

from tfraft.learn.course.debugger.changes import rows_of, text_of_json
from tfraft.learn.course.debugger.timeline import RunEvent, RunTimeline, ServerAfterEvent
from tfraft.learn.course.final.network import Handled, Packet
from tfraft.learn.course.final.picture import MessageLabels, message_text, show
from tfraft.learn.course.final.program import NodeEffect, NodeTurn
from tfraft.learn.course.final.stalls import stall_of
from tfraft.learn.course.final.symptoms import EXECUTED_TWICE
from tfraft.learn.course.final.values import json_of, printable
from tfraft.learn.course.server import OwnMessage, Server
from tfraft.learn.course.steps.observers import StepMaker
from tfraft.learn.course.student import Mistake
from tfraft.trace.step import Network, Step

Document = dict[str, Any]

STALL_MARKS: Final = ("progress ends", "no timer left", "check gives up")
"""The names of the marked events in a run that stalls (see final/stalls.py)."""

_MAX_REQUESTS: Final = 60
_EARLIER_MESSAGES: Final = 30
_MAX_ACTIONS: Final = 200
_PARAMETERS: Final = {
    "on_start": ("saved",),
    "on_timer": ("name",),
    "on_message": ("sender", "message"),
    "on_request": ("client", "number", "command"),
}
"""The names of the arguments of each function of a Python node."""
_ENTRY: Final = re.compile(r"\bentry (\d{1,9})\b")
_NUMBER: Final = re.compile(r"(?<![a-z\d])\d+")
"""A number, unless it is part of a name such as s1 or c2."""
_MIN_FOLD_EVENTS: Final = 10


class TimelineView:
    """Formats the present state of a timeline. Create a new view after each move."""

    def __init__(self, timeline: RunTimeline) -> None:
        self._timeline = timeline
        failure = timeline.failure
        self._stall = stall_of(failure.world, failure.finding) if failure else None
        self._sent_in: dict[int, int] = {}
        """For the number of each message, the number of the event that has sent it."""
        self._arrives_in: dict[int, list[int]] = {}
        """For the number of each message, the numbers of the events in which it arrives."""
        for number, event in enumerate(timeline.events, 1):
            if isinstance(event.what, Handled):
                self._sent_in |= {packet.number: number for packet in event.what.sent}
                if event.what.received:
                    self._arrives_in.setdefault(event.what.received.number, []).append(number)

    def marks(self) -> list[tuple[str, int]]:
        """The events that matter for the failure, in their order, as pairs of a label and an event number."""
        if (failure := self._timeline.failure) is None:
            return []
        if self._stall is not None:
            ends = zip(STALL_MARKS, (self._stall.moment, self._stall.last_timer, failure.finding.end), strict=True)
            return [(name, self._timeline.number_at(at)) for name, at in ends if at]
        first = failure.cause or failure.finding
        harm = failure.harm or failure.finding
        # If a request is executed twice, the first execution is correct, and the second shows only in a later read.
        first_sign = first.end if first.symptom is EXECUTED_TWICE else first.moment
        moments = [
            ("likely cause", first.origin),
            ("harm", harm.end),
            ("request", first.moment),
            ("first sign", first_sign),
        ]
        # If two marks are at the same event, the later one in this list wins.
        names = {self._timeline.number_at(at): name for name, at in moments if at}
        return [(name, number) for number, name in sorted(names.items())]

    def named_entry(self) -> int | None:
        """The index of the log entry that the first sign of the failure mentions, if any."""
        if (failure := self._timeline.failure) is None:
            return None
        first = failure.cause or failure.finding
        named = _ENTRY.search(first.facts)
        return int(named[1]) if named else None

    def folds(self) -> list[tuple[int, int]]:
        """The first and last numbers of the series of events that differ from earlier ones only in numbers."""
        count = len(self._timeline.events)
        kept = {count}
        kept.update(number for _, number in self.marks())
        kept.update(made.move.event + 1 for made in self._timeline.moves)
        return folds_of(None if number in kept else self._form(number) for number in range(1, count + 1))

    def _form(self, number: int) -> Hashable | None:
        """A summary of an event without its numbers. None for a fault or for progress, which are never folded."""
        event = self._timeline.event(number)
        is_routine = self._changes(number).keys() <= {"role", "timers"}
        if not isinstance(event.what, Handled) or not is_routine:
            return None
        sends = tuple((packet.target, _outline(packet.message)) for packet in event.what.sent)
        without_numbers = _NUMBER.sub("", f"{self._result(number)} {event.what.printed}")
        return title_of(event), without_numbers, sends

    def row(self, number: int) -> Document:
        """An event in the list of events. `result` has its changes of role, term and commit index."""
        event = self._timeline.event(number)
        printed = event.what.printed if isinstance(event.what, Handled) else ""
        return {
            "server": _server_of(event),
            "ms": event.now_ms,
            "title": title_of(event),
            "result": self._result(number),
            "printed": printed.strip()[:200],
        }

    def _before(self, number: int, name: str) -> ServerAfterEvent:
        return self._timeline.events[number - 2].servers[name] if number > 1 else ServerAfterEvent()

    def _result(self, number: int) -> str:
        return ", ".join(self._changes(number).values())

    def _changes(self, number: int) -> dict[str, str]:
        """What an event has changed at its server: a few words for each topic."""
        event = self._timeline.event(number)
        if (call := event.call) is None:
            return {}
        old = self._before(number, call.server)
        new = event.servers[call.server]
        if isinstance(call.result, Mistake):
            return {"failure": "fails"}
        if new.role == "down":
            return {"failure": "crashes before the end of this event"}
        changes = {}
        if old.role != new.role or old.term != new.term:
            changes["role"] = f"{new.role} in term {new.term}"
        if old.shown and new.shown and old.role != "down":
            if new.shown.commit_index > old.shown.commit_index:
                changes["commit"] = f"commits {new.shown.commit_index}"
            if new.shown.snapshot_index != old.shown.snapshot_index:
                changes["snapshot"] = f"snapshot at {new.shown.snapshot_index}"
        if not new.timers and (old.timers or old.role == "down"):
            changes["timers"] = "has no timer"
        clients = dict.fromkeys(client for kind, client, _ in call.result.effects if kind == "answer")
        if clients:
            changes["answers"] = f"answers {' '.join(clients)}"
        return changes

    # --- For the page ---

    def details(self, number: int) -> Document:
        """An event, and the cluster after it."""
        event = self._timeline.event(number)
        printed = ""
        received = None
        if isinstance(event.what, Handled):
            printed = event.what.printed
            if event.what.received:
                received = self._message(event.what.received)
        in_flight = [self._message(packet) | {"is_cut": packet.link not in event.links} for packet in event.in_flight]
        return self.row(number) | {
            "number": number,
            "printed": printed,
            "input": rows_of(_input_of(event)),
            "received": received,
            "actions": list(self._actions(event)),
            "error": _error_of(event),
            "servers": [self._server(number, name) for name in event.servers],
            "in_flight": in_flight,
            "earlier": self._earlier_messages(number),
            "requests": self._requests(event),
            "steps": list(_steps_of(event)),
        }

    def _earlier_messages(self, number: int) -> list[Document]:
        """The last messages that are no longer in flight after an event, the newest first."""
        in_flight = {packet.number for packet in self._timeline.event(number).in_flight}
        sent = [message for message, sent_in in self._sent_in.items() if sent_in <= number]
        earlier = [self._timeline.world.sent[message] for message in sent if message not in in_flight]
        return [self._message(packet) for packet in reversed(earlier[-_EARLIER_MESSAGES:])]

    def _message(self, packet: Packet) -> Document:
        sent_in = self._sent_in.get(packet.number, 1)  # The message may be older than this run.
        label = _label(packet.message)
        return {
            "number": packet.number,
            "from": packet.source,
            "to": packet.target,
            "kind": label.kind,
            "text": message_text(label),
            "term": self._timeline.event(sent_in).servers[packet.source].term,
            "sent_in": sent_in,
            "arrives_in": self._arrives_in.get(packet.number, [])[:5],
        }

    def _actions(self, event: RunEvent) -> Iterator[Document]:
        if event.call is None or isinstance(event.call.result, Mistake) or not isinstance(event.what, Handled):
            return
        packets = iter(event.what.sent)
        for position, effect in enumerate(event.call.result.effects[:_MAX_ACTIONS]):
            kind, _, _ = effect
            packet = next(packets, None) if kind == "send" else None
            text = _action_text(effect)
            if position >= event.what.done:
                text = f"prevented by the crash: {text}"
            yield {"kind": kind, "text": text, "message": self._message(packet) if packet else None}

    def _server(self, number: int, name: str) -> Document:
        old = self._before(number, name)
        new = self._timeline.event(number).servers[name]
        has_failed = bool(_error_of(self._timeline.event(number))) and new.variables == b"null"
        return {
            "name": name,
            "role": new.role,
            "timers": [(timer_text(timer), max(round(ms), 0)) for timer, ms in new.timers[:_MAX_ACTIONS]],
            "variables": rows_of(old.variables if has_failed else new.variables, old.variables),
            "saved": rows_of(json_of(new.disk), json_of(old.disk)),
            "shows_log": new.shown is not None,
        }

    def _requests(self, event: RunEvent) -> list[Document]:
        calls = [call for call in self._timeline.world.calls if call.sent_at[0] <= event.end]
        number_at = self._timeline.number_at
        return [
            {
                "number": call.position,
                "text": f"{call.client} #{call.number} {call}",
                "sent_in": number_at(call.sent_at[0]),
                "answered_in": number_at(int(call.answered_at)) if call.answered_at <= event.end else None,
                "result": text_of_json(json_of(call.result), 80),
            }
            for call in calls[-_MAX_REQUESTS:]
        ]

    # --- For the terminal ---

    def lines(self) -> Iterator[str]:
        """The lines for all events, each with its output and its actions. The repetitions of a stall are folded."""
        marks = self.marks()
        folds = {}
        if self._stall:
            folds = {first: last for first, last in self.folds() if first > marks[0][1]}
        folded_until = 0
        for number, event in enumerate(self._timeline.events, 1):
            if number in folds:
                folded_until = folds[number]
                yield f"{'':16}… events {number} to {folded_until} repeat earlier ones, apart from numbers"
            if number <= folded_until:
                continue
            title = title_of(event)
            below = []
            if isinstance(event.what, Handled):
                if packet := event.what.received:
                    sent = f"in {self._sent_in[packet.number]}" if packet.number in self._sent_in else "earlier"
                    title += f" (sent {sent}): {text_of_json(json_of(packet.message))}"
                below = [f"| {line}" for line in event.what.printed.expandtabs().splitlines()]
            below += [action["text"] for action in self._actions(event)]
            if outcome := _error_of(event) or self._result(number):
                below.append(f"=> {outcome}")
            yield f"{number:5} {event.now_ms / 1000:6.2f} s  {title}"
            yield from (f"{'':20}{line}" for line in below)
            yield from (f"{'':16}^^^ {name}" for name, marked in marks if marked == number)

    def input_of(self, server: str) -> str:
        """The lines that the process of a server has read. Each `id` is the number of its event."""
        lines = []
        for number, event in enumerate(self._timeline.events, 1):
            call = event.call
            if call and call.server == server and call.line:
                lines.append(call.line | {"id": number})
        return b"".join(msgspec.json.encode(line) + b"\n" for line in lines).decode(errors="replace")


def _server_of(event: RunEvent) -> str | None:
    if isinstance(event.what, Handled):
        return event.what.server
    return event.what.node if event.what.action == "Crash" else None


def _label(message: Any) -> OwnMessage:
    return MessageLabels().labelled(source="", target="", term=0, message=message)


def kind_of(message: Any) -> str:
    """The type of a message, as far as it can be guessed from the message's fields."""
    return _label(message).kind


def _outline(message: Any) -> str:
    """The type of a message and its truth values, which distinguish a refusal from a confirmation."""
    label = _label(message)
    values = label.fields.get("values")
    if not isinstance(values, list):
        values = label.fields.values()
    return f"{label.kind} {[value for value in values if isinstance(value, bool)]}"


def title_of(event: RunEvent) -> str:
    """The title of an event, such as `s1 receives Vote from s2`."""
    if (call := event.call) is None:
        assert isinstance(event.what, Step)
        if event.what.network:
            return _links_text(event)
        return event.what.text or f"{event.what.node} crashes"
    match call.function, call.arguments:
        case "on_message", (sender, message):
            return f"{call.server} receives {kind_of(message)} from {sender}"
        case "on_timer", (timer,):
            return f"{call.server} timer {timer_text(timer)}"
        case "on_request", (client, number, command):
            return f"{call.server} receives {' '.join(command):.40} from {client} (#{number})"
        case _:
            return f"{call.server} starts"


def _links_text(event: RunEvent) -> str:
    if len(event.links) == len(event.servers) ** 2:
        return "all links work"
    links = []
    for left, right in combinations(event.servers, 2):
        works_forward = (left, right) in event.links
        works_backward = (right, left) in event.links
        if works_forward and works_backward:
            links.append(f"{left}↔{right}")
        elif works_forward:
            links.append(f"{left}→{right}")
        elif works_backward:
            links.append(f"{left}←{right}")
    return f"only these links work: {', '.join(links)}" if links else "all links are cut"


def timer_text(timer: str | tuple[str, int]) -> str:
    """The name of a timer."""
    return printable(timer if isinstance(timer, str) else timer[0])[:60]


def _action_text(effect: NodeEffect) -> str:
    kind, subject, value = effect
    if kind == "timer":
        name = timer_text(subject)
        return f"cancel timer {name}" if value is None else f"set timer {name} to {value:.0f} ms"
    if kind == "answer":
        number, result = value
        return f"reply to {subject} #{number}: {text_of_json(json_of(result))}"
    action = "save" if kind == "save" else f"send to {subject}"
    return f"{action}: {text_of_json(json_of(value))}"


def _input_of(event: RunEvent) -> bytes:
    if (call := event.call) is None:
        return b"null"
    if call.line:
        return json_of({key: value for key, value in call.line.items() if key not in ("id", "type")})
    values = map(timer_text, call.arguments) if call.function == "on_timer" else call.arguments
    arguments = zip(_PARAMETERS[call.function], values, strict=True)
    return json_of({"now": call.clock_ms, **dict(arguments)})


def _error_of(event: RunEvent) -> str:
    if event.call is None or not isinstance(mistake := event.call.result, Mistake):
        return ""
    return mistake.facts_with_line


def _steps_of(event: RunEvent) -> Iterator[Step]:
    """A trace that leads to the cluster after this event, for the picture of the replay page."""
    cuts = [pair for pair in product(event.servers, event.servers) if pair not in event.links]
    yield Step(0, "Fault", network=Network(cuts=cuts))
    for name, state in event.servers.items():
        server = Server(name, tuple(event.servers), log=[], current_term=0)
        show(server, NodeTurn([], state.role, state.term, state.shown))
        if state.role == "down":
            server.role = state.role
        yield StepMaker().step(0, "Look", server, text="", section="", message=None)


def folds_of(forms: Iterable[Hashable | None]) -> list[tuple[int, int]]:
    """The first and last numbers of each long series of events whose forms have all occurred before.

    A form is a summary of an event without its numbers. An event without a form, such as a fault, is never folded,
    and after it all forms count as new."""
    series: list[list[int]] = [[]]
    seen: set[Hashable] = set()
    for number, form in enumerate(forms, 1):
        if form is not None and form in seen:
            series[-1].append(number)
            continue
        series.append([])
        if form is None:
            seen.clear()
        else:
            seen.add(form)
    return [(numbers[0], numbers[-1]) for numbers in series if len(numbers) >= _MIN_FOLD_EVENTS]
