"""Views of the fields that are stored entry by entry. They behave like a dict, a set and a list.

The usual operations decode only the entries that they need. All others run on a copy in a real dict, set or list, whose
changes are then assigned to the view. A view is not a subclass of dict, set or list, because C code would bypass its
methods and see an empty collection.
"""

import dis
import operator
import sys
from collections import Counter, OrderedDict, defaultdict
from collections.abc import (
    Callable,
    ItemsView,
    Iterable,
    Iterator,
    KeysView,
    MutableMapping,
    MutableSequence,
    MutableSet,
    Set,
    ValuesView,
)
from copy import copy
from functools import lru_cache, partial
from itertools import chain
from types import CodeType
from typing import Any, Self, SupportsIndex

from tfraft.errors import TypeMismatch
from tfraft.objects.fields.entries import MISSING, FieldEntries
from tfraft.objects.fields.key_finder import KeyFinder
from tfraft.objects.values.codec import ValueCodec
from tfraft.objects.values.keys import KeyCodec


class _View:
    """The base class of the views. `_empty` is an empty collection of the type that the view imitates."""

    __slots__ = ()
    _empty: Any

    def __new__(cls, *args: Any, **named: Any) -> Any:
        """`type(view)(items)` makes a real collection. `dataclasses.asdict` and other generic code rely on that."""
        backing_type = StoredMapping if cls is StoredSet else FieldEntries
        if args and type(args[0]) is backing_type:  # Only `ObjectState` passes this.
            return object.__new__(cls)
        real_type = dict if cls is StoredMapping else type(cls._empty)
        return real_type(*args, **named)

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        """The imitated type, so that `isinstance(view, dict)` and similar checks succeed."""
        return type(self._empty)

    def copy(self) -> Any:
        """A real collection with the same contents."""
        raise NotImplementedError

    def __repr__(self) -> str:
        return repr(self.copy())

    def __reduce_ex__(self, protocol: SupportsIndex) -> Any:
        """For `copy.copy`, `copy.deepcopy` and pickle."""
        return self.copy().__reduce_ex__(protocol)


def _operator_on_copy(function: Callable[[Any, Any], Any]) -> Any:
    """Make an operator method that applies `function` to real copies of its operands."""
    return lambda self, other: function(self.copy(), other.copy() if isinstance(other, _View) else other)


def _reflected(name: str, relevant: Callable[[Any, Any], Any] = lambda view, other: view.copy()) -> Any:
    """Make a reflected operator method, such as `__radd__`, for a view that is the right operand.

    Python also calls this method for `items += view`, which must change `items` in place. So the method inspects the
    caller's bytecode. `relevant` returns the part of the view that the operator needs."""

    def method(self: _View, other: Any) -> Any:
        caller = sys._getframe(1)
        is_in_place = caller.f_lasti in _augmented_assignments(caller.f_code)
        function = getattr(operator, f"__i{name}__" if is_in_place else f"__{name}__")
        return function(other, relevant(self, other))

    return method


@lru_cache(256)
def _augmented_assignments(code: CodeType) -> set[int]:
    """The offsets of the instructions for `+=`, `|=` and the like."""
    return {step.offset for step in dis.get_instructions(code) if step.opname == "BINARY_OP" and "=" in step.argrepr}


def _in_place_via_copy(function: Callable[[Any, Any], Any]) -> Any:
    """Make an in-place operator method for a mapping, such as `__iadd__`, that works on a real copy."""

    def assign(self: StoredMapping, other: object) -> Any:
        self._change_copy(function, other.copy() if isinstance(other, _View) else other)
        return self

    return assign


class StoredMapping(_View, MutableMapping[Any, Any]):
    """Stands for a dict, or for the `defaultdict`, `Counter` or `OrderedDict` that was assigned to the field."""

    __slots__ = ("_empty", "_entries", "_finder", "_keys", "_values")

    def __init__(
        self, entries: FieldEntries, finder: KeyFinder, keys: KeyCodec, values: ValueCodec, empty: Any
    ) -> None:
        self._entries = entries
        self._finder = finder
        self._keys = keys
        self._values = values
        self._empty = empty

    def __len__(self) -> int:
        return len(self._entries.data)

    def __iter__(self) -> Iterator[Any]:
        return map(self._key_of, self._names(iter))

    def __reversed__(self) -> Iterator[Any]:
        return map(self._key_of, self._names(reversed))

    def __contains__(self, key: object) -> bool:
        return self._finder.find(key) in self._entries.data

    def __getitem__(self, key: Any) -> Any:
        value = self._entries.find(self._finder.find(key), self._values)
        if value is MISSING:
            probe = copy(self._empty)
            value = probe[key]  # Raises KeyError, unless the type has a default.
            self._put_all(probe.items())
        return value

    def __setitem__(self, key: Any, value: Any) -> None:
        name = self._finder.find(key)
        if name in self._entries.data:
            self._entries.replace(name, self._values, value)
        else:
            self._entries.put(name, self._values, value, self._keys.original_of(key, name))
            self._finder.add(key, name)
            if self._keys.has_records:
                self._entries.hold_key(name, self._keys, key)

    def __delitem__(self, key: Any) -> None:
        name = self._finder.find(key)
        if name in self._entries.data:
            self._entries.delete(name)
            self._finder.remove(key, name)
        else:
            del self._empty[key]  # Raises KeyError, except for a Counter.

    def __getattr__(self, name: str) -> Any:
        member = getattr(self._empty, name)
        if name == "move_to_end":
            return self._move_to_end
        if name == "subtract":
            return partial(type(self._empty).subtract, self)
        if callable(member) and name != "default_factory":
            return partial(self._change_copy, partial(_call_method, name))
        return member

    def __eq__(self, other: Any) -> Any:
        kinds = {self.__class__, other.__class__}
        # Two Counters of different sizes may be equal, because they ignore zeros.
        needs_same_size = kinds <= {dict, defaultdict, OrderedDict, Counter} and kinds != {Counter}
        if other is None or (needs_same_size and len(self) != len(other)):
            return False
        return self.copy() == (other.copy() if isinstance(other, _View) else other)

    __or__ = _operator_on_copy(operator.or_)
    __ror__ = _reflected("or")
    # These are for a Counter. The copy of any other mapping raises TypeError.
    __add__ = _operator_on_copy(operator.add)
    __sub__ = _operator_on_copy(operator.sub)
    __and__ = _operator_on_copy(operator.and_)
    __lt__ = _operator_on_copy(operator.lt)
    __le__ = _operator_on_copy(operator.le)
    __gt__ = _operator_on_copy(operator.gt)
    __ge__ = _operator_on_copy(operator.ge)
    __iadd__ = _in_place_via_copy(operator.iadd)
    __isub__ = _in_place_via_copy(operator.isub)
    __iand__ = _in_place_via_copy(operator.iand)

    def __pos__(self) -> Any:
        return +self.copy()

    def __neg__(self) -> Any:
        return -self.copy()

    def __ior__(self, other: Any) -> Self:  # type: ignore[misc]
        if hasattr(self._empty, "most_common"):  # A Counter.
            self._change_copy(operator.ior, other)
        else:
            self.update(other)
        return self

    def get(self, key: Any, default: Any = None) -> Any:
        value = self._entries.find(self._finder.find(key), self._values)
        return default if value is MISSING else value

    def setdefault(self, key: Any, default: Any = None) -> Any:
        value = self.get(key, MISSING)
        if value is MISSING:
            self[key] = default
            return default
        return value

    def pop(self, key: Any, default: Any = MISSING) -> Any:
        value = self.get(key, MISSING)
        if value is not MISSING:
            del self[key]
            return value
        if default is MISSING:
            raise KeyError(key)
        return default

    def popitem(self, *args: Any, **options: Any) -> tuple[Any, Any]:
        # Let the real type check the arguments and choose the end. In this probe, the first key is the function `iter`
        # and the last is `reversed`, so the popped key is the function that starts at the chosen end.
        probe = copy(self._empty)
        if self:
            probe[iter] = None
            probe[reversed] = None
        order, _ = probe.popitem(*args, **options)
        key = next(order(self))
        return key, self.pop(key)

    def update(self, /, *args: Any, **named: Any) -> None:
        if not hasattr(self._empty, "most_common"):
            super().update(*args, **named)
        elif self:  # A Counter adds. Its code works on any mapping that is not empty.
            type(self._empty).update(self, *args, **named)
        else:
            self._change_copy(type(self._empty).update, *args, **named)

    def clear(self) -> None:
        self._entries.clear()
        self._finder.clear()

    def copy(self) -> Any:
        real = copy(self._empty)
        for key, value in self.items():
            real[key] = value
        return real

    def keys(self) -> KeysView[Any]:
        return _Keys(self)

    def values(self) -> ValuesView[Any]:
        return _Values(self)

    def items(self) -> ItemsView[Any, Any]:
        return _Items(self)

    def _move_to_end(self, key: Any, last: bool = True) -> None:
        name = self._finder.find(key)
        if not last or name not in self._entries.data:
            self._change_copy(type(self._empty).move_to_end, key, last)
        elif name != next(reversed(self._entries.data)):
            original = self._key_of(name)
            self[original] = self.pop(key)

    def _names(self, order: Callable[[Any], Iterator[bytes]]) -> Iterator[bytes]:
        def checked(names: Iterator[bytes], version: int) -> Iterator[bytes]:
            while self._entries.version == version:
                if (name := next(names, None)) is None:
                    return
                yield name
            raise RuntimeError(f"{self._values.name} changed size during iteration")

        return checked(order(self._entries.data), self._entries.version)

    def _key_of(self, name: bytes) -> Any:
        if name in self._entries.held_keys:
            return self._entries.held_keys[name].value
        key = self._finder.original_of(name)
        if self._keys.has_records:
            self._entries.hold_key(name, self._keys, key)
        return key

    def _value_of(self, name: bytes) -> Any:
        return self._entries.get(name, self._values)

    def _item_of(self, name: bytes) -> tuple[Any, Any]:
        return self._key_of(name), self._value_of(name)

    def _put_all(self, items: Iterable[tuple[Any, Any]]) -> None:
        for key, value in items:
            self[key] = value

    def _change_copy(self, function: Callable[..., Any], /, *args: Any, **named: Any) -> Any:
        """Call `function` with a real copy, and then make the same changes here."""
        real = self.copy()
        before = dict(real)
        try:
            return function(real, *args, **named)
        finally:
            if list(real)[: len(before)] != list(before):
                self.clear()
                before = {}
            self._put_all((key, value) for key, value in real.items() if before.get(key, MISSING) is not value)


def _call_method(name: str, real: Any, /, *args: Any, **named: Any) -> Any:
    return getattr(real, name)(*args, **named)


class _MappingView:
    """The keys, the values or the items of a mapping."""

    __slots__ = ()
    _mapping: StoredMapping
    _method: str
    _read: Any

    def __iter__(self) -> Iterator[Any]:
        return map(partial(type(self)._read, self._mapping), self._mapping._names(iter))

    def __reversed__(self) -> Iterator[Any]:
        return map(partial(type(self)._read, self._mapping), self._mapping._names(reversed))

    def __repr__(self) -> str:
        return repr(getattr(self._mapping.copy(), self._method)())


class _Keys(_MappingView, KeysView[Any]):
    _method = "keys"
    _read = StoredMapping._key_of


class _Values(_MappingView, ValuesView[Any]):
    _method = "values"
    _read = StoredMapping._value_of


class _Items(_MappingView, ItemsView[Any, Any]):
    _method = "items"
    _read = StoredMapping._item_of

    def __contains__(self, item: object) -> bool:
        if not isinstance(item, tuple) or len(item) != 2:
            return False
        key, value = item
        stored = self._mapping.get(key, MISSING)
        return value is stored or bool(value == stored)


def _in_place(method: str) -> Any:
    """Make an in-place operator method for a set, such as `__ior__`, that calls the method named `method`."""

    def assign(self: StoredSet, other: object) -> Any:
        if not isinstance(other, set | frozenset):
            return NotImplemented
        getattr(self, method)(other)
        return self

    return assign


def _common_members(view: StoredSet, other: Any) -> set[Any]:
    return {member for member in other if member in view} if isinstance(other, Set) else set()


class StoredSet(_View, MutableSet[Any]):
    """Stands for a set. Its members are the keys of a mapping."""

    __slots__ = ("_members",)
    _empty: Any = set()  # noqa: RUF012 -- it is never changed

    def __init__(self, members: StoredMapping) -> None:
        self._members = members

    def __len__(self) -> int:
        return len(self._members)

    def __iter__(self) -> Iterator[Any]:
        return iter(self._members)

    def __contains__(self, member: object) -> bool:
        return (frozenset(member) if isinstance(member, set) else member) in self._members

    def __and__(self, other: Any) -> Any:
        return _common_members(self, other) & other

    __or__ = _operator_on_copy(operator.or_)
    __sub__ = _operator_on_copy(operator.sub)
    __xor__ = _operator_on_copy(operator.xor)
    __ror__ = _reflected("or")
    __rxor__ = _reflected("xor")
    __rand__ = _reflected("and", _common_members)
    __rsub__ = _reflected("sub", _common_members)
    __ior__ = _in_place("update")
    __isub__ = _in_place("difference_update")
    __iand__ = _in_place("intersection_update")
    __ixor__ = _in_place("symmetric_difference_update")

    def __getattr__(self, name: str) -> Any:
        """The remaining methods of a set do not change it."""
        getattr(self._empty, name)  # Raises AttributeError if a set has no such method.
        return lambda *others: getattr(self.copy(), name)(*others)

    def add(self, value: Any) -> None:
        self._members.setdefault(value)

    def discard(self, value: Any) -> None:
        self._members.pop(frozenset(value) if isinstance(value, set) else value, None)

    def clear(self) -> None:
        self._members.clear()

    def copy(self) -> set[Any]:
        return set(self)

    def issubset(self, other: Iterable[Any]) -> bool:
        """As for a set."""
        return self <= set(other)

    def issuperset(self, other: Iterable[Any]) -> bool:
        """As for a set."""
        members = set(other)
        return self._subset_covering(members) >= members

    def intersection(self, *others: Iterable[Any]) -> set[Any]:
        """As for a set."""
        sets = list(map(set, others))
        if not sets:
            return self.copy()
        return self._subset_covering(min(sets, key=len)).intersection(*sets)

    def _subset_covering(self, members: set[Any]) -> set[Any]:
        """A real subset of this set, which includes all of its members that are also in `members`."""
        try:
            return _common_members(self, members) if len(members) < len(self) else self.copy()
        except TypeMismatch:  # A value of another type may still be equal to a member.
            return self.copy()

    def update(self, *others: Iterable[Any]) -> None:
        """As for a set."""
        for member in chain(*others):
            self.add(member)

    def difference_update(self, *others: Iterable[Any]) -> None:
        """As for a set."""
        for member in chain.from_iterable(list(other) if other is self else other for other in others):
            self.discard(member)

    def intersection_update(self, *others: Iterable[Any]) -> None:
        """As for a set."""
        self.difference_update(self.copy() - self.copy().intersection(*others))

    def symmetric_difference_update(self, other: Iterable[Any]) -> None:
        """As for a set."""
        for member in set(other):
            if member in self:
                self.discard(member)
            else:
                self.add(member)


class StoredSequence(_View, MutableSequence[Any]):
    """Stands for a list. Its entries are named by their indexes.

    An insertion or deletion moves all later items. From the first moved item on, the items are kept in a real list, the
    list `_pending`, until `flush` stores them."""

    __slots__ = ("_entries", "_pending", "_pending_start", "_values")
    _empty: Any = []  # noqa: RUF012 -- it is never changed

    def __init__(self, entries: FieldEntries, values: ValueCodec) -> None:
        self._entries = entries
        self._values = values
        self._pending_start = len(entries.data)
        self._pending: list[Any] = []

    def __len__(self) -> int:
        return self._pending_start + len(self._pending)

    def __getitem__(self, index: Any) -> Any:
        found = self._positions(index)
        return list(map(self._item_at, found)) if isinstance(found, range) else self._item_at(found)

    def __setitem__(self, index: Any, value: Any) -> None:
        found = self._positions(index, "assignment ")
        if isinstance(found, range):
            items = list(value)
            self._pending_from(0)[index] = items
        elif found < self._pending_start:
            self._entries.put(b"%d" % found, self._values, value)
        else:
            self._pending[found - self._pending_start] = value

    def __delitem__(self, index: Any) -> None:
        found = self._positions(index, "assignment ")
        if isinstance(found, int):
            positions = range(found, found + 1)
        else:
            positions = found if found.step > 0 else found[::-1]
        if positions:
            pending = self._pending_from(positions[0])
            del pending[positions[0] - self._pending_start : positions[-1] + 1 - self._pending_start : positions.step]

    def __reversed__(self) -> Iterator[Any]:
        def from_position(position: int) -> Iterator[Any]:
            while 0 <= position < len(self):
                yield self._item_at(position)
                position -= 1

        return from_position(len(self) - 1)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, list) and len(self) == len(other) and self[:] == other[:]

    __lt__ = _operator_on_copy(operator.lt)
    __le__ = _operator_on_copy(operator.le)
    __gt__ = _operator_on_copy(operator.gt)
    __ge__ = _operator_on_copy(operator.ge)
    __add__ = _operator_on_copy(operator.add)
    __radd__ = _reflected("add")
    __mul__ = __rmul__ = _operator_on_copy(operator.mul)

    def __imul__(self, times: int) -> Self:  # type: ignore[misc]
        self._pending_from(0).__imul__(times)
        return self

    def append(self, value: Any) -> None:
        self._pending.append(value)

    def insert(self, index: int, value: Any) -> None:
        position, _, _ = slice(operator.index(index), None).indices(len(self))  # Clamps the index, as a list does.
        self._pending_from(position).insert(position - self._pending_start, value)

    def pop(self, index: int = -1) -> Any:
        if not -len(self) <= operator.index(index) < len(self):
            raise IndexError("pop index out of range" if self else "pop from empty list")
        position = index % len(self)
        return self._pending_from(position).pop(position - self._pending_start)

    def reverse(self) -> None:
        self._pending_from(0).reverse()

    def sort(self, **options: Any) -> None:
        """As for a list."""
        self._pending_from(0).sort(**options)

    def clear(self) -> None:
        self._entries.clear()
        self._pending_start = 0
        self._pending = []

    def copy(self) -> list[Any]:
        return list(map(self._item_at, range(len(self))))

    def flush(self) -> None:
        """Store the pending items in the entries."""
        for position in range(len(self), len(self._entries.data)):
            self._entries.delete(b"%d" % position)
        for position, item in enumerate(self._pending, self._pending_start):
            self._entries.put(b"%d" % position, self._values, item)

    def _positions(self, index: Any, purpose: str = "") -> int | range:
        try:
            return range(len(self))[index]  # type: ignore[no-any-return]
        except IndexError:
            raise IndexError(f"list {purpose}index out of range") from None

    def _item_at(self, position: int) -> Any:
        if position >= self._pending_start:
            return self._pending[position - self._pending_start]
        return self._entries.get(b"%d" % position, self._values)

    def _pending_from(self, position: int) -> list[Any]:
        """Extend the pending items backwards until they include `position`, and return them."""
        if position < self._pending_start:
            self._pending[:0] = list(map(self._item_at, range(position, self._pending_start)))
            self._pending_start = position
        return self._pending
