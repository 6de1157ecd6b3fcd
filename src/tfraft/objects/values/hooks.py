"""The hooks of records: validators, constraints and `__post_init__`. They check new values, not stored ones.

In plain Python, hooks run once. But we rebuild a record whenever it is read, and run its hooks again, so that they set
the attributes that they derive. In that run they can neither refuse the record nor replace its stored values.

The hooks of a value that a method has built or changed run once more, to validate it. A validation error fails the
call, unless it also applies to a value that the call has read. Suppose a validator requires that a booking starts in
the future. After that time, a method can still add a note to the booking, or move it to another field, but cannot give
it another start in the past.
"""

from collections import deque
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import contextmanager
from traceback import walk_tb
from typing import Any

from tfraft.objects.values.records import kind_of, parts_in

ValidationErrors = dict[Hashable, Exception]
"""The exceptions of hooks. Two exceptions have the same key if the same rule has refused the same value."""


@contextmanager
def kept_as_it_is(values: dict[str, Any]) -> Iterator[list[Any]]:
    """Undo what the block changes within these values. Afterwards, the list has the objects that were changed."""
    parts = [part for _, part in parts_in(values)][1:]  # The first is the dict `values` itself.
    before = list(map(direct_parts_of, parts))
    changed: list[Any] = []
    yield changed
    for part, contents in zip(parts, before, strict=True):
        if list(map(id, direct_parts_of(part))) != list(map(id, contents)):
            changed.append(part)
            put_back(part, contents)


def direct_parts_of(part: Any) -> list[Any]:
    """The direct contents of a record or a mutable collection. For records and dicts: all keys, then all values."""
    if kind := kind_of(part.__class__):
        part = kind.fields_of(part)
    if isinstance(part, dict):
        return [*part, *part.values()]
    return list(part) if isinstance(part, list | set | deque | bytearray) else []


def pairs_in(contents: list[Any]) -> Iterator[tuple[Any, Any]]:
    """The (key, value) pairs in a result of `direct_parts_of` for a record or a mapping."""
    return zip(contents, contents[len(contents) // 2 :], strict=False)


def put_back(part: Any, contents: list[Any]) -> None:
    """Restore the contents of an object from an earlier result of `direct_parts_of`."""
    pairs = pairs_in(contents)
    if kind := kind_of(part.__class__):
        for name, value in pairs:
            kind.set_attribute(part, name, value)
        return
    part.clear()
    if isinstance(part, dict):
        for key, value in pairs:
            part[key] = value
    elif isinstance(part, set):
        part.update(contents)
    else:
        part.extend(contents)


def validation_errors(value: Any, *, is_input: bool = False) -> ValidationErrors:
    """The exceptions that the hooks of the records in a value raise. They may change the value, so pass a copy."""
    records = [(kind, part) for _, part in parts_in(value) if (kind := kind_of(part.__class__))]
    # Records with their own JSON are encoded for the check, so they come first, before any hook has changed them.
    records.sort(key=lambda kind_and_record: not kind_and_record[0].has_own_json)
    for kind, record in records:
        kind.prepare_validation(record)
    errors: ValidationErrors = {}
    for kind, record in records:
        for refusal in kind.refusals_of(record, is_input=is_input):
            key = refusal.name, _rule_of(refusal.cause), _repr_if_scalar(refusal.value)
            errors[key] = refusal.error
    return errors


def _rule_of(error: object) -> Hashable:
    """Identify a rule by where its exception was raised. The message would not do, because it may contain the current
    time."""
    frames = walk_tb(getattr(error, "__traceback__", None))
    return type(error), *((frame.f_code, line) for frame, line in frames)


def _repr_if_scalar(value: Any) -> str:
    """The `repr` of a refused value. Empty for a record or a collection, which may have changed in unrelated parts."""
    return "" if isinstance(value, list | Mapping | set | tuple) or kind_of(value.__class__) else repr(value)


class Originals:
    """The values with hooks that one call has read. Their hooks run only if a new value fails its validation."""

    def __init__(self) -> None:
        self._readers: deque[Callable[[], Any]] = deque()
        self._excused: set[Hashable] = set()

    def add(self, read_again: Callable[[], Any]) -> None:
        """Record a value that was read. `read_again` returns a new copy of it."""
        self._readers.append(read_again)

    def clear(self) -> None:
        """Forget all values."""
        self._readers.clear()
        self._excused.clear()

    def check(self, errors: ValidationErrors) -> None:
        """Raise one of the `errors`, unless each of them also applies to a value that was read."""
        # A migration stores values in the order in which it has read them, so each search goes on where the last ended.
        for _ in range(len(self._readers)):
            if self._excused.issuperset(errors):
                return
            self._excused.update(validation_errors(self._readers[0]()))
            self._readers.rotate(-1)
        for key, error in errors.items():
            if key not in self._excused:
                raise error
