"""A missing program is reported in one line, however many tests need it. On CI, it is a failure."""

import os
import re
import subprocess
import sys

import pytest

from tests.support import programs
from tests.support.project import ROOT
from tests.support.systems import needs_linux


@pytest.mark.process
def test_missing_redis_server_is_reported_once(tmp_path):
    environ = {**os.environ, "REDIS_SERVER": str(tmp_path / "missing"), "CI": ""}
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "tests/whole/differential"]
    printed = subprocess.check_output(command, cwd=ROOT, env=environ, text=True, timeout=120)
    (line,) = (line for line in printed.splitlines() if "redis-server" in line)
    assert re.match(r"\d\d+ skipped: NOT COMPARED WITH REDIS", line)


@pytest.mark.parametrize(
    ("ci", "system", "has_later_tiers", "program", "outcome"),
    [
        ("true", "Linux", True, "haproxy", pytest.fail.Exception),
        ("", "Linux", True, "haproxy", pytest.skip.Exception),
        ("true", "Linux", False, "haproxy", pytest.skip.Exception),
        ("true", "macOS", True, "haproxy", pytest.skip.Exception),
        ("true", "Linux", True, "pwsh", pytest.skip.Exception),
    ],
)
def test_missing_program_fails_only_where_ci_installs_it(monkeypatch, ci, system, has_later_tiers, program, outcome):
    monkeypatch.setenv("CI", ci)
    monkeypatch.setattr(programs, "SYSTEM", system)
    monkeypatch.setattr(programs, "HAS_LATER_TIERS", has_later_tiers)
    monkeypatch.setattr(programs.shutil, "which", lambda *_, **__: None)
    with pytest.raises((pytest.fail.Exception, pytest.skip.Exception), match=program) as raised:
        programs.require(program)
    assert raised.type is outcome


@needs_linux("only there does CI install programs")
@pytest.mark.process
def test_ci_fails_without_redis_also_if_there_is_no_conda(tmp_path):
    environ = {**os.environ, "REDIS_SERVER": "missing", "CI": "true", "WITHOUT_LATER_TIERS": "", "PATH": str(tmp_path)}
    command = [sys.executable, "-m", "pytest", "-p", "no:cacheprovider", "-x", "tests/whole/differential"]
    done = subprocess.run(command, cwd=ROOT, env=environ, capture_output=True, text=True, timeout=120)
    assert (done.returncode, "NOT COMPARED WITH REDIS" in done.stdout) == (1, True)


def test_no_test_has_its_own_skip_for_a_missing_program():
    """Use `needs_program` or `require` from tests/support/programs.py."""
    own_skip = re.compile(r"skipif\(\s*(not )?(shutil\.which|\w+_program)\(|shutil\.which\(.*:\n\s*pytest\.skip\(")
    paths = (ROOT / "tests").rglob("*.py")
    assert [path.name for path in paths if own_skip.search(path.read_text(encoding="utf-8"))] == []


def test_workflow_pins_its_images():
    workflow = (ROOT / ".github" / "workflows" / "tests.yml").read_text(encoding="utf-8")
    assert re.findall(r"\w+-latest", workflow) == []
