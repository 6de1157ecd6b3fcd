"""Rules for the files of the project: their size, forbidden content, and the first commands of the README."""

import ast
import re
import subprocess
from collections import Counter
from pathlib import Path

import pytest

from tests.support.project import ROOT, from_root, project_files, source_files, syntax_tree

MAX_LINES_OF_A_FILE = 600
MAX_LINES_OF_A_FUNCTION = 60

# Composed here, so that this file does not contain them itself.
REGISTRY = re.compile(
    "|".join(
        (
            r"https?://\S*/(simple|packages|-)/",
            r"\bpypi\." + "org",
            "python" + "hosted",
            "npm" + "js",
            "--(extra-)?" + "index-url",
            "--find" + "-links",
        )
    )
)
CODE_FROM_DATA = {"dill", "marshal", "pickle", "shelve"}


def imported_modules(node: ast.AST) -> list[str]:
    """The top-level modules of an import statement; none for other nodes."""
    match node:
        case ast.Import(names=names):
            return [name.name.partition(".")[0] for name in names]
        case ast.ImportFrom(module=str(module), level=0):
            return [module.partition(".")[0]]
        case _:
            return []


def runs_data_as_code(node: ast.AST) -> bool:
    match node:
        case ast.Call(func=ast.Name(id="eval" | "exec")):
            return True
        case _:
            return not CODE_FROM_DATA.isdisjoint(imported_modules(node))


def commands_of(markdown: str) -> list[str]:
    """The commands of all fenced blocks in order, without prompts, comments and output."""
    blocks = re.findall(r"^```(\w*)\n(.*?)^```", markdown, re.MULTILINE | re.DOTALL)
    commands: list[str] = []
    for language, text in blocks:
        lines = [line.removeprefix("$ ") for line in text.splitlines() if language != "console" or line[:2] == "$ "]
        commands += [line.partition(" #")[0].strip() for line in lines]
    return [command for command in commands if command and not command.startswith("#")]


@pytest.mark.ci
def test_these_rules_see_every_file_that_git_tracks() -> None:
    tracked = subprocess.run(["git", "ls-files"], cwd=ROOT, capture_output=True, text=True).stdout.splitlines()
    assert {name for name in tracked if (ROOT / name).exists()} - set(map(from_root, project_files())) == set()


@pytest.mark.ci
def test_no_file_names_a_package_registry() -> None:
    named = [
        from_root(path)
        for path in project_files()
        if REGISTRY.search(path.read_text(encoding="utf-8", errors="replace"))
    ]
    assert named == []


@pytest.mark.parametrize("line", ["import pickle", "from marshal import loads", "eval('1')", "exec(text)"])
def test_execution_of_data_as_code_is_detected(line: str) -> None:
    assert any(runs_data_as_code(node) for node in ast.walk(ast.parse(line)))


@pytest.mark.ci
def test_source_never_executes_data_as_code() -> None:
    found = [
        f"{from_root(path)}:{getattr(node, 'lineno', 0)}"
        for path in source_files()
        for node in ast.walk(syntax_tree(path))
        if runs_data_as_code(node)
    ]
    assert found == []


def explanations_in(text, tree):
    """The numbers of the lines with only a docstring or a comment. A limit must never be a reason to explain less."""
    strings = [one for one in ast.walk(tree) if isinstance(one, ast.Expr) and is_text(one.value)]
    comments = {number for number, line in enumerate(text.splitlines(), 1) if line.lstrip().startswith("#")}
    return comments.union(*(range(string.lineno, string.end_lineno + 1) for string in strings))


def counted_lines(path, first, last, limit):
    """The number of these lines, without explanations if there are more than `limit`. Parsing all files is slow."""
    lines = set(range(first, last + 1))
    if len(lines) > limit:
        lines -= explanations_in(path.read_text(encoding="utf-8"), syntax_tree(path))
    return len(lines)


def test_docstrings_and_comments_count_as_explanations_but_not_code_with_a_comment():
    text = 'def f():\n    """One.\n\n    Two."""\n    # Why.\n    return "text"  # Why.\n'
    assert explanations_in(text, ast.parse(text)) == {2, 3, 4, 5}


def test_source_file_has_at_most_600_lines() -> None:
    lengths = {path: len(path.read_text(encoding="utf-8").splitlines()) for path in source_files()}
    sizes = {from_root(path): counted_lines(path, 1, last, MAX_LINES_OF_A_FILE) for path, last in lengths.items()}
    assert sizes
    assert {name: size for name, size in sizes.items() if size > MAX_LINES_OF_A_FILE} == {}


@pytest.mark.ci
def test_function_has_at_most_60_lines() -> None:
    sizes = [
        (f"{from_root(path)}:{node.name}", counted_lines(path, node.lineno, node.end_lineno, MAX_LINES_OF_A_FUNCTION))
        for path in source_files()
        for node in ast.walk(syntax_tree(path))
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)
    ]
    assert {name: size for name, size in sizes if size > MAX_LINES_OF_A_FUNCTION} == {}


def italic_terms(node):
    strings = [one.value.value for one in ast.walk(node) if isinstance(one, ast.Expr) and is_text(one.value)]
    prose = re.sub(r"`[^`]*`", "", "\n".join(strings))
    return [" ".join(term.lower().split()) for term in re.findall(r"(?<![\w*])\*(\w[\w\s-]*\w)\*(?![\w*])", prose)]


def is_text(node):
    return isinstance(node, ast.Constant) and isinstance(node.value, str)


@pytest.mark.ci
def test_term_is_defined_only_once() -> None:
    terms = Counter(term for path in source_files() for term in italic_terms(syntax_tree(path)))
    assert [term for term, count in terms.items() if count > 1] == []


@pytest.mark.ci
def test_terms_are_defined_only_in_opening_docstrings() -> None:
    later_statements = [statement for path in source_files() for statement in syntax_tree(path).body[1:]]
    assert [term for statement in later_statements for term in italic_terms(statement)] == []


def test_readme_starts_with_make_start_and_make_test() -> None:
    """No other installation steps are necessary, so none may precede these two."""
    readme = Path(ROOT, "README.md").read_text(encoding="utf-8")
    assert commands_of(readme)[:2] == ["make start", "make test"]
