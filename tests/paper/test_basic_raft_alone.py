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
NEED_EXTENSIONS = {"test_a_server_without_a_configuration_never_starts_an_election"}
"""This test concerns membership changes. Its failure also shows that the hooks are off."""


@pytest.mark.ci
def test_basic_rules_pass_their_tests_without_the_extensions():
    command = [sys.executable, "-m", "pytest", "-p", "tests.paper.without_extensions", "-p", "no:cacheprovider"]
    result = subprocess.run([*command, "-rf", *BASIC_FILES], cwd=ROOT, capture_output=True, text=True, check=False)
    failed = set(re.findall(r"^FAILED \S+::(\w+)", result.stdout, re.MULTILINE))
    assert failed == NEED_EXTENSIONS, result.stdout


@pytest.mark.parametrize("module", [eligibility, extensions])
def test_hooks_never_change_the_state_of_figure_3_1(module):
    attributes = [node for node in ast.walk(ast.parse(inspect.getsource(module))) if isinstance(node, ast.Attribute)]
    assigned = {node.attr for node in attributes if isinstance(node.ctx, ast.Store)}
    used = {node.attr for node in attributes}
    assert assigned.isdisjoint({"current_term", "voted_for", "log", "commit_index", "last_applied", "role"})
    assert used.isdisjoint({"append_entry", "extend_log", "truncate_log", "replace_log", "commit_through"})
