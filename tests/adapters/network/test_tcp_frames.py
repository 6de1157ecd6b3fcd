"""The byte stream over TCP: a greeting, then frames, however the network splits them."""

import tracemalloc

import pytest
from hypothesis import example, given
from hypothesis import strategies as st

from tfraft.adapters.network.tcp.frames import (
    MAX_FRAME_BYTES,
    MAX_HELLO_BYTES,
    Frame,
    FrameKind,
    FrameReader,
    frame,
    header,
    read_hello,
    write_hello,
)
from tfraft.adapters.network.wire.entries import MalformedMessage
from tfraft.adapters.network.wire.identity import Claim
from tfraft.core.config import MAX_ENTRY_BYTES

MIB = 1024 * 1024

frames_ = st.lists(st.tuples(st.sampled_from(FrameKind), st.binary(max_size=40)), max_size=8)
names = st.text(max_size=40)


def frames_from(reader: FrameReader, *pieces: bytes) -> list[Frame]:
    return [one for piece in pieces for one in reader.feed(piece)]


def split_at(data: bytes, places: list[int]) -> list[bytes]:
    ends = sorted({place % (len(data) + 1) for place in places} | {0, len(data)})
    return [data[begin:end] for begin, end in zip(ends, [*ends[1:], len(data)], strict=True)]


# --- Frames ---------------------------------------------------------------------------------------


@given(frames_, st.lists(st.integers(0, 2**16), max_size=20))
def test_frames_round_trip_for_any_split_of_the_bytes(sent: list[tuple[FrameKind, bytes]], places: list[int]) -> None:
    data = b"".join(frame(kind, body) for kind, body in sent)
    assert frames_from(FrameReader(), *split_at(data, places)) == sent


@given(frames_)
def test_frames_round_trip_byte_by_byte(sent: list[tuple[FrameKind, bytes]]) -> None:
    data = b"".join(frame(kind, body) for kind, body in sent)
    assert frames_from(FrameReader(), *(data[at : at + 1] for at in range(len(data)))) == sent


def test_frame_is_returned_with_its_last_byte() -> None:
    reader, data = FrameReader(), frame(FrameKind.MESSAGE, b"body") + frame(FrameKind.WELCOME)
    assert frames_from(reader, data[:8]) == []
    assert frames_from(reader, data[8:9]) == [(FrameKind.MESSAGE, b"body")]
    assert frames_from(reader, data[9:-1]) == []
    assert frames_from(reader, data[-1:]) == [(FrameKind.WELCOME, b"")]


def test_header_and_body_form_a_frame() -> None:
    assert header(FrameKind.ANSWER, 3) + b"abc" == frame(FrameKind.ANSWER, b"abc") == b"\x04\0\0\0\x06abc"


def test_frame_of_an_unknown_kind_is_returned_unchanged() -> None:
    """The caller reports the error."""
    assert frames_from(FrameReader(), b"\x02\0\0\0\xffa") == [(255, b"a")]


@pytest.mark.parametrize("size", [0, 1025, MAX_FRAME_BYTES, 2**31, 2**32 - 1])
@pytest.mark.parametrize("places", [[], [1], [4], [5]])
def test_invalid_frame_length_is_refused_before_the_body_arrives(size: int, places: list[int]) -> None:
    whole = size.to_bytes(4, "little") + b"\x04"
    with pytest.raises(MalformedMessage, match=f"a frame must have 1 to 1024 bytes, not {size}"):
        frames_from(FrameReader(1024), *split_at(whole, places))
    with pytest.raises(MalformedMessage, match=f"not {size}"):
        frames_from(FrameReader(1024), frame(FrameKind.WELCOME), *split_at(whole, places))


@given(st.lists(st.binary(max_size=40), max_size=5))
@example([b"\xff\xff\xff\xff"])
def test_frame_reader_returns_frames_or_raises_malformed_message_for_any_bytes(pieces: list[bytes]) -> None:
    reader = FrameReader(64)
    try:
        frames = frames_from(reader, *pieces)
    except MalformedMessage:
        return
    assert all(len(body) < 64 for _, body in frames)
    assert sum(len(body) + 5 for _, body in frames) <= len(b"".join(pieces))


def test_claimed_frame_length_allocates_no_memory() -> None:
    readers = [FrameReader() for _ in range(50)]
    tracemalloc.start()
    for reader in readers:
        assert frames_from(reader, header(FrameKind.MESSAGE, MAX_FRAME_BYTES - 1), b"begun") == []
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < MIB


def test_frame_in_many_pieces_is_read_in_linear_time() -> None:
    """On a slow network, one batch of entries must not keep the leader busy for minutes."""
    reader, whole, frames, allocated = FrameReader(), frame(FrameKind.MESSAGE, bytes(MIB)), [], 0
    tracemalloc.start()
    try:
        for at in range(0, len(whole), 512):
            tracemalloc.reset_peak()
            before, _ = tracemalloc.get_traced_memory()
            frames += frames_from(reader, whole[at : at + 512])
            allocated += tracemalloc.get_traced_memory()[1] - before
    finally:
        tracemalloc.stop()
    assert frames == [(FrameKind.MESSAGE, bytes(MIB))]
    assert allocated < 20 * MIB, "a copy of the buffer for each piece would add up to 1,024 MiB"


def test_largest_entry_fits_into_a_frame() -> None:
    assert MAX_ENTRY_BYTES + 64 * 1024 < MAX_FRAME_BYTES


# --- HELLO ----------------------------------------------------------------------------------------


@given(st.builds(Claim, names, names, names, names))
def test_claim_round_trips_in_hello(claim: Claim) -> None:
    assert read_hello(write_hello(claim)) == claim


def test_client_sends_null_as_its_claim() -> None:
    assert read_hello(write_hello(None)) is None
    assert write_hello(None) == b"null"


@pytest.mark.parametrize("character", ["n", '"', "\0", "\x7f", "ñ", "☃"])
def test_longest_names_fit_into_hello_with_any_characters(character: str) -> None:
    longest = character * (1024 // len(character.encode()))
    reader = FrameReader(MAX_HELLO_BYTES)
    claim = Claim(longest, longest, longest)
    assert [read_hello(body) for _, body in frames_from(reader, frame(FrameKind.HELLO, write_hello(claim)))] == [claim]


def test_name_that_is_not_unicode_is_sent_escaped() -> None:
    """Configurations contain what operators typed; a node must not fail over the name of another."""
    assert read_hello(write_hello(Claim("ours", "n1", "n\udcff"))) == Claim("ours", "n1", r"n\udcff")


def test_unknown_fields_of_a_newer_claim_are_ignored() -> None:
    told = b'{"version":"2","cluster_id":"ours","caller":"n1","called":"n2","colour":["red"]}'
    assert read_hello(told) == Claim("ours", "n1", "n2", "2")


@pytest.mark.parametrize(
    "body",
    [
        *(b"", b"nul", b"[]", b"{}", b"7", b"null null", b"\xff", b'{"cluster_id":1,"caller":"a","called":"b"}'),
        b'{"cluster_id":"\xff","caller":"a","called":"b"}',
        b'{"more":' + b"[" * (MAX_HELLO_BYTES - 8),
        b'{"more":' + b'{"":' * 900,
    ],
    ids=lambda body: repr(body[:20]),
)
def test_invalid_hello_is_reported_as_malformed(body: bytes) -> None:
    with pytest.raises(MalformedMessage, match="invalid HELLO"):
        read_hello(body)


@given(st.binary(max_size=60))
def test_any_bytes_in_a_hello_are_read_or_reported_as_malformed(body: bytes) -> None:
    try:
        claim = read_hello(body)
    except MalformedMessage:
        return
    assert read_hello(write_hello(claim)) == claim
