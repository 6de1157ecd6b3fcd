"""The types and values that a field of a message may have, so that all networks can carry it.

The types are checked when this module is imported. So a wrong one is an error at once, also in a cluster in memory,
which does not encode its messages.
"""

from collections.abc import Iterator
from operator import attrgetter
from typing import Final, get_args, get_type_hints

from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries
from tfraft.core.messages import Message

_PLAIN_TYPES: Final = (int, float, bool, str, bytes)
_SPECIAL_FIELDS: Final = {
    "AppendEntries.entries": Entries,
    "InstallSnapshot.snapshot": Snapshot,
    "Snapshot.base": Base,
    "Base.configuration": Configuration,
}
"""The only fields of other types. Each has its own code in `adapters/network/wire/`."""


def _fields_of(record: type, prefix: str = "") -> Iterator[tuple[str, type]]:
    """The paths and types of the fields of `record`, including those of nested records. Raises `TypeError`."""
    for name, form in get_type_hints(record).items():
        field = f"{record.__name__}.{name}"
        if form not in _PLAIN_TYPES and form is not _SPECIAL_FIELDS.get(field):
            shown = form.__name__ if isinstance(form, type) else form
            raise TypeError(
                f"{field} has the type {shown}, but a field of a message must be int (0 to 2**64 - 1), float, bool, "
                'str or bytes. Use 0 or "" instead of None, and encode other values as bytes. See '
                "docs/changing-raft.md."
            )
        if form in (Snapshot, Base):
            yield from _fields_of(form, f"{prefix}{name}.")
        else:
            yield prefix + name, form


MESSAGE_FIELDS: Final = {kind: dict(_fields_of(kind)) for kind in get_args(Message)}
"""For each kind of message, the types of its fields by their paths, such as `snapshot.base.index`."""


def check_values(message: Message) -> None:
    """Raise `TypeError` or `ValueError` for the first field whose value does not fit its type."""
    kind = type(message)
    for path, form in MESSAGE_FIELDS[kind].items():
        value = attrgetter(path)(message)
        accepted = (int, float) if form is float else form
        if not isinstance(value, accepted):
            raise TypeError(f"{kind.__name__}.{path} is {value!r}, but must be {form.__name__}")
        if form is int and isinstance(value, int) and not 0 <= value < 2**64:
            raise ValueError(f"{kind.__name__}.{path} is {value}, but must be from 0 to 2**64 - 1")
