"""Carries a student's code forward: the file of a later step begins with their own code from earlier steps."""

import ast
import re
from collections.abc import Mapping
from typing import Final

_HEADING: Final = "# --- From "
_FUTURE: Final = re.compile(r"^from __future__ import [\w, ]+(?:#.*)?\n", re.MULTILINE)


def continued_by(step: str) -> list[str]:
    """The earlier steps whose code a step begins with."""
    return ["election", "log"] if step == "persistence" else []


def carry_code_over(step: str, start: str, codes: Mapping[str, str], starts: Mapping[str, str]) -> str:
    """The starter of a step, followed by the student's code for earlier steps.

    `start` is the starter. `codes` has the student's code by step; a missing step gets its starter from `starts`. If
    two files define the same name differently, the name in the later file gets its step as a suffix."""
    defined_so_far = _definitions(parse_or_empty(start))
    parts = [start]
    futures: dict[str, None] = {}
    for name in continued_by(step):
        code = codes[name] if name in codes else starts[name]
        definitions = _definitions(parse_or_empty(code))
        different = {
            identifier for identifier, text in definitions.items() if defined_so_far.get(identifier, text) != text
        }
        # Two definitions with the same text also differ if they use a name whose definitions differ.
        # Each round follows one more step of such a chain.
        for _ in range(len(definitions)):
            if not different:
                break
            uses = re.compile(rf"\b({'|'.join(different)})\b")
            different |= {
                identifier
                for identifier, text in definitions.items()
                if identifier in defined_so_far and uses.search(text)
            }
        code = _without_docstring(_renamed(code, different, f"_{name}"))
        defined_so_far = definitions | defined_so_far
        futures |= dict.fromkeys(_FUTURE.findall(code))
        parts.append(f"{_HEADING}{name}.py ---\n\n\n{_FUTURE.sub('', code).strip()}\n")
    if futures:  # Python accepts `from __future__` imports only at the top of a file.
        parts[0] = start.replace('"""\n\n', f'"""\n\n{"".join(futures)}\n', 1)
    return "\n\n".join(parts)


def without_carried(start: str) -> str:
    """The beginning of a file that `carry_code_over` has made, up to the code of earlier steps."""
    return start.partition(_HEADING)[0]


def parse_or_empty(code: str) -> ast.Module:
    """The syntax tree. It is empty if the code has syntax errors, so such code is carried forward unchanged."""
    try:
        return ast.parse(code)
    except SyntaxError, ValueError:
        return ast.Module([], [])


def _definitions(tree: ast.Module) -> dict[str, str]:
    """The code of each function, class and variable of a file, by its name."""
    definitions = {}
    for statement in tree.body:
        if isinstance(statement, ast.FunctionDef | ast.ClassDef):
            definitions[statement.name] = ast.unparse(statement)
        elif isinstance(statement, ast.Assign | ast.AnnAssign):
            names = (node for node in ast.walk(statement) if isinstance(node, ast.Name))
            definitions |= {name.id: ast.unparse(statement) for name in names if isinstance(name.ctx, ast.Store)}
    return definitions


def _renamed(code: str, names: set[str], suffix: str) -> str:
    """The code with a suffix for these names. Attributes, strings and comments stay as they are."""
    tree = parse_or_empty(code)
    lines = [line.encode() for line in code.split("\n")]
    ends = []
    for node in ast.walk(tree):
        if isinstance(node, ast.Name | ast.arg):
            name = node.id if isinstance(node, ast.Name) else node.arg
            if name in names and lines[node.lineno - 1].startswith(name.encode(), node.col_offset):
                ends.append((node.lineno - 1, node.col_offset + len(name.encode())))
        elif isinstance(node, ast.FunctionDef | ast.ClassDef | ast.Global):
            if isinstance(node, ast.Global):
                defined = set(node.names)
            elif node in tree.body:
                defined = {node.name}
            else:
                continue
            found = (re.search(rb"\b%s\b" % name.encode(), lines[node.lineno - 1]) for name in defined & names)
            ends += [(node.lineno - 1, match.end()) for match in found if match]
    for row, end in sorted(ends, reverse=True):
        lines[row] = lines[row][:end] + suffix.encode() + lines[row][end:]
    return b"\n".join(lines).decode()


def _without_docstring(code: str) -> str:
    tree = parse_or_empty(code)
    lines = code.split("\n")
    if ast.get_docstring(tree) is not None:
        del lines[tree.body[0].lineno - 1 : tree.body[0].end_lineno]
    return "\n".join(lines)
