"""Commands with a cluster, whose standard streams are full or not read: the exit codes in a shell."""

import os
import subprocess
import sys
from collections.abc import Iterator

import pytest

from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.support.systems import needs_linux

pytestmark = pytest.mark.process


@pytest.fixture(scope="module")
def site(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Site]:
    """A cluster of one server."""
    with Site(tmp_path_factory.mktemp("site")) as site:
        site.found("n1")
        eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
        yield site


def run(site: Site, line: str, *, stdout: int, stderr: int = subprocess.PIPE) -> tuple[int, str | None]:
    """The exit code and standard error of a command line with this cluster."""
    done = subprocess.run(
        [sys.executable, "-m", "tfraft", *line.split(), "--connect", site.address("n1")],
        input="SET a 1\nBAD\n",
        stdout=stdout,
        stderr=stderr,
        text=True,
        cwd=site.path,
        env=site.environ,
        timeout=DEADLINE_S,
    )
    return done.returncode, done.stderr


@pytest.fixture
def full() -> Iterator[int]:
    """A file on a full disk."""
    file = os.open("/dev/full", os.O_WRONLY)
    yield file
    os.close(file)


@pytest.fixture
def unread() -> Iterator[int]:
    """A pipe without a reader."""
    read_end, write_end = os.pipe()
    os.close(read_end)
    yield write_end
    os.close(write_end)


@needs_linux("/dev/full")
@pytest.mark.parametrize("line", ["status", "status --json", "prompt", "backup monday"])
def test_a_full_disk_behind_standard_output_has_exit_code_1(line: str, site: Site, full: int) -> None:
    assert run(site, line, stdout=full) == (1, "error: No space left on device\n")


@pytest.mark.parametrize("line", ["status", "status --json"])
def test_a_closed_output_pipe_has_exit_code_141(line: str, site: Site, unread: int) -> None:
    assert run(site, line, stdout=unread) == (141, "")


@needs_linux("/dev/full")
@pytest.mark.parametrize(("line", "code"), [("log n9", 4), ("prompt", 4)])
def test_a_full_disk_behind_standard_error_does_not_change_the_exit_code(
    line: str, code: int, site: Site, full: int
) -> None:
    assert run(site, line, stdout=subprocess.DEVNULL, stderr=full) == (code, None)
