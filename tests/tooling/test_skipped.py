"""A missing program is reported in one line, however many tests need it."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.project import ROOT


@pytest.mark.process
def test_missing_redis_server_is_reported_once(tmp_path):
    environ = {**os.environ, "REDIS_SERVER": str(tmp_path / "missing"), "CI": ""}
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "tests/differential"]
    printed = subprocess.check_output(command, cwd=ROOT, env=environ, text=True, timeout=120)
    (line,) = (line for line in printed.splitlines() if "redis-server" in line)
    assert re.match(r"\d\d+ skipped: NOT COMPARED WITH REDIS", line)
