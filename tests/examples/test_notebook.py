"""The notebook runs in a real kernel, and is stored with its outputs."""

import json
import os
import subprocess
import sys
from importlib.util import find_spec

import pytest

from tests.support.project import ROOT

TOUR = ROOT / "examples" / "tour.ipynb"


def outputs_of(path):
    cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
    return [cell["outputs"] for cell in cells if cell["cell_type"] == "code"]


def test_notebook_is_stored_with_its_outputs():
    assert all(outputs_of(TOUR))


@pytest.mark.ci
@pytest.mark.process
@pytest.mark.skipif(find_spec("nbclient") is None, reason="nbclient is not installed")
def test_notebook_runs_and_shows_what_it_promises(tmp_path):
    executed = tmp_path / "executed.ipynb"
    command = [sys.executable, "-c", "from nbclient.cli import main; main()", TOUR, f"--output={executed}"]
    environ = {**os.environ, "IPYTHONDIR": str(tmp_path), "JUPYTER_DATA_DIR": str(tmp_path)}
    subprocess.run(command, env=environ, check=True, timeout=200)
    shown = json.dumps(outputs_of(executed))
    promised = ["b'hello'", "killed, last known log", ">partition<", ">n4<", '["2"]', "<a href", "Cluster: stopped"]
    assert [text for text in promised if text not in shown] == []
