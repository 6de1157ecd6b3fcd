"""Notices when a migration changes a value that `take` has removed from its field.

In `self.tags.update(old.take("tags", set[str]))`, Python reads `self.tags` first. The set that it then updates is no
longer the field, so the data would be lost. `take` therefore returns copies of the objects that the migration has got
through `self`, and a later change of the originals is refused.
"""

from copy import deepcopy
from typing import Any

from tfraft.errors import CommandError
from tfraft.objects.values.mutables import contents_of, mutables_in


class TakenObjects:
    """The objects that a migration got through `self`, and that `take` has since removed from their fields."""

    def __init__(self) -> None:
        self._originals: list[tuple[Any, list[Any], str]] = []
        """Each object, with its contents when it was taken, and the name of its field."""

    def detached(self, value: Any, before: list[Any], after: list[Any], name: str) -> Any:
        """Return `value`, which was taken from the field `name`, with copies of the objects that the migration already
        has.

        `before` and `after` are the mutable objects that the migration has from all fields, before and after `take`."""
        gone = {id(mutable): mutable for mutable in before}
        for mutable in after:
            gone.pop(id(mutable), None)
        if not gone:
            return value
        self._originals += [(mutable, contents_of(mutable), name) for mutable in gone.values()]
        kept = {
            id(mutable): mutable for mutable in mutables_in(value) if id(mutable) not in gone and mutable is not value
        }
        return deepcopy(value, kept)

    def check(self) -> None:
        """Raise CommandError if a taken object has changed since it was taken."""
        for original, contents, name in self._originals:
            if contents_of(original) != contents:
                raise CommandError(
                    f"migrate() got a `{original.__class__.__name__}` from self.{name} before it took that field, and "
                    "has changed it afterwards, which would be lost: call take() in an earlier statement"
                )
