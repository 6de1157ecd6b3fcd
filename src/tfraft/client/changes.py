"""The changes of keys that `client.watch` yields."""

from dataclasses import field
from enum import StrEnum
from typing import Any

from tfraft.support.record import record


class ChangeKind(StrEnum):
    """What has happened to a key. Each member is equal to its name in lower case."""

    CHANGED = "changed"
    """It was created, or its value has changed."""
    DELETED = "deleted"
    EXPIRED = "expired"
    RESET = "reset"
    """Any key may have changed: replace all that you know with `KeyChange.contents`."""


@record
class KeyChange:
    """A change of a watched key, or a reset of all of them. Keys and values are bytes, or str with `decode_responses`.

    `type` is that of the key after the change, as in TYPE. `value` is the new value of a string, and None for other
    types and for keys that are gone. A reset has an empty `key`, and all matching keys with their values in `contents`.

    `revision` increases with each change in the cluster. Pass `cursor` as `since` to continue after this change.
    `is_last` says whether it is the last change of its command, transaction or script."""

    revision: int
    kind: ChangeKind
    key: Any
    type: str
    value: Any
    cursor: str
    is_last: bool = True
    contents: dict[Any, Any] = field(default_factory=dict)

    def apply_to(self, keys: dict[Any, Any]) -> None:
        """Update a copy of the watched keys and their values."""
        if self.kind is ChangeKind.RESET:
            keys.clear()
            keys.update(self.contents)
        elif self.kind is ChangeKind.CHANGED:
            keys[self.key] = self.value
        else:
            keys.pop(self.key, None)
