"""Finds the names that migration steps use. They are stored, to notice a new step without a higher schema.

The names come from the bytecode, since the source may be missing. But each compiler finds others in the same code: only
Python 3.12 and later compile a comprehension as a part of its function, and -O drops `assert`. So if another compiler
has stored the names, only those can be compared that every compiler finds. These come from the source.
"""

import ast
import inspect
import sys
import textwrap
from collections.abc import Callable, Iterator
from typing import Any, Final

COMPILER: Final = f"{sys.implementation.cache_tag} -O{sys.flags.optimize}"


def names_in(function: Callable[..., Any]) -> set[str]:
    """The identifiers in the body of a function: the names that it uses, and strings that could be names."""
    code = getattr(inspect.unwrap(function), "__code__", None)
    words = [] if code is None else [*code.co_names, *code.co_consts]
    return {word for word in words if isinstance(word, str) and word.isidentifier()}


def certain_names_in(function: Callable[..., Any]) -> set[str]:
    """Those of `names_in` that every compiler finds; none if the source is missing."""
    try:
        definition: Any = ast.parse(textwrap.dedent(inspect.getsource(function))).body[0]
    except OSError, TypeError, SyntaxError, IndexError:
        return set()
    return names_in(function).intersection(_certain_names(getattr(definition, "body", [])))


def _certain_names(nodes: Any) -> Iterator[object]:
    """The attributes in this code, and its constant arguments, as in `old.take("price", int)`."""
    for node in nodes:
        match node:
            case ast.ListComp() | ast.SetComp() | ast.DictComp() | ast.GeneratorExp():
                yield from _certain_names([node.generators[0].iter])  # The function itself evaluates only this part.
                continue
            case ast.Assert() | ast.Lambda() | ast.FunctionDef() | ast.ClassDef():
                continue
            case ast.If() if "__debug__" in ast.unparse(node.test):
                continue
            case ast.Attribute():
                yield node.attr
            case ast.Call():
                yield from (argument.value for argument in node.args if isinstance(argument, ast.Constant))
        yield from _certain_names(ast.iter_child_nodes(node))
