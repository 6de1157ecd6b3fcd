"""Compares a class with the data of its object (see `comparison`), and explains a refusal."""

import inspect
import re
from collections.abc import Callable
from functools import lru_cache, partial

from tfraft.errors import TypeMismatch
from tfraft.objects.definition import DeclaredField, ObjectType
from tfraft.objects.deploys.comparison import Comparison, compare
from tfraft.objects.fields.hashes import Keyspace
from tfraft.objects.fields.stored_shapes import has_data, shapes_in, stored_shapes
from tfraft.objects.values.shapes import Shape, annotation_at, part_of, root_of


def compare_with_data(
    declared: ObjectType, database: Keyspace, has_old_data: Callable[[str], bool] | None = None
) -> Comparison:
    """What a class would make of the data. With `has_old_data`, only the fields for which it is true count."""
    shapes = stored_shapes(database, declared)
    has_old_data = has_old_data or partial(has_data, database, declared)
    names = declared.by_stored_name.keys() | shapes_in(shapes).declared_fields()
    return _compare(declared, shapes, frozenset(filter(has_old_data, names)))


@lru_cache(64)
def _compare(declared: ObjectType, shapes: bytes, filled: frozenset[str]) -> Comparison:
    stored = shapes_in(shapes)
    written: Shape = {name: [] for name in stored.declared_fields() if name in filled}
    retired: Shape = {}
    for name in sorted(filled):
        written |= stored.fields.get(name, {})
        retired |= stored.retired.get(name, {})
    comparison = compare(written, declared.shape, stored.declared)
    # What has been removed earlier counts only if its value or its position is used again.
    conflicts = compare(retired, declared.shape).conflicts | comparison.conflicts
    return Comparison(comparison.missing, comparison.added, conflicts, comparison.renames)


def refusal_of(declared: ObjectType, comparison: Comparison) -> TypeMismatch | None:
    """The error if a class must not use the data with which it was compared."""
    for path, conflict in comparison.conflicts.items():
        return _misread(declared.by_stored_name[root_of(path)], conflict)
    if comparison.renames:
        questions = [_question(declared, old, new) for new, old in comparison.renames.items()]
        advice = (
            "To convert the values instead, raise the schema, and in migrate(), take each such field with its old name "
            "and a copy of its old type. The data are unchanged"
        )
        return TypeMismatch(" ".join([*questions[:5], advice]))
    return None


def check_old_type(field: DeclaredField, shapes: bytes) -> None:
    """Raises TypeMismatch if a migration would lose or misread data by taking them as the type of `field`."""
    stored = shapes_in(shapes)
    name = field.stored_name
    written = stored.retired.get(name, {}) | stored.fields.get(name, {})
    if conflict := compare(written, field.shape).conflict:
        raise _misread(field, conflict)
    for new, old in compare(stored.fields.get(name, {}), field.shape, part_of(stored.declared, [name])).renames.items():
        raise TypeMismatch(
            f"the stored data have {old}, but the type with which migrate() takes {field.title} has {new} instead: "
            "take it with a copy of the old type"
        )


def _misread(field: DeclaredField, conflict: str) -> TypeMismatch:
    return TypeMismatch(
        f"in the stored data of {field.title}, {conflict}: keep the old values, names and types. "
        "Or raise the schema, and in migrate(), take the field with a copy of the old type"
    )


def _question(declared: ObjectType, old_path: str, new_path: str) -> str:
    field = declared.by_stored_name[root_of(new_path)]
    old_name = old_path.rpartition(".")[2]
    new_name = new_path.rpartition(".")[2]
    annotation = annotation_at(field.stored_name, field.annotation, new_path)
    written = re.sub(r"(\w+\.|<locals>\.)+", "", inspect.formatannotation(annotation))  # Without the modules.
    return (
        f"The stored data of {declared.name} have {old_path}, but its class has {new_path} instead. "
        f'If that was renamed, write `{new_name}: Annotated[{written}, StoredAs("{old_name}")]`. '
        f"If it is new and {old_name} may be dropped, write `{new_name}: Annotated[{written}, "
        f'NotRenamedFrom("{old_name}")]`.'
    )
