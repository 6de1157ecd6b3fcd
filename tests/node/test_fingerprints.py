"""Marks: all servers compute fingerprints of their states after the same entries, rarely enough to cost little."""

import pytest

from tests.node.snapshotlab import ThreePieceMachine
from tests.support.node_lab import Lab
from tfraft.core.messages import AppendEntriesReply
from tfraft.core.requests import ClientRequest
from tfraft.errors import SettingError
from tfraft.node.fingerprints import KEPT_FINGERPRINTS, PAUSE_S
from tfraft.node.settings import NodeSettings
from tfraft.store import codec
from tfraft.store.snapshots.fingerprint import MEMBERS_AT_ONCE


def leading(every: int) -> Lab:
    """A leader that takes a fingerprint after each `every` entries, including its no-op."""
    return Lab(settings=NodeSettings(mark_every=every)).lead()


def write(lab: Lab, *names: bytes) -> None:
    """Write these keys in one turn, and commit them."""
    for name in names:
        lab.node.request(ClientRequest(codec.encode([b"SET", name, b"x"])), lab.answers.append)
    lab.loop.run()
    lab.commit(lab.node.status().last_index)


def test_entries_are_applied_up_to_a_mark_before_its_fingerprint_is_taken() -> None:
    """Whichever turns the entries arrive in, the fingerprint is that of the state at the mark."""
    one, other = leading(4), leading(4)
    write(one, b"a", b"b", b"c", b"d", b"e")
    for name in (b"a", b"b", b"c", b"other"):
        write(other, name)
    assert len(one.answers) == 5
    assert one.node.status().fingerprints == other.node.status().fingerprints
    assert [*one.node.status().fingerprints] == [4]


def test_a_fingerprint_that_would_be_too_early_is_skipped_until_a_rounder_index() -> None:
    lab = leading(2)
    write(lab, b"a")
    write(lab, b"b", b"c", b"d")
    assert [*lab.node.status().fingerprints] == [2]
    lab.loop.now += PAUSE_S
    write(lab, *[b"e"] * 6)
    assert [*lab.node.status().fingerprints] == [2, 8], "not 6"


def test_a_node_with_few_writes_takes_a_fingerprint_at_every_mark_and_keeps_the_latest() -> None:
    lab = leading(1)
    write(lab, b"a", b"b", b"c")
    for _ in range(20):
        lab.loop.now += 10 * PAUSE_S
        write(lab, b"a")
    last = lab.node.status().last_index
    assert [*lab.node.status().fingerprints] == [*range(last - KEPT_FINGERPRINTS + 1, last + 1)]


def test_a_fingerprint_of_a_large_state_takes_several_turns() -> None:
    lab = leading(1024)
    write(lab, *(b"%d" % number for number in range(2 * MEMBERS_AT_ONCE)))
    last = 1024
    for _ in range(last - lab.node.status().last_index):
        lab.node.request(ClientRequest(codec.encode([b"SET", b"a", b"x"])), lab.answers.append)
    lab.loop.run()
    lab.saved()
    lab.node.receive(AppendEntriesReply(1, "b", True, match_index=last))
    lab.loop.turn()
    assert (lab.node.status().last_applied, lab.node.status().fingerprints) == (last, {})
    lab.loop.run()
    assert [*lab.node.status().fingerprints] == [last]


def test_the_pause_between_fingerprints_is_a_hundred_times_their_duration():
    """Thus they take at most 1 % of the time."""
    lab = leading(1)
    write(lab, *(b"%d" % number for number in range(2 * MEMBERS_AT_ONCE)))
    lab.loop.now += 1e6 * PAUSE_S
    lab.node.request(ClientRequest(codec.encode([b"SET", b"a", b"x"])), lab.answers.append)
    lab.loop.run()
    lab.saved()
    lab.node.receive(AppendEntriesReply(1, "b", True, match_index=lab.node.status().last_index))
    lab.loop.turn()
    lab.loop.now += PAUSE_S
    lab.loop.run()
    marks = [*lab.node.status().fingerprints]
    lab.loop.now += 98 * PAUSE_S
    write(lab, b"a")
    assert [*lab.node.status().fingerprints] == marks
    lab.loop.now += PAUSE_S
    write(lab, b"a")
    assert len(lab.node.status().fingerprints) == len(marks) + 1


def test_a_state_machine_without_a_fingerprint_has_no_marks():
    lab = Lab(machine=ThreePieceMachine(), settings=NodeSettings(mark_every=1)).lead()
    assert (lab.node.status().last_applied, lab.node.status().fingerprints) == (1, {})


def test_marks_are_multiples_of_a_power_of_two() -> None:
    with pytest.raises(SettingError, match="mark_every must be a power of two, not 12"):
        NodeSettings(mark_every=12)
