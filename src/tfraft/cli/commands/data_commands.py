"""The commands that maintain data: `backup`, `restore`, `recover`, and `log`, which can also read files."""

import asyncio
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Final

import typer

from tfraft.adapters.state.backup_places import place_of
from tfraft.cli.commands.start_arguments import checked_timeout
from tfraft.cli.commands.verbs import VERB_EXITS, AsJson, Connect, Timeout, first_clause
from tfraft.cli.options import with_credential_options
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.clusters.addresses import addresses_in
from tfraft.clusters.server.setting_sources import from_options
from tfraft.clusters.server.settings import SETTINGS
from tfraft.errors import SettingError
from tfraft.terminal.escapes import safe

if TYPE_CHECKING:
    from tfraft.adapters.network.access.credentials import Credentials

_HERE: Final = str(SETTINGS["listen"].default)
_OFFLINE: Final = ("verify", "show")

Place = Annotated[str, typer.Argument(metavar="FILE|URL", help="A file, or an fsspec URL such as s3://bucket/name.")]
DataDir = Annotated[
    str | None,
    typer.Option("--data-dir", metavar="DIR", envvar="TFRAFT_DATA_DIR", help="The data directory of the server."),
]
Id = Annotated[str | None, typer.Option("--id", metavar="ID", envvar="TFRAFT_ID", help="The id of the server.")]
Advertise = Annotated[
    str | None,
    typer.Option(
        "--advertise",
        metavar="HOST:PORT",
        envvar="TFRAFT_ADVERTISE",
        help="The address at which others reach the server.",
    ),
]

_BACKUP_EXITS = """
\b
Examples:
  tf-raft backup ./monday.backup
  tf-raft backup s3://bucket/monday.backup --connect 10.0.0.1:7001,10.0.0.2:7001
  tf-raft restore --check ./monday.backup

\b
Exit codes:
  0 success    1 the backup cannot be written    2 wrong arguments    3 no server can provide one
"""

_RESTORE_EXITS = """
\b
Examples:
  tf-raft restore ./monday.backup --id n1 --data-dir ./n1 --advertise 10.0.0.1:7001
  tf-raft restore ./monday.backup --check

\b
Exit codes:
  0 success    1 DIR cannot be written    2 wrong arguments    7 the backup is damaged, or DIR is not empty
"""

_RECOVER_EXITS = """
\b
Example:
  tf-raft recover --force-new-cluster --id n1 --data-dir ./n1

\b
Exit codes:
  0 success, or cancelled    1 the data cannot be written    2 wrong arguments    7 the data cannot be used
"""

_LOG_EXITS = f"""
\b
Examples:
  tf-raft log n1 5..                                     of a node in a running cluster
  tf-raft log verify --data-dir ./n1                     check the files of a stopped server
  tf-raft log show --data-dir ./n1 --first 5 --last 9
{VERB_EXITS.rstrip()}    7 (verify, show) the log is damaged, or in use
"""


def add_data_commands(app: typer.Typer) -> None:
    """Add all of them to `app`."""
    app.command(name="backup", epilog=_BACKUP_EXITS)(with_credential_options(backup_command))
    app.command(name="restore", epilog=_RESTORE_EXITS)(restore_command)
    app.command(name="recover", epilog=_RECOVER_EXITS)(recover_command)
    app.command(
        name="log", help=VERBS["LOG"].summary, short_help=first_clause(VERBS["LOG"].summary), epilog=_LOG_EXITS
    )(with_credential_options(log_command))


def backup_command(
    credentials: "Credentials",
    place: Place,
    connect: Connect = _HERE,
    timeout_s: Timeout = 60.0,
    as_json: AsJson = False,
) -> int:
    """Back up a running cluster, without interrupting it.

    The backup is consistent and has every write acknowledged before it began. The file appears when it is complete,
    and only its owner can read it. --timeout applies to each part; the first one comes after a server has taken a
    snapshot."""
    addresses = addresses_in(connect)
    timeout_s = checked_timeout(timeout_s)
    where = place_of(place)
    from tfraft.cli.commands.backup_run import backup

    return asyncio.run(backup(addresses, where, timeout_s, credentials, as_json=as_json))


def restore_command(
    place: Place,
    data_dir: DataDir = None,
    server_id: Id = None,
    advertise: Advertise = None,
    check: Annotated[bool, typer.Option("--check", help="Only check the backup, and describe it.")] = False,
    as_json: AsJson = False,
) -> int:
    """Create the first server of a new cluster from a backup.

    Its directory must be empty. Other servers can then join it. The new cluster has a new id, so servers of the old one
    cannot connect to it."""
    from tfraft.cli.commands import backup_run

    where = place_of(place)
    if check:
        return backup_run.check(where, as_json=as_json)
    path, name = _needed(data_dir, server_id, "tf-raft restore FILE --id n1 --data-dir ./n1")
    address = _checked("advertise", advertise) or _HERE
    return asyncio.run(backup_run.restore(where, path, name, address, as_json=as_json))


def recover_command(
    force_new_cluster: Annotated[
        bool, typer.Option("--force-new-cluster", help="Confirm that the majority of the servers is permanently lost.")
    ] = False,
    data_dir: DataDir = None,
    server_id: Id = None,
    advertise: Advertise = None,
    yes: Annotated[bool, typer.Option("-y", "--yes", envvar="TFRAFT_YES", help="Do not ask for confirmation.")] = False,
    as_json: AsJson = False,
) -> int:
    """Turn a surviving server into a new cluster.

    This is the last resort when a majority of the servers is permanently lost. Committed entries that this server has
    not received are lost, so choose the server with the longest log (see tf-raft log verify), and copy its directory
    first. The server must not be running."""
    path, name = _needed(data_dir, server_id, "tf-raft recover --force-new-cluster --id n1 --data-dir ./n1")
    address = _checked("advertise", advertise)
    if not force_new_cluster:
        raise SettingError(
            "recover creates a new cluster from one server, and can lose entries that the others have committed. To "
            "confirm, add --force-new-cluster"
        )
    from tfraft.cli.commands.recover_run import recover

    return recover(path, name, address, yes=yes, as_json=as_json)


def log_command(
    credentials: "Credentials",
    words: Annotated[list[str] | None, typer.Argument(metavar="[node] [first..last] | verify | show")] = None,
    connect: Connect = _HERE,
    as_json: AsJson = False,
    timeout_s: Timeout = 10.0,
    data_dir: Annotated[
        str | None,
        typer.Option("--data-dir", metavar="DIR", help="Read this data directory, which no server may be using."),
    ] = None,
    server_id: Annotated[
        str | None, typer.Option("--id", metavar="ID", help="The server, if the directory has several.")
    ] = None,
    first: Annotated[int, typer.Option("--first", metavar="N", min=1, help="The first index to show.")] = 1,
    last: Annotated[int | None, typer.Option("--last", metavar="N", min=1, help="The last index to show.")] = None,
) -> int:
    """Show the log of a running node, or read the files of a stopped one."""
    given = [word.lower() if word.lower() in _OFFLINE else word for word in words or []]
    if data_dir is None:
        if given and given[0] in _OFFLINE:
            raise SettingError(f"log {given[0]} needs a data directory   (--data-dir ./n1)")
        addresses = addresses_in(connect)
        timeout_s = checked_timeout(timeout_s)
        from tfraft.cli.prompt.remote import run_verb
        from tfraft.cli.prompt.session_runner import SessionSettings

        return asyncio.run(
            run_verb("LOG", given, addresses, SessionSettings(as_json, timeout_s=timeout_s), credentials)
        )
    if len(given) != 1 or given[0] not in _OFFLINE:
        raise SettingError(f'--data-dir needs log verify or log show, not log "{safe(" ".join(given))}"')
    from tfraft.cli.commands.stored_log import show_log, verify_logs

    if given[0] == "verify":
        return verify_logs(Path(data_dir), server_id, as_json=as_json)
    return show_log(Path(data_dir), server_id, first, last, as_json=as_json)


def _needed(data_dir: str | None, server_id: str | None, example: str) -> tuple[Path, str]:
    """The data directory and the id, which are required and must be valid."""
    path, name = _checked("data_dir", data_dir), _checked("id", server_id)
    if path is None or name is None:
        raise SettingError(f"{'--data-dir' if path is None else '--id'} is missing   ({example})")
    return Path(path), name


def _checked(key: str, text: str | None) -> str | None:
    """The value of a setting, checked by the rules of `serve`. Raises SettingError."""
    value = from_options({key: text}).get(key)
    assert value is None or isinstance(value, str), "the setting must be a string"
    return value
