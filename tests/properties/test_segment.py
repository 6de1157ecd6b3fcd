"""Property: records in a segment are read back; an incomplete last record is torn; any other change is damage."""

from contextlib import suppress

from hypothesis import given
from hypothesis import strategies as st

from tests.adapters.state.framed import records_of, segment_end_of
from tfraft.adapters.state.replay import Replay
from tfraft.adapters.state.wal.saves import MalformedSave, decode_joined, decode_save, encode_save
from tfraft.adapters.state.wal.segment import (
    FIRST_RECORD,
    SECTOR,
    Segment,
    SegmentEnd,
    encode_preamble,
    encode_record,
    record_size,
)
from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save
from tfraft.core.entry import NO_ENTRIES, Entries, Entry, EntryKind

numbers = st.integers(0, 2**64 - 1)
marks = st.binary(min_size=8, max_size=8)
server_ids = st.text(st.characters(exclude_categories=["Cs"]), max_size=20)
bodies = st.one_of(
    st.binary(max_size=200),
    st.integers(0, 2000).map(bytes),
    st.builds(lambda data, times: data * times, st.binary(min_size=1, max_size=40), st.integers(1, 60)),
    # Data with many zeros.
    st.builds(lambda a, zeros, b: a + bytes(zeros) + b, st.binary(max_size=30), st.integers(0, 2000), st.binary()),
)


@st.composite
def saves(draw: st.DrawFn) -> Save:
    first_index = draw(st.just(0) | numbers)
    terms = sorted(draw(st.lists(numbers, max_size=8)))
    configured = st.tuples(st.just(EntryKind.CONFIGURATION), st.just(Configuration.of(["n1"]).encode()))
    others = st.sampled_from([kind for kind in EntryKind if kind is not EntryKind.CONFIGURATION])
    rows = [Entry(term, *draw(configured | st.tuples(others, st.binary(max_size=40)))) for term in terms]
    configurations = st.dictionaries(server_ids, server_ids, max_size=3).map(Configuration.of)
    base = draw(st.none() | st.builds(Base, numbers, numbers, configurations, numbers))
    entries = Entries.from_rows(rows) if first_index else NO_ENTRIES
    return Save(draw(numbers), draw(st.none() | server_ids), first_index, entries, base)


class Filled:
    """A segment with a record for each body, and the offsets of the last record."""

    def __init__(self, mark: bytes, number: int, contents: list[bytes]) -> None:
        size = FIRST_RECORD + sum(map(record_size, map(len, contents))) + SECTOR
        self.segment = Segment(mark, number, size + -size % SECTOR)
        data, previous = encode_preamble(self.segment), 0
        self.start = FIRST_RECORD
        for body in contents:
            self.start = len(data)
            encoded, previous = encode_record(self.segment, self.start, body, previous)
            data += encoded
        self.end = len(data)
        self.data = data.ljust(self.segment.size, b"\0")

    def read(self, data: bytes) -> tuple[list[bytes], SegmentEnd]:
        """The bodies and the tail in a changed version of this segment."""
        return [each.body for each in records_of(data, self.segment)], segment_end_of(data, self.segment)


filled_segments = st.builds(Filled, marks, numbers, st.lists(bodies, min_size=1, max_size=4))


@st.composite
def histories(draw: st.DrawFn) -> list[Save]:
    """Saves of one log; most append a single command."""
    history, last_index = [], 0
    rows = st.builds(Entry, st.just(1), st.sampled_from([EntryKind.COMMAND] * 4 + [EntryKind.NO_OP]), st.binary())
    steps = st.tuples(st.sampled_from([1, 1, 1, 2]), st.sampled_from(["a", "a", "a", None]), st.integers(0, 9))
    for term, voted_for, step in draw(st.lists(steps, max_size=12)):
        first_index = 0 if step == 9 else max(last_index + 1 - max(step - 6, 0), 1)
        entries = Entries.from_rows(draw(st.lists(rows, min_size=step == 0, max_size=1 + (step == 0))))
        history.append(Save(term, voted_for, first_index, entries if first_index else NO_ENTRIES))
        last_index = history[-1].last_index if first_index else last_index
    return history


@given(histories())
def test_joined_saves_have_the_same_result_as_single_ones(history: list[Save]) -> None:
    by_itself, at_once = Replay(), Replay()
    for save in history:
        by_itself.apply(save)
    joined = list(decode_joined(list(map(encode_save, history))))
    for _, save in joined:
        at_once.apply(save)
    assert at_once.saved() == by_itself.saved()
    assert sum(count for count, _ in joined) == len(history)


def test_consecutive_saves_of_single_commands_are_joined_into_one() -> None:
    history = [Save(3, "a", index, Entries.of(Entry(2, EntryKind.COMMAND, b"x" * index))) for index in range(5, 9)]
    whole = Entries.from_rows(row for save in history for row in save.entries)
    assert list(decode_joined(list(map(encode_save, history)))) == [(4, Save(3, "a", 5, whole))]


@given(saves())
def test_a_save_survives_encoding_and_decoding(save: Save) -> None:
    assert decode_save(encode_save(save)) == save


@given(st.binary(max_size=80) | saves().map(encode_save), st.data())
def test_other_bytes_are_decoded_as_a_save_or_refused(data: bytes, draw: st.DataObject) -> None:
    place = draw.draw(st.integers(0, len(data)))
    with suppress(MalformedSave):
        decode_save(data[:place] + draw.draw(st.binary(max_size=9)) + data[place:])


@given(marks, numbers, st.lists(bodies, max_size=4))
def test_records_survive_writing_and_reading(mark: bytes, number: int, contents: list[bytes]) -> None:
    filled = Filled(mark, number, contents)
    found, tail = filled.read(filled.data)
    assert found == contents
    assert tail == SegmentEnd(filled.end)


@given(filled_segments, st.data())
def test_a_partly_written_last_record_is_complete_or_torn(filled: Filled, draw: st.DataObject) -> None:
    """After a crash during an unsynced write, any of its sectors may still contain zeros."""
    whole, _ = filled.read(filled.data)
    synced = filled.data[: filled.start].ljust(len(filled.data), b"\0")
    arrived = draw.draw(st.integers(filled.start, filled.end))
    written = filled.data[:arrived].ljust(len(filled.data), b"\0")
    for start in range(filled.start - filled.start % SECTOR, filled.end, SECTOR):
        if draw.draw(st.booleans()):
            written = written[:start] + synced[start : start + SECTOR] + written[start + SECTOR :]
    found, tail = filled.read(written)
    assert tail.damage == ""
    assert found == (whole if written == filled.data else whole[:-1])
    assert (tail.end > filled.start) == any(written[filled.start :])


@given(filled_segments, st.data())
def test_a_changed_byte_in_any_record_is_damage_unless_the_last_byte_becomes_zero(
    filled: Filled, draw: st.DataObject
) -> None:
    place = draw.draw(st.integers(FIRST_RECORD, filled.end - 1))
    mask = draw.draw(st.integers(1, 255))
    changed = bytearray(filled.data)
    changed[place] ^= mask
    whole, _ = filled.read(filled.data)
    found, tail = filled.read(bytes(changed))
    assert found == whole[: len(found)]
    assert len(found) < len(whole)
    share = changed[place - place % SECTOR : place - place % SECTOR + SECTOR]
    if place < filled.start:
        assert tail.damage
    elif changed[filled.end - 1] and any(share):
        # A sector with a single byte that is not zero may look unwritten after that byte has changed.
        assert tail.damage


@given(filled_segments, st.integers(0, 4), st.data())
def test_zeros_in_place_of_any_record_except_the_last_are_damage(
    filled: Filled, number: int, draw: st.DataObject
) -> None:
    records = records_of(filled.data, filled.segment)
    if number < len(records) - 1:
        start = records[number].offset
        size = records[number].size
        begin = draw.draw(st.integers(start, start + size - 1))
        end = draw.draw(st.integers(begin + 1, start + size))
        zeroed = filled.data[:begin] + bytes(end - begin) + filled.data[end:]
        found, tail = filled.read(zeroed)
        if zeroed != filled.data:
            assert len(found) == number
            assert tail.damage
