"""A node stops after an exception in the middle of a step, because its state may be inconsistent."""

import pytest

from tests.support.node_lab import Lab
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, Message
from tfraft.core.raft import Raft
from tfraft.core.requests import ClientRequest
from tfraft.node.reporting.status import EventKind
from tfraft.store import codec
from tfraft.store.envelope import encode_plain
from tfraft.store.store import Store

SET = ClientRequest(codec.encode([b"SET", b"k", b"v"]))


class StoreWithoutMemory(Store):
    """A store that runs out of memory."""

    def apply(self, command: bytes) -> bytes:
        raise MemoryError


def has_stopped(lab: Lab) -> bool:
    """Whether the node has reported the error, and sends no more messages."""
    told = [text for kind, text in lab.take_events() if kind is EventKind.STORAGE_FAILED]
    lab.take_sent()
    lab.time_out()
    assert lab.take_sent() == []
    return len(told) == 1 and "unexpected error in the middle of a step; the node needs a restart: " in told[0]


def test_a_follower_without_memory_to_apply_an_entry_stops() -> None:
    """§3.6.3: otherwise its state would differ from that of the others, and it could become leader."""
    lab = Lab(machine=StoreWithoutMemory())
    entry = Entry(1, EntryKind.COMMAND, encode_plain(0, SET.command))
    lab.receive(AppendEntries(1, "b", 0, 0, entries=Entries.of(entry)))
    lab.saved()
    with pytest.raises(MemoryError):
        lab.receive(AppendEntries(1, "b", 1, 1, leader_commit=1))
    assert has_stopped(lab)


def test_a_leader_without_memory_to_apply_an_entry_stops_without_answering() -> None:
    """The other servers apply the entry, so it must not be reported as refused."""
    lab = Lab(machine=StoreWithoutMemory()).lead()
    lab.ask(SET)
    with pytest.raises(MemoryError):
        lab.commit(2)
    assert lab.answers == []
    assert has_stopped(lab)


def test_a_node_stops_after_an_assertion_error_in_the_core(monkeypatch: pytest.MonkeyPatch) -> None:
    lab = Lab().lead()

    def fail(raft: Raft, message: Message, now: float) -> None:
        raise AssertionError("the log has a gap")

    monkeypatch.setattr(Raft, "receive", fail)
    with pytest.raises(AssertionError, match="the log has a gap"):
        lab.receive(AppendEntries(1, "b", 0, 0))
    assert has_stopped(lab)


def test_a_leader_without_memory_to_append_an_entry_stops(monkeypatch: pytest.MonkeyPatch) -> None:
    lab = Lab().lead()

    def fail(*args: object) -> None:
        raise MemoryError

    monkeypatch.setattr(Raft, "propose", fail)
    with pytest.raises(MemoryError):
        lab.ask(SET)
    assert has_stopped(lab)


@pytest.mark.parametrize("raised", [KeyboardInterrupt, SystemExit])
def test_a_node_interrupted_while_it_applies_an_entry_stops(raised):
    """Ctrl-C, or a signal handler that ends the process, affects only one server."""

    class Interrupted(Store):
        def apply(self, command):
            raise raised

    lab = Lab(machine=Interrupted()).lead()
    lab.ask(SET)
    with pytest.raises(raised):
        lab.commit(2)
    assert has_stopped(lab)
