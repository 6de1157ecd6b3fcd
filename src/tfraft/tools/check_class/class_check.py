"""Predicts what deploying a changed class of a replicated object would do to the stored data.

The class is tried on a copy of the data (see `object_copy.py`). The `schema` of a class is its version number.

1. If the class has a higher schema, its migration runs on the copy, with the limits of a server.
2. The class is compared with the data, by the same rule as on a server (see `objects/deploys/comparison.py`).
3. Each stored value is decoded. Only that shows a missing default, a removed member of an enum, or a new constraint.
4. Each value is compared with what the running class reads there before the migration (see `value_changes.py`).
"""

import re
import threading
import time
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import field, replace
from enum import StrEnum
from functools import partial
from typing import Any, Final

import msgspec

from tfraft.errors import CommandError, TypeMismatch
from tfraft.objects.definition import DeclaredField, ObjectType
from tfraft.objects.deploys.comparison import Comparison
from tfraft.objects.deploys.migration import Migration
from tfraft.objects.deploys.stored_data import compare_with_data, refusal_of
from tfraft.objects.deploys.value_parts import describe
from tfraft.objects.fields.moved_keys import ADVICE, has_moved
from tfraft.objects.fields.state import ObjectState
from tfraft.objects.fields.stored_shapes import PREFIX, shapes_in, stored_schema, stored_shapes
from tfraft.objects.in_memory import MIGRATION_TIME_FRACTION
from tfraft.objects.runner import effects_of
from tfraft.objects.user_code import UserCode
from tfraft.objects.values.member_labels import comparable_repr
from tfraft.objects.values.shapes import root_of
from tfraft.store import codec
from tfraft.store.state.database import Database
from tfraft.store.types.values import HashValue
from tfraft.support.record import record
from tfraft.tools.check_class.object_copy import MAX_ORDERED_ENTRIES, ObjectCopy
from tfraft.tools.check_class.object_values import (
    Describe,
    lacks_running_class,
    notes_of,
    parts_of_field,
    with_typed_dicts,
)
from tfraft.tools.check_class.value_changes import LOSSES, Parts, ValueChange, changes_between

_MAX_REASON_CHARACTERS: Final = 1000
_MISSING_ATTRIBUTE: Final = (
    "A plain dict lacks the attributes that were added after its record was stored: use .get(name, default)."
)
_NEW_FACTORY: Final = (
    "; the first call that reads an old record stores its new default. If one call reads more than about 10,000, "
    "store them in a migration, or read them in batches first"
)


class DeployVerdict(StrEnum):
    """What a deploy would do, starting with the least serious."""

    SAFE = "safe"
    DROPS = "drops data"
    NO_DATA = "no data"
    NEEDS_MIGRATION = "needs a migration"
    FAILS = "fails"


@record
class MigrationLimits:
    """The settings `migration_time_limit_s` and `script_effect_bytes` of the servers."""

    time_s: float
    effect_bytes: int


@record
class FieldCheck:
    """The verdict on one field. `dropped` has the paths of the attributes that are lost, or the name of the field."""

    name: str
    verdict: DeployVerdict
    detail: str = ""
    dropped: tuple[str, ...] = ()


@record
class MigrationCheck:
    """The time that a successful migration took, and the size of its writes."""

    took_s: float
    written_bytes: int


@record
class ClassCheck:
    """The verdict on a class. `problem` explains a verdict that no single field causes. `notes` are only advice."""

    name: str
    schema: int
    stored_schema: int
    verdict: DeployVerdict = DeployVerdict.SAFE
    problem: str = ""
    migration: MigrationCheck | None = None
    fields: list[FieldCheck] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    changes: list[ValueChange] = field(default_factory=list)
    knows_running_class: bool = True
    """If not, its defaults could not be compared."""


def check_class(
    declared: ObjectType, copy: ObjectCopy, limits: MigrationLimits, running: Describe, allowed: Collection[str] = ()
) -> ClassCheck:
    """What a deploy of this class would do. This runs code of the user, and may migrate the `copy`.

    `running` reads values with the class of the servers. `allowed` has the paths whose loss is intended."""
    try:
        check = _check(declared, copy.database, limits, running, allowed)
    except (TypeMismatch, msgspec.DecodeError) as error:  # A Redis client has overwritten the data.
        return ClassCheck(declared.name, declared.schema, 0, DeployVerdict.FAILS, str(error))
    return replace(check, notes=[*_notes(declared, check, copy, limits), *check.notes])


def worst_of(verdicts: list[DeployVerdict]) -> DeployVerdict:
    """The most serious of these verdicts."""
    return max(verdicts, key=list(DeployVerdict).index, default=DeployVerdict.SAFE)


def _check(
    declared: ObjectType, database: Database, limits: MigrationLimits, running: Describe, allowed: Collection[str]
) -> ClassCheck:
    schema = stored_schema(database, declared.name.encode())
    check = ClassCheck(declared.name, declared.schema, schema)
    if not schema:
        return replace(check, verdict=DeployVerdict.NO_DATA, problem=f"The cluster has no data of {declared.name}.")
    if schema > declared.schema:
        problem = "The class has a lower schema than the data, so it cannot serve them. A migration cannot be undone."
        return replace(check, verdict=DeployVerdict.FAILS, problem=problem)
    sizes_before = _sizes_of_fields(declared, database)
    shapes = stored_shapes(database, declared)
    served = shapes_in(shapes).declared_fields()
    new_fields = declared.by_stored_name
    names = [name for name in {**sizes_before, **new_fields} if name in served or not served]
    try:
        before = _parts(declared, database, names, running)
    except CommandError as error:
        if not lacks_running_class(error):
            raise
        check = replace(check, knows_running_class=False)
        # The new class stands in for the running one, in the fields in which it would drop nothing.
        comparison = compare_with_data(declared, database)
        unchanged = {name: own for name, own in new_fields.items() if shapes and not comparison.of_field(name).missing}
        before = _parts(declared, database, names, lambda name, values: describe(unchanged.get(name), values))
    if schema < declared.schema:
        migration = Migration(UserCode(declared), database, limits.effect_bytes)
        took_s = _run_migration(migration, limits.time_s)
        if migration.cause is not None:
            error_class, text = migration.cause
            problem = f"The migration to schema {declared.schema} fails: {error_class.__name__}: {text}"
            notes = [_MISSING_ATTRIBUTE] if error_class is KeyError else []
            return replace(check, verdict=DeployVerdict.FAILS, problem=problem, notes=notes)
        written_bytes = sum(len(codec.encode(words)) for words in migration.writes)
        check = replace(check, migration=MigrationCheck(took_s, written_bytes))
        effects_of(database, migration.writes)
    fields = _check_fields(declared, database, sizes_before, served)
    if all(field_check.verdict is not DeployVerdict.NEEDS_MIGRATION for field_check in fields):
        after = _parts(declared, database, new_fields, lambda name, values: describe(new_fields[name], values))
        paths = shapes_in(shapes).declared | declared.shape
        check = replace(check, changes=changes_between(with_typed_dicts(before, paths), with_typed_dicts(after, paths)))
    fields = [_with_losses(declared, field_check, check.changes, allowed) for field_check in fields]
    return replace(check, fields=fields, verdict=worst_of([field_check.verdict for field_check in fields]))


def _parts(declared: ObjectType, database: Database, names: Collection[str], reader: Describe) -> Parts:
    parts = [part for name in names for part in parts_of_field(database, declared.name, name, reader)]
    for part in parts:
        part.place = tuple(map(_comparable_name, part.place))
    return {part.place: part for part in parts}


def _comparable_name(name: str) -> str:
    """The name of a key or a member, without what may differ between a server's system and this one."""
    if ":" not in name and "(" not in name:
        return name
    return re.sub(r"^([\d-]{10}T[\d:.]+)[+-][\d:]+(?= \S+$)", r"\1", comparable_repr(name))  # The offset of a zone.


def _with_losses(
    declared: ObjectType, check: FieldCheck, changes: list[ValueChange], allowed: Collection[str]
) -> FieldCheck:
    """The verdict on a field, after the comparison of its values."""
    name = declared.fields[check.name].stored_name if check.name in declared.fields else check.name
    lost = {change.path for change in changes if change.outcome in LOSSES and root_of(change.path) == name}
    # The paths of values name neither the member of a union nor the position in a tuple.
    dropped = sorted(lost.union(re.sub(r"\|\w+|\[\d+]", "", path) for path in check.dropped))
    if not dropped:
        return check
    if set(dropped).issubset(allowed):
        return FieldCheck(check.name, DeployVerdict.SAFE, f"drops {', '.join(dropped)}, as allowed", tuple(dropped))
    detail = check.detail if check.dropped == (name,) else ", ".join(dropped)
    return FieldCheck(check.name, DeployVerdict.DROPS, detail, tuple(dropped))


def _run_migration(migration: Migration, limit_s: float) -> float:
    """Run the migration, and return its duration in seconds.

    A thread cannot be killed. So a migration that exceeds the limit may keep running until this process ends."""
    thread = threading.Thread(target=migration.run, name="migration", daemon=True)
    began = time.monotonic()
    thread.start()
    thread.join(limit_s)
    if thread.is_alive():
        migration.stop(f"it ran for more than {limit_s:g} s (migration_time_limit_s)")
    return time.monotonic() - began


def _notes(declared: ObjectType, check: ClassCheck, copy: ObjectCopy, limits: MigrationLimits) -> Iterator[str]:
    if check.stored_schema == declared.schema and declared.steps:
        yield "No migration step will run, as the data have this schema already. A new step needs a higher schema."
    if check.migration is not None and check.migration.took_s > MIGRATION_TIME_FRACTION * limits.time_s:
        yield "The migration needs more than half of its time limit. A server also has other work, and may stop it."
    if check.stored_schema < declared.schema and not copy.is_ordered:
        yield f"A field has more than {MAX_ORDERED_ENTRIES:,} entries, so the migration got them in another order."
    if copy.has_changed:
        yield "Commands changed the object while it was copied, and their values may not have been checked."
        if check.verdict is not DeployVerdict.SAFE:
            yield "Such a copy mixes several states. If that could explain the result, run the check again."


# --- Fields ---


def _sizes_of_fields(declared: ObjectType, database: Database) -> dict[str, int]:
    """The number of stored values of each field that has any, by its name in the data."""
    first_key = PREFIX + declared.name.encode()
    sizes = {}
    for key, value in database.items():
        if key == first_key and isinstance(value, HashValue):
            sizes.update(dict.fromkeys(value, 1))
        else:
            sizes[key.removeprefix(first_key + b":")] = len(value) if isinstance(value, HashValue) else 1
    # Names that start with $ are tf-raft's own bookkeeping, such as $schema.
    return {name.decode(errors="replace"): size for name, size in sizes.items() if not name.startswith(b"$")}


def _check_fields(
    declared: ObjectType, database: Database, sizes_before: dict[str, int], served: list[str]
) -> list[FieldCheck]:
    """Check the fields of the class, and then the stored fields that the class lacks or the migration has removed.

    `served` are the fields of the class that was deployed last; empty if they are unknown."""
    comparison = compare_with_data(declared, database)
    sizes = _sizes_of_fields(declared, database)
    checks = []
    for declared_field in declared.fields.values():
        name = declared_field.stored_name
        check = _check_field(declared, declared_field, database, comparison.of_field(name), has_data=name in sizes)
        if check.verdict is DeployVerdict.SAFE:
            amount = _values(sizes[name]) if name in sizes else "nothing is stored"
            check = replace(check, detail=amount + check.detail)
        checks.append(check)
    declared_names = {declared_field.stored_name for declared_field in declared.fields.values()}
    for name in sorted((sizes.keys() | sizes_before.keys()) - declared_names):
        if name not in sizes:
            checks.append(FieldCheck(name, DeployVerdict.SAFE, f"{_values(sizes_before[name])} taken by the migration"))
        elif name in comparison.conflicts:
            checks.append(FieldCheck(name, DeployVerdict.NEEDS_MIGRATION, comparison.conflicts[name]))
        elif any(name in paths for paths in comparison.renames.values()):
            checks.append(FieldCheck(name, DeployVerdict.NEEDS_MIGRATION, "it may have been renamed"))
        elif served and name not in served:
            checks.append(FieldCheck(name, DeployVerdict.SAFE, f"{_values(sizes[name])} left from an earlier deploy"))
        else:
            checks.append(
                FieldCheck(name, DeployVerdict.DROPS, f"the whole field, with {_values(sizes[name])}", (name,))
            )
    return checks


def _check_field(
    declared: ObjectType, declared_field: DeclaredField, database: Database, comparison: Comparison, *, has_data: bool
) -> FieldCheck:
    if (refusal := refusal_of(declared, comparison)) is not None:
        return FieldCheck(declared_field.name, DeployVerdict.NEEDS_MIGRATION, str(refusal))
    state = ObjectState(database, declared, is_query=True)
    failure = ""
    if has_data:
        failure = _moved_keys(declared, declared_field, database) or _failure_to_read(declared, declared_field, state)
    if failure:
        return FieldCheck(declared_field.name, DeployVerdict.NEEDS_MIGRATION, failure[:_MAX_REASON_CHARACTERS])
    dropped = comparison.dropped
    if dropped:
        return FieldCheck(declared_field.name, DeployVerdict.DROPS, ", ".join(dropped), tuple(dropped))
    return FieldCheck(declared_field.name, DeployVerdict.SAFE, _NEW_FACTORY if state.has_completed_records() else "")


def _moved_keys(declared: ObjectType, declared_field: DeclaredField, database: Database) -> str:
    """Describe the keys whose time zones have other rules here than where they were stored; empty if there are none."""
    if declared_field.kind is None:
        return ""
    keys = [note.key for note in notes_of(database, declared.name, f":{declared_field.stored_name}").values()]
    with suppress(TypeMismatch):  # Reading the field reports that.
        if moved := [key for key in keys if has_moved(declared_field.keys, key)]:
            example = declared_field.keys.unpack(moved[0].encode())
            return (
                f"{len(moved):,} of its keys were stored under other rules of their time zone than this system has, "
                f"such as {example!s:.200}. They keep their local time, so they now stand for another instant, and a "
                f"lookup may miss them or raise. This verdict stays until you {ADVICE}"
            )
    return ""


def _failure_to_read(declared: ObjectType, declared_field: DeclaredField, state: ObjectState) -> str:
    """The error of a query that reads all values of a field; empty if there is none."""
    try:
        UserCode(declared).run(declared_field.title, state, partial(_read_all, state, declared_field))
    except Exception as error:  # A validator may raise anything.
        return str(error) if isinstance(error, TypeMismatch) else f"{type(error).__name__}: {error}"
    return ""


def _read_all(state: ObjectState, declared_field: DeclaredField) -> None:
    value: Any = state.read(declared_field)
    if declared_field.kind is None:
        return
    if not isinstance(value, Mapping):
        value.copy()
        return
    for key in value:
        try:
            value[key]
        except TypeMismatch as error:
            raise TypeMismatch(f"at the key {key!r:.100}: {error}") from None


def _values(count: int) -> str:
    return "1 value" if count == 1 else f"{count:,} values"
