"""The rules of Figure 3.1 work without the extensions, so a reader may skip those."""

import ast
import inspect
import re
import subprocess
import sys

import pytest

from tests.support.project import ROOT
from tfraft.core import eligibility, extensions

BASIC_FILES = [
    "tests/paper/test_3_3_terms.py",
    "tests/paper/test_3_4_leader_election.py",
    "tests/paper/test_3_5_consistency_check.py",
    "tests/paper/test_3_5_log_replication.py",
    "tests/paper/test_3_6_safety.py",
    "tests/paper/test_3_8_persisted_state.py",
]
NEEDS_EXTENSIONS = "test_a_server_without_a_configuration_never_starts_an_election"
"""The only test in these files that concerns an extension, membership changes."""


def run_without_extensions():
    """What pytest prints for these files without the extensions."""
    command = [sys.executable, "-m", "pytest", "-p", "tests.paper.without_extensions", "-p", "no:cacheprovider"]
    command += ["-q", "--tb=no", "-rf", *BASIC_FILES]
    return subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False).stdout


@pytest.mark.ci
def test_only_the_test_of_an_extension_fails_without_the_extensions():
    report = run_without_extensions()
    assert re.findall(r"Exit: (.*?) !", report) == []
    failed = set(re.findall(r"^FAILED \S+::(\w+)", report, re.MULTILINE))
    assert NEEDS_EXTENSIONS in failed, "the extensions are still on"
    assert sorted(failed - {NEEDS_EXTENSIONS}) == [], "run these tests by themselves first; do they need an extension?"


@pytest.mark.parametrize("module", [eligibility, extensions])
def test_hooks_never_change_the_state_of_figure_3_1(module):
    attributes = [node for node in ast.walk(ast.parse(inspect.getsource(module))) if isinstance(node, ast.Attribute)]
    assigned = {node.attr for node in attributes if isinstance(node.ctx, ast.Store)}
    used = {node.attr for node in attributes}
    assert assigned.isdisjoint({"current_term", "voted_for", "log", "commit_index", "last_applied", "role"})
    assert used.isdisjoint({"append_entry", "extend_log", "truncate_log", "replace_log", "commit_through"})
