"""Keeps methods from using attributes of their class as state, as with `seen = set()` without a type.

Such a set would exist only in the process of the leader. But a constant looks the same, so we refuse only changes:
after each call, everything mutable in the class is compared with a copy, and restored if it differs. The same applies
to the classes of the records in the fields, such as a class that counts its instances.
"""

from collections import ChainMap, UserDict, UserList
from collections.abc import Container, Iterator
from contextlib import suppress
from contextvars import Context
from copy import copy
from enum import Enum
from types import SimpleNamespace
from typing import Any, Final, NamedTuple

from tfraft.errors import CommandError, SettingError
from tfraft.objects.defaults import is_field_call
from tfraft.objects.values.hooks import direct_parts_of, pairs_in, put_back
from tfraft.objects.values.kind import is_cached
from tfraft.objects.values.mutables import MUTABLE, mutables_in
from tfraft.objects.values.records import ATOMS, compared_names, declared_names

_WRAPPERS: Final = (SimpleNamespace, UserDict, UserList, ChainMap)
_LIBRARIES: Final = ("builtins", "abc", "typing", "tfraft", "msgspec", "pydantic")
"""Base classes from these packages are not watched."""


class _Watched(NamedTuple):
    """A mutable object within the class attribute `title`.

    If `mutable` is the `__dict__` of an object, `owner` is the class of that object."""

    title: str
    mutable: Any
    owner: type | None


class ClassState:
    """Watches the class attributes of `cls`, of the classes in `records`, and of their base classes.

    Raises SettingError if an attribute is clearly meant as state, such as an iterator, but is not among `fields`."""

    def __init__(self, title: str, cls: type, fields: Container[str], records: list[type]) -> None:
        bases = (base for used_class in (cls, *records) for base in used_class.__mro__)
        classes = [base for base in dict.fromkeys(bases) if base.__module__.partition(".")[0] not in _LIBRARIES]
        self._titles = dict.fromkeys(cls.__mro__, title)
        self._classes = list(classes)
        for outer in self._classes:  # The list grows, so classes are found at any depth.
            self._classes += _classes_defined_in(outer)
        for base, name, value in self._attributes():
            is_iterator = isinstance(value, Iterator) and not hasattr(value, "read")  # Files are iterators, too.
            is_state = is_field_call(value) or is_iterator
            is_field = name in fields and base in cls.__mro__
            if is_state and base in classes and not is_field:
                raise SettingError(
                    f"{self._title_of(base, name)} would not be replicated: declare a field, with its type"
                )
        self._watched: list[_Watched] = []
        self._live: list[Any] = []
        """The watched objects, followed by the `__dict__` of each class."""
        self._copies: list[Any] = [None]
        """A copy of each item of `_live`. The list starts out unequal to `_live`, so that the first `remember` fills
        both."""

    def remember(self) -> None:
        """Copy the current state. Call this before each method, because the application itself may change its
        classes."""
        if self._live != self._copies:
            self._watched = [
                _Watched(self._title_of(base, name), mutable, owner)
                for base, name, value in self._attributes()
                for mutable, owner in _mutables_of(value, base)
            ]
            mutables = [watched.mutable for watched in self._watched]
            self._live = [*mutables, *map(vars, self._classes)]
            self._copies = [*map(copy, mutables), *(dict(vars(base)) for base in self._classes)]

    def check(self) -> None:
        """Undo any changes since `remember`, and raise CommandError if there were some."""
        if self._live == self._copies:
            return
        changed = []
        for (title, live, owner), before in zip(self._watched, self._copies, strict=False):
            if live != before and not (owner and _only_caches_changed(owner, live, before)):
                changed.append(title)
                _put_back(live, before)
        class_copies = self._copies[len(self._watched) :]
        for base, before in zip(self._classes, class_copies, strict=True):
            for name in filter(_is_user_attribute, {*vars(base), *before}):
                if name not in before:
                    changed.append(self._title_of(base, name))
                    delattr(base, name)
                elif name not in vars(base) or vars(base)[name] is not before[name]:
                    changed.append(self._title_of(base, name))
                    setattr(base, name, before[name])
        if changed:
            raise CommandError(
                f"{changed[0]} is an attribute of the class, so its change would not be replicated: "
                "declare it as a field, with its type"
            )

    def _title_of(self, base: type, name: str) -> str:
        return f"{self._titles.get(base, base.__name__)}.{name}"

    def _attributes(self) -> list[tuple[type, str, Any]]:
        return [
            (base, name, value)
            for base in self._classes
            for name, value in vars(base).items()
            if _is_user_attribute(name)
        ]


def _classes_defined_in(outer: type) -> list[type]:
    classes = (member for member in vars(outer).values() if type(member) is type)
    return [inner for inner in classes if inner.__qualname__ == f"{outer.__qualname__}.{inner.__name__}"]


def _is_user_attribute(name: str) -> bool:
    return not name.endswith("__") and name != "_type"


class _Contents:
    """Wraps a mutable object, and compares its parts by identity.

    This is for objects whose own `==` might overlook a change, because it depends on the `__eq__` of a record."""

    __hash__ = None  # type: ignore[assignment]

    def __init__(self, mutable: Any, remembered: list[Any] | None = None) -> None:
        self.mutable = mutable
        self._remembered = remembered

    @property
    def parts(self) -> list[Any]:
        return direct_parts_of(self.mutable) if self._remembered is None else self._remembered

    def __copy__(self) -> _Contents:
        return _Contents(self.mutable, self.parts)

    def __eq__(self, other: Any) -> bool:
        own = self.parts
        others = other.parts
        if len(own) != len(others):
            return False
        pairs = zip(own, others, strict=True)
        return all(part is other_part or (type(part) in ATOMS and part == other_part) for part, other_part in pairs)


def _mutables_of(value: Any, owner: type) -> Iterator[tuple[Any, type | None]]:
    """The `mutable` and the `owner` of each `_Watched` in an attribute of the class `owner`.

    Objects from other modules, such as loggers, are not watched, because merely using them may change them."""
    if isinstance(value, Context):  # `Replicated` keeps one. Its values are the application's, like global variables.
        return
    is_own = isinstance(value, _WRAPPERS) or type(value).__module__ == owner.__module__
    holder = value
    if is_own and not callable(value) and not isinstance(value, MUTABLE):
        value = getattr(value, "__dict__", value)
    with suppress(RecursionError):
        for part in mutables_in(value):
            mutable = part if isinstance(part, MUTABLE) else getattr(part, "__dict__", part)
            if not _can_compare_with_copy(mutable):
                mutable = _Contents(mutable)
            if part is value and value is not holder:
                yield mutable, type(holder)
            elif hasattr(part, "__dict__"):
                yield mutable, type(part)
            else:
                yield mutable, None


def _can_compare_with_copy(mutable: Any) -> bool:
    """Whether `==` with a copy of this object finds every change."""
    if not isinstance(mutable, MUTABLE):
        return False
    classes = {type(part) for part in direct_parts_of(mutable)}
    return not any(_has_own_equality(cls) for cls in classes)


def _has_own_equality(cls: type) -> bool:
    names = declared_names(cls)
    return bool(names) and compared_names(cls) != names


def _only_caches_changed(owner: type, live: Any, before: Any) -> bool:
    """Whether all changes to an object are cached values: those of cached properties, or of an enum, as for `~flag`."""
    if isinstance(live, _Contents):
        live = live.mutable
        before = dict(pairs_in(before.parts))

    def is_cache(name: str) -> bool:
        is_of_enum = issubclass(owner, Enum) and name.startswith("_") and name.endswith("_")
        if is_of_enum or name == "_attrs_cached_hash":
            return True
        return name not in before and is_cached(owner, name)

    def is_unchanged(name: str) -> bool:
        return name in live and name in before and live[name] is before[name]

    if type(live) is not dict:
        return False
    names = {*live, *before}
    return bool(names) and all(is_cache(name) or is_unchanged(name) for name in names)


def _put_back(live: Any, before: Any) -> None:
    if isinstance(live, _Contents):
        put_back(live.mutable, before.parts)
    else:
        put_back(live, direct_parts_of(before))
