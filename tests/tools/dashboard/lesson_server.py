"""A real `tf-raft start` that serves the lessons. LESSONS_PYTHON names another Python, such as one with the wheel."""

import os
import re
import subprocess
import sys
from contextlib import contextmanager

import psutil
import pytest

PYTHON = (os.environ.get("LESSONS_PYTHON", sys.executable),)


class StartedTfRaft:
    def __init__(self, process):
        self.process = process
        printed = ""
        for line in process.stderr:
            printed += line
            if found := re.match(r"lessons +(\S+)/ ", line):
                self.lessons_url = found[1]
                return
        pytest.fail(f"tf-raft ended without the address of the lessons:\n{printed}")

    def enter(self, command):
        """The first line of the reply of the user's cluster."""
        print(command, file=self.process.stdin, flush=True)
        return self.process.stdout.readline().strip()

    def workers(self):
        return psutil.Process(self.process.pid).children()

    def quit(self):
        """End the input, and return the error output that followed the banner."""
        self.process.stdin.close()
        # If another test has the default port, the banner ends with a warning of two lines.
        return re.sub(r"\Awarning +in use by .*\n.*\n", "", self.process.stderr.read())


@contextmanager
def started_tf_raft(folder, python=PYTHON):
    command = [*python, "-m", "tfraft", "start", "--resp-port", "off", "--python-port", "off"]
    pipe = subprocess.PIPE
    with subprocess.Popen(command, cwd=folder, stdin=pipe, stdout=pipe, stderr=pipe, encoding="utf-8") as process:
        try:
            yield StartedTfRaft(process)
        finally:
            process.kill()
