"""What the storage adapters expect from files, on every system."""

import os
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from tests.support.systems import needs_windows
from tfraft.errors import SettingError
from tfraft.support.system.files import (
    check_file_name,
    close_file,
    lock_for_change,
    open_file,
    pread,
    pwrite,
    rename_file,
)


@contextmanager
def opened(path, contents):
    path.write_bytes(contents)
    file = open_file(path, os.O_RDWR)
    try:
        yield file
    finally:
        close_file(file)


def test_line_ends_and_ctrl_z_are_written_and_read_unchanged(tmp_path):
    data = b"a\nb\r\nc\x1ad"
    with opened(tmp_path / "file", b"") as file:
        pwrite(file, data, 0)
        assert (pread(file, 100, 0), (tmp_path / "file").read_bytes()) == (data, data)


def test_reading_and_writing_at_an_offset_keep_the_position(tmp_path):
    with opened(tmp_path / "file", b"abcdef") as file:
        pwrite(file, b"X", 4)
        pread(file, 1, 2)
        assert os.read(file, 6) == b"abcdXf"


def test_threads_that_share_a_descriptor_read_at_their_own_offsets(tmp_path):
    with opened(tmp_path / "file", b"abcd") as file, ThreadPoolExecutor(4) as threads:
        read = threads.map(lambda offset: {pread(file, 1, offset) for _ in range(300)}, range(4))
        assert list(read) == [{b"a"}, {b"b"}, {b"c"}, {b"d"}]


def test_descriptor_of_a_replaced_file_keeps_the_old_contents(tmp_path):
    (tmp_path / "new").write_bytes(b"new")
    with opened(tmp_path / "file", b"old\r\n\x1a.") as file:
        rename_file(tmp_path / "new", tmp_path / "file")
        assert (pread(file, 100, 0), (tmp_path / "file").read_bytes()) == (b"old\r\n\x1a.", b"new")


def test_changes_of_a_file_take_turns_and_leave_no_other_file(tmp_path):
    path = tmp_path / "count"

    def count(number):
        with lock_for_change(path):
            before = int(path.read_bytes()) if path.exists() else 0
            (tmp_path / "new").write_bytes(b"%d" % (before + 1))
            rename_file(tmp_path / "new", path)

    with ThreadPoolExecutor(4) as threads:
        list(threads.map(count, range(20)))
    assert (path.read_bytes(), os.listdir(tmp_path)) == (b"20", ["count"])


@needs_windows("other systems allow these names")
@pytest.mark.parametrize("name", ["nul", "COM1", "aux.1", "c:1", "host:7001"])
def test_names_of_devices_drives_and_streams_are_refused(name):
    with pytest.raises(SettingError, match="Windows does not allow a file named"):
        check_file_name(name)


@pytest.mark.parametrize("name", ["n1", "console", "com10", ""])
def test_ordinary_names_are_allowed(name):
    check_file_name(name)
