"""The rules in `tfraft.support.system` for files on macOS, and for the limit of open files."""

import errno
import os
import sys

import pytest

from tfraft.adapters.state.log_files import LogFiles
from tfraft.support.system.files import raise_file_limit, sync

fcntl = pytest.importorskip("fcntl", reason="needs Linux or macOS: F_FULLFSYNC and the limit of open files")
resource = pytest.importorskip("resource")


class Drive:
    """Records the syncs on a system with F_FULLFSYNC, which fails with `error` if that is set."""

    def __init__(self, monkeypatch):
        self.calls, self.error = [], 0
        monkeypatch.setattr(sys, "platform", "darwin")
        monkeypatch.setattr(fcntl, "F_FULLFSYNC", 51, raising=False)
        monkeypatch.setattr(fcntl, "fcntl", self.control)
        monkeypatch.setattr(os, "fsync", lambda file: self.calls.append("fsync"))

    def control(self, file, command):
        self.calls.append(command)
        if self.error:
            raise OSError(self.error, os.strerror(self.error))


def test_files_data_and_directories_are_flushed_from_the_cache_of_the_drive_on_macos(monkeypatch, tmp_path):
    drive, files = Drive(monkeypatch), LogFiles()
    with (tmp_path / "file").open("wb") as file:
        files.sync(file.fileno())
        files.sync_data(file.fileno())
    files.sync_directory(tmp_path)
    assert drive.calls == [51, 51, 51]


@pytest.mark.parametrize("error", [errno.ENOTSUP, errno.ENOTTY, errno.EINVAL])
def test_file_system_without_a_full_sync_gets_an_ordinary_one(monkeypatch, error):
    drive = Drive(monkeypatch)
    drive.error = error
    sync(0)
    assert drive.calls == [51, "fsync"]


@pytest.mark.parametrize("error", [errno.EIO, errno.ENOSPC])
def test_failed_full_sync_is_not_hidden_by_an_ordinary_one(monkeypatch, error):
    Drive(monkeypatch).error = error
    with pytest.raises(OSError, match=os.strerror(error)):
        sync(0)


@pytest.mark.parametrize(
    ("soft", "hard", "allowed", "expected"),
    [
        (1024, 524_288, 524_288, 524_288),
        (256, resource.RLIM_INFINITY, 10_240, 10_240),
        (256, resource.RLIM_INFINITY, 122_880, 61_440),
        (256, 200_000, 24_576, 24_576),
        (100_000, resource.RLIM_INFINITY, 122_880, 100_000),
        (256, 256, 256, 256),
    ],
)
def test_file_limit_rises_as_far_as_the_system_allows_and_never_falls(monkeypatch, soft, hard, allowed, expected):
    limits = [soft, hard]

    def set_limits(kind, wanted):
        if not 0 <= wanted[0] <= allowed:
            raise ValueError("current limit exceeds maximum limit")
        limits[:] = wanted

    monkeypatch.setattr(resource, "getrlimit", lambda kind: tuple(limits))
    monkeypatch.setattr(resource, "setrlimit", set_limits)
    raise_file_limit()
    assert limits == [expected, hard]
