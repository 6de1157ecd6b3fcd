"""Markers for `Annotated` that tell whether a new attribute or field is a renamed one, and so keeps the old data."""

from collections.abc import Iterable, Mapping
from typing import Any

from tfraft.errors import SettingError
from tfraft.objects.values.type_parts import unwrap_type


class StoredAs:
    """Renames an attribute of a record, or a field, and keeps its data: `balance: Annotated[int, StoredAs("credits")]`.

    The data, and the JSON of calls, go on using `name`. So old servers and callers keep working."""

    def __init__(self, name: str) -> None:
        _check_name(name)
        self.name = name


class NotRenamedFrom:
    """Says that a new attribute or field starts with its default, although the same deploy removes those with these
    `names`: `visits: Annotated[int, NotRenamedFrom("credits")] = 0`."""

    def __init__(self, *names: str) -> None:
        for name in names:
            _check_name(name)
        self.names = names


def stored_name(name: str, metadata: Iterable[object]) -> str:
    """The name under which an attribute or a field is stored, given its Python name and its `Annotated` metadata."""
    for marker in metadata:
        if isinstance(marker, StoredAs):
            return marker.name
    return name


def renamed_among(types: Mapping[str, Any]) -> dict[str, str]:
    """The stored name of each attribute in `types` that is `StoredAs` another name."""
    stored = {name: stored_name(name, unwrap_type(annotation)[1]) for name, annotation in types.items()}
    return {name: other for name, other in stored.items() if other != name}


def _check_name(name: object) -> None:
    if not isinstance(name, str) or not name.isidentifier():
        raise SettingError(f"expected the old name of an attribute, such as 'credits', not {name!r:.100}")
