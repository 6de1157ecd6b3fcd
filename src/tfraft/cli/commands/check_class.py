"""The command `check-class`: says what the deploy of a class would do to the data of a running cluster."""

import sys
from collections.abc import Iterator
from contextlib import redirect_stdout
from dataclasses import asdict, replace
from functools import partial
from os.path import commonprefix
from typing import Annotated, Any, Final

import typer

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.options import (
    LOCAL_SERVER,
    AsJson,
    Connect,
    Timeout,
    above_0,
    checked_timeout,
    with_credential_options,
)
from tfraft.cli.output.results import print_result
from tfraft.client.blocking import Client
from tfraft.client.fork_safe import ForkSafeConnection
from tfraft.client.settings import CallSettings
from tfraft.clusters.remote.connect import open_connection
from tfraft.core.requests import Consistency
from tfraft.doctor.class_check import ClassCheck, DeployVerdict, MigrationLimits, check_class, worst_of
from tfraft.doctor.object_copy import copy_object, stored_objects
from tfraft.doctor.object_values import describe_on_server
from tfraft.doctor.value_changes import RESET
from tfraft.errors import CommandError, SettingError
from tfraft.node.settings import NodeSettings
from tfraft.objects.definition import ObjectType, type_of
from tfraft.objects.deploys.value_parts import Part
from tfraft.server.config.addresses import addresses_in
from tfraft.server.objects import import_classes
from tfraft.user_text import items_in

EPILOG = """
\b
Examples:
  tf-raft check-class ledger:Ledger --connect 10.0.0.1:7001
  tf-raft check-class ledger:Ledger --allow-loss accounts.note
  tf-raft check-class app/ledger.py:Ledger app/shop.py:Shop --allow-new --json

\b
Exit codes:
  0 safe    2 wrong arguments    3 no server answers
  4 the cluster refuses the read    5 the object has no data
  6 values would be lost    7 a migration is needed, or fails
"""

_EXIT_CODES: Final = {
    DeployVerdict.SAFE: ExitCode.OK,
    DeployVerdict.NO_DATA: ExitCode.UNHEALTHY,
    DeployVerdict.DROPS: ExitCode.VIOLATION,
    DeployVerdict.NEEDS_MIGRATION: ExitCode.DATA_REFUSED,
    DeployVerdict.FAILS: ExitCode.DATA_REFUSED,
}
_CONCLUSIONS: Final = {
    DeployVerdict.SAFE: "{} is safe to deploy.",
    DeployVerdict.NO_DATA: "{} was not checked.",
    DeployVerdict.DROPS: "{} would drop data.",
    DeployVerdict.NEEDS_MIGRATION: "Do not deploy {}: it cannot use the data as they are.",
    DeployVerdict.FAILS: "Do not deploy {}.",
}
EXAMPLE_CHARACTERS: Final = 80
MAX_OTHER_SERVERS: Final = 9
_DEFAULTS: Final = NodeSettings()

Classes = Annotated[
    list[str], typer.Argument(metavar="CLASS…", help="The new classes, each as for --objects of serve.")
]
AllowNew = Annotated[
    bool,
    typer.Option(
        "--allow-new", envvar="TFRAFT_CHECK_CLASS_ALLOW_NEW", help="Accept a class whose object has no data yet."
    ),
]
AllowLoss = Annotated[
    list[str] | None,
    typer.Option(
        "--allow-loss",
        metavar="PATH",
        envvar="TFRAFT_CHECK_CLASS_ALLOW_LOSS",
        help="Accept the loss of the values at this path of the report. Can be repeated.",
    ),
]
TimeLimit = Annotated[
    float,
    typer.Option(
        "--migration-time-limit-s",
        metavar="S",
        envvar="TFRAFT_MIGRATION_TIME_LIMIT_S",
        help="The time limit of a migration, as set on the servers.",
    ),
]
EffectBytes = Annotated[
    int,
    typer.Option(
        "--script-effect-bytes",
        metavar="BYTES",
        envvar="TFRAFT_SCRIPT_EFFECT_BYTES",
        help="The size limit of its writes, as set on the servers.",
    ),
]


@with_credential_options
def command(
    credentials: Credentials,
    classes: Classes,
    connect: Connect = LOCAL_SERVER,
    allow_new: AllowNew = False,
    allow_loss: AllowLoss = None,
    migration_time_limit_s: TimeLimit = _DEFAULTS.migration_time_limit_s,
    script_effect_bytes: EffectBytes = _DEFAULTS.script_effect_bytes,
    timeout_s: Timeout = 10.0,
    as_json: AsJson = False,
) -> int:
    """It copies the data of the object into this process, runs migrate() on the copy if the class has a higher schema,
    and compares every value with what the running class reads. The cluster is not changed. Needs the role read."""
    limits = MigrationLimits(
        time_s=above_0("--migration-time-limit-s", migration_time_limit_s),
        effect_bytes=above_0("--script-effect-bytes", script_effect_bytes),
    )
    names = [name for text in classes for name in items_in(text)]
    if not names:
        raise SettingError("no class is given: use file.py:Class or module:Class")
    allowed = [path for text in allow_loss or () for path in items_in(text)]
    opening = partial(open_connection, addresses_in(connect), credentials, checked_timeout(timeout_s))
    with redirect_stdout(sys.stderr):  # What the code of the user prints is no part of the result.
        types = [type_of(cls) for cls in import_classes(names)]
        with Client(ForkSafeConnection(opening), CallSettings(timeout_s)) as client:
            checks = [_check(client, declared, limits, allowed, allow_new=allow_new) for declared in types]
    verdict = worst_of([check.verdict for check in checks])
    used = {prefix + path for check in checks for path in _dropped(check) for prefix in ("", f"{check.name}.")}
    unused = [f"Note: --allow-loss {path} matches no loss." for path in allowed if path not in used]
    print_result(
        {"verdict": verdict, "classes": [_as_json(check) for check in checks]},
        unused + [line for check in checks for line in _describe(check, limits)],
        as_json=as_json,
        ok=verdict is DeployVerdict.SAFE,
    )
    return _EXIT_CODES[verdict]


def _check(
    client: Client, declared: ObjectType, limits: MigrationLimits, allowed: list[str], *, allow_new: bool
) -> ClassCheck:
    allowed = [path.removeprefix(f"{declared.name}.") for path in allowed]
    running = partial(describe_on_server, partial(_ask_any_server, client), declared.name)
    check = check_class(declared, copy_object(client, declared.name), limits, running, allowed)
    if check.verdict is not DeployVerdict.NO_DATA:
        return replace(check, notes=[*check.notes, *_advice(declared, check, allowed)])
    others = stored_objects(client)
    if others:
        found = f"It has data of {', '.join(others)}."
        advice = 'If the class was renamed, keep the old name with name="…". If it is new, pass --allow-new.'
    else:
        found = "It has no data of any object."
        advice = "Check the address in --connect. If the object is new, pass --allow-new."
    if allow_new:
        return replace(check, verdict=DeployVerdict.SAFE, problem="", notes=[f"{check.problem} {found}"])
    return replace(check, problem=f"{check.problem} {found} {advice}")


def _ask_any_server(client: Client, words: list[bytes]) -> Any:
    """The reply of the leader. During a deploy, it may lack the running class; then the servers are asked in turn."""
    for consistency in [Consistency.LINEARIZABLE] + MAX_OTHER_SERVERS * [Consistency.FOLLOWER]:
        try:
            return client.reading(consistency).execute(*words)
        except CommandError as error:
            if not str(error).startswith("NOMETHOD"):
                raise
    raise CommandError("NOMETHOD no server has the running class")


def _as_json(check: ClassCheck) -> dict[str, Any]:
    changes = [asdict(change) | {"example": _example(change.example)} for change in check.changes]
    return asdict(check) | {"changes": changes}


def _dropped(check: ClassCheck) -> list[str]:
    return [path for field in check.fields for path in field.dropped]


def _advice(declared: ObjectType, check: ClassCheck, allowed: list[str]) -> Iterator[str]:
    """What to do before and during the deploy."""
    name = declared.cls.__name__
    dropped = _dropped(check)
    unintended = [path for path in dropped if path not in allowed]
    reset = {change.path for change in check.changes if change.outcome == RESET}
    if "KeyError" in check.problem:
        yield "A plain dict lacks the attributes that were added after its record was stored: use .get(name, default)."
    if unintended and check.migration:
        yield "migrate() must store every value that it takes, and convert every attribute that was renamed."
    if reset.intersection(unintended):
        yield (
            "A value that was never stored follows its default. If you have changed a default, keep the old one, "
            "or raise the schema and let migrate() store the old value."
        )
    if unintended:
        yield f"If the result above is intended, pass --allow-loss {','.join(unintended)}"
    if not check.migration and any("." in path and path not in reset for path in dropped):
        yield (
            "Removing an attribute stops the object while the last old server restarts. To avoid that, raise the "
            f"schema, which rules out a rollback: class {name}(Replicated, schema={declared.schema + 1})"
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
            "That needs tf-raft 0.5 on the servers. Until then, a migration may also cause false alarms."
        )


def _describe(check: ClassCheck, limits: MigrationLimits) -> Iterator[str]:
    of_data = f", and the data have schema {check.stored_schema}" if check.stored_schema else ""
    yield f"{check.name} has schema {check.schema}{of_data}."
    if check.migration is not None:
        yield (
            f"migrate() takes {check.migration.took_s:.1f} of at most {limits.time_s:g} s, "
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
    if check.verdict is DeployVerdict.SAFE and not check.knows_running_class:
        yield f"{check.name} is safe to deploy, unless it changes a default."
    elif check.verdict is DeployVerdict.SAFE and any(change.outcome != "new" for change in check.changes):
        yield f"{check.name} is safe to deploy, if you intend the changes above."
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
