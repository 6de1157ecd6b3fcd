"""Detects that the entries of a field were stored for another type, which would make the field look empty or wrong.

For this, a `Layout` is stored with each field that is stored entry by entry.
"""

from collections.abc import MutableSequence, MutableSet
from contextlib import suppress
from typing import Final

import msgspec

from tfraft.errors import TypeMismatch
from tfraft.objects.definition import DeclaredField
from tfraft.objects.fields.hashes import ChangedHash
from tfraft.objects.migration_steps import step_advice
from tfraft.objects.values.forms import Form


class Layout(msgspec.Struct, omit_defaults=True):
    """How the entries of a field are stored.

    `kind` is the name of the abstract collection class. `form` is the form of a collection that was assigned to the
    field. For `has_old_names`, see `FieldEntries`."""

    kind: str
    has_text_keys: bool = False
    form: Form | None = None
    has_old_names: bool = False

    @classmethod
    def of(cls, field: DeclaredField, form: Form | None, has_old_names: bool) -> Layout:
        """The layout of a field that is stored entry by entry."""
        assert field.kind is not None
        return cls(
            kind=field.kind.__name__,
            has_text_keys=field.keys.is_text,
            form=form,
            has_old_names=has_old_names and not field.keys.is_plain,
        )


decode_layout: Final = msgspec.json.Decoder(Layout).decode


def fits(field: DeclaredField, entries: ChangedHash, stored: Layout | None) -> bool:
    """Whether a field can have these entries, judging by the first one. `stored` is None for data of release 0.2 or
    older, which have no layout."""
    if stored is not None:
        if field.kind is None or stored.kind != field.kind.__name__:
            return False
        if stored.has_text_keys == field.keys.is_text and field.keys.is_plain:
            return True
    name = next(iter(entries))
    if field.kind is MutableSequence:
        return b"0" in entries and b"%d" % (len(entries) - 1) in entries
    if field.kind is MutableSet and entries[name] != b"null":
        return False
    if field.keys.is_text:
        return stored is None or stored.has_text_keys or not name.startswith(b'"')
    with suppress(TypeMismatch):
        key = field.keys.key_of(name)
        return field.keys.has_many_names or field.keys.name_of(key) == name.rstrip()
    return False


def other_type(title: str, stored_as: str) -> TypeMismatch:
    """The error for a field that does not fit its data."""
    name = title.rpartition(".")[2]
    return TypeMismatch(f"{title} was stored {stored_as}. Keep the old type, or {step_advice('N', [name], [name])}")
