"""Written here, read there: objects and scripts mean the same in a process on another system.

Three processes take turns with the same data (see `visit.py`). The second differs from the others. `make check`
installs a second Python in build/other, if one is on PATH."""

import json
import os
import subprocess
import sys

import pytest

from tests.support.other_systems import NEW_RULES, OLD_RULES, german_environment, zone_directory
from tests.support.project import ROOT
from tests.support.systems import SYSTEM

pytestmark = pytest.mark.slow

SEEDS = 12
OTHER_PYTHON = ROOT / "build/other/bin/python"


def visit(file, python, environ):
    command = [python, "-m", "tests.objects.visit", file, str(SEEDS)]
    done = subprocess.run(command, cwd=ROOT, env=os.environ | environ, capture_output=True, text=True, timeout=250)
    assert done.returncode == 0, done.stderr[-4000:]
    return json.loads(done.stdout)


@pytest.mark.lua
@pytest.mark.parametrize("difference", ["hash seed", "-O", "locale", "zone rules", "all, and Python"])
def test_objects_and_scripts_mean_the_same_on_another_system(difference, tmp_path):
    here = {"PYTHONHASHSEED": "1", "PYTHONOPTIMIZE": "1", "LC_ALL": "C"}
    here["PYTHONTZPATH"] = zone_directory(tmp_path, OLD_RULES)
    differences = {
        "hash seed": {"PYTHONHASHSEED": "2"},
        "-O": {"PYTHONOPTIMIZE": ""},
        "locale": german_environment(tmp_path) if SYSTEM == "Linux" else {},
        "zone rules": {"PYTHONTZPATH": zone_directory(tmp_path, NEW_RULES)},
    }
    differences["all, and Python"] = {name: value for one in differences.values() for name, value in one.items()}
    python = OTHER_PYTHON if "Python" in difference and OTHER_PYTHON.exists() else sys.executable
    file = tmp_path / "objects"
    first = visit(file, sys.executable, here)
    assert visit(file, python, here | differences[difference]) == first
    assert visit(file, sys.executable, here) == first
