"""The programs that were written for earlier releases still run.

`programs/COMMIT/released_api.py` uses what that release has added. If one fails, correct tf-raft, not the program.
"""

import os
import signal
import subprocess
import sys
from contextlib import suppress

import pytest

from tests.support.systems import needs_linux
from tests.upgrade.releases import HERE, RELEASES

PROGRAMS = HERE / "programs"


def test_each_release_has_a_program():
    commits = {program.parent.name for program in PROGRAMS.glob("*/released_api.py")}
    assert commits == {release.commit for release in RELEASES}


@pytest.mark.ci
@pytest.mark.process
@needs_linux("the programs reserve ports with sockets that do not listen")
@pytest.mark.parametrize("release", RELEASES, ids=str)
def test_program_of_a_release_still_runs(release, tmp_path):
    command = [sys.executable, PROGRAMS / release.commit / "released_api.py"]
    with subprocess.Popen(command, cwd=tmp_path, stdin=subprocess.DEVNULL, start_new_session=True) as program:
        try:
            assert program.wait() == 0
        finally:
            with suppress(ProcessLookupError):  # A program that has failed may have left servers behind.
                os.killpg(program.pid, signal.SIGKILL)
