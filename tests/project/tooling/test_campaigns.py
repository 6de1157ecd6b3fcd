"""No tier runs a campaign, so a campaign must not be the only test of something.

The marker may be on some parameters of a test, for more seeds or a larger size. On a whole test or file, it has one of:

* `extends=test_…`: the test in a tier that has fewer seeds or a smaller size;
* `measures="…"`: the real time that it measures;
* `needs="…"`: Wine or third-party programs. "Making a release" in The recipe for a release has a step for these.
"""

import ast
import re

import pytest

from tests.support.project import ROOT

pytestmark = pytest.mark.ci

MARKER = "pytest.mark.campaign"


@pytest.fixture(scope="module")
def campaigns():
    """The sources that use the marker, by their paths."""
    paths = (path for path in (ROOT / "tests").rglob("*.py") if not path.samefile(__file__))
    sources = {path.relative_to(ROOT).as_posix(): path.read_text("utf-8") for path in paths}
    return {path: source for path, source in sources.items() if MARKER in source}


def markers_of(node):
    """The campaign markers that this statement puts on a whole test, class or file."""
    match node:
        case ast.Assign(value=ast.List(elts=markers)):
            pass
        case ast.Assign(value=marker):
            markers = [marker]
        case _:
            markers = getattr(node, "decorator_list", [])
    return [marker for marker in markers if ast.unparse(marker).startswith(MARKER)]


def has_reason(marker, tests_in_a_tier):
    match marker:
        case ast.Call(keywords=[ast.keyword(arg="extends", value=ast.Name(id=name))]):
            return name in tests_in_a_tier
        case ast.Call(keywords=[ast.keyword(arg="measures" | "needs")]):
            return True
        case _:
            return False


def lines_without_reason(source):
    nodes = ast.parse(source).body
    functions = [node for node in nodes if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    tests = [node for node in functions if node.name.startswith("test_")]
    in_a_tier = {test.name for test in tests if not markers_of(test)}
    return [marker.lineno for node in nodes for marker in markers_of(node) if not has_reason(marker, in_a_tier)]


def test_each_campaign_says_why_it_is_in_no_tier(campaigns):
    assert [f"{path}:{line}" for path, source in campaigns.items() for line in lines_without_reason(source)] == []


@pytest.mark.parametrize(
    "source",
    [
        f"pytestmark = {MARKER}",
        f"pytestmark = [pytest.mark.process, {MARKER}]",
        f"@{MARKER}\ndef test_a(): ...",
        f"@{MARKER}(extends=test_b)\ndef test_a(): ...\n@{MARKER}(needs='Wine')\ndef test_b(): ...",
    ],
)
def test_campaign_without_a_reason_is_found(source):
    assert lines_without_reason(source) == [1]


def test_a_target_of_make_runs_each_campaign(campaigns):
    commands = (ROOT / ".ci" / "targets.mk").read_text("utf-8") + (ROOT / ".ci" / "windows").read_text("utf-8")
    arguments = " ".join(re.findall(r"-m pytest (.*) -m campaign", commands))
    folders = tuple(f"{folder}/" for folder in arguments.split())
    assert [path for path in campaigns if not path.startswith(folders)] == []
