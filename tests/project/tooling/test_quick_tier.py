"""`make test` reports true counts, and its result does not depend on the user's surroundings."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.support.project import ROOT
from tests.support.summary import SUBJECTS

FILES = {
    "paper/test_a.py": "@pytest.mark.parametrize('number', range(3))\ndef test_a(number): assert number",
    "store/test_b.py": "def test_b(): pytest.skip('why')",
    "store/test_later.py": "import missing_package\npytestmark = [pytest.mark.slow]",
    "test_c.py": "def test_c(): assert not {'COLUMNS', 'NO_COLOR', 'TFRAFT_JSON'} & set(os.environ)",
}


def test_each_path_of_a_subject_exists():
    assert [path for paths in SUBJECTS.values() for path in paths if not (ROOT / "tests" / path).exists()] == []


@pytest.mark.process
def test_rows_have_the_counts_of_the_quick_tests_in_any_surroundings(tmp_path):
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    shutil.copy(ROOT / "tests" / "conftest.py", tmp_path)
    for name, text in FILES.items():
        path = tmp_path / "tests" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"import os, pytest\n{text}\n")
    environ = {**os.environ, "PYTHONPATH": str(ROOT), "COLUMNS": "40", "NO_COLOR": "1", "TFRAFT_JSON": "1"}
    done = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, env=environ, capture_output=True, text=True)
    assert [line for line in done.stdout.splitlines() if " passed: " in line] == [
        "    2 passed: the rules of the dissertation; 1 failed",
        "    0 passed: the key-value store and its commands; 1 skipped",
        "    1 passed: the manual, the examples, and the rest",
    ]


ASYNC_TESTS = """
import asyncio, functools, pytest

async def test_passes(): await asyncio.sleep(0)
async def test_fails(): await asyncio.sleep(0); assert False

@pytest.mark.virtual_time
async def test_skips_waiting(): assert asyncio.get_running_loop().clock.skips

def test_is_not_awaited(): return test_fails()
def test_forgets_an_await(): test_fails()
"""


@pytest.mark.ci
@pytest.mark.process
def test_async_test_is_either_awaited_or_fails(tmp_path):
    shutil.copy(ROOT / "pyproject.toml", tmp_path)
    shutil.copy(ROOT / "tests" / "conftest.py", tmp_path)
    (tmp_path / "test_async.py").write_text(ASYNC_TESTS)
    command = [sys.executable, "-m", "pytest", "-rp", "test_async.py"]
    environ = {**os.environ, "PYTHONPATH": str(ROOT)}
    done = subprocess.run(command, cwd=tmp_path, env=environ, capture_output=True, text=True)
    passed = [line.partition("::")[2] for line in done.stdout.splitlines() if line.startswith("PASSED")]
    assert passed == ["test_passes", "test_skips_waiting"], done.stdout
