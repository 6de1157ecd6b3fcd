"""The files and folders that the pages name exist."""

import re

import pytest

from tests.project.docs.blocks import PAGES
from tests.support.project import SOURCE, from_root, project_files

FILES = [f"/{from_root(path)}/" for path in project_files()]
FOLDERS = "|".join({path.name for path in SOURCE.iterdir() if path.is_dir()} | {file.split("/")[1] for file in FILES})
PATH = re.compile(rf"(?<![\w/.~-])(?:(?:{FOLDERS})/[\w./@-]*|\w+\.(?:py|js|proto)\b)")
"""A path from the root or from `src/tfraft/`, or the name of a source file."""
NOT_OURS = {"Node.js", "ann.py", "leeann_103_9003_election.py", "my_raft.py", "node.js", "store/latest/history.edn"}
MODULE = re.compile(r"-m ((?:tests|website|bench|tfraft)[\w.]*\w)")


@pytest.mark.parametrize("page", PAGES)
def test_page_names_only_existing_paths(page):
    text = re.sub(r"\]\(.*?\)", "]", PAGES[page])  # Links are checked in test_reference.py.
    paths = {path.rstrip("./") for path in PATH.findall(text)}
    missing = {path for path in paths if not any(f"/{path}/" in file for file in FILES)}
    modules = {module.replace(".", "/") for module in MODULE.findall(text)}
    missing |= {path for path in modules if not any(re.search(rf"/{path}(\.py)?/", file) for file in FILES)}
    assert missing - NOT_OURS == set()


def test_reference_describes_each_folder_of_tests_that_is_not_named_after_a_package():
    folders = {file.split("/")[2] for file in FILES if file.startswith("/tests/") and file.count("/") > 3}
    described = re.findall(r"`tests/(\w+)/`", PAGES["docs/reference/tests.md"])
    assert folders - {*described, *(path.name for path in SOURCE.iterdir())} == set()


def test_architecture_describes_each_package():
    described = re.findall(r"^\| `(\w+)/` \|", PAGES["docs/architecture.md"], re.MULTILINE)
    assert sorted(described) == sorted(path.parent.name for path in SOURCE.glob("*/__init__.py"))


def test_contributing_is_short():
    assert len(PAGES["CONTRIBUTING.md"].encode()) <= 8000
