"""Changes to a large hash or set that leave the original as it is, for drafts (see `store/draft.py`).

Copying a million members would take 30 ms for each draft. An overlay stores only what has changed. Its members have the
order that the original would have after the same changes, because SPOP and HGETALL depend on it.
"""

from collections.abc import Iterator, Mapping, MutableMapping
from itertools import chain, filterfalse
from typing import Any, cast

from tfraft.store.types.expiring_hash import ExpiringHashValue
from tfraft.store.types.values import HashValue, SetValue


class Overlay(MutableMapping[bytes, Any]):
    """The members of `original`, which must not change meanwhile, with changes of its own."""

    def __init__(self, original: Mapping[bytes, Any]) -> None:
        self._original = original
        self._removed: set[bytes] = set()
        self._changed: dict[bytes, Any] = {}
        self._added: dict[bytes, Any] = {}
        """The members after those of the original. This includes those that were removed and added again."""

    def __len__(self) -> int:
        return len(self._original) - len(self._removed) + len(self._added)

    def __iter__(self) -> Iterator[bytes]:
        return chain(filterfalse(self._removed.__contains__, self._original), self._added)

    def __reversed__(self) -> Iterator[bytes]:
        original = cast(dict[bytes, Any], self._original)
        return chain(reversed(self._added), filterfalse(self._removed.__contains__, reversed(original)))

    def __getitem__(self, name: bytes) -> Any:
        if not self._is_in_place(name):
            return self._added[name]
        return self._changed[name] if name in self._changed else self._original[name]

    def __setitem__(self, name: bytes, value: Any) -> None:
        if self._is_in_place(name):
            self._changed[name] = value
        else:
            self._added[name] = value

    def __delitem__(self, name: bytes) -> None:
        if self._is_in_place(name):
            self._removed.add(name)
        else:
            del self._added[name]

    replace = __setitem__

    def changes(self) -> tuple[set[bytes], dict[bytes, Any]]:
        """How to turn the original into this overlay: the members to remove, and the members to set afterwards."""
        kept = {name: value for name, value in self._changed.items() if name not in self._removed}
        return self._removed, kept | self._added

    def _is_in_place(self, name: bytes) -> bool:
        return name in self._original and name not in self._removed


# Commands check for these types of values. The dict that an overlay inherits from them stays empty.


class _SetOverlay(Overlay, SetValue):
    pass


class _HashOverlay(Overlay, HashValue):
    pass


class _ExpiringHashOverlay(ExpiringHashValue, _HashOverlay):
    pass


def overlay_of(value: HashValue | SetValue) -> HashValue | SetValue:
    """A value that behaves like a copy of `value`, as long as `value` does not change."""
    value.indexed()  # Otherwise each overlay would build the index.
    if isinstance(value, ExpiringHashValue):
        return _ExpiringHashOverlay(value, value.deadlines.copy()).with_index_of(value, is_draft=True)
    if isinstance(value, HashValue):
        return _HashOverlay(value).with_index_of(value, is_draft=True)
    return _SetOverlay(value).with_index_of(value, is_draft=True)
