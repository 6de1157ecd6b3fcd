"""gRPC starts no threads in a forked child of the test process: see `tests/conftest.py`."""

import gc
import os
import subprocess

import grpc
import pytest

from tests.support.systems import needs_linux


@pytest.mark.process
@needs_linux("/proc")
def test_child_has_one_thread_until_it_executes_its_program():
    def print_threads():
        os.write(1, b"%d" % len(os.listdir("/proc/self/task")))

    gc.collect()  # Until it is collected, even a closed exporter of OpenTelemetry starts a thread in each child.
    with grpc.insecure_channel("127.0.0.1:1"):  # It never connects.
        assert subprocess.run(["true"], preexec_fn=print_threads, capture_output=True).stdout == b"1"
