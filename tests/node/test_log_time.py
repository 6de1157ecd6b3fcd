"""The state machine gets its time from the log: expired data is invisible immediately, and removed soon."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

import pytest

from tests.support.node_lab import NOW_S, Lab, heartbeat
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.core.messages import AppendEntries, AppendEntriesReply, ReadIndex, ReadIndexReply, RequestVoteReply
from tfraft.core.requests import Answer, AnswerStatus, ClientQuery, ClientRequest, Consistency
from tfraft.node.applying import ReadBatch
from tfraft.node.log_time import PAUSE_S
from tfraft.node.shortage import Shortage
from tfraft.store import Store, codec, replies
from tfraft.store.envelope import CommandEnvelope

COUNT = ClientQuery(b"count")


class Candles:
    """A state machine for candles: `b"1500"` lights one that burns for 1500 ms of log time."""

    def __init__(self) -> None:
        self.time_ms = 0
        self.burning: list[int] = []

    def next_deadline_ms(self) -> int | None:
        return min(self.burning, default=None)

    def advance(self, time_ms: int) -> None:
        self.time_ms = time_ms
        self.burning = [deadline_ms for deadline_ms in self.burning if deadline_ms > time_ms]

    def needs_time(self, query: bytes, now_ms: int) -> bool:
        return query == b"time" or (query == b"count" and any(deadline_ms <= now_ms for deadline_ms in self.burning))

    def apply(self, command: bytes) -> bytes:
        if command.isdigit():
            self.burning.append(self.time_ms + int(command))
        return self.query(command)

    def query(self, query: bytes) -> bytes:
        return b"%d" % len(self.burning)

    def snapshot(self) -> Iterator[bytes]:
        yield b""

    def restore(self, pieces: Iterable[bytes]) -> None:
        self.burning = []


def leader() -> Lab:
    """A leader with this state machine; its wall clock advances with its loop."""
    return Lab(machine=Candles(), wall_clock_s=lambda lab: NOW_S + lab.loop.now).lead()


def light(lab: Lab, burns_ms: int) -> None:
    """Light a candle, and commit the command."""
    lab.ask(ClientRequest(b"%d" % burns_ms))
    lab.commit(lab.node.raft.state.log.last_index)


def advance_leader(lab: Lab, time_s: float, term: int = 1) -> None:
    """Advance the time of a leader while a majority replies to it."""
    end = lab.loop.now + time_s
    while lab.loop.now < end:
        lab.loop.advance(min(lab.loop.now + 0.1, end))
        lab.receive(AppendEntriesReply(term, "b", True, match_index=lab.node.raft.state.durable_index))


def commands(lab: Lab) -> list[bytes]:
    """The commands in the log."""
    return [entry.data for entry in lab.node.log(2, 100)]


def burning(lab: Lab) -> int:
    """The number of burning candles in the state of this server."""
    assert isinstance(lab.node.machine, Candles)
    return len(lab.node.machine.burning)


# --- Expired data is removed ---


def test_a_leader_proposes_an_empty_command_once_a_deadline_has_passed() -> None:
    lab = leader()
    light(lab, 1_500)
    advance_leader(lab, 1.49)
    assert commands(lab) == [b"1500"]
    advance_leader(lab, 0.02)
    assert commands(lab) == [b"1500", b""]
    lab.commit(3)
    assert burning(lab) == 0


def test_the_empty_command_is_proposed_while_the_disk_is_full() -> None:
    lab = leader()
    light(lab, 1_500)
    lab.node.limits.shortage = Shortage("disk", "the disk is full")
    advance_leader(lab, 2.0)
    assert commands(lab) == [b"1500", b""]


def test_the_timestamp_of_the_empty_command_is_not_before_the_deadline() -> None:
    lab = leader()
    light(lab, 1_500)
    lit_ms = CommandEnvelope.decode(lab.node.raft.state.log.read(2, 2).data[0]).time_ms
    advance_leader(lab, 1.6)
    assert CommandEnvelope.decode(lab.node.raft.state.log.read(3, 3).data[0]).time_ms >= lit_ms + 1_500


def test_at_most_one_empty_command_is_uncommitted() -> None:
    """While it cannot be committed, a second one would not remove anything either."""
    lab = leader()
    light(lab, 500)
    light(lab, 600)
    advance_leader(lab, 2)
    assert commands(lab) == [b"500", b"600", b""]


def test_deadlines_close_to_each_other_share_an_empty_command() -> None:
    lab = leader()
    for burns_ms in (500, 510, 520, 530):
        light(lab, burns_ms)
    advance_leader(lab, 0.505)
    lab.commit(6)
    assert burning(lab) == 3
    advance_leader(lab, PAUSE_S - 0.01)
    assert commands(lab)[4:] == [b""]
    advance_leader(lab, 0.02)
    assert commands(lab)[4:] == [b"", b""]
    lab.commit(7)
    assert burning(lab) == 0


def test_no_empty_command_is_proposed_if_another_entry_advances_log_time() -> None:
    lab = leader()
    light(lab, 500)
    lab.loop.now += 0.5  # No timer has rung yet.
    light(lab, 5_000)
    assert burning(lab) == 1
    advance_leader(lab, 1)
    assert commands(lab) == [b"500", b"5000"]


def test_a_follower_proposes_no_empty_command() -> None:
    """Only the clock of the leader matters."""
    lab = leader()
    light(lab, 1_500)
    lab.receive(heartbeat(term=2, commit=2))
    for _ in range(30):
        lab.loop.advance(lab.loop.now + 0.1)
        lab.receive(heartbeat(term=2, commit=2))
    assert commands(lab) == [b"1500"]


def test_a_stopped_node_proposes_no_empty_command() -> None:
    lab = leader()
    light(lab, 1_500)
    lab.node.halt()
    lab.loop.advance(lab.loop.now + 10)
    assert commands(lab) == [b"1500"]


def test_a_deadline_passes_on_time_after_the_wall_clock_is_set_back():
    back_s = 0.0
    lab = Lab(machine=Candles(), wall_clock_s=lambda lab: NOW_S + lab.loop.now - back_s).lead()
    light(lab, 1_000)
    back_s = 600.0
    advance_leader(lab, 0.9)
    assert burning(lab) == 1
    advance_leader(lab, 0.2)
    lab.commit(3)
    assert burning(lab) == 0


def test_a_new_leader_whose_wall_clock_is_behind_log_time_advances_it():
    """The clock of the previous leader was 10 minutes ahead."""
    lab = Lab(machine=Candles(), wall_clock_s=lambda lab: NOW_S + lab.loop.now)
    ahead_ms = int((NOW_S + lab.loop.now + 600) * 1000)
    candle = Entry(1, EntryKind.COMMAND, CommandEnvelope(ahead_ms, b"3000").encode())
    lab.receive(AppendEntries(1, "b", 0, 0, Entries.of(candle), leader_commit=1))
    lab.saved()
    learned_at = lab.loop.now
    lab.time_out()
    lab.saved()
    lab.receive(RequestVoteReply(2, "b", True))
    lab.saved()
    lab.receive(AppendEntriesReply(2, "b", True, match_index=2))
    assert burning(lab) == 1
    advance_leader(lab, 3.1 - (lab.loop.now - learned_at), term=2)
    lab.commit(3, term=2)
    assert burning(lab) == 0


def test_the_timestamps_of_a_new_leader_include_the_time_since_the_last_entry():
    lab = leader()
    light(lab, 60_000)
    lab.loop.now += 5
    lab.wall_clock_s = lambda lab: NOW_S - 600
    light(lab, 60_000)
    first, second = (CommandEnvelope.decode(lab.node.raft.state.log.entry(index).data).time_ms for index in (2, 3))
    assert second - first == pytest.approx(5_000, rel=0.011)


# --- Expired data is invisible ---


@pytest.mark.parametrize("consistency", [Consistency.LINEARIZABLE, Consistency.LEASE])
def test_a_read_that_would_return_expired_data_goes_through_the_log(consistency: Consistency) -> None:
    lab = leader()
    light(lab, 500)
    lab.answers.clear()
    lab.loop.now += 0.5  # No timer has rung yet.
    lab.ask(replace(COUNT, consistency=consistency))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2, read_round=1))
    assert (commands(lab), lab.answers) == ([b"500", b"count"], [])
    lab.commit(3)
    assert lab.answers == [Answer(AnswerStatus.OK, b"0")]


def test_only_those_reads_of_a_batch_that_need_the_current_time_go_through_the_log():
    lab = leader()
    light(lab, 500)
    lab.answers.clear()
    lab.loop.now += 0.5
    batch = ReadBatch(lambda reads, answer: None)
    batch.reads += [(query, lab.answers.append) for query in (b"count", b"something else")]
    lab.node.read(batch)
    lab.loop.turn()
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2, read_round=1))
    assert (commands(lab), lab.answers) == ([b"500", b"count"], [Answer(AnswerStatus.OK, b"1")])


def test_a_read_of_the_time_goes_through_the_log_even_if_nothing_expires() -> None:
    lab = leader()
    lab.ask(ClientQuery(b"time"))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=1, read_round=1))
    assert commands(lab) == [b"time"]


def test_a_read_without_expired_data_does_not_go_through_the_log() -> None:
    lab = leader()
    light(lab, 500)
    lab.answers.clear()
    lab.ask(COUNT)
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2, read_round=1))
    lab.loop.now += 0.5
    lab.ask(ClientQuery(b"something else"))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2, read_round=2))
    assert lab.answers == [Answer(AnswerStatus.OK, b"1")] * 2
    assert commands(lab) == [b"500"]


def test_a_follower_read_ignores_deadlines_that_have_passed_since_the_last_entry() -> None:
    """Only the clock of the leader matters."""
    lab = leader()
    light(lab, 500)
    lab.receive(heartbeat(term=2, commit=2))
    lab.answers.clear()
    lab.loop.now += 0.5
    lab.take_sent()
    lab.ask(replace(COUNT, consistency=Consistency.FOLLOWER))
    [asked] = [message for _, message in lab.take_sent() if isinstance(message, ReadIndex)]
    lab.receive(ReadIndexReply(2, "b", asked.number, read_index=2))
    assert lab.answers == [Answer(AnswerStatus.OK, b"1")]


def test_while_time_is_held_an_expired_key_is_invisible_but_not_removed():
    store = Store()
    lab = Lab(machine=store, wall_clock_s=lambda lab: NOW_S + lab.loop.now).lead()
    lab.ask(ClientRequest(codec.encode(b"SET k 1 PX 500".split())))
    lab.commit(2)
    lab.node.hold_log_time(True)
    advance_leader(lab, 1.0)
    lab.ask(ClientQuery(codec.encode([b"GET", b"k"])))
    lab.receive(AppendEntriesReply(1, "b", True, match_index=2, read_round=1))
    assert (lab.answers[-1].response, len(commands(lab)), len(store.first_database)) == (replies.NIL, 1, 1)
    lab.node.hold_log_time(False)
    advance_leader(lab, 0.1)
    lab.commit(3)
    assert len(store.first_database) == 0
