"""A package whose docstring has a table of its modules lists all of them, and no others.

A module may also be named in backticks, or in the table of a listed module."""

import ast
import re
import textwrap

import pytest

from tests.support.project import SOURCE, syntax_tree

PARTIAL = {
    "tools/doctor": "The other modules are the rules, by topic.",
    "learn/museum": "The other modules are the chapters.",
}
FIRST_COLUMN = re.compile(r"^(?:[\w./]+, )*[\w./]+", re.MULTILINE)


def docstring_of(path):
    return ast.get_docstring(syntax_tree(path)) or ""


def modules_in(package):
    files = {path.stem for path in package.glob("*.py") if not path.stem.startswith("__")}
    return files | {path.parent.name for path in package.glob("*/__init__.py")}


def bare(name):
    return name.removesuffix(".py").removesuffix("/")


def rows_of(docstring, modules):
    """The names in the first column of each table of modules: a paragraph in which most lines start with one."""
    rows = set()
    for paragraph in docstring.split("\n\n"):
        cells = FIRST_COLUMN.findall(textwrap.dedent(paragraph))
        names = {bare(name) for cell in cells for name in cell.split(", ")}
        if len(names & modules) > max(2, len(names) / 2):
            rows |= names
    return rows


def listed_in(package):
    return rows_of(docstring_of(package / "__init__.py"), modules_in(package))


PACKAGES = sorted(path.parent for path in SOURCE.rglob("__init__.py"))
WITH_INDEX = [package.relative_to(SOURCE).as_posix() for package in PACKAGES if listed_in(package)]


def test_indexes_are_recognized():
    assert {"core", "node/service", "node/admission", "objects", *PARTIAL} <= set(WITH_INDEX)


@pytest.mark.parametrize("name", [name for name in WITH_INDEX if name not in PARTIAL])
def test_index_lists_every_module(name):
    package = SOURCE / name
    modules = modules_in(package)
    quoted = re.findall(r"`([\w./]+)`", docstring_of(package / "__init__.py"))
    listed = listed_in(package) | set(map(bare, quoted))
    missing = modules - listed
    for path in package.glob("*.py"):
        if missing and path.stem in listed:
            missing -= rows_of(docstring_of(path), modules)
    assert missing == set()


@pytest.mark.parametrize("name", WITH_INDEX)
def test_index_lists_only_modules_that_exist(name):
    package = SOURCE / name
    others = listed_in(package) - modules_in(package)
    assert {other for other in others if not (package / other).is_dir()} == set()
