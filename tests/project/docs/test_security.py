"""What docs/security.md says is so: its lines run, one after the other, as they stand there."""

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from tests.project.docs.test_operations import local
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import CALM_ENVIRON, Site, eventually
from tfraft.adapters.security.rank import ROLES

PAGE = (ROOT / "docs" / "security.md").read_text()


def test_every_role_stands_in_the_page() -> None:
    assert re.findall(r"^\| `([a-z]+)` \|", PAGE, re.MULTILINE) == list(ROLES)


@pytest.mark.process
def test_the_lines_in_the_page_do_what_the_page_says(tmp_path: Path) -> None:
    with Site(tmp_path) as site:
        blocks = [local(block, site) for block in re.findall(r"^```console\n(.*?)^```$", PAGE, re.M | re.S)]
        founding, using, adding, removing = blocks
        path = f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"
        environ = {**site.environ, **CALM_ENVIRON, "PATH": path}

        def run(line):
            return subprocess.run(
                ["bash", "-c", line], capture_output=True, text=True, timeout=DEADLINE_S, cwd=tmp_path, env=environ
            )

        def play(block):
            for line, expected in re.findall(r"^\$ (.*)\n((?:[^$].*\n)*)", block, re.MULTILINE):
                if line.endswith(" &"):
                    words = ["bash", "-c", f"exec {line.removesuffix(' &')}"]
                    site.processes.append(subprocess.Popen(words, cwd=tmp_path, env=environ, stderr=subprocess.DEVNULL))
                elif line.startswith("export "):
                    environ.update(word.split("=") for word in line.split()[1:])
                    eventually(lambda: run("tf-raft status --json").stdout.count('"health": "ok') == 2, "both to vote")
                else:
                    done = run(line)
                    assert (done.returncode, done.stderr) == (0, "")
                    assert done.stdout == expected or not expected

        def works(file):
            return run(f"echo 'GET a' | tf-raft prompt --password-file {file}").stdout == "1\n"

        play(founding)
        play(using)
        assert run("env -u TFRAFT_USER -u TFRAFT_PASSWORD_FILE tf-raft status").returncode == 3
        run("cp -p ada.password old.password")
        play(adding)
        eventually(lambda: works("new.password"), "the new password to work")
        assert works("old.password")
        play(removing)
        eventually(lambda: not works("old.password"), "the old password to be refused")
        assert works("ada.password")
