"""The lock of a directory: only one process can hold it, and it is released when that process ends."""

import os
import stat
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.systems import needs_unix
from tfraft.adapters.state.lock import LOCK_NAME, DirectoryLock
from tfraft.errors import DataError, DataLocked

HOLDER = """
import sys
from pathlib import Path
from tfraft.adapters.state.lock import DirectoryLock
lock = DirectoryLock(Path(sys.argv[1]))
print("held", flush=True)
sys.stdin.read()
"""


def test_second_lock_in_the_same_process_is_refused(tmp_path: Path) -> None:
    lock = DirectoryLock(tmp_path)
    with pytest.raises(DataLocked) as refusal:
        DirectoryLock(tmp_path)
    assert str(refusal.value) == (
        f"{tmp_path} is in use by this same process {os.getpid()} (lock LOCK): "
        "stop the node that uses it, or choose another directory"
    )
    lock.release()


def test_released_lock_is_free_and_a_second_release_does_nothing(tmp_path: Path) -> None:
    first = DirectoryLock(tmp_path)
    first.release()
    second = DirectoryLock(tmp_path)
    first.release()
    with pytest.raises(DataLocked):
        DirectoryLock(tmp_path)
    second.release()


def test_locks_with_different_names_are_independent(tmp_path: Path) -> None:
    locks = [DirectoryLock(tmp_path, name) for name in (LOCK_NAME, "n1.lock", "n2.lock")]
    for lock in locks:
        lock.release()


@needs_unix("Windows has no modes of files")
def test_lock_file_is_private_to_its_owner_and_contains_the_process_id(tmp_path: Path) -> None:
    lock = DirectoryLock(tmp_path)
    assert stat.S_IMODE((tmp_path / LOCK_NAME).stat().st_mode) == 0o600
    assert (tmp_path / LOCK_NAME).read_text() == f"{os.getpid()}\n"
    lock.release()


def test_leftover_lock_file_does_not_lock_the_directory(tmp_path: Path) -> None:
    (tmp_path / LOCK_NAME).write_text("1234567890123456789\n")
    lock = DirectoryLock(tmp_path)
    assert (tmp_path / LOCK_NAME).read_text() == f"{os.getpid()}\n"
    lock.release()


@pytest.mark.process
def test_lock_of_another_process_is_refused_with_its_id_until_it_is_killed(tmp_path: Path) -> None:
    command = [sys.executable, "-c", HOLDER, str(tmp_path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout
        assert holder.stdout.readline() == "held\n"
        with pytest.raises(DataLocked, match=rf"in use by process {holder.pid} \(lock LOCK\)"):
            DirectoryLock(tmp_path)
        holder.kill()
        holder.wait()
        DirectoryLock(tmp_path).release()


@pytest.mark.process
def test_process_with_the_same_id_in_another_container_is_not_this_process(tmp_path):
    command = [sys.executable, "-c", HOLDER, str(tmp_path)]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as holder:
        assert holder.stdout.readline() == "held\n"
        (tmp_path / LOCK_NAME).write_text(f"{os.getpid()}\n")  # Each container numbers its processes from 1.
        with pytest.raises(DataLocked, match=rf"in use by process {os.getpid()} of another container"):
            DirectoryLock(tmp_path)
        holder.kill()


def test_lock_without_a_process_id_belongs_to_another_process(tmp_path: Path) -> None:
    lock = DirectoryLock(tmp_path)
    (tmp_path / LOCK_NAME).write_text("")
    with pytest.raises(DataLocked, match="in use by another process"):
        DirectoryLock(tmp_path)
    lock.release()


@pytest.mark.process
def test_child_process_does_not_inherit_the_lock(tmp_path: Path) -> None:
    """A node process must not lock the directory of a cluster whose other processes have ended."""
    lock = DirectoryLock(tmp_path)
    with subprocess.Popen(["cat"], stdin=subprocess.PIPE, close_fds=False) as child:
        lock.release()
        DirectoryLock(tmp_path).release()
        assert child.poll() is None


@pytest.mark.parametrize("planted", ["directory", "symbolic link"])
@needs_unix("on Windows, symbolic links need a privilege")
def test_directory_or_link_at_the_path_of_the_lock_file_is_an_error(tmp_path: Path, planted: str) -> None:
    if planted == "directory":
        (tmp_path / LOCK_NAME).mkdir()
    else:
        (tmp_path / LOCK_NAME).symlink_to(tmp_path / "elsewhere")
    with pytest.raises(DataError, match=r"LOCK cannot be locked: .*choose another directory"):
        DirectoryLock(tmp_path)
    assert not (tmp_path / "elsewhere").exists()
