"""The text of a student's file, and what its lines do: which of them write a field, test it, or choose a branch.

An `Outline` is the syntax tree of a file. A `Trail` has the lines that ran in one call. When a rule is broken, the
check asks the trail for the responsible line. The answer is None if no line that ran is related to the rule: then
code is missing, and no line should be marked.
"""

import ast
import warnings
from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import cached_property
from pathlib import Path
from typing import Final

from tfraft.support.user_text import text_of

_MUTATING: Final = {"add", "append", "clear", "discard", "extend", "insert", "pop", "remove", "update"}
"""The methods that change a list, a set or a dict in place."""
_CONTAINERS: Final = (ast.Dict, ast.DictComp, ast.List, ast.ListComp, ast.Set, ast.SetComp)
_STATELESS: Final = {"NewType", "TypeVar", "auto", "field", "frozenset", "getLogger", "namedtuple", "print"}
"""The functions whose calls at the top level of a file create no global state."""


def source_of(path: Path) -> str:
    """The text of a student's file. A character of another encoding is replaced: it is usually in a comment."""
    return text_of(path.read_bytes(), "replace")


def outline_of(path: Path) -> Outline:
    """The syntax tree of a Python file. Raises SyntaxError."""
    with warnings.catch_warnings(action="ignore"):
        return Outline(ast.parse(source_of(path), str(path)))


class Outline:
    """The syntax tree of a file, by line."""

    def __init__(self, tree: ast.Module) -> None:
        self.tree = tree

    @cached_property
    def nodes(self) -> dict[int, list[ast.AST]]:
        """The statements and expressions that begin in each line."""
        nodes = defaultdict(list)
        for node in ast.walk(self.tree):
            nodes[getattr(node, "lineno", 0)].append(node)
        return nodes

    @cached_property
    def imported(self) -> set[str]:
        """The modules and packages at the top level that the file imports anywhere."""
        names = set()
        for node in ast.walk(self.tree):
            match node:
                case ast.Import(names=aliases):
                    names |= {alias.name for alias in aliases}
                case ast.ImportFrom(module=str(module), level=0):
                    names.add(module)
        return {name.partition(".")[0] for name in names}

    @cached_property
    def assigns_shared(self) -> bool:
        """Whether the file assigns an attribute of a class, a function or a module."""
        nodes = list(ast.walk(self.tree))
        defined = {node.name for node in nodes if isinstance(node, ast.FunctionDef | ast.ClassDef)}
        defined |= {node.asname or node.name.partition(".")[0] for node in nodes if isinstance(node, ast.alias)}
        assigned = (node for node in nodes if isinstance(node, ast.Attribute) and isinstance(node.ctx, ast.Store))
        return any(_is_shared(node.value, defined) for node in assigned)

    @cached_property
    def passed_on(self) -> set[str]:
        """The names and attributes whose values may change, because the file uses them for more than lookups."""
        names = set()
        for parent in ast.walk(self.tree):
            for node in ast.iter_child_nodes(parent):
                if isinstance(node, ast.alias) and node.asname:
                    names.add(node.name)
                elif isinstance(node, ast.Name | ast.Attribute) and not _only_looks_into(parent, node):
                    names.add(node.id if isinstance(node, ast.Name) else node.attr)
        return names

    def has_global_state(self, passed_on: set[str]) -> bool:
        """Whether the file may keep anything from one call to the next, other than in `me`.

        A global list, set or dict counts as a constant table, unless its name is in `passed_on` (see that property)."""
        for node in ast.walk(self.tree):
            match node:
                case ast.Global() | ast.Nonlocal() | ast.Name(id="cache" | "lru_cache" | "globals" | "cls"):
                    return True
                case ast.Attribute(attr="cache" | "lru_cache"):
                    return True
        assignments = [node for node in self.tree.body if isinstance(node, ast.Assign)]
        tables = [node.value for node in assignments if all(_stays_local(name, passed_on) for name in node.targets)]
        found = (node for node in _run_on_import(self.tree) if _may_create_state(node))
        return self.assigns_shared or any(isinstance(node, ast.Call) or node not in tables for node in found)

    def function_at(self, line: int) -> ast.FunctionDef | None:
        """The innermost function that contains this line."""
        functions = [node for node in self._around(line) if isinstance(node, ast.FunctionDef)]
        return functions[-1] if functions else None

    def condition_of(self, line: int | None) -> int | None:
        """The line of the innermost `if` that contains this line."""
        return next((node.lineno for node in reversed(self._around(line or 0)) if isinstance(node, ast.If)), None)

    @cached_property
    def _blocks(self) -> list[ast.stmt]:
        return [node for node in ast.walk(self.tree) if isinstance(node, ast.FunctionDef | ast.If)]

    def guard_of(self, line: int | None) -> int | None:
        """Like `condition_of`, but only for an `if` with `and` or `or`: a missing condition would belong there."""
        condition = self.condition_of(line)
        is_compound = any(isinstance(node, ast.BoolOp) for node in self.nodes[condition or 0])
        return condition if is_compound else None

    def _around(self, line: int) -> list[ast.stmt]:
        return [node for node in self._blocks if node.lineno <= line <= (node.end_lineno or 0)]


class Trail:
    """The lines that ran in one call, in their order. A line counts again when its function returns from it.

    `assigned` has the line that last set each field of `me`."""

    def __init__(self, outline: Outline, function: str, ran: list[int], assigned: dict[str, int]) -> None:
        self.function = function
        self.outline = outline
        self.ran = ran
        self.assigned = assigned

    def wrote(self, *fields: str) -> int | None:
        """The line that last wrote a field, by assignment or in place. Uses the first of `fields` that was written."""
        for field in fields:
            position = self._last(lambda node, field=field: _changes(node, field))  # type: ignore[misc]
            line = self.assigned.get(field) if position is None else self.ran[position]
            if line:
                return line if line in self.ran else None  # Otherwise it is a line of another file.
        return None

    def computed(self, field: str) -> int | None:
        """The line that computed the value of a field, which another line may only have stored."""
        position = self._last(lambda node: _changes(node, field))
        return self.wrote(field) if position is None else self._origin(position)

    def compared(self, *fields: str) -> int | None:
        """The last line that compared one of these fields with something."""
        position = self._last(lambda node: isinstance(node, ast.Compare) and reads_attribute(node, *fields))
        return None if position is None else self.ran[position]

    def tested(self, *fields: str) -> int | None:
        """The last line that compared one of these fields with something, or else the last that read one."""
        position = self._last(lambda node: isinstance(node, ast.Attribute) and reads_attribute(node, *fields))
        return self.compared(*fields) or (None if position is None else self.ran[position])

    def skipped(self, field: str) -> int | None:
        """The last `if` that ran and that guards a write to `field`, or a call of the method of that name."""

        def does_it(node: ast.AST) -> bool:
            return _changes(node, field) or (isinstance(node, ast.Call) and getattr(node.func, "attr", "") == field)

        position = self._last(lambda node: isinstance(node, ast.If) and any(map(does_it, ast.walk(node))))
        return None if position is None else self.ran[position]

    def allowed(self, field: str) -> int | None:
        """The line of the `if` around the last write to a field. Without an `if`, the line of that write."""
        line = self.wrote(field)
        return self.outline.condition_of(line) or line

    def decided(self) -> int | None:
        """The line that computed the result. If the result is a constant, the last condition before the `return`."""
        own_positions = [
            position for position in range(len(self.ran)) if self._function_name(position) == self.function
        ]
        for position in reversed(own_positions):
            nodes = self.outline.nodes[self.ran[position]]
            if any(isinstance(node, ast.If) or _returns_expression(node) for node in nodes):
                return self._origin(position)
        return None

    def can_say_yes(self) -> bool:
        """Whether the function has a `return` with anything but False or None."""
        functions = (node for node in self.outline.tree.body if getattr(node, "name", "") == self.function)
        results = [node.value for function in functions for node in ast.walk(function) if isinstance(node, ast.Return)]
        return any(result is not None and getattr(result, "value", True) for result in results)

    def _last(self, matches: Callable[[ast.AST], bool], before: int | None = None) -> int | None:
        """The index in `ran` of the last line that has a matching node."""
        positions = reversed(range(len(self.ran) if before is None else before))
        return next(
            (position for position in positions if any(map(matches, self.outline.nodes[self.ran[position]]))), None
        )

    def _origin(self, position: int) -> int | None:
        """Follow a line that only passes a value on to the line that computed it."""
        line = self.ran[position]
        statement = next((node for node in self.outline.nodes[line] if isinstance(node, ast.stmt)), None)
        value = getattr(statement, "test", None) or getattr(statement, "value", None)
        if isinstance(value, ast.UnaryOp):
            value = value.operand
        earlier = None
        match value:
            case ast.Name(id=name):
                earlier = self._last(lambda node: _assigns(node, name), position)
            case ast.Call(func=ast.Name(id=name)):
                # The line is recorded before the called function runs and, if it returns a value, also after that.
                end = position + 1
                while end < len(self.ran) and self._function_name(end) != self._function_name(position):
                    end += 1
                if name != self.function:
                    return Trail(self.outline, name, self.ran[:end], {}).decided() or line
            case ast.BoolOp(values=values) if all(isinstance(operand, ast.Name) for operand in values):
                return None  # The value combines several variables, so no single line is responsible.
        return line if earlier is None else self._origin(earlier)

    def _function_name(self, position: int) -> str:
        function = self.outline.function_at(self.ran[position])
        return function.name if function else ""


def reads_attribute(node: ast.AST, *fields: str) -> bool:
    """Whether the code reads an attribute with one of these names."""
    attributes = (child for child in ast.walk(node) if isinstance(child, ast.Attribute))
    return any(child.attr in fields and isinstance(child.ctx, ast.Load) for child in attributes)


def _changes(node: ast.AST, field: str) -> bool:
    match node:
        case ast.Attribute(attr=name, ctx=ast.Store()):
            return name == field
        case ast.Subscript(value=ast.Attribute(attr=name), ctx=ast.Store() | ast.Del()):
            return name == field
        case ast.Attribute(value=ast.Attribute(attr=name), attr=method):
            return name == field and method in _MUTATING
    return False


def _stays_local(target: ast.expr, passed_on: set[str]) -> bool:
    return isinstance(target, ast.Name) and target.id not in passed_on


def _assigns(node: ast.AST, name: str) -> bool:
    return isinstance(node, ast.Assign) and any(getattr(target, "id", "") == name for target in node.targets)


def _returns_expression(node: ast.AST) -> bool:
    return isinstance(node, ast.Return) and not isinstance(node.value, ast.Constant | None)


def _only_looks_into(parent: ast.AST, node: ast.Name | ast.Attribute) -> bool:
    match parent:
        case ast.Assign():
            return isinstance(node.ctx, ast.Store)
        case ast.Subscript(ctx=ast.Load()) | ast.Compare() | ast.Attribute(attr="get" | "items" | "keys" | "values"):
            return True
    return False


def _is_shared(node: ast.AST, defined: set[str]) -> bool:
    """Whether this is a class, a function or a module, or is reached through one."""
    match node:
        case ast.Attribute(attr="__class__") | ast.Call(func=ast.Name(id="type")):
            return True
        case ast.Attribute(value=owner):
            return _is_shared(owner, defined)
    return isinstance(node, ast.Name) and node.id in defined


def _may_create_state(node: ast.AST) -> bool:
    if isinstance(node, ast.Call):
        return ast.unparse(node.func).rpartition(".")[2] not in _STATELESS
    return isinstance(node, _CONTAINERS)


def _run_on_import(node: ast.AST) -> Iterator[ast.AST]:
    """The nodes that run when the file is imported: all except decorators and the bodies of functions."""
    yield node
    if isinstance(node, ast.FunctionDef | ast.Lambda):
        yield from _run_on_import(node.args)
    else:
        for child in node.body if isinstance(node, ast.ClassDef) else ast.iter_child_nodes(node):
            yield from _run_on_import(child)
