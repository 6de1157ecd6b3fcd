"""The printed lines for a backup, in a real shell. Shell functions stand in for the programs that transfer it."""

import re
import subprocess
import sys

import pytest

from tests.project.docs.blocks import PAGES, the_block
from tests.support.server_processes import Site
from tests.support.systems import needs_linux

pytestmark = [pytest.mark.slow, pytest.mark.process, needs_linux("bash")]

LINES = {
    "docker": the_block("docs/deploy.md", "(umask 077; docker").text,
    "kubectl": the_block("docs/deploy.md", "$ kubectl exec -it tf-raft-0 -- tf-raft backup").typed().line,
    "scp": re.search(r"\| another machine \|.*?`(.*)`", PAGES["docs/reference/recovery.md"])[1],
}
STAND_INS = """
tf-raft() { if [ $1 = backup ]; then take && cp taken $2; else "$0" -m tfraft "$@"; fi; }
docker() { take && send; }
kubectl() { if [ $1 = exec ]; then take; else send > $3; fi; }
scp() { send > backups/$1; }
ssh() { (cd $1 && shift && eval "$*"); }
"""
LAST = b"the last good backup"


@pytest.fixture(scope="module")
def backup(tmp_path_factory):
    directory = tmp_path_factory.mktemp("cluster")
    with Site(directory) as site:
        site.found("n1").wait_until_it_leads()
        assert site.tf_raft("backup", str(directory / "taken"), at="n1").returncode == 0
    return (directory / "taken").read_bytes()


@pytest.fixture
def follow(backup, tmp_path):
    def run(program, take="true", send="cat taken"):
        (tmp_path / "taken").write_bytes(backup)
        (tmp_path / "backups").mkdir()
        folder = tmp_path / "backups" if program == "scp" else tmp_path
        (folder / "2027-01-01-030000.backup").write_bytes(LAST)
        script = f"take() {{ {take}; }}; send() {{ {send}; }}{STAND_INS}{LINES[program]}"
        done = subprocess.run(["bash", "-c", script, sys.executable], cwd=tmp_path, timeout=120)
        return done.returncode == 0, {file.read_bytes() for file in folder.glob("[0-9]*.backup")}

    return run


@pytest.mark.parametrize("program", LINES)
def test_complete_backup_is_kept_beside_the_last_one(follow, backup, program):
    assert follow(program) == (True, {LAST, backup})


@pytest.mark.parametrize("program", LINES)
def test_failed_backup_keeps_the_last_one(follow, program):
    assert follow(program, take="false") == (False, {LAST})


@pytest.mark.parametrize("program", LINES)
def test_broken_transfer_keeps_the_last_backup(follow, program):
    assert follow(program, send="head -c 100 taken; false") == (False, {LAST})


@pytest.mark.parametrize("program", ["docker", "kubectl"])
def test_stream_that_ends_early_without_an_error_keeps_the_last_backup(follow, program):
    assert follow(program, send="head -c 100 taken") == (False, {LAST})
