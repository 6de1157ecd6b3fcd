"""A seed gives the same run in a worker as in this process, and workers end with their parent."""

import subprocess
import sys

import psutil
import pytest

from tests.support.server_processes import eventually
from tfraft.cli.main import main

pytestmark = pytest.mark.process

PARENT = """
import os, sys
from tfraft.support.system.workers import worker_pool
pool = worker_pool(1)
print(os.getpid(), pool.submit(os.getpid).result(), flush=True)
sys.stdin.read()
"""


def test_several_workers_have_the_result_of_one(capsys):
    outputs = []
    for workers in ("1", "2"):
        main(["simulate", "--seeds", "1..2", "--minutes", "0.05", "--workers", workers, "--json"])
        outputs.append(capsys.readouterr().out)
    assert '"seeds": 2' in outputs[0]
    assert outputs[0] == outputs[1]


def has_ended(process):
    try:
        return not process.is_running() or process.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


def test_worker_ends_when_its_parent_is_killed():
    with subprocess.Popen([sys.executable, "-c", PARENT], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as started:
        parent, worker = (psutil.Process(int(pid)) for pid in started.stdout.readline().split())
        parent.kill()
        eventually(lambda: has_ended(worker), "the end of the worker")
