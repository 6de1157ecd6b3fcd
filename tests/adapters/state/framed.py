"""The records of a segment one at a time, although the code under test returns runs of them."""

from itertools import pairwise

from tfraft.adapters.state.wal.segment import (
    FIRST_RECORD,
    Records,
    Segment,
    SegmentEnd,
    classify_segment_end,
    read_records,
)
from tfraft.support.record import record


@record
class Framed:
    """A record that was read intact."""

    offset: int
    size: int
    body: bytes


def runs_of(data: bytes, segment: Segment) -> list[Records]:
    """The runs of records in the bytes of a segment."""
    return list(read_records(lambda offset, length: data[offset : offset + length], segment))


def records_of(data: bytes, segment: Segment) -> list[Framed]:
    """All records in the bytes of a segment."""
    return [
        Framed(begin, end - begin, body)
        for run in runs_of(data, segment)
        for (begin, end), body in zip(pairwise(run.offsets), run.bodies, strict=True)
    ]


def segment_end_of(data: bytes, segment: Segment) -> SegmentEnd:
    """What follows the last record."""
    end = max((run.end for run in runs_of(data, segment)), default=FIRST_RECORD)
    return classify_segment_end(lambda offset, length: data[offset : offset + length], segment, end)
