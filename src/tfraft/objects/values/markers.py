"""What a class can say, with `Annotated`, about an attribute or a field that has replaced another one."""

from collections.abc import Iterable, Mapping
from typing import Any

from tfraft.errors import SettingError
from tfraft.objects.values.type_parts import unwrapped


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
    """The name in the data of an attribute or a field whose `Annotated` has this metadata."""
    for marker in metadata:
        if isinstance(marker, StoredAs):
            return marker.name
    return name


def renamed_among(types: Mapping[str, Any]) -> dict[str, str]:
    """The stored names of those attributes that have another one."""
    stored = {name: stored_name(name, unwrapped(annotation)[1]) for name, annotation in types.items()}
    return {name: other for name, other in stored.items() if other != name}


def _check_name(name: object) -> None:
    if not isinstance(name, str) or not name.isidentifier():
        raise SettingError(f"expected the old name of an attribute, such as 'credits', not {name!r:.100}")
