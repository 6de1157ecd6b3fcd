"""The tour of the code links to functions and tests that exist."""

import re

from tests.docs.blocks import PAGES
from tests.support.project import ROOT


def test_each_linked_file_defines_the_name_of_its_link():
    links = re.findall(r"\[`(\w+)`\]\(\.\./([\w/]+\.py)\)", PAGES["docs/reading-the-code.md"])
    sources = {path: (ROOT / path).read_text(encoding="utf-8") for _, path in links}
    missing = [(name, path) for name, path in links if not re.search(rf"(def|class) {name}\b", sources[path])]
    assert (len(links) > 50, missing) == (True, [])
