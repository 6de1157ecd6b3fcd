"""A damaged log that no other server can restore: everything before the damage is kept, and the log continues there."""

from pathlib import Path
from random import Random

import pytest

from tests.adapters.state.damaged_log import (
    FILES,
    FIRST,
    PLACES,
    SAVES,
    SECOND,
    SEGMENT_BYTES,
    TRUTH,
    flipped,
    state_after,
    with_bytes,
)
from tests.adapters.state.wal_disks import LOSSES, MARK, PowerCut, VirtualLogFiles
from tests.support.state_runs import entries, loaded, saves
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.manager import WalStateManager
from tfraft.adapters.state.wal.segment import HEADER_BYTES, CorruptLog
from tfraft.adapters.state.wal.truncation import truncate_at_damage
from tfraft.core.effects import Save, Saved
from tfraft.errors import CorruptState, DataError


def written(directory: Path, files: dict[Path, bytes]) -> Path:
    for path, data in files.items():
        (directory / path.name).write_bytes(data)
    return directory


def manager_of(directory: Path, files: LogFiles | None = None) -> WalStateManager:
    return WalStateManager("n1", directory, segment_size_bytes=SEGMENT_BYTES, files=files)


def found(directory: Path, files: LogFiles | None = None) -> Saved | None:
    return loaded(manager_of(directory, files))


@pytest.mark.parametrize("part", [0, HEADER_BYTES], ids=["header", "body"])
@pytest.mark.parametrize("number", range(len(PLACES)))
def test_log_continues_after_the_last_entry_before_the_damage(tmp_path: Path, number: int, part: int) -> None:
    place = PLACES[number]
    written(tmp_path, flipped(place.path, place.start + part, 1))
    with pytest.raises(CorruptLog):
        found(tmp_path)
    truncate_at_damage(tmp_path, LogFiles())
    before = SAVES[: max(number, 1)]  # The first save sets the base, which is in the metadata, too.
    assert found(tmp_path) == (state_after(before) if number else None)
    more = Save(9, "n1", len(state_after(before).entries) + 1, entries(9, b"more"))
    assert saves(manager_of(tmp_path), more) == [None]
    assert found(tmp_path) == state_after([*before, more])


def test_segment_with_a_damaged_preamble_is_set_aside_with_all_later_ones(tmp_path: Path) -> None:
    written(tmp_path, with_bytes(SECOND, 0, b"x"))
    truncate_at_damage(tmp_path, LogFiles())
    assert found(tmp_path) == state_after(SAVES[:6])
    assert (tmp_path / "damaged-1" / SECOND.name).read_bytes() == b"x" + FILES[SECOND][1:]


def test_removed_part_of_a_damaged_log_is_kept_in_separate_files(tmp_path: Path) -> None:
    place = PLACES[2]
    written(tmp_path, flipped(place.path, place.start, 1))
    truncate_at_damage(tmp_path, LogFiles())
    kept = (tmp_path / f"{FIRST.name}.torn-{place.start}").read_bytes()
    assert kept == bytes([MARK[0] ^ 1]) + FILES[FIRST][place.start + 1 :].rstrip(b"\0")
    assert (tmp_path / "damaged-1" / SECOND.name).read_bytes() == FILES[SECOND]


def test_each_removed_part_of_a_damaged_log_is_logged(tmp_path: Path, caplog: pytest.LogCaptureFixture) -> None:
    place = PLACES[2]
    written(tmp_path, flipped(place.path, place.start, 1))
    truncate_at_damage(tmp_path, LogFiles())
    size = (tmp_path / f"{FIRST.name}.torn-{place.start}").stat().st_size
    kept = f"the last index kept is {len(state_after(SAVES[:2]).entries)}"
    cut = caplog.messages[0]
    assert cut.startswith(f"{tmp_path / FIRST.name}: cutting off {size} bytes at byte {place.start}; {kept},")
    assert any(
        line.startswith(f"{tmp_path / SECOND.name}: moving it to damaged-1; {kept}.") for line in caplog.messages
    )


def test_cutting_an_intact_log_changes_nothing(tmp_path: Path) -> None:
    written(tmp_path, FILES)
    truncate_at_damage(tmp_path, LogFiles())
    assert {path.name: path.read_bytes() for path in tmp_path.iterdir() if path.name != "LOCK"} == {
        path.name: data for path, data in FILES.items()
    }
    assert found(tmp_path) == TRUTH


def test_log_without_any_readable_part_is_refused(tmp_path: Path) -> None:
    written(tmp_path, with_bytes(FIRST, 0, b"x"))
    with pytest.raises(CorruptState, match=r"no part of the log in .* can be read"):
        truncate_at_damage(tmp_path, LogFiles())


@pytest.mark.ci
@pytest.mark.parametrize("number", [2, 6])
def test_cut_can_be_repeated_after_a_crash_in_any_operation(tmp_path: Path, number: int) -> None:
    place = PLACES[number]
    damaged = {tmp_path / path.name: data for path, data in flipped(place.path, place.start + 40, 1).items()}
    outcomes = set()
    for steps in range(1, 100):
        disk = VirtualLogFiles(damaged, steps)
        try:
            truncate_at_damage(tmp_path, disk)
            done = True
        except (PowerCut, DataError):
            done = False
        for seed in range(len(LOSSES)):
            after = disk.after_cut(LOSSES[seed], Random(f"{steps} {seed}"))
            try:
                assert found(tmp_path, after) == state_after(SAVES[:number])
                outcomes.add((done, "cut"))
            except CorruptLog:
                assert not done
                outcomes.add((done, "refused"))
            truncate_at_damage(tmp_path, after)
            assert found(tmp_path, after) == state_after(SAVES[:number])
        if done:
            break
    assert outcomes == {(False, "refused"), (False, "cut"), (True, "cut")}
