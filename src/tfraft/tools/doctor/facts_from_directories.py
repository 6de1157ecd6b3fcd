"""Collects facts from data directories, without changing anything in them."""

from pathlib import Path
from shutil import disk_usage

from tfraft.errors import DataError, DataLocked
from tfraft.tools.backup.offline_logs import StoredLog, logs_in, verify
from tfraft.tools.doctor.facts import StoredServer


def read_stored_servers(data_dir: Path) -> list[StoredServer]:
    """The facts about each server in the directory. The complete log is checked unless the server is running.

    Raises `DataError` if it is not a data directory."""
    return [_stored(data_dir, log) for log in logs_in(data_dir)]


def _stored(data_dir: Path, log: StoredLog) -> StoredServer:
    problems: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    if not log.removed:
        try:
            finding = verify(log)
            problems = finding.problems
            remarks = finding.remarks
        except DataLocked:
            pass  # The log of a running server cannot be checked.
        except DataError as error:
            problems = (str(error),)
    free_bytes = disk_usage(data_dir).free
    return StoredServer(str(data_dir), log.server_id, log.cluster_id, free_bytes, problems, remarks, log.removed)
