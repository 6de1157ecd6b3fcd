"""Keeps methods from using attributes of their class as state, as with `seen = set()` without a type.

Such a set would exist only in the process of the leader. Constants look the same, so it is the change that is refused:
everything mutable in the class is compared with a copy after each call, and put back if it differs. The same
goes for the classes of the records in its fields, such as one that numbers its instances.
"""

from collections import ChainMap, UserDict, UserList
from collections.abc import Container, Iterator
from contextlib import suppress
from copy import copy
from enum import Enum
from types import SimpleNamespace
from typing import Any, Final

from tfraft.errors import CommandError, SettingError
from tfraft.objects.defaults import is_field_call
from tfraft.objects.values.hooks import direct_parts_of, pairs_in, put_back
from tfraft.objects.values.kind import is_cached
from tfraft.objects.values.mutables import MUTABLE, mutables_in
from tfraft.objects.values.records import ATOMS, compared_names, declared_names

_WRAPPERS: Final = (SimpleNamespace, UserDict, UserList, ChainMap)
_LIBRARIES: Final = ("builtins", "abc", "typing", "tfraft", "msgspec", "pydantic")


class ClassState:
    """The attributes of an object's class `cls`, of the `records` in its `fields`, and of their bases. Raises
    SettingError if one of them can only be meant as state, but is no field."""

    def __init__(self, title: str, cls: type, fields: Container[str], records: list[type]) -> None:
        bases = (base for one in (cls, *records) for base in one.__mro__)
        classes = [base for base in dict.fromkeys(bases) if base.__module__.partition(".")[0] not in _LIBRARIES]
        self._titles = dict.fromkeys(cls.__mro__, title)
        self._classes = list(classes)
        for outer in self._classes:  # The list grows, so classes are found at any depth.
            inner = (one for one in vars(outer).values() if type(one) is type)
            self._classes += [one for one in inner if one.__qualname__ == f"{outer.__qualname__}.{one.__name__}"]
        for base, name, value in self._attributes():
            is_state = is_field_call(value) or (isinstance(value, Iterator) and not hasattr(value, "read"))
            if is_state and base in classes and not (name in fields and base in cls.__mro__):
                raise SettingError(
                    f"{self._title_of(base, name)} would not be replicated: declare a field, with its type"
                )
        self._watched: list[tuple[str, Any, type | None]] = []
        """Each with the title of its attribute, and with the class of the object whose `__dict__` it is."""
        self._live: list[Any] = []
        self._copies: list[Any] = [None]

    def remember(self) -> None:
        """Call this before a method: the application itself may change its classes."""
        if self._live != self._copies:
            self._watched = [
                (self._title_of(base, name), *found)
                for base, name, value in self._attributes()
                for found in _mutables_of(value, base)
            ]
            mutables = [one for _, one, _ in self._watched]
            self._live = [*mutables, *map(vars, self._classes)]
            self._copies = [*map(copy, mutables), *(dict(vars(base)) for base in self._classes)]

    def check(self) -> None:
        """Undo what a method has changed, and raise CommandError if there was anything."""
        if self._live == self._copies:
            return
        changed = []
        for (name, live, owner), before in zip(self._watched, self._copies, strict=False):
            if live != before and not (owner and _has_only_cached(owner, live, before)):
                changed.append(name)
                _put_back(live, before)
        for base, before in zip(self._classes, self._copies[len(self._watched) :], strict=True):
            for name in filter(_is_of_user, {*vars(base), *before}):
                if name not in before or vars(base).get(name, self) is not before[name]:
                    changed.append(self._title_of(base, name))
                    setattr(base, name, before[name]) if name in before else delattr(base, name)
        if changed:
            raise CommandError(
                f"{changed[0]} is an attribute of the class, so its change would not be replicated: "
                "declare it as a field, with its type"
            )

    def _title_of(self, base: type, name: str) -> str:
        return f"{self._titles.get(base, base.__name__)}.{name}"

    def _attributes(self) -> list[tuple[type, str, Any]]:
        return [(base, name, one) for base in self._classes for name, one in vars(base).items() if _is_of_user(name)]


def _is_of_user(name: str) -> bool:
    return not name.endswith("__") and name != "_type"


class _Contents:
    """Stands for a mutable object whose `==` might overlook a change, since it depends on the `__eq__` of a record."""

    __hash__ = None  # type: ignore[assignment]

    def __init__(self, mutable: Any, remembered: list[Any] | None = None) -> None:
        self.mutable = mutable
        self._remembered = remembered

    @property
    def parts(self) -> list[Any]:
        return direct_parts_of(self.mutable) if self._remembered is None else self._remembered

    def __copy__(self) -> "_Contents":
        return _Contents(self.mutable, self.parts)

    def __eq__(self, other: Any) -> bool:
        own = self.parts
        others = other.parts
        pairs = zip(own, others, strict=False)
        return len(own) == len(others) and all(one is two or (type(one) in ATOMS and one == two) for one, two in pairs)


def _mutables_of(value: Any, owner: type) -> Iterator[tuple[Any, type | None]]:
    """Objects from other modules, such as loggers, are left alone: they may change when they are only used."""
    is_own = isinstance(value, _WRAPPERS) or type(value).__module__ == owner.__module__
    holder = value
    if is_own and not callable(value) and not isinstance(value, MUTABLE):
        value = getattr(value, "__dict__", value)
    with suppress(RecursionError):
        for one in mutables_in(value):
            mutable = one if isinstance(one, MUTABLE) else getattr(one, "__dict__", one)
            if not isinstance(mutable, MUTABLE) or any(
                map(_has_own_equality, set(map(type, direct_parts_of(mutable))))
            ):
                mutable = _Contents(mutable)
            is_of_holder = one is value and value is not holder
            yield mutable, type(holder) if is_of_holder else type(one) if hasattr(one, "__dict__") else None


def _has_own_equality(cls: type) -> bool:
    return compared_names(cls) != declared_names(cls) if declared_names(cls) else False


def _has_only_cached(owner: type, live: Any, before: Any) -> bool:
    """Whether an object has only got the results of cached properties, or what an enum remembers, as for `~flag`."""
    if isinstance(live, _Contents):
        live = live.mutable
        before = dict(pairs_in(before.parts))

    def is_cache(name: str) -> bool:
        is_of_enum = issubclass(owner, Enum) and name.startswith("_") and name.endswith("_")
        return is_of_enum or name == "_attrs_cached_hash" or (name not in before and is_cached(owner, name))

    names = {*live, *before} if type(live) is dict else ()
    return bool(names) and all(is_cache(name) or live.get(name, live) is before.get(name, before) for name in names)


def _put_back(live: Any, before: Any) -> None:
    if isinstance(live, _Contents):
        put_back(live.mutable, before.parts)
    else:
        put_back(live, direct_parts_of(before))
