"""Runs `backup` and `restore`."""

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.state.backup_file import Backup
from tfraft.adapters.state.backup_places import BackupPlace, LocalFile
from tfraft.cli.exit_codes import ExitCode
from tfraft.cli.output.results import print_result
from tfraft.cli.prompt.session_runner import run_until_signal
from tfraft.cli.signals import Signals
from tfraft.clusters.data.offline_logs import as_time
from tfraft.clusters.user_paths import as_argument
from tfraft.core.configuration import ServerId
from tfraft.terminal.streams import print_to_stderr


async def backup(
    addresses: Sequence[str], place: BackupPlace, timeout_s: float, credentials: Credentials, *, as_json: bool
) -> ExitCode:
    """Back up the cluster at `addresses`. A signal cancels the backup, and no file remains."""
    from tfraft.clusters.data.backup import take_backup

    async def work(signals: Signals) -> ExitCode:
        created = await take_backup(addresses, place, timeout_s, credentials)
        if isinstance(place, LocalFile) and place.is_standard_output:
            print_to_stderr(f"{place.name}: {description_of(created)}")
        else:
            print_result(
                {"place": place.name, **facts_of(created)},
                [f"{place.name}: {description_of(created)}"],
                as_json=as_json,
            )
        return ExitCode.OK

    return await run_until_signal(work)


def check(place: BackupPlace, *, as_json: bool) -> ExitCode:
    """Read and check a whole backup, and print its description."""
    from tfraft.clusters.data import restore

    details = restore.check(place)
    print_result(
        {"place": place.name, **facts_of(details)},
        [f"{place.name} is complete: {description_of(details)}"],
        as_json=as_json,
    )
    return ExitCode.OK


async def restore(place: BackupPlace, data_dir: Path, server_id: ServerId, address: str, *, as_json: bool) -> ExitCode:
    """Create the first server of a new cluster from a backup. A signal cancels it, and the directory stays empty."""
    from tfraft.clusters.data import restore

    async def work(signals: Signals) -> ExitCode:
        restored = await restore.restore(place, data_dir, server_id, address)
        value = {
            "cluster_id": restored.cluster_id,
            "server_id": server_id,
            "address": address,
            "data_dir": str(data_dir),
            "backup": facts_of(restored.backup),
        }
        print_result(
            value,
            [
                f"{place.name}: {description_of(restored.backup)}",
                f"{data_dir} is now the data directory of {server_id} at {address}, the first server of the new "
                "cluster "
                f"{restored.cluster_id}. Servers of the old cluster cannot connect to it",
                *next_steps(server_id, data_dir, address),
            ],
            as_json=as_json,
        )
        return ExitCode.OK

    return await run_until_signal(work)


def next_steps(server_id: ServerId, data_dir: Path, address: str) -> list[str]:
    """The commands for continuing with the first server of a new cluster."""
    return [
        f"to start it:     tf-raft serve --id {server_id} --data-dir {as_argument(data_dir)} --listen {address}",
        f"to add another:  tf-raft serve --id ID --data-dir DIR --listen HOST:PORT --join {address}",
    ]


def facts_of(backup: Backup) -> dict[str, Any]:
    """The description of a backup as JSON."""
    base = backup.snapshot.base
    return {
        "cluster_id": backup.cluster_id,
        "server_id": backup.server_id,
        "created": as_time(backup.created_ms),
        "version": backup.version,
        "index": base.index,
        "term": base.term,
        "voters": dict(base.configuration.voters),
        "size_bytes": backup.snapshot.size_bytes,
    }


def description_of(backup: Backup) -> str:
    """The description of a backup in words."""
    base = backup.snapshot.base
    return (
        f"the state through entry {base.index} of term {base.term} ({backup.snapshot.size_bytes:,} bytes), taken from "
        f"{backup.server_id} of cluster {backup.cluster_id} at {as_time(backup.created_ms)}"
    )
