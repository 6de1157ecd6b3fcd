"""The encoding of segments and saves, as documented; each record is bound to its position."""

import struct
import tracemalloc
from array import array

import pytest

from tests.adapters.state import framed
from tests.adapters.state.framed import Framed
from tests.support.systems import takes_long
from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state.replay import Replay
from tfraft.adapters.state.wal.saves import MalformedSave, decode_save, encode_save
from tfraft.adapters.state.wal.segment import (
    FIRST_RECORD,
    HEADER_BYTES,
    SECTOR,
    WINDOW,
    Segment,
    SegmentEnd,
    decode_preamble,
    encode_preamble,
    encode_record,
    record_size,
)
from tfraft.core.base import Base
from tfraft.core.configuration import Configuration
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import NO_ENTRIES, Entries, Entry, EntryKind

MARK = b"8 bytes."
SEGMENT = Segment(MARK, 7, 4096)


def filled(*bodies: bytes, segment: Segment = SEGMENT) -> bytes:
    """A segment with a record for each of these bodies."""
    data, previous = encode_preamble(segment), 0
    for body in bodies:
        encoded, previous = encode_record(segment, len(data), body, previous)
        data += encoded
    assert len(data) <= segment.size
    return data.ljust(segment.size, b"\0")


def records_of(data: bytes, segment: Segment = SEGMENT) -> list[Framed]:
    return framed.records_of(data, segment)


def segment_end_of(data: bytes, segment: Segment = SEGMENT) -> SegmentEnd:
    return framed.segment_end_of(data, segment)


# --- The format ---


def test_preamble_has_the_documented_encoding() -> None:
    """A change of these bytes needs a new format number: logs of older releases must be read, or refused."""
    preamble = encode_preamble(Segment(MARK, 2, 2**26))
    head = b"tf-raft log 1\n\0\0" + MARK + struct.pack("<QQ", 2, 2**26) + bytes(20)
    assert preamble == head + struct.pack("<I", crc32c(head))
    assert decode_preamble(preamble) == Segment(MARK, 2, 2**26)


def test_record_has_the_documented_encoding() -> None:
    encoded, checksum = encode_record(SEGMENT, 96, b"body", 0x12345678)
    rest = b"body" + bytes(20) + b"\xff" * 8
    head = MARK + struct.pack("<QIII", 4, 0, 0x12345678, crc32c(rest))
    place = MARK + struct.pack("<QQ", SEGMENT.number, 96)
    assert encoded == head + struct.pack("<I", crc32c(head, crc32c(place))) + rest
    assert checksum == crc32c(rest)


def test_save_has_the_documented_encoding() -> None:
    entries = Entries.of(Entry(5, EntryKind.COMMAND, b"ab"))
    wire = b"\1\0\0\0" + b"\5" + bytes(7) + b"\0" + b"\2\0\0\0" + b"ab"
    assert encode_save(Save(6, "n2", 9, entries)) == struct.pack("<QQii", 6, 9, 2, -1) + b"n2" + wire
    base = Base(7, 5, Configuration.of(["n1"]), 3)
    text = b'{"index":7,"term":5,"configuration":{"voters":{"n1":""}},"configuration_index":3}'
    assert encode_save(Save(6, None, base=base)) == struct.pack("<QQii", 6, 0, -1, len(text)) + text


@takes_long
@pytest.mark.parametrize("length", [*range(70), 511, 512, 513, 100_000])
def test_record_header_never_crosses_a_sector_boundary(length: int) -> None:
    encoded, _ = encode_record(SEGMENT, FIRST_RECORD, b"x" * length, 0)
    assert len(encoded) == record_size(length)
    assert len(encoded) % HEADER_BYTES == 0
    assert SECTOR % HEADER_BYTES == FIRST_RECORD % HEADER_BYTES == 0
    assert encoded[-1]


@pytest.mark.parametrize("cut", [0, 1, 63, 65])
def test_preamble_of_another_length_is_not_recognized(cut: int) -> None:
    assert decode_preamble(encode_preamble(SEGMENT).ljust(70, b"\0")[:cut]) is None


# --- Records and their positions ---


def test_records_are_read_with_their_positions_and_chained_checksums() -> None:
    size = record_size(600)
    assert records_of(filled(b"first", b"second" * 100)) == [
        Framed(FIRST_RECORD, 64, b"first"),
        Framed(128, size, b"second" * 100),
    ]
    (run,) = framed.runs_of(filled(b"first", b"second" * 100), SEGMENT)
    assert (run.previous, run.end) == (0, 128 + size)
    assert run.checksum == crc32c((b"second" * 100).ljust(size - HEADER_BYTES - 8, b"\0") + b"\xff" * 8)


def test_record_with_another_predecessor_starts_a_new_run() -> None:
    """A record is missing between the two, which the reader of the log detects."""
    first, checksum = encode_record(SEGMENT, FIRST_RECORD, b"first", 0)
    second, _ = encode_record(SEGMENT, FIRST_RECORD + len(first), b"second", checksum + 1)
    runs = framed.runs_of((encode_preamble(SEGMENT) + first + second).ljust(SEGMENT.size, b"\0"), SEGMENT)
    assert [(run.previous, run.bodies) for run in runs] == [(0, [b"first"]), (checksum + 1, [b"second"])]


@pytest.mark.parametrize(
    "other", [Segment(MARK, 8, 4096), Segment(b"another.", 7, 4096), Segment(MARK, 2**32 + 7, 4096)]
)
def test_record_of_another_segment_is_ignored(other: Segment) -> None:
    assert len(records_of(filled(b"x"))) == 1
    assert records_of(filled(b"x"), other) == []


def test_record_at_another_position_of_its_segment_is_ignored() -> None:
    data = filled(b"first", b"second")
    assert records_of(data[:FIRST_RECORD] + data[128:]) == []


def test_record_can_fill_its_segment_to_the_last_byte() -> None:
    body = bytes(SEGMENT.size - FIRST_RECORD - HEADER_BYTES - 8)
    data = filled(body)
    assert [each.body for each in records_of(data)] == [body]
    assert segment_end_of(data) == SegmentEnd(SEGMENT.size)


@pytest.mark.parametrize("length", [0, 1, WINDOW - 200, WINDOW, 3 * WINDOW])
def test_records_longer_than_a_read_window_are_read_completely(length: int) -> None:
    segment = Segment(MARK, 1, 5 * WINDOW)
    bodies = [b"a" * 1000, b"b" * length, b"c" * 1000]
    assert [each.body for each in records_of(filled(*bodies, segment=segment), segment)] == bodies


def test_claimed_record_length_allocates_no_memory() -> None:
    """The checksum of the header is verified first."""
    data = bytearray(filled(b"x"))
    data[FIRST_RECORD + 8 : FIRST_RECORD + 16] = b"\xff" * 8
    tracemalloc.start()
    try:
        assert records_of(bytes(data)) == []
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert peak < 100_000


@pytest.mark.parametrize("length", [FIRST_RECORD, FIRST_RECORD + 1, FIRST_RECORD + 31, FIRST_RECORD + 63])
def test_record_truncated_by_the_end_of_the_file_is_ignored(length: int) -> None:
    assert records_of(filled(b"body")[:length]) == []


# --- After the last record ---


def test_zeros_mark_the_end_of_the_log() -> None:
    assert segment_end_of(filled()) == SegmentEnd(FIRST_RECORD)
    assert segment_end_of(filled(b"x")) == SegmentEnd(128)


def test_zeros_and_data_are_distinguished_over_many_read_windows() -> None:
    segment = Segment(MARK, 1, 3 * WINDOW)
    data = filled(b"x", segment=segment)
    assert segment_end_of(data, segment) == SegmentEnd(128)
    far = bytearray(data)
    far[-1] = 1
    assert segment_end_of(bytes(far), segment) == SegmentEnd(3 * WINDOW)


def test_later_record_is_found_at_any_window_boundary() -> None:
    segment = Segment(MARK, 1, 4 * WINDOW)
    for length in range(WINDOW - 200, WINDOW + 100, 32):
        data = filled(b"a" * length, b"later", segment=segment)
        damaged = data[:FIRST_RECORD] + bytes(SECTOR - FIRST_RECORD) + data[SECTOR:]
        assert "a later one follows" in segment_end_of(damaged, segment).damage


def test_log_marker_in_the_data_of_a_torn_record_is_not_a_later_record() -> None:
    """A client may have stored bytes that it once read from a log."""
    stolen = filled(b"x")[FIRST_RECORD:128]
    data = filled(MARK * 100 + stolen * 10 + b"y" * 600)
    torn = data[:FIRST_RECORD] + bytes(SECTOR - FIRST_RECORD) + data[SECTOR:]
    assert segment_end_of(torn).damage == ""
    assert segment_end_of(torn).end == record_size(800 + 640 + 600) + FIRST_RECORD


@pytest.mark.parametrize(
    ("start", "end", "damage"),
    [
        (300, 4096, ""),
        (FIRST_RECORD + 1, 4096, ""),
        (FIRST_RECORD + 40, 4096, ""),
        (512, 1024, ""),
        (FIRST_RECORD, 512, ""),
        (FIRST_RECORD, FIRST_RECORD + 32, "the header there is missing from a sector that was written"),
        (FIRST_RECORD, FIRST_RECORD + 8, "the header there is damaged, and data follows it"),
        (600, 601, "the record there does not match its checksum 1cb8dfb1, although no sector is missing"),
        (513, 1024, "the record there does not match its checksum 1cb8dfb1, although no sector is missing"),
    ],
)
def test_zeros_in_the_last_record_are_a_torn_write_or_damage(start: int, end: int, damage: str) -> None:
    data = filled(bytes(range(1, 256)) * 6)
    assert segment_end_of(data[:start] + bytes(end - start) + data[end:]).damage == damage


@pytest.mark.parametrize(("zeros", "damage"), [(SECTOR, False), (SECTOR - 1, True), (HEADER_BYTES, True), (1, True)])
def test_missing_header_is_a_torn_write_only_if_its_whole_sector_is_missing(zeros: int, damage: bool) -> None:
    """The last record starts at a sector boundary here."""
    first = b"x" * (SECTOR - FIRST_RECORD - HEADER_BYTES - 8)
    data = filled(first, bytes(range(1, 256)) * 6)
    assert [each.offset for each in records_of(data)] == [FIRST_RECORD, SECTOR]
    zeroed = data[:SECTOR] + bytes(zeros) + data[SECTOR + zeros :]
    assert bool(segment_end_of(zeroed).damage) == damage


# --- Saves ---


@pytest.mark.parametrize(
    ("body", "what"),
    [
        (b"", "requires a buffer of at least 24 bytes"),
        (struct.pack("<QQii", 1, 0, -1, -1) + b"more", "4 bytes after its end"),
        (struct.pack("<QQii", 1, 0, 5, -1) + b"n1", "-3 bytes after its end"),
        (struct.pack("<QQii", 1, 0, 1, -1) + b"\xff", "invalid start byte"),
        (struct.pack("<QQii", 1, 0, -1, 2) + b"{}", "missing required field"),
        (struct.pack("<QQii", 1, 0, -1, 2) + b"[]", "Expected `object`, got `array`"),
        (struct.pack("<QQii", 1, 0, -1, 1) + b"{", "Input data was truncated"),
        (struct.pack("<QQii", 1, 1, -1, -1), "their number in 4 bytes"),
        (struct.pack("<QQii", 1, 1, -1, -1) + b"\1\0\0\0" + bytes(8) + b"\x09" + bytes(4), "kind 9"),
    ],
)
def test_invalid_save_is_refused(body: bytes, what: str) -> None:
    with pytest.raises(MalformedSave, match="invalid save: ") as refusal:
        decode_save(body)
    assert what in str(refusal.value)


def test_replay_omits_entries_up_to_the_base() -> None:
    """Entries that a snapshot has replaced must not reappear after a restart."""
    rows = [Entry(1, EntryKind.COMMAND, b"%d" % index) for index in range(1, 9)]
    base = Base(4, 1, Configuration.of(["base"]), 2)
    replay = Replay(base)
    replay.apply(Save(1, "a", 2, Entries.of(*rows[1:6])))
    assert replay.saved() == Saved(1, "a", base, Entries.of(*rows[4:6]))
    replay.apply(Save(2, None, 3, Entries.of(rows[2])))
    assert replay.saved() == Saved(2, None, base, NO_ENTRIES)


def test_replay_uses_memory_only_for_remaining_entries() -> None:
    large = Entries(array("Q", [1] * 10), bytes(10), [b"x" * 100_000 for _ in range(10)])
    tracemalloc.start()
    try:
        replay = Replay()
        body = encode_save(Save(1, None, 1, large))
        for _ in range(20):
            replay.apply(decode_save(body))
        _, peak = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert len(replay.saved().entries) == 10
    assert peak < 4_000_000
