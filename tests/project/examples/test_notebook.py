"""The notebooks run in a real kernel, and are stored with their outputs."""

import base64
import json
import os
import subprocess
import sys
from importlib.util import find_spec

import pytest

from tests.support.project import ROOT

TOUR = ROOT / "examples" / "tour.ipynb"
ELECTIONS = ROOT / "examples" / "elections.ipynb"

needs_nbclient = pytest.mark.skipif(find_spec("nbclient") is None, reason="nbclient is not installed")


def outputs_of(path):
    cells = json.loads(path.read_text(encoding="utf-8"))["cells"]
    return [cell["outputs"] for cell in cells if cell["cell_type"] == "code"]


def displayed(path, media_type):
    """All outputs of this type, in order."""
    data = [output.get("data", {}) for outputs in outputs_of(path) for output in outputs]
    return ["".join(one[media_type]) for one in data if media_type in one]


def rows_of(markdown):
    """The cells of all rows of tables."""
    return [line.strip("| ").split(" | ") for line in markdown.splitlines() if line.startswith("| ")]


def execute(notebook, tmp_path, **variables):
    """Run a notebook, and return the path of a copy with the new outputs."""
    executed = tmp_path / "executed.ipynb"
    command = [sys.executable, "-c", "from nbclient.cli import main; main()", notebook, f"--output={executed}"]
    folders = {name: str(tmp_path) for name in ("IPYTHONDIR", "JUPYTER_DATA_DIR", "MPLCONFIGDIR")}
    subprocess.run(command, env={**os.environ, **folders, **variables}, check=True, timeout=200)
    return executed


def test_tour_is_stored_with_its_outputs():
    assert all(outputs_of(TOUR))


@pytest.mark.ci
@pytest.mark.process
@needs_nbclient
def test_tour_runs_and_shows_what_it_promises(tmp_path):
    shown = json.dumps(outputs_of(execute(TOUR, tmp_path)))
    promised = ["b'hello'", "killed, last known log", ">partition<", ">n4<", '["2"]', "<a href", "Cluster: stopped"]
    assert [text for text in promised if text not in shown] == []


@pytest.mark.ci
@pytest.mark.process
@needs_nbclient
def test_elections_run_with_fewer_trials_and_giving_way_is_slowest_in_the_network_of_the_solution(tmp_path):
    executed = execute(ELECTIONS, tmp_path, ELECTION_TRIALS="20")
    assert len(displayed(executed, "image/png")) == 2
    tables = displayed(executed, "text/markdown")
    assert len(tables) == len(displayed(ELECTIONS, "text/markdown"))
    _, *rows = rows_of(tables[-1])
    mean_ms = {name: int(mean.removeprefix("over ").replace(",", "")) for name, mean, *_ in rows}
    assert mean_ms["GivingWay"] > max(mean_ms["Raft"], mean_ms["GivingWayOncePerTerm"])


def test_benchmarks_have_the_figures_that_are_stored_in_elections():
    page = (ROOT / "docs" / "benchmarks.md").read_text(encoding="utf-8")
    documented = [row[-4:] for row in rows_of(page) if row[0].startswith(("WAN", "LAN"))]
    stored = [row[-4:] for table in displayed(ELECTIONS, "text/markdown") for row in rows_of(table)]
    assert documented
    assert [row for row in documented if row not in stored] == []


def test_benchmarks_have_the_first_plot_that_is_stored_in_elections():
    plot = base64.b64decode(displayed(ELECTIONS, "image/png")[0])
    assert (ROOT / "docs" / "elections.png").read_bytes() == plot, "save the notebook's first plot as this file"
