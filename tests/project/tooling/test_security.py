"""Each claim in SECURITY.md has a test."""

import ast
import re

from tests.support.project import ROOT, syntax_tree

LINES = (ROOT / "SECURITY.md").read_text(encoding="utf-8").splitlines()
ROWS = [line for line in LINES if line.startswith("| ") and not line.startswith("| attack |")]


def test_each_threat_refers_to_an_existing_test() -> None:
    wrong = []
    for row in ROWS:
        named = re.findall(r"`(\S+\.py)::(test_\w+)`", row.rpartition(" | ")[2])
        missing = [test for file, test in named if test not in functions_of(file)]
        if missing or not named:
            wrong.append((row[:60], missing))
    assert wrong == []


def functions_of(file: str) -> set[str]:
    """The names of the tests in this file of the tests folder."""
    path = ROOT / "tests" / file
    functions = ast.FunctionDef | ast.AsyncFunctionDef
    return (
        {node.name for node in ast.walk(syntax_tree(path)) if isinstance(node, functions)} if path.exists() else set()
    )
