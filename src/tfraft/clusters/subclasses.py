"""Decides whether `async with` calls the `start` and `stop` of a user's subclass of a cluster or a dashboard.

Before 0.5.0, these classes had no such methods. A subclass could use the names for anything, typically for methods that
call `__aenter__` and `__aexit__`, so `async with` must not call them. Since 0.5.0, a subclass can extend the inherited
methods, and `async with` must call those. Only the second kind refers to the method of its base class.
"""

from inspect import unwrap
from typing import Any

_CONTEXT_METHODS = frozenset({"__aenter__", "__aexit__"})


def extended_method(instance: object, base: type, name: str) -> Any:
    """The method `name` of `instance` if all its overrides extend that of `base`; otherwise the method of `base`."""
    classes = type(instance).__mro__
    ways_to_a_base = {"super", *(each.__name__ for each in classes)}
    for subclass in classes[: classes.index(base)]:
        if name in vars(subclass) and not _extends(vars(subclass)[name], name, ways_to_a_base):
            return getattr(base, name).__get__(instance)
    return getattr(type(instance), name).__get__(instance)


def _extends(override: Any, name: str, ways_to_a_base: set[str]) -> bool:
    code = getattr(unwrap(override), "__code__", None)
    if code is None:
        return False
    used_names = set(code.co_names)
    if used_names & _CONTEXT_METHODS:
        return False
    return name in used_names and bool(used_names & ways_to_a_base)
