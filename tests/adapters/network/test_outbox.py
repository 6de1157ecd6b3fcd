"""The outbox of a peer: its limits, and the order in which messages leave."""

import pytest

from tests.support.recorder import vote
from tfraft.adapters.network import outbox
from tfraft.adapters.network.outbox import MAX_WAITING_BYTES, MAX_WAITING_MESSAGES, Outbox
from tfraft.adapters.network.wire.messages import decode, encode
from tfraft.core.base import NO_BASE, Snapshot
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, InstallSnapshot, Message, TimeoutNow

ALL = 2**40
MIB = 1024 * 1024


def heartbeat(number: int = 0) -> AppendEntries:
    return AppendEntries(1, "n1", number, 1)


def batch(size: int) -> AppendEntries:
    return AppendEntries(1, "n1", 0, 0, Entries.of(Entry(1, EntryKind.COMMAND, bytes(size))))


def piece(size: int) -> InstallSnapshot:
    return InstallSnapshot(1, "n1", Snapshot(NO_BASE, size, 0), 0, size, bytes(size))


def filled(*messages: Message) -> Outbox:
    made = Outbox()
    for message in messages:
        made.put(message)
    return made


def taken(box: Outbox, size: int = ALL) -> list[Message]:
    return [decode(data) for data in box.take(size)]


def test_outbox_sends_small_messages_before_replication_and_keeps_the_order_of_each() -> None:
    """A new election must not wait until the entries of the former leader are sent."""
    box = filled(batch(100), vote(1), heartbeat(1), piece(100), TimeoutNow(1, "n1"), heartbeat(2), vote(2))
    assert taken(box) == [
        vote(1),
        TimeoutNow(1, "n1"),
        vote(2),
        batch(100),
        heartbeat(1),
        piece(100),
        heartbeat(2),
    ]
    assert taken(box) == []


def test_outbox_full_of_entries_and_chunks_still_accepts_a_vote() -> None:
    box = filled(*[batch(MIB)] * 40, *[piece(MIB)] * 40)
    box.put(vote())
    assert taken(box, 1) == [vote()]


@pytest.mark.parametrize(
    "message", [batch(MIB), piece(MIB), batch(20 * MIB)], ids=lambda message: type(message).__name__
)
def test_outbox_size_is_limited_in_bytes(message: Message) -> None:
    box = filled(*[message] * 100)
    waiting = sum(map(len, box.take(ALL)))
    assert MAX_WAITING_BYTES - len(encode(message)) < waiting <= MAX_WAITING_BYTES


def test_outbox_size_is_limited_in_messages() -> None:
    box = filled(*[heartbeat()] * (MAX_WAITING_MESSAGES + 1), *[vote()] * (MAX_WAITING_MESSAGES + 1))
    assert len(box.take(ALL)) == 2 * MAX_WAITING_MESSAGES


def test_full_outbox_drops_the_newest_messages(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(outbox, "MAX_WAITING_MESSAGES", 2)
    assert taken(filled(heartbeat(1), heartbeat(2), heartbeat(3))) == [heartbeat(1), heartbeat(2)]


def test_outbox_accepts_messages_again_after_a_send() -> None:
    box = filled(*[batch(MIB)] * 100)
    box.take(ALL)
    box.put(batch(MIB))
    assert taken(box) == [batch(MIB)]


def test_outbox_returns_messages_up_to_the_write_size_and_at_least_one() -> None:
    box = filled(*[batch(1_000)] * 5)
    assert len(box.take(1)) == 1
    assert len(box.take(1_100)) == 2
    assert len(box.take(ALL)) == 2


def test_cleared_outbox_is_empty_and_accepts_messages() -> None:
    box = filled(vote(), *[batch(MIB)] * 100)
    box.clear()
    box.put(batch(MIB))
    assert taken(box) == [batch(MIB)]


def test_outbox_counts_dropped_messages_by_reason(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(outbox, "MAX_WAITING_MESSAGES", 2)
    made = Outbox()
    for _ in range(5):
        made.put(vote(1))
    made.clear()
    made.count_unreachable()
    assert [(labels, count) for _, labels, count in made.samples("n2")] == [
        ({"peer": "n2", "reason": "full"}, 3),
        ({"peer": "n2", "reason": "unreachable"}, 3),
    ]


def test_message_for_several_peers_is_encoded_once() -> None:
    one, other = filled(request := batch(1000)), filled(request)
    assert one.take(ALL)[0] is other.take(ALL)[0]
    assert filled(batch(1000)).take(ALL) == [encode(request)]
