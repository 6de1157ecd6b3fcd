"""The tour of the code links to functions and tests that exist."""

import re

from tests.docs.blocks import PAGES
from tests.support.project import ROOT


def test_each_linked_file_defines_the_name_of_its_link():
    links = re.findall(r"\[`(\w+)`\]\(\.\./([\w/]+\.py)\)", PAGES["docs/reading-the-code.md"])
    sources = {path: (ROOT / path).read_text(encoding="utf-8") for _, path in links}
    missing = [(name, path) for name, path in links if not re.search(rf"(def|class) {name}\b", sources[path])]
    assert (len(links) > 50, missing) == (True, [])


def rules_of_the_tour():
    """The functions in the tables for Figure 3.1, each with its file."""
    tables = re.findall(r"^\|.*tests/paper.*", PAGES["docs/reading-the-code.md"], re.MULTILINE)
    return re.findall(r"\[`(\w+)`\]\(\.\./(src/[\w/]+\.py)\)", "\n".join(tables))


def test_readme_names_the_file_of_each_rule():
    paths = {path for _, path in rules_of_the_tour()}
    assert paths
    assert [path for path in paths if f"({path})" not in PAGES["README.md"]] == []


def test_each_rule_comes_before_the_extensions_of_its_file():
    for name, path in rules_of_the_tour():
        source = (ROOT / path).read_text(encoding="utf-8")
        basic_part = source.split("# --- For the extensions ---")[0]
        assert f"def {name}(" in basic_part
