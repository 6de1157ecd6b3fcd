"""Collects a few messages of each kind, so that each kind can arrive long after it was sent."""

from collections import defaultdict
from collections.abc import Iterable, Sequence

from tfraft.learn.course.final.network import Handled, NodeNetwork
from tfraft.learn.course.final.program import Packet
from tfraft.learn.course.final.values import size_of

_MessageKind = tuple[tuple[str, str], int, int]
"""The link, the rough size of the message, and that of the message which has caused it. The last distinguishes replies
that look alike, such as those to a heartbeat and to a snapshot."""


class OldMessages:
    """The messages of a run from now on, whether they have arrived or not."""

    def __init__(self, world: NodeNetwork) -> None:
        self._world = world
        self._seen_events = len(world.events)
        self._kept: dict[int, Packet] = {}

    def between(self, names: Sequence[str]) -> list[Packet]:
        """Old messages among these servers, oldest first: the first and last of each kind, for each call so far."""
        by_kind: defaultdict[_MessageKind, list[Packet]] = defaultdict(list)
        for event in self._world.events[self._seen_events :]:
            if not isinstance(event, Handled) or not event.sent:
                continue
            cause = rough_size(event.received) if event.received else 0
            for packet in event.sent:
                by_kind[packet.link, rough_size(packet), cause].append(packet)
        self._seen_events = len(self._world.events)
        self._kept |= first_and_last(by_kind.values())
        packets = (self._kept[number] for number in sorted(self._kept))
        return [packet for packet in packets if packet.source in names and packet.target in names]


def first_and_last(kinds: Iterable[Sequence[Packet]]) -> dict[int, Packet]:
    """The first and the last message of each kind, by their numbers."""
    return {packet.number: packet for packets in kinds for packet in (packets[0], packets[-1])}


def rough_size(packet: Packet) -> int:
    """Sizes with the same result differ by a factor of at most about 1.4."""
    return (size_of(packet.message) ** 2).bit_length()
