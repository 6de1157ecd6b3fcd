"""The defaults of fields.

Each server has its own copy of a class, so a default such as `uuid4()` or `settings.LIMIT` may differ between them.
Such a default, which code computes, is stored before it is first used. A literal default is not stored, so it changes
when the code changes.
"""

import ast
import dataclasses
import inspect
import textwrap
from collections.abc import Callable
from contextlib import suppress
from enum import Enum
from functools import lru_cache
from typing import Any, Final

import msgspec

from tfraft.objects.values.kind import EMPTY_FACTORIES
from tfraft.objects.values.records import declared_names
from tfraft.support.record import record

NO_DEFAULT: Final = object()

_FIELD_CALL_TYPES: Final = (dataclasses.Field, type(msgspec.field()))
_UNSET: Final = (dataclasses.MISSING, msgspec.NODEFAULT)
_CONSTANT_NODES: Final = (ast.Constant, ast.List, ast.Tuple, ast.Set, ast.Dict, ast.UnaryOp, ast.BinOp)


@record
class Default:
    """The default of a field. `make` returns its value."""

    make: Callable[[], Any]
    is_computed: bool = False


def is_field_call(member: object) -> bool:
    """Whether this is the result of `dataclasses.field` or `msgspec.field`."""
    return isinstance(member, _FIELD_CALL_TYPES)


def default_of(cls: type, name: str, declared: Any) -> Default | None:
    """The default of the field `name`, for which the class has the value `declared`."""
    if is_field_call(declared):
        factory = declared.default_factory
        if not _is_unset(factory):
            return Default(factory, is_computed=factory not in EMPTY_FACTORIES)
        declared = NO_DEFAULT if _is_unset(declared.default) else declared.default
    if declared is NO_DEFAULT:
        return None
    return Default(lambda: declared, is_computed=not _is_literal(cls, name, declared))


def _is_unset(option: object) -> bool:
    return any(option is unset for unset in _UNSET)


def _is_literal(cls: type, name: str, value: Any) -> bool:
    """Whether the default of the field `name` is written with only constants, as in `60 * 60`, `Size.SMALL` and
    `Decimal("0.19")`."""
    written = _assigned_expression(cls, name)
    if written is None:  # Without the source, only the usual starting values are taken for literals.
        return not value and declared_names(value.__class__) is None
    parts = [written]
    constant_callees = ["field"]
    if not declared_names(value.__class__):  # The constructor of a record may call factories.
        constant_callees.append(type(value).__name__)
    if isinstance(written, ast.Call) and _last_names(written.func, 1) in constant_callees:
        parts = [*written.args, *(keyword.value for keyword in written.keywords)]
    enum_member = f"{type(value).__name__}.{value.name}" if isinstance(value, Enum) else None
    return all(_is_constant(part) or _last_names(part, 2) == enum_member for part in parts)


def _assigned_expression(cls: type, name: str) -> ast.expr | None:
    """The expression that the class, or the nearest of its bases, assigns to `name`."""
    for base in cls.__mro__:
        assignments = _assignments_in(base)
        if name in assignments:
            return assignments[name]
    return None


def _last_names(expression: ast.expr, count: int) -> str:
    """The end of a dotted name: `Size.SMALL` for `shop.Size.SMALL` and a count of 2."""
    return ".".join(ast.unparse(expression).split(".")[-count:])


def _is_constant(expression: ast.expr) -> bool:
    return all(isinstance(node, _CONSTANT_NODES) for node in ast.walk(expression) if isinstance(node, ast.expr))


@lru_cache(64)
def _assignments_in(cls: type) -> dict[str, ast.expr]:
    """The expression that the body of a class assigns to each name. Empty if its source is not available."""
    found: dict[str, ast.expr] = {}
    with suppress(OSError, TypeError, SyntaxError):
        definition = ast.parse(textwrap.dedent(inspect.getsource(cls))).body[0]
        for statement in getattr(definition, "body", ()):
            if isinstance(statement, ast.AnnAssign | ast.Assign) and statement.value is not None:
                targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
                found |= dict.fromkeys(map(ast.unparse, targets), statement.value)
    return found
