"""The rules in `tfraft.system` that no user could observe on Linux."""

import errno
import fcntl
import os
import resource
import socket
import sys
from collections import Counter
from pathlib import PurePosixPath

import psutil
import pytest

from tests.support.project import from_root, project_files
from tfraft.adapters.state.segments_on_disk import LogFiles
from tfraft.system.files import raise_file_limit, sync
from tfraft.system.memory import memory_sizes, peak_memory_bytes
from tfraft.system.sockets import set_keepalive, user_of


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


def test_peak_memory_has_the_unit_of_the_resident_memory():
    resident = memory_sizes().resident
    assert resident / 2 < peak_memory_bytes() < resident * 500


def test_user_of_a_port_is_found_without_the_right_to_list_all_sockets(monkeypatch):
    def refuse(kind):
        raise psutil.AccessDenied

    monkeypatch.setattr(psutil, "net_connections", refuse)
    monkeypatch.setattr(psutil, "pids", lambda: [os.getpid()])
    with socket.create_server(("127.0.0.1", 0)) as server:
        assert user_of(server.getsockname()[1]).startswith(f"pid {os.getpid()} (")


def test_keepalive_accepts_a_socket_that_refuses_options():
    with socket.socket() as sock:
        pass
    set_keepalive(sock, 2, 1, 2, 4000)


def test_repository_can_be_cloned_where_names_ignore_case_and_some_are_reserved():
    paths = [PurePosixPath(from_root(path).lower()) for path in project_files()]
    assert [path for path, count in Counter(paths).items() if count > 1] == []
    reserved = {"aux", "con", "nul", "prn"}
    assert [path for path in paths if path.stem in reserved or set(str(path)) & set('<>:"\\|?*')] == []
