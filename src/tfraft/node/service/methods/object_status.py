"""Determines whether a node could serve each of its replicated objects, judging by its own copy of the data."""

from tfraft.errors import TypeMismatch
from tfraft.node.reporting.status import ObjectCondition, ObjectStatus
from tfraft.objects.definition import ObjectType
from tfraft.objects.deploys.migration import Migration
from tfraft.objects.deploys.stored_data import compare_with_data, refusal_of
from tfraft.objects.fields.hashes import DatabaseView
from tfraft.objects.fields.stored_shapes import stored_schema
from tfraft.objects.runner import MethodRunner


def object_statuses(
    methods: MethodRunner, database: DatabaseView, *, is_catching_up: bool = False
) -> list[ObjectStatus]:
    """The status of each class of `methods`. No code of the user is run."""
    if is_catching_up:  # The data may be missing, or those of an earlier class.
        return [ObjectStatus(declared.name, ObjectCondition.UNKNOWN) for declared in methods.types.values()]
    return [_status_of(declared, methods, database) for declared in methods.types.values()]


def _status_of(declared: ObjectType, methods: MethodRunner, database: DatabaseView) -> ObjectStatus:
    name = declared.name
    try:
        schema = stored_schema(database, name.encode())
        if 0 < schema < declared.schema:
            return _status_of_migration(name, methods.migrations.get(name.encode()))
        if schema > declared.schema:
            reason = f"the data have schema {schema}, and the class only {declared.schema}"
            return ObjectStatus(name, ObjectCondition.OUTDATED, reason)
        refusal = refusal_of(declared, compare_with_data(declared, database))
        refusal = refusal or methods.needs.renamed.refusal_of(declared, database)
    except TypeMismatch as error:  # A Redis client has overwritten the data.
        refusal = error
    if refusal is not None:
        return ObjectStatus(name, ObjectCondition.REFUSED, str(refusal))
    return ObjectStatus(name, ObjectCondition.READY)


def _status_of_migration(name: str, migration: Migration | None) -> ObjectStatus:
    if migration is not None and migration.failure:
        return ObjectStatus(name, ObjectCondition.FAILED, migration.reason)
    if migration is not None and not migration.writes:
        return ObjectStatus(name, ObjectCondition.MIGRATING)
    return ObjectStatus(name, ObjectCondition.PENDING)
