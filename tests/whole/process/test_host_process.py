"""The library changes no state of the user's process, such as its environment, signals, limits or logging."""

import json
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.server_processes import Site

pytestmark = [pytest.mark.process, pytest.mark.ci]

USES = ("import", "in_memory", "embedded node", "connect", "start_node", "MemoryCluster", "TcpCluster")


@pytest.fixture(scope="module")
def done(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("host")) as site:
        addresses = [site.address(name) for name in ("embedded", "redis", "http", "own", "dashboard")]
        environment = {name: value for name, value in site.environ.items() if not name.startswith("GRPC_")}
        words = [sys.executable, "-P", Path(__file__).with_name("host_program.py"), site.path, *addresses]
        done = subprocess.run(words, env=environment, capture_output=True, text=True, timeout=120)
    assert done.returncode == 0, done.stderr
    return done


def test_library_leaves_the_state_of_the_process_unchanged(done):
    assert json.loads(done.stdout) == {use: [] for use in USES}


def test_library_writes_nothing_to_stderr_or_to_the_log_of_uvicorn(done):
    assert done.stderr == ""
