"""`tf-raft start` warns if the ports of the manual lead to another program, such as the cluster of a classmate."""

import re
import subprocess
import sys
from contextlib import contextmanager

import pytest

pytestmark = pytest.mark.process

OF_THE_MANUAL = {"7070", "7200", "7379"}


@contextmanager
def banner_of_start(*options):
    """Yields all that a running `tf-raft start` has printed before its first command."""
    pipes = dict.fromkeys(["stdin", "stdout"], subprocess.PIPE)
    command = [sys.executable, "-m", "tfraft", "start", *options]
    with subprocess.Popen(command, text=True, stderr=subprocess.STDOUT, **pipes) as process:
        print("SET a 1", file=process.stdin, flush=True)
        lines = []
        for line in process.stdout:
            if line == "OK\n":
                break
            lines.append(line)
        yield "".join(lines)
        process.communicate()


def test_warning_names_the_ports_of_the_manual_that_the_cluster_lacks():
    """At least one of two clusters lacks each port, whatever else runs on this machine."""
    with banner_of_start() as first, banner_of_start() as second:
        for banner in (first, second):
            own, _, warning = banner.partition("in use by another program or user")
            assert set(re.findall(r"\d+", warning)) == OF_THE_MANUAL - set(re.findall(r"\d+", own))


def test_ports_that_are_turned_off_get_no_warning():
    with banner_of_start(), banner_of_start("--dashboard=off", "--resp-port=off", "--python-port=off") as banner:
        assert "in use" not in banner
