"""Collects the changes that one call makes to a hash of the store, and turns them into commands."""

from collections import OrderedDict
from collections.abc import Iterable, Iterator
from itertools import chain, filterfalse, tee
from typing import Any, Final, Protocol

from tfraft.errors import TypeMismatch
from tfraft.store.types.overlay import Overlay
from tfraft.store.types.values import HashValue, Value

_EMPTY: Final = HashValue()


class DatabaseView(Protocol):
    """What a call reads of a database."""

    def get(self, key: bytes) -> Value | None:
        """The value of a key, which must not be modified."""

    def deadline_of(self, key: bytes) -> int | None:
        """When a key expires."""

    def keys(self) -> Iterator[bytes]:
        """All keys. Those that pending writes have added may be missing."""


class ChangedHash(Overlay):
    """The hash at `key`, with changes on top of it. The database itself is not changed."""

    _original: HashValue

    def __init__(self, database: DatabaseView, key: bytes) -> None:
        self.key = key
        self.reopen(database)

    def reopen(self, database: DatabaseView) -> None:
        """Forget all changes, and start from what `database` has now."""
        stored = database.get(self.key)
        if stored is not None and not isinstance(stored, HashValue):
            raise TypeMismatch(f"the key {self.key.decode()} was overwritten with something other than a hash")
        self.stored = _EMPTY if stored is None else stored
        self._start_from(self.stored)

    def _start_from(self, original: HashValue) -> None:
        self._original = original
        self._removed = set()
        self._changed = {}
        self._added = OrderedDict()  # A dict would take longer and longer to find its first key.
        self._ends: dict[bool, Iterator[bytes]] = {}

    def __contains__(self, name: object) -> bool:
        return name in self._added or (name in self._original and name not in self._removed)

    # The next four methods replace inherited ones, to save nested calls at each use of an entry.

    def get(self, name: bytes, default: Any = None) -> Any:
        if name in self._added or name in self._removed:
            return self._added.get(name, default)
        return self._changed[name] if name in self._changed else self._original.get(name, default)

    def __bool__(self) -> bool:
        return len(self._original) > len(self._removed) or bool(self._added)

    def __getitem__(self, name: bytes) -> Any:
        if name in self._original and name not in self._removed:
            return self._changed[name] if name in self._changed else self._original[name]
        return self._added[name]

    def __setitem__(self, name: bytes, data: bytes) -> None:
        if name in self._original and name not in self._removed:
            self._changed[name] = data
        else:
            self._added[name] = data

    def __iter__(self) -> Iterator[bytes]:
        return chain(self._remaining(is_reversed=False), self._added)

    def __reversed__(self) -> Iterator[bytes]:
        return chain(reversed(self._added), self._remaining(is_reversed=True))

    def _remaining(self, *, is_reversed: bool) -> Iterator[bytes]:
        """The stored names that were not removed.

        `_ends` remembers how far each end has been removed, so that popping from a queue does not skip the same names
        again."""
        if is_reversed not in self._ends:
            self._ends[is_reversed], _ = tee(reversed(self._original) if is_reversed else self._original)
        end = self._ends[is_reversed]
        while next(_copy_of_iterator(end), None) in self._removed:
            next(end)
        return filterfalse(self._removed.__contains__, _copy_of_iterator(end))

    @property
    def is_changed(self) -> bool:
        """Whether there are `writes`."""
        return bool(self._changed or self._added or self._removed) or self._original is not self.stored

    def clear(self) -> None:
        self._start_from(_EMPTY)

    def update_to(self, name: bytes, data: bytes | None) -> None:
        """Set a member, or remove it with None. Does nothing if that would not change it."""
        if data != self.get(name):
            if data is None:
                del self[name]
            else:
                self[name] = data

    def writes(self) -> list[list[bytes]]:
        """The commands that make the same changes in the store."""
        commands = [] if self._original is self.stored else [[b"DEL", self.key]]
        if self._removed:
            commands.append([b"HDEL", self.key, *sorted(self._removed)])
        if self._removed or self._added:
            _, written = self.changes()
        else:
            written = self._changed
        if written:
            commands.append([b"HSET", self.key, *chain.from_iterable(written.items())])
        return commands

    def added_bytes(self) -> int:
        """How much larger the hash is after `writes`; negative if it is smaller."""
        removed, written = self.changes()
        stored = self.stored
        replaced: Iterable[bytes]
        if self._original is stored:
            replaced = set(removed) | {name for name in written if name in stored}
        else:  # The hash was cleared.
            replaced = stored
        before = sum(len(name) + len(stored[name]) for name in replaced)
        return sum(len(name) + len(data) for name, data in written.items()) - before


def _copy_of_iterator(names: Iterator[bytes]) -> Iterator[bytes]:
    """An iterator that starts where `names` is, and does not advance it. `names` must be a result of `tee`."""
    _, branch = tee(names)
    return branch
