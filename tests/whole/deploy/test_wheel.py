"""The wheel in a clean environment, as users install it."""

import os
import re
import subprocess
import sys
import urllib.request
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from tests.project.docs.blocks import the_block
from tests.support.made_once import made_once
from tests.support.project import ROOT, SOURCE
from tests.support.recorder import DEADLINE_S
from tfraft import __version__

pytestmark = [pytest.mark.slow, pytest.mark.process]

STATIC = SOURCE / "tools" / "dashboard" / "static"
PIP = (sys.executable, "-m", "pip", "--disable-pip-version-check")
PATIENCE_S = 240.0
"""For pip, which may have to download the dependencies of tf-raft."""


def run(*command: str | Path, cwd: Path) -> None:
    subprocess.run(command, cwd=cwd, check=True, timeout=PATIENCE_S, stdout=subprocess.DEVNULL)


@pytest.fixture(scope="module")
def program(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The command `tf-raft` in an environment with only the wheel, built from the sdist, and its dependencies."""
    return made_once(tmp_path_factory, "wheel", install) / "clean" / "bin" / "tf-raft"


def install(place):
    place.mkdir(exist_ok=True)
    run(sys.executable, "-m", "hatchling", "build", "--target", "sdist", "--directory", place, cwd=ROOT)
    (sdist,) = place.glob("*.tar.gz")
    constraint = f"--constraint={ROOT / 'constraints.txt'}"
    run(*PIP, "wheel", "--no-build-isolation", constraint, "--wheel-dir=wheels", sdist, cwd=place)
    run(sys.executable, "-m", "venv", "--without-pip", "clean", cwd=place)
    wheels = sorted((place / "wheels").glob("*.whl"))
    # The programs compile what they import, which is a small part of all modules.
    run(*PIP, "--python=clean/bin/python", "install", "--no-compile", "--no-index", *wheels, cwd=place)


@pytest.fixture
def environ(tmp_path: Path) -> dict[str, str]:
    """An environment without references to the source files."""
    return {"PATH": os.defpath, "HOME": str(tmp_path)}


@pytest.fixture
def dashboard(program: Path, environ: dict[str, str], tmp_path: Path) -> Iterator[str]:
    """The address of the dashboard of a running cluster."""
    with subprocess.Popen(
        [program, "start"],
        cwd=tmp_path,
        env=environ,
        stdin=subprocess.PIPE,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as process:
        assert process.stdin is not None
        assert process.stderr is not None
        found = (re.search(rb"http://\S+", line) for line in process.stderr)
        yield next(match[0].decode() for match in found if match)
        process.stdin.close()
        assert process.wait(DEADLINE_S) == 0


def test_installed_program_has_the_version_that_pip_lists(
    program: Path, environ: dict[str, str], tmp_path: Path
) -> None:
    ask_pip = (*PIP, f"--python={program.with_name('python')}", "list", "--format=freeze")
    packages = subprocess.check_output(ask_pip, cwd=tmp_path, env=environ, text=True).split()
    told = subprocess.check_output([program, "--version"], cwd=tmp_path, env=environ, text=True)
    assert told.rstrip().replace(" ", "==") in packages


@pytest.mark.ci
def test_installed_program_starts_a_cluster_and_executes_a_script(
    program: Path, environ: dict[str, str], tmp_path: Path
) -> None:
    for network in ("memory", "TCP"):
        done = subprocess.run(
            [program, "start", network], cwd=tmp_path, env=environ, input=b"SET a 1\nGET a\n", capture_output=True
        )
        assert (done.stdout, done.returncode) == (b"OK\n1\n", 0), done.stderr.decode()


@pytest.mark.ci
def test_installed_program_checks_a_step_of_the_course_and_runs_lua(program, environ, tmp_path):
    run_here = partial(subprocess.run, cwd=tmp_path, env=environ, capture_output=True, check=True)
    (tmp_path / "election.py").write_bytes(run_here([program, "learn", "answer", "election"]).stdout)
    assert b"Step finished" in run_here([program, "learn", "check", "election", "--seeds", "1"]).stdout
    assert run_here([program, "start"], input=b"EVAL 'return cjson.encode({1})' 0\n").stdout == b"[1]\n"


def test_git_url_installs_the_files_that_git_has(tmp_path):
    listing = ["git", "ls-tree", "-r", "--name-only", "HEAD", "src/tfraft"]
    tracked = subprocess.run(listing, cwd=ROOT, capture_output=True, text=True).stdout.splitlines()
    if not tracked:
        pytest.skip("this is not a git repository")
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True).strip()
    options = ("--no-build-isolation", "--no-deps", "--no-compile", "--target=src")
    run(*PIP, "install", *options, f"git+{ROOT.as_uri()}@{commit}", cwd=tmp_path)
    assert [name for name in tracked if not (tmp_path / name).is_file()] == []
    assert (tmp_path / "src" / "bin" / "tf-raft").is_file()


@pytest.mark.ci
def test_wheel_contains_all_files_of_the_dashboard(dashboard: str) -> None:
    files = [path for path in STATIC.rglob("*") if path.is_file() and path.name != "index.html"]
    assert files
    for path in files:
        with urllib.request.urlopen(f"{dashboard}/{path.relative_to(STATIC).as_posix()}") as answer:
            assert answer.read() == path.read_bytes()
    with urllib.request.urlopen(dashboard) as answer:
        assert b"<title>" in answer.read()


def test_commands_of_the_manual_install_the_program(tmp_path):
    script = the_block("docs/install.md", "python3 -m venv").typed({"~": str(tmp_path)}).line
    environ = {**os.environ, "PATH": os.defpath, "PIP_COMPILE": "false"}  # Compiling takes half of the time.
    script = f"{script}\ncommand -v tf-raft".replace("python3", sys.executable)
    printed = subprocess.check_output(["sh", "-c", script], cwd=ROOT, env=environ, text=True, timeout=PATIENCE_S)
    assert printed.splitlines()[-2:] == [f"tf-raft {__version__}", f"{tmp_path}/tf-raft-env/bin/tf-raft"]


@pytest.mark.ci
def test_wheel_contains_the_contracts_and_does_not_install_pytest(program, environ, tmp_path):
    script = "from importlib.util import find_spec as f; print(bool(f('tfraft.testing.contracts')), f('pytest'))"
    printed = subprocess.check_output([program.with_name("python"), "-c", script], cwd=tmp_path, env=environ)
    assert printed == b"True None\n"
