"""The simulated network. It loses, duplicates, delays and reorders messages, and delivers some copies seconds later.

Each link from one server to another has its own random streams. All messages are checked when they are sent.

A link with a bandwidth carries one message at a time, so a heartbeat waits behind the entries that were sent before it.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass
from functools import partial
from math import ceil
from typing import Final, Protocol

from tfraft.adapters.network.wire.identity import Versions
from tfraft.core.configuration import ServerId
from tfraft.core.messages import (
    AppendEntries,
    AppendEntriesReply,
    InstallSnapshot,
    InstallSnapshotReply,
    Message,
    Reply,
    RequestVoteReply,
)
from tfraft.core.requests import NodeRequest
from tfraft.node.busy import still_arriving
from tfraft.ports import OnAnswer, OnReply
from tfraft.testing.simulator.loops.virtual_loop import VirtualLoop
from tfraft.testing.simulator.random_streams import Draw, RandomStreams, exponential, uniform
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.wording import message_in_words

LATE_COPY_S: Final = (0.3, 6.0)
"""The range of the delay for late copies ("zombies"), which arrive after elections and truncations."""
HEADER_BYTES: Final = 60
"""The size of a message without its entries or its piece of a snapshot."""
SLOW_MESSAGE_S: Final = 0.1
"""While a message arrives, its receiver is told so at this interval, as over TCP."""


@dataclass(slots=True)
class LinkQuality:
    """The normal behaviour of all links: probabilities per message, and delays."""

    latency_s: float
    jitter_s: float
    loss: float = 0.0
    duplication: float = 0.0
    zombies: float = 0.0
    bytes_per_s: float | None = None
    keeps_order: bool = False
    """Whether jitter lets no message overtake another. A leader answers such a gap by sending all entries again."""

    def make_reliable(self) -> None:
        """Stop losing, duplicating and repeating messages."""
        self.loss = 0.0
        self.duplication = 0.0
        self.zombies = 0.0


CALL_TIMEOUT_S: Final = 1.0
"""Timeout of a unary call."""


class Destination(Protocol):
    """A receiver of messages. `life` is the number of starts of its node."""

    @property
    def life(self) -> int: ...

    @property
    def running(self) -> bool: ...

    @property
    def versions(self) -> Versions: ...

    def deliver(self, message: Message, on_reply: OnReply | None) -> None: ...

    def ask(self, request: NodeRequest, on_answer: OnAnswer) -> None: ...


@dataclass(slots=True)
class Link:
    """The connection from one server to another, with its faults. Faults can overlap, so blocks and delays add up.

    The first six fields are random streams. They decide on the loss and the delay of a message, on a duplicate and its
    delay, and on a late copy (`returns`) and its delay."""

    lost: Draw
    jitter: Draw
    doubled: Draw
    copy_jitter: Draw
    returns: Draw
    return_time: Draw
    blocks: int = 0
    extra_delay_s: float = 0.0
    busy_until: float = 0.0
    """When the last message will have left its sender."""
    last_arrival_at: float = 0.0
    bytes_per_s: float | None = None
    """The bandwidth, if it differs from that of the other links."""
    sent_bytes: int = 0
    """The size of all messages that were sent with a limited bandwidth."""

    def block(self) -> None:
        """Add a block. Messages pass only if there is none."""
        self.blocks += 1

    def unblock(self) -> None:
        """Remove a block."""
        self.blocks -= 1

    def slow_down(self, seconds: float) -> None:
        """Increase the delay of all messages; decrease it if `seconds` is negative."""
        self.extra_delay_s += seconds


class SimulatedNetwork:
    """All links between the servers of a world."""

    def __init__(
        self,
        loop: VirtualLoop,
        streams: RandomStreams,
        link_quality: LinkQuality,
        servers: Mapping[ServerId, Destination],
        *,
        unary_calls: bool,
        recode: Callable[[Message], Message] | None,
        on_send: Callable[[ServerId, ServerId, Message], None],
        on_event: Callable[[str, ServerId, ServerId, Message], None] = lambda *event: None,
    ) -> None:
        self.link_quality = link_quality
        self.has_handshakes = False
        """Whether a node refuses peers that do not support its cluster version, as it does over TCP."""
        self._loop = loop
        self._streams = streams
        self._servers = servers
        self._unary_calls = unary_calls
        self._recode = recode
        self._on_send = on_send
        self._on_event = on_event
        self.links: dict[tuple[ServerId, ServerId], Link] = {}
        """All links that have been used, by source and target."""

    def link(self, source: ServerId, target: ServerId) -> Link:
        """The link from `source` to `target`."""
        link = self.links.get((source, target))
        if link is None:
            name = f"{source}>{target}"
            stream = self._streams.stream
            link = Link(
                lost=stream("loss", name),
                jitter=stream("delay", name),
                doubled=stream("duplicate", name),
                copy_jitter=stream("delay of the duplicate", name),
                returns=stream("zombie", name),
                return_time=stream("delay of the zombie", name),
            )
            self.links[source, target] = link
        return link

    @property
    def now(self) -> float:
        """The true time."""
        return self._loop.now

    def heal(self) -> None:
        """Restore all links. Messages in transit still arrive."""
        self.link_quality.make_reliable()
        for link in self.links.values():
            link.blocks = 0
            link.extra_delay_s = 0.0

    def send(self, source: ServerId, target: ServerId, message: Message) -> None:
        """Send a message from `source` to the address `target`.

        Requests may have no address if the receiver left the configuration while they waited for the disk. Replies must
        always have one, whatever the configuration says."""
        if not target and isinstance(message, RequestVoteReply | AppendEntriesReply | InstallSnapshotReply):
            raise Violation(
                "a reply has an address", f"{source} does not know where to send {message_in_words(message)}"
            )
        self._on_send(source, target, message)
        self._transmit(source, target, message)

    def request(self, source: ServerId, target: ServerId, request: NodeRequest, on_answer: OnAnswer) -> None:
        """Send a request of one node to another. If a link is blocked, there is no answer."""

        def transmit(sender: ServerId, receiver: ServerId, arrive: Callable[..., None], *args: object) -> None:
            link = self.link(sender, receiver)
            if not link.blocks:
                self._loop.call_later(self.link_quality.latency_s + link.extra_delay_s, arrive, *args)

        if target in self._servers:
            send_answer = partial(transmit, target, source, on_answer)
            transmit(source, target, self._servers[target].ask, request, send_answer)

    def _transmit(self, source: ServerId, target: ServerId, message: Message) -> None:
        """Determine how many copies of a message will arrive, from none to three."""
        link = self.link(source, target)
        link_quality = self.link_quality
        # Draw the delay even if the message is lost, so that message n of a link always has the same delay.
        delay_s = link_quality.latency_s + exponential(link.jitter, link_quality.jitter_s) + link.extra_delay_s
        is_lost = link_quality.loss and link.lost() < link_quality.loss
        if is_lost or link.blocks or target not in self._servers:
            self._on_event("DropMessage", source, target, message)
            return
        if self._recode is not None:
            decoded = self._recode(message)
            if decoded != message:
                raise Violation("encoding does not change a message", f"{message} came out as {decoded}")
            message = decoded
        deliver = partial(self._deliver, source, self._servers[source].life, target, message)
        if bytes_per_s := link.bytes_per_s or link_quality.bytes_per_s:
            size_bytes = size_of(message)
            link.sent_bytes += size_bytes
            delay_s += self._occupy(source, target, size_bytes / bytes_per_s)
        arrival_at = self._loop.now + delay_s
        if link_quality.keeps_order:
            arrival_at = max(arrival_at, link.last_arrival_at)
            link.last_arrival_at = arrival_at
        self._loop.call_at(arrival_at, deliver)
        if link_quality.duplication and link.doubled() < link_quality.duplication:
            self._loop.call_later(delay_s + exponential(link.copy_jitter, link_quality.jitter_s), deliver)
            self._on_event("DuplicateMessage", source, target, message)
        if link_quality.zombies and link.returns() < link_quality.zombies:
            self._loop.call_later(uniform(link.return_time, *LATE_COPY_S), deliver)

    def _occupy(self, source: ServerId, target: ServerId, duration_s: float) -> float:
        """Use a link for this time, once it is free. Returns the time from now until that is over."""
        link = self.link(source, target)
        begins_at = max(link.busy_until, self._loop.now)
        link.busy_until = begins_at + duration_s
        for step in range(1, ceil(duration_s / SLOW_MESSAGE_S)):
            self._loop.call_at(begins_at + step * SLOW_MESSAGE_S, self._report_slow_message, source, target)
        return link.busy_until - self._loop.now

    def _report_slow_message(self, source: ServerId, target: ServerId) -> None:
        if self._servers[source].running and not self.link(source, target).blocks:
            self._servers[target].deliver(still_arriving(source), None)

    def _deliver(self, source: ServerId, life: int, target: ServerId, message: Message) -> None:
        destination = self._servers[target]
        if destination.running and not self.link(source, target).blocks and not self._is_refused(source, target):
            destination.deliver(message, self._reply_callback(source, life, target) if self._unary_calls else None)

    def _is_refused(self, source: ServerId, target: ServerId) -> bool:
        if not (self.has_handshakes and self._servers[source].running):
            return False
        of_source = self._servers[source].versions
        of_target = self._servers[target].versions
        return of_source.excludes(of_target) or of_target.excludes(of_source)

    def _reply_callback(self, source: ServerId, life: int, target: ServerId) -> OnReply:
        """The callback for the reply to a unary call. It works once, for one second, while the caller is running."""
        called_at = self._loop.now
        answered = False

        def answer(reply: Reply) -> None:
            nonlocal answered
            if answered:
                raise Violation(
                    "each message gets one reply",
                    f"{target} answers {source} twice, now with {message_in_words(reply)}",
                )
            answered = True
            self._on_send(target, source, reply)
            if self._servers[source].life == life and self._loop.now - called_at < CALL_TIMEOUT_S:
                self._transmit(target, source, reply)

        return answer


def size_of(message: Message) -> int:
    """About how many bytes a message takes on a link."""
    if isinstance(message, AppendEntries):
        return HEADER_BYTES + sum(map(len, message.entries.data))
    return HEADER_BYTES + (message.size_bytes if isinstance(message, InstallSnapshot) else 0)
