"""Describes a failed run: the few sentences that matter, the messages and prints of the moment, and a trace."""

from collections.abc import Iterator, Sequence
from typing import Final

from tfraft.learn.course.final.network import Handled, Packet
from tfraft.learn.course.final.picture import MessageLabels, message_text, show
from tfraft.learn.course.final.scenarios.directed_network import DirectedNetwork
from tfraft.learn.course.final.symptoms import Finding
from tfraft.learn.course.server import OwnMessage, Server
from tfraft.learn.course.steps.observers import CourseHeader, StepMaker
from tfraft.learn.course.steps.world import Sent
from tfraft.trace.step import Step, line_of

MAX_SENTENCES: Final = 10
MAX_MESSAGES: Final = 6
MAX_PRINTED: Final = 10
_NEARBY_EVENTS: Final = 250
"""The trace includes messages only for this many events around the mistake, and for as many before its proof."""


class RunStory:
    """The events of a run up to the proof of a finding."""

    def __init__(self, world: DirectedNetwork, finding: Finding) -> None:
        self._world = world
        self._finding = finding
        self._mistake = finding.origin or finding.moment
        self._events = world.events[: finding.end]
        self._labels: dict[int, OwnMessage] = {}
        labels = MessageLabels()
        terms = dict.fromkeys(world.names, 0)
        for position, event in enumerate(self._events):
            if isinstance(event, Handled):
                if event.turn is not None:
                    terms[event.server] = event.turn.term
                    labels.on_turn(event.server, event.turn)
                if self._is_near(position):
                    for packet in event.sent:
                        label = labels.labelled(packet.source, packet.target, terms[packet.source], packet.message)
                        self._labels[packet.number] = label

    def _is_near(self, position: int) -> bool:
        last_near_mistake = self._finding.moment + _NEARBY_EVENTS // 5
        is_near_mistake = last_near_mistake - _NEARBY_EVENTS < position <= last_near_mistake
        is_near_proof = position > self._finding.end - _NEARBY_EVENTS
        return is_near_mistake or is_near_proof

    def _label(self, number: int) -> OwnMessage:
        if number not in self._labels:
            packet = self._world.sent[number]
            self._labels[number] = MessageLabels().labelled(packet.source, packet.target, 0, packet.message)
        return self._labels[number]

    def sentences(self) -> list[str]:
        """The sentences about the requests that are involved, and about the nearest elections and faults."""
        calls = [self._world.calls[position] for position in self._finding.calls]
        own = {int(at) - 1 for call in calls for at in (*call.sent_at[:2], call.answered_at) if at <= len(self._events)}
        with_text = {
            position: event for position, event in enumerate(self._events) if isinstance(event, Step) and event.text
        }
        own &= with_text.keys()  # Many copies of a request share one sentence.
        others = [position for position, step in with_text.items() if step.action not in ("ClientRequest", "Reply")]
        is_about_entries = not calls and self._finding.symptom is not None and self._finding.symptom.leads_to
        if is_about_entries or (calls and self._world.is_calm(self._finding.end)):
            others = list(with_text)  # The entries come from these requests.
        others.sort(key=lambda position: min(abs(position - at) for at in (self._finding.moment, self._finding.end)))
        chosen = sorted({*own, *others[: MAX_SENTENCES - len(own)]})
        left_out = [position for position in others if position not in chosen]
        lines = []
        for before, position in zip([-1, *chosen], chosen, strict=False):
            if any(before < skipped < position for skipped in left_out):
                lines.append("…")
            lines.append(with_text[position].text)
        return lines

    def messages(self) -> list[str]:
        """The last messages that have arrived before the mistake, without repeated heartbeats."""
        arrived = [(event, event.received) for event in self._calls_before_moment() if event.received]
        last_two = [event for event, _ in arrived[-2:]]
        lines = []
        for event, packet in arrived:
            label = self._label(packet.number)
            if not label.is_routine or event in last_two:
                lines.append(f"{event.now_ms / 1000:.2f} s  {packet.source} → {packet.target}  {message_text(label)}")
        return list(dict.fromkeys(lines))[-MAX_MESSAGES:]

    def printed(self) -> str:
        """The last lines that the servers have printed before the mistake."""
        events = (event for event in self._events[: self._mistake] if isinstance(event, Handled))
        lines = [(event, line) for event in events for line in event.printed.splitlines()][-MAX_PRINTED:]
        return "".join(f"{event.now_ms / 1000:.2f} s  {event.server}: {line}\n" for event, line in lines)

    def _calls_before_moment(self) -> Sequence[Handled]:
        moment = self._mistake
        return [
            event for event in self._events[max(moment - _NEARBY_EVENTS // 2, 0) : moment] if isinstance(event, Handled)
        ]

    def trace(self, title: str, sign: str, text: str) -> str:
        """The run as a trace that opens at the mistake, with `sign` as its caption, and ends with `text`."""
        servers = {name: Server(name, self._world.names, [], 0) for name in self._world.names}
        maker = StepMaker()
        steps: list[Step] = []
        opens_at = 0
        for position, event in enumerate(self._events):
            if isinstance(event, Handled):
                steps += self._steps_of(event, servers[event.server], maker, self._is_near(position))
            elif event.action == "Crash" and event.node is not None:
                maker.forget(event.node)
                steps.append(event)
            elif event.action != "BecomeLeader":
                steps.append(event)
            if position + 1 == self._finding.moment < self._finding.end:
                opens_at = len(steps)
                steps.append(Step(steps[-1].t, "Tell", text=f"{sign}. Go on to see the harm."))
        steps.append(Step(steps[-1].t, "Violation", text=text, section=self._finding.rule.section))
        names = list(self._world.names)
        header = CourseHeader(source="simulator", title=title, servers=names, opens_at=opens_at or len(steps) - 1)
        return b"\n".join([line_of(header), *map(line_of, steps), b""]).decode()

    def _steps_of(self, event: Handled, server: Server, maker: StepMaker, has_messages: bool) -> Iterator[Step]:
        t = event.now_ms / 1000
        change = show(server, event.turn) if event.turn else None
        if change:
            action, text = change
        else:
            action = "Receive" if event.received else "Look"
            text = ""
        received = self._as_sent(event.received) if has_messages and event.received else None
        step = maker.step(t, action, server, text, "", received)
        if step.state or step.log or step.message:
            yield step
        if has_messages:
            for packet in event.sent:
                yield maker.step(t, "Send", server, "", "", self._as_sent(packet))

    def _as_sent(self, packet: Packet) -> Sent:
        return Sent(packet.number, packet.source, packet.target, self._label(packet.number))
