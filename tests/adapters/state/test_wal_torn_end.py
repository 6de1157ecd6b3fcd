"""The torn end of a write-ahead log after a crash, and damage that looks like it.

Zeros at the very end of the log, or in place of a sector of its last save, cannot be distinguished from an incomplete
write: these tests specify exactly when an acknowledged save is lost that way.
"""

from pathlib import Path

import pytest

from tests.adapters.state.damaged_log import (
    BEFORE_LAST,
    FILES,
    LAST,
    SAVES,
    SECOND,
    SEGMENT_BYTES,
    SPARE,
    TRUTH,
    WITHOUT_LAST,
    read_back,
    refusal,
    state_after,
    with_bytes,
    with_zeros,
)
from tests.adapters.state.wal_disks import VirtualLogFiles, opened_log
from tfraft.adapters.state.wal.segment import FIRST_RECORD, HEADER_BYTES, SECTOR, CorruptLog
from tfraft.core.effects import Saved


def after_recovery(files: dict[Path, bytes]) -> tuple[Saved | None, bytes, str]:
    """The loaded state, the copy of the removed end, and the remark about it."""
    disk = VirtualLogFiles(files)
    log = opened_log(disk, SEGMENT_BYTES)
    kept = [data for path, data in disk.contents().items() if ".torn-" in path.name]
    # The next start has nothing to repair.
    again = opened_log(disk, SEGMENT_BYTES)
    assert (again.saved, again.remark) == (log.saved, "")
    return log.saved, b"".join(kept), log.remark


def test_zeros_after_the_last_record_are_normal_and_cause_no_remark() -> None:
    assert after_recovery(FILES) == (TRUTH, b"", "")


def test_torn_end_is_removed_with_a_copy_and_a_remark() -> None:
    files = with_zeros(SECOND, LAST.start + 700, LAST.end)
    torn = files[SECOND][LAST.start : LAST.end].rstrip(b"\0")
    saved, kept, remark = after_recovery(files)
    assert (saved, kept) == (WITHOUT_LAST, torn)
    assert remark == (
        f"{SECOND}: cutting off {len(torn)} bytes at byte {LAST.start}; the last index kept is "
        f"{WITHOUT_LAST.base.index + len(WITHOUT_LAST.entries)}, and 0000000002.wal.torn-{LAST.start} has a copy. "
        "The last record was incomplete, which is normal after a crash. If the disk has lost a part of it instead, it "
        "may have been acknowledged"
    )


def test_cut_is_logged_once_as_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    _, _, remark = after_recovery(with_zeros(SECOND, LAST.start + 700, LAST.end))
    assert [(one.levelname, one.message) for one in caplog.records] == [("WARNING", remark)]


def test_copy_of_a_torn_end_is_kept_when_the_same_position_is_torn_again() -> None:
    disk = VirtualLogFiles(with_zeros(SECOND, LAST.start + 700, LAST.end))
    opened_log(disk, SEGMENT_BYTES).writer.close()
    before = disk.contents()
    again = VirtualLogFiles(with_bytes(SECOND, LAST.start, b"\1", before))
    assert "torn-" in opened_log(again, SEGMENT_BYTES).remark
    assert sorted(path.name for path in again.contents() if ".torn-" in path.name) == [
        f"0000000002.wal.torn-{LAST.start}",
        f"0000000002.wal.torn-{LAST.start}-2",
    ]
    assert before.items() <= {**again.contents(), SECOND: before[SECOND]}.items()


@pytest.mark.ci
def test_last_save_is_lost_if_its_end_reads_as_zeros() -> None:
    for start in range(LAST.start, LAST.end):
        assert read_back(with_zeros(SECOND, start, LAST.end)) == WITHOUT_LAST
    # If nothing of it is left, there is nothing to report.
    assert after_recovery(with_zeros(SECOND, LAST.start, LAST.end)) == (WITHOUT_LAST, b"", "")


def test_last_save_is_lost_if_one_of_its_written_sectors_reads_as_zeros() -> None:
    text = FILES[SECOND]
    first = LAST.start + -LAST.start % SECTOR
    lost = []
    for start in range(first, LAST.end, SECTOR):
        was_zeros = not any(text[start : start + SECTOR])
        found = read_back(with_zeros(SECOND, start, min(start + SECTOR, SEGMENT_BYTES)))
        assert found == (TRUTH if was_zeros else WITHOUT_LAST)
        lost.append(not was_zeros)
    assert True in lost
    assert False in lost
    # The part in the sector of the previous save, which contains the header.
    assert read_back(with_zeros(SECOND, LAST.start, first)) == WITHOUT_LAST


def test_earlier_saves_are_lost_if_everything_after_them_reads_as_zeros() -> None:
    for start in range(BEFORE_LAST.start, BEFORE_LAST.end):
        assert read_back(with_zeros(SECOND, start, LAST.end)) == state_after(SAVES[:-2])


def looks_incomplete(text: bytes) -> bool:
    """A second implementation of the rule in `segment`: the last save as a crash may leave it.

    Its part of the first sector, with the header, is complete or only zeros; and a written part of a sector reads as
    zeros, or the last byte does."""
    starts = [LAST.start, *range(LAST.start + -LAST.start % SECTOR, LAST.end, SECTOR)]
    shares = [slice(start, end) for start, end in zip(starts, [*starts[1:], LAST.end], strict=True)]
    missing = [any(FILES[SECOND][share]) and not any(text[share]) for share in shares]
    header = slice(LAST.start, LAST.start + HEADER_BYTES)
    header_is_whole = text[header] == FILES[SECOND][header]
    return missing[0] or (header_is_whole and (any(missing) or not text[LAST.end - 1]))


@pytest.mark.ci
def test_last_save_is_removed_only_if_it_looks_like_an_incomplete_write() -> None:
    outcomes = set()
    for length in (1, 16, HEADER_BYTES, 100, SECTOR, SECTOR + 100):
        for start in range(LAST.start, LAST.end - 1, 5):
            files = with_zeros(SECOND, start, min(start + length, LAST.end))
            if files != FILES:
                found = read_back(files)
                if looks_incomplete(files[SECOND]):
                    assert found == WITHOUT_LAST
                else:
                    assert isinstance(found, CorruptLog)
                outcomes.add(type(found))
    assert outcomes == {Saved, CorruptLog}


@pytest.mark.parametrize("left", [HEADER_BYTES, 100, 700])
def test_torn_end_before_a_segment_with_data_is_damage(left: int) -> None:
    """Whatever the state of that segment, its data prove that everything before was synced."""
    torn = with_zeros(SECOND, LAST.end - 40, LAST.end)
    for offset in (FIRST_RECORD, FIRST_RECORD + 300, SECTOR):
        found = refusal(with_bytes(SPARE, offset, FILES[SECOND][LAST.start : LAST.start + left], torn))
        assert (found.segment, found.offset, found.index) == (str(SECOND), LAST.start, LAST.index)


def test_torn_save_before_another_one_is_damage() -> None:
    """It was synced before the next write, which the header of the next save proves, intact or not."""
    place = BEFORE_LAST
    damaged = with_zeros(SECOND, place.end - 40, place.end)
    for length in (HEADER_BYTES, HEADER_BYTES + 100, LAST.end - LAST.start):
        torn_after = with_bytes(SECOND, LAST.start + length, bytes(SEGMENT_BYTES - LAST.start - length), damaged)
        found = refusal(torn_after)
        assert (found.segment, found.offset, found.index) == (str(SECOND), place.start, place.index)
