"""The copy of tf-raft in the browser's tab has every module that it imports."""

import ast

from tests.support.project import SOURCE, from_root, source_files, syntax_tree
from tests.support.systems import TAKES_SECONDS
from website.tab.build import UNUSED

pytestmark = TAKES_SECONDS


def imported_names(path):
    for node in ast.walk(syntax_tree(path)):
        if isinstance(node, ast.Import):
            yield from (name.name for name in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from (f"{node.module}.{name.name}" for name in node.names)


def test_no_module_in_the_tab_imports_a_part_that_is_left_out():
    left_out = tuple(f"tfraft.{part.replace('/', '.')}." for part in UNUSED)
    kept = set(source_files()) - {*source_files(*UNUSED), SOURCE / "__main__.py"}
    missing = [
        (from_root(path), name) for path in kept for name in imported_names(path) if f"{name}.".startswith(left_out)
    ]
    assert missing == []
