"""The report of `tf-raft check-class`: verdicts, changed values and advice."""

from collections.abc import Iterator
from dataclasses import asdict
from os.path import commonprefix
from typing import Any, Final

from tfraft.objects.definition import ObjectType
from tfraft.objects.deploys.value_parts import Part
from tfraft.tools.check_class.class_check import ClassCheck, DeployVerdict, MigrationLimits
from tfraft.tools.check_class.value_changes import RESET

_CONCLUSIONS: Final = {
    DeployVerdict.SAFE: "{} is safe to deploy.",
    DeployVerdict.NO_DATA: "{} was not checked.",
    DeployVerdict.DROPS: "{} would drop data.",
    DeployVerdict.NEEDS_MIGRATION: "Do not deploy {}: it cannot use the data as they are.",
    DeployVerdict.FAILS: "Do not deploy {}.",
}
EXAMPLE_CHARACTERS: Final = 80


def report_as_json(check: ClassCheck) -> dict[str, Any]:
    """The result for --json."""
    changes = [asdict(change) | {"example": _example(change.example)} for change in check.changes]
    return asdict(check) | {"changes": changes}


def dropped_paths(check: ClassCheck) -> list[str]:
    """The fields and attributes that lose values, including those for which that is allowed."""
    return [path for field in check.fields for path in field.dropped]


def advice_for(declared: ObjectType, check: ClassCheck, allowed: list[str]) -> Iterator[str]:
    """What to do before and during the deploy."""
    name = declared.cls.__name__
    dropped = dropped_paths(check)
    unintended = [path for path in dropped if path not in allowed]
    resets = [change for change in check.changes if change.outcome == RESET]
    reset = {change.path for change in resets}
    if unintended and check.migration:
        yield "A migration must store every value that it takes, and convert every attribute that was renamed."
    if any(change.path in unintended and change.example[-1].may_be_default for change in resets):
        yield (
            "A value that was never stored follows its default. If you have changed a default, keep the old one, "
            "or raise the schema and let a migration step store the old value."
        )
    if unintended:
        yield f"If the result above is intended, pass --allow-loss {','.join(unintended)}"
    if not check.migration and any("." in path and path not in reset for path in dropped):
        yield (
            "Removing an attribute stops the object while the last old server restarts. To avoid that, raise the "
            f"schema, which rules out a rollback: write `class {name}(Replicated, schema={declared.schema + 1})`, "
            f"and add `def migrate_to_{declared.schema + 1}(self, old): pass`"
        )
    if check.migration and check.verdict is DeployVerdict.SAFE:
        call = f'{name}.connect("ADDRESSES").start().QUERY.blocking(ARGUMENTS)'
        yield (
            "Take a backup. After the restart of the first server, start the migration with any query: "
            f"python -c 'from {declared.cls.__module__} import {name}; {call}'"
        )
    if not check.knows_running_class:
        yield (
            "No server could read the values with the running class, so its defaults were not compared. "
            "A migration may also cause false alarms."
        )


def report_lines(check: ClassCheck, limits: MigrationLimits) -> Iterator[str]:
    """The result as text."""
    of_data = f", and the data have schema {check.stored_schema}" if check.stored_schema else ""
    yield f"{check.name} has schema {check.schema}{of_data}."
    if check.migration is not None:
        yield (
            f"The migration takes {check.migration.took_s:.1f} of at most {limits.time_s:g} s, "
            f"and writes {check.migration.written_bytes:,} of at most {limits.effect_bytes:,} bytes."
        )
    width = max((len(field.name) for field in check.fields), default=0)
    for field in check.fields:
        yield f"  {field.name:<{width}}  {field.verdict}: {field.detail}"
    for change in check.changes:
        yield f"  {change.path}: {change.count:,} {change.outcome}, such as {_example(change.example)}"
    if check.problem:
        yield check.problem
    for note in check.notes:
        yield f"Note: {note}"
    if check.verdict is DeployVerdict.SAFE and any(change.outcome != "new" for change in check.changes):
        defaults = "" if check.knows_running_class else ", and may change defaults"
        yield f"{check.name} changes the values above{defaults}: you must judge whether that is right."
    elif check.verdict is DeployVerdict.SAFE and not check.knows_running_class:
        yield f"{check.name} is safe to deploy, unless it changes a default."
    else:
        yield _CONCLUSIONS[check.verdict].format(check.name)


def _example(parts: tuple[Part, ...]) -> str:
    """The place of a value, and its texts. Long ones are shown from shortly before their first difference."""
    texts = [repr(part.text) if part.kind == "str" else part.text for part in parts]
    if len(set(texts)) > 1 and max(map(len, texts)) > EXAMPLE_CHARACTERS:
        start = len(commonprefix(texts)) - EXAMPLE_CHARACTERS // 2  # noqa: RUF071 -- these are no paths
        texts = [f"…{text[start:]}" for text in texts] if start > 0 else texts
    if parts[0].kind != parts[-1].kind or parts[0].kind in ("mapping", "collection"):
        texts = [f"{part.kind} {text}" for part, text in zip(parts, texts, strict=True)]
    place = "/".join(parts[0].place)[:EXAMPLE_CHARACTERS]
    return f"{place}: {' -> '.join(text[:EXAMPLE_CHARACTERS] for text in texts)}"
