"""`log verify` and `log show` on files that the user may not write."""

import errno
import os

import pytest

from tests.cli.test_main import restored_logging
from tests.clusters.stored import FOUNDING, LOG, THREE, stored
from tests.support.systems import needs_unix
from tfraft.adapters.state.lock import LOCK_NAME, DirectoryLock
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.main import main
from tfraft.core.base import Base
from tfraft.core.effects import Save

__all__ = ["restored_logging"]
pytestmark = needs_unix("on Windows, the files of a log are always opened for writing")


@pytest.fixture
def log(tmp_path):
    return stored(tmp_path, Save(3, "n2", 1, LOG, FOUNDING), snapshot=Base(2, 1, THREE))


def forbid_writing(monkeypatch):
    """Imitate a read-only mount. Modes of files would not stop root."""
    real_open = os.open

    def open_for_reading(path, flags, *arguments, **options):
        if flags & (os.O_WRONLY | os.O_RDWR | os.O_CREAT):
            raise OSError(errno.EROFS, os.strerror(errno.EROFS))
        return real_open(path, flags, *arguments, **options)

    monkeypatch.setattr(os, "open", open_for_reading)
    monkeypatch.setattr(os, "access", lambda path, mode: not mode & os.W_OK)


@pytest.mark.parametrize("verb", ["verify", "show"])
@pytest.mark.parametrize("has_lock_file", [True, False])
def test_read_only_log_gives_the_same_output_as_a_writable_one(verb, has_lock_file, log, monkeypatch, capsys):
    if not has_lock_file:
        (log / LOCK_NAME).unlink()
    arguments = ["log", verb, "--data-dir", str(log.parent)]
    main(arguments)
    expected = capsys.readouterr()
    forbid_writing(monkeypatch)
    assert (main(arguments), capsys.readouterr()) == (ExitCode.OK, expected)


def test_read_only_log_of_a_running_server_is_refused(log, monkeypatch, capsys):
    lock = DirectoryLock(log)
    forbid_writing(monkeypatch)
    exit_code = main(["log", "verify", "--data-dir", str(log.parent)])
    lock.release()
    assert exit_code == ExitCode.DATA_REFUSED
    assert f"{log} is in use by" in capsys.readouterr().err
