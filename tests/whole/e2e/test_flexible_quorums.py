"""The term project of teaching.md, done as printed in a copy of the package."""

import os
import re
import shutil
import subprocess
import sys
from textwrap import dedent

import pytest

from tests.support.contributing import apply, copied_project, lend_environment, section
from tests.support.project import ROOT, SOURCE

pytestmark = [pytest.mark.process, pytest.mark.slow, pytest.mark.timeout(900)]

TEXT = section("A term project: flexible quorums", "docs/teaching.md")
CORE, SIMULATOR = re.findall(r"`(src/\S+\.py)`", TEXT)
TWO_COMMIT, TWO_ELECT = map(dedent, re.findall(r"^ *```diff\n.*?```", TEXT, re.DOTALL | re.MULTILINE))
COMMAND = re.search(r"```sh\n(.*?)```", TEXT, re.DOTALL)[1]
OPTIONS = re.search('ARGS="(.*)"', COMMAND)[1].split()
HARM = {"election safety", "leader completeness", "log matching", "state machine safety"}
KILL_TWO_FOLLOWERS = """
from tests.support.recorder import eventually, run_virtually
from tfraft import MemoryCluster
from tfraft.clusters.directing import quorum_of

async def main():
    async with MemoryCluster(4) as cluster:
        followers = {"n1", "n2", "n3", "n4"} - {await cluster.wait_for_leader()}
        await cluster.kill_node(followers.pop())
        await cluster.kill_node(followers.pop())
        await cluster.execute([b"SET", b"a", b"done"])
        print((await cluster.execute([b"GET", b"a"])).split()[-1].decode())
        print((await quorum_of(cluster)).sentence())

run_virtually(main())
"""


def change(directory, *diffs, files=(CORE, SIMULATOR)):
    shutil.copytree(SOURCE, directory / "src" / "tfraft")
    for diff in diffs:
        for file in files:
            apply(diff, directory / file)


def simulate(directory):
    (directory / ".venv").symlink_to(sys.prefix)
    command = [".venv/bin/tf-raft", "simulate", *OPTIONS, "--seeds", "1..10", "--until-failure", "--shrink", "0"]
    environ = os.environ | {"PYTHONPATH": str(directory / "src"), "TFRAFT_SIMULATE_WORKERS": "1"}
    return subprocess.run(command, cwd=directory, env=environ, capture_output=True, text=True).stdout


def search(directory, *diffs):
    copied_project(directory)
    lend_environment(directory)
    for diff in diffs:
        apply(diff, directory / CORE)
    environ = os.environ | {"PYTHONPATH": str(directory / "src"), "MAKEFLAGS": ""}
    return subprocess.run(["sh", "-c", COMMAND], cwd=directory, env=environ, capture_output=True, text=True).stdout


def broken_rule(output):
    return re.search(r'breaks the rule "(.*?)"', output)[1]


def test_two_of_four_servers_write_and_read_and_are_called_a_quorum(tmp_path):
    change(tmp_path, TWO_COMMIT)
    environ = os.environ | {"PYTHONPATH": str(tmp_path / "src")}
    output = subprocess.check_output([sys.executable, "-c", KILL_TWO_FOLLOWERS], cwd=ROOT, env=environ, text=True)
    assert output.splitlines() == ["done", "2 of 4 left (any 2 can commit, and any 3 can elect): still a quorum."]


def test_search_is_undecided_about_quorums_that_intersect(tmp_path):
    assert re.search('The result is "(.*?)"', TEXT)[1] + ":" in search(tmp_path, TWO_COMMIT)


def test_search_tells_the_printed_harm_of_quorums_that_do_not_intersect(tmp_path):
    assert re.search('tells how "(.*)"', TEXT)[1] in search(tmp_path, TWO_COMMIT, TWO_ELECT)


def test_quorums_that_intersect_pass_the_simulator(tmp_path):
    change(tmp_path, TWO_COMMIT)
    assert simulate(tmp_path).endswith("No errors.\n")


def test_quorums_that_do_not_intersect_do_harm(tmp_path):
    change(tmp_path, TWO_COMMIT, TWO_ELECT)
    assert broken_rule(simulate(tmp_path)) in HARM


def test_simulator_does_not_take_its_rule_from_the_core(tmp_path):
    change(tmp_path, TWO_COMMIT, files=[CORE])
    assert "quorum" in broken_rule(simulate(tmp_path))
