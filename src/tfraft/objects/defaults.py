"""The defaults of fields.

Each server has its own copy of a class, so a default such as `uuid4()` or `settings.LIMIT` may differ between them.
Such a *computed* default is stored before it is first used. A literal stays in the code, and changes with it.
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
from tfraft.record import record

NO_DEFAULT: Final = object()

_FIELDS: Final = (dataclasses.Field, type(msgspec.field()))
_UNSET: Final = (dataclasses.MISSING, msgspec.NODEFAULT)
_CONSTANT: Final = (ast.Constant, ast.List, ast.Tuple, ast.Set, ast.Dict, ast.UnaryOp, ast.BinOp)


@record
class Default:
    """`make` returns the default of a field."""

    make: Callable[[], Any]
    is_computed: bool = False


def is_field_call(member: object) -> bool:
    """Whether this is the result of `dataclasses.field` or `msgspec.field`."""
    return isinstance(member, _FIELDS)


def default_of(cls: type, name: str, declared: Any) -> Default | None:
    """The default of the field `name`, for which the class has the value `declared`."""
    if is_field_call(declared):
        if not any(declared.default_factory is unset for unset in _UNSET):
            return Default(declared.default_factory, declared.default_factory not in EMPTY_FACTORIES)
        declared = NO_DEFAULT if any(declared.default is unset for unset in _UNSET) else declared.default
    if declared is NO_DEFAULT:
        return None
    return Default(lambda: declared, not _is_literal(cls, name, declared))


def _is_literal(cls: type, name: str, value: Any) -> bool:
    """Whether the source code has only constants for it, as in `60 * 60`, `Size.SMALL` and `Decimal("0.19")`."""
    written = next((found[name] for found in map(_assignments_in, cls.__mro__) if name in found), None)
    if written is None:  # Without the source, only the usual starting values are taken for literals.
        return not value and declared_names(value.__class__) is None
    parts = [written]
    callees = (
        ("field",) if declared_names(value.__class__) else ("field", type(value).__name__)
    )  # It may have factories.
    if isinstance(written, ast.Call) and ast.unparse(written.func).rpartition(".")[2] in callees:
        parts = [*written.args, *(one.value for one in written.keywords)]
    member = f"{type(value).__name__}.{value.name}" if isinstance(value, Enum) else None
    return all(_is_constant(part) or ".".join(ast.unparse(part).split(".")[-2:]) == member for part in parts)


def _is_constant(expression: ast.expr) -> bool:
    return all(isinstance(node, _CONSTANT) for node in ast.walk(expression) if isinstance(node, ast.expr))


@lru_cache(64)
def _assignments_in(cls: type) -> dict[str, ast.expr]:
    """The expressions in the body of a class by their targets; none if its source is not available."""
    found: dict[str, ast.expr] = {}
    with suppress(OSError, TypeError, SyntaxError):
        for statement in getattr(ast.parse(textwrap.dedent(inspect.getsource(cls))).body[0], "body", ()):
            if isinstance(statement, ast.AnnAssign | ast.Assign) and statement.value is not None:
                targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
                found |= dict.fromkeys(map(ast.unparse, targets), statement.value)
    return found
