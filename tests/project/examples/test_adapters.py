"""The adapters in examples/adapters pass the contracts and run a cluster, with public names only."""

import ast
import shutil
import subprocess
import sys

import pytest

import tfraft
from tests.project.docs.blocks import the_block
from tests.support.project import ROOT, syntax_tree

FOLDER = ROOT / "examples" / "adapters"


def python(*arguments, cwd):
    return subprocess.run([sys.executable, *arguments], cwd=cwd, capture_output=True, text=True, timeout=200)


def test_the_adapters_import_only_public_names():
    imports = [node for path in FOLDER.glob("*.py") for node in ast.walk(syntax_tree(path))]
    names = {(node.module, name.name) for node in imports if isinstance(node, ast.ImportFrom) for name in node.names}
    ours = {(module, name) for module, name in names if module.startswith("tfraft")}
    assert {module for module, _ in ours - {("tfraft", name) for name in tfraft.__all__}} == {
        "tfraft.testing.contracts"
    }


@pytest.mark.ci
@pytest.mark.process
def test_the_adapters_pass_the_contracts_outside_of_the_repository(tmp_path):
    shutil.copytree(FOLDER, tmp_path / "project")
    done = python("-m", "pytest", "--strict-markers", f"--basetemp={tmp_path / 'tmp'}", cwd=tmp_path / "project")
    assert done.returncode == 0, done.stdout


@pytest.mark.process
def test_a_cluster_on_these_adapters_keeps_its_data(tmp_path):
    done = python(FOLDER / "cluster.py", cwd=tmp_path)
    assert (done.stdout.split(), done.stderr) == ([r"b':1\r\n'", r"b':2\r\n'"], "")


@pytest.mark.process
def test_no_public_name_needs_pytest(tmp_path):
    done = python("-c", "import sys; sys.modules['pytest'] = None; from tfraft import *", cwd=tmp_path)
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.process
def test_the_command_of_the_guide_runs_the_prompt_and_continues_after_a_restart(tmp_path):
    project = shutil.copytree(FOLDER, tmp_path / "my project")
    _, *words = the_block("docs/adapters.md", "tf-raft start").text.split()
    command = [sys.executable, "-m", "tfraft", *words, "--data", "my data"]
    script = "INCR runs\nKILL n1\nINCR runs\nSTART n1\n"
    runs = [
        subprocess.run(command, cwd=project, input=script, capture_output=True, text=True, timeout=200) for _ in "12"
    ]
    assert [line for run in runs for line in run.stdout.splitlines() if line.isdigit()] == ["1", "2", "3", "4"]
    assert "tf-raft start unix_network.py:Unix --state sqlite_state.py:Sqlite --data" in runs[0].stderr
