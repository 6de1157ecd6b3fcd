"""Programs run with `python -X lazy_imports=all`, which skips each import whose name is never used.

Python 3.14 ignores that option.
"""

import subprocess
import sys

import pytest

pytestmark = [pytest.mark.process, pytest.mark.ci]


def printed_by(program):
    command = [sys.executable, "-X", "lazy_imports=all", "-c", program]
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def test_node_executes_commands():
    program = "import tfraft\nwith tfraft.MemoryCluster(1).blocking() as cluster: print(cluster.incr('n'))"
    assert printed_by(program) == "1\n"
