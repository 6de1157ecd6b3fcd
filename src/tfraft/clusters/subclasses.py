"""Decides whether `async with` calls the `start` and `stop` of a user's subclass of a cluster or a dashboard.

Before 0.5.0, these classes had no such methods. A subclass could use the names for anything, typically for methods that
call `__aenter__` and `__aexit__`, so `async with` must not call them. Since 0.5.0, a subclass can extend the inherited
methods, and `async with` must call those. Only the second kind refers to the method of its base class.
"""

import dis
from collections.abc import Iterator
from contextlib import suppress
from inspect import unwrap
from itertools import pairwise
from types import CodeType, FunctionType
from typing import Any


def extended_method(instance: object, base: type, name: str) -> Any:
    """The method `name` of `instance` if all its overrides extend that of `base`; otherwise the method of `base`."""
    classes = type(instance).__mro__
    # As in `super().start` and `MemoryCluster.start`.
    references = {("super", name), *((each.__name__, name) for each in classes)}
    for subclass in classes[: classes.index(base)]:
        if name in vars(subclass) and references.isdisjoint(_pairs_of_names(subclass, name)):
            return getattr(base, name).__get__(instance)
    return getattr(type(instance), name).__get__(instance)


def _pairs_of_names(subclass: type, method: str) -> Iterator[tuple[str, str]]:
    """The consecutive names in a method, in the functions that it wraps or contains, and in its helper methods."""
    pending: list[object] = [unwrap(vars(subclass)[method])]
    seen: set[int] = set()
    while pending:
        part = pending.pop()
        if id(part) in seen:
            continue
        seen.add(id(part))
        if isinstance(part, FunctionType):
            pending.append(part.__code__)
            for cell in part.__closure__ or ():
                with suppress(ValueError):  # The variable has no value yet.
                    pending.append(cell.cell_contents)
        elif isinstance(part, CodeType):
            names = [each.argval for each in dis.get_instructions(part) if each.opcode in dis.hasname]
            yield from pairwise(names)
            pending.extend(part.co_consts)
            pending.extend(vars(subclass).get(name) for name in names)
