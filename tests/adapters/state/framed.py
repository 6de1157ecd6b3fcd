"""The records of a segment one at a time, although the code under test returns runs of them."""

from itertools import pairwise

from tfraft.adapters.state.wal.segment import FIRST_RECORD, Records, Segment, Tail, classify_tail, read_records
from tfraft.record import record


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


def tail_of(data: bytes, segment: Segment) -> Tail:
    """What follows the last record."""
    end = max((run.end for run in runs_of(data, segment)), default=FIRST_RECORD)
    return classify_tail(lambda offset, length: data[offset : offset + length], segment, end)
