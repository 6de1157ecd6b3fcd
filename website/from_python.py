"""The reference page of the Python API, generated from the signatures and docstrings of the public names."""

import ast
import inspect
from collections.abc import Iterator
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import cache
from importlib import import_module
from itertools import groupby, pairwise
from textwrap import dedent
from typing import Any, get_args

import tfraft
from tests.upgrade.public_names import public_names as released_or_listed

FIRST = ("aconnect", "connect", "AsyncClient", "Client")
"""Most readers look for these."""


def public_names() -> Iterator[str]:
    """Everything in `tfraft.__all__`, by package. An inherited method is described only under the first class."""
    described: dict[object, str] = {}
    names = [*FIRST, *sorted(set(tfraft.__all__) - {"__version__", *FIRST}, key=lambda name: (heading(name), name))]
    for title, within in groupby(names, key=heading):
        yield from (f"## {title}", "")
        for name in within:
            value = getattr(tfraft, name)
            yield from (f"### {name}", "")
            if inspect.isclass(value):
                yield from class_section(value, described)
            elif inspect.isfunction(value):
                yield from (f"`{signature(value)}`", "", docstring(value), "")
            elif get_args(value):
                yield from alias_section(name)
            else:
                yield from (f"A constant of the type `{type(value).__name__}`.", "")


def heading(name: str) -> str:
    """The heading above a public name: that of its package."""
    return "Connecting" if name in FIRST else tfraft._MODULE_OF[name].split(".")[1].capitalize()


def class_section(kind: type, described: dict[object, str]) -> Iterator[str]:
    """The constructor, the docstring and the members of a class. `described` has the class of each method so far."""
    if is_dataclass(kind):
        yield f"`{kind.__name__}({', '.join(field.name for field in fields(kind) if field.init)})`"
    elif issubclass(kind, Enum):
        yield ", ".join(f"`{member.name}`" for member in kind)
    elif is_ours(kind.__init__):
        yield f"`{kind.__name__}({parameters(kind.__init__)})`"
    if issubclass(kind, Exception):
        yield from ("", f"A kind of `{kind.__bases__[0].__name__}`.")
    yield from ("", docstring(kind), "")
    methods = dict(methods_of(kind))
    if others := sorted({described[method] for method in methods.values() if method in described}):
        yield from (f"It shares methods with {', '.join(f'[{name}](#{name.lower()})' for name in others)}.", "")
    for name, method in methods.items():
        if described.setdefault(method, kind.__name__) == kind.__name__:
            is_property = isinstance(inspect.getattr_static(kind, name), property)
            text = " ".join(docstring(method).split())
            yield f"* `{name if is_property else signature(method, name)}`" + (f": {text}" if text else "")
    yield ""


def alias_section(name: str) -> Iterator[str]:
    """A type alias as written in the source, and the docstring below it."""
    module = ast.parse(inspect.getsource(import_module(tfraft._MODULE_OF[name])))
    for statement, following in pairwise(module.body):
        if isinstance(statement, ast.Assign) and ast.unparse(statement.targets[0]) == name:
            yield from (f"The type `{ast.unparse(statement.value)}`.", "", ast.literal_eval(following.value), "")


def methods_of(kind: type) -> Iterator[tuple[str, Any]]:
    """The public methods and properties of a class by name, without those that it inherits from Python's classes."""
    for name in dir(kind):
        member = inspect.getattr_static(kind, name, None)
        function = getattr(member, "fget", None) or getattr(member, "__func__", member)
        if is_ours(function) and f"tfraft.{kind.__name__}.{name}" in released_or_listed():
            yield name, function


def is_ours(function: Any) -> bool:
    """Whether this is a function of tf-raft."""
    return inspect.isfunction(function) and function.__module__.startswith("tfraft")


def docstring(value: Any) -> str:
    """A docstring, which is plain text with `code`, as Markdown."""
    parts = (inspect.getdoc(value) or "").split("`")
    parts[::2] = (part.replace("*", r"\*").replace("<", r"\<") for part in parts[::2])
    return "`".join(parts)


def signature(function: Any, name: str = "") -> str:
    """The signature as written in the source; `inspect.signature` differs between versions of Python."""
    node = definition(function)
    prefix = "async " if isinstance(node, ast.AsyncFunctionDef) else ""
    return f"{prefix}{name or node.name}({parameters(function)}) -> {ast.unparse(node.returns)}"


def parameters(function: Any) -> str:
    """The parameters of a function, without `self` or `cls`."""
    text = ast.unparse(definition(function).args)
    return text.partition(", ")[2] if text.startswith(("self", "cls")) else text


@cache
def definition(function: Any) -> Any:
    """The syntax tree of a function."""
    return ast.parse(dedent(inspect.getsource(function))).body[0]
