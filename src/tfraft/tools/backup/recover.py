"""Turns a surviving server into a new cluster, as a last resort after the permanent loss of a quorum (ch. 4).

    with Recovery.open(Path("./n1"), "n1") as recovery:
        print(recovery.remains)
        recovery.force_new_cluster("10.0.0.1:7001")

Committed entries that this server had not received are lost; entries that it had received become committed even if they
were not before. The new cluster has a new id, so old members that come back cannot interfere with it.
"""

import errno
from contextlib import suppress
from dataclasses import field
from math import ceil
from pathlib import Path
from types import TracebackType
from typing import Self
from uuid import uuid4

from tfraft.adapters.network.wire.identity import related_id
from tfraft.adapters.state.files import as_data_error, reason_of, replace_file
from tfraft.adapters.state.lock import DirectoryLock
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.check import verify as verify_wal
from tfraft.adapters.state.wal.new_cluster import NewCluster, change_cluster_id, force_new_cluster
from tfraft.adapters.state.wal.repair import latest_configuration
from tfraft.adapters.state.wal.rewrite import install_new_log, prepare_new_log, space_for_new_log
from tfraft.adapters.state.wal.usable import intact_metadata
from tfraft.clusters.local.data_directory import CLUSTER_FILE
from tfraft.core.configuration import Configuration, ServerId
from tfraft.errors import FOR_LOCAL_CLUSTERS, SEE_WHAT_IS_LEFT, CorruptState, DataError, ForeignData
from tfraft.server.server_directory import SERVER_FILE, ServerDirectory, ServerFile
from tfraft.support.record import record
from tfraft.tools.backup.offline_logs import StoredLog, logs_in, verify


@record
class Remains:
    """What is left at one server. `known_committed` is the highest index that is known to be committed.

    `damage` is the position of the first damage in the log; `is_damaged` also covers the other files. `torn` is the
    position of an incomplete last record. `set_aside` is the directory of the log, if the server had set that aside."""

    cluster_id: str
    server_id: ServerId
    current_term: int
    known_committed: int
    last_index: int
    configuration: Configuration
    damage: str = ""
    torn: str = ""
    last_term: int = field(default=0, compare=False)
    set_aside: Path | None = None
    is_damaged: bool = field(default=False, compare=False)

    @property
    def address(self) -> str:
        """The server's address in the old configuration; empty if unknown."""
        return self.configuration.address_of(self.server_id)

    @property
    def others(self) -> tuple[ServerId, ...]:
        """The other members, all of which the new cluster excludes."""
        return tuple(server for server in self.configuration.members if server != self.server_id)

    @property
    def uncommitted(self) -> int:
        """The number of entries at the end of the log that may not have been committed."""
        return self.last_index - self.known_committed


@record
class Recovered:
    """The result of a recovery: the id of the new cluster, and its term and configuration in `new`."""

    cluster_id: str
    new: NewCluster
    old_files: Path | None = field(default=None, compare=False)


class Recovery:
    """The locked data directory of a server that is not running. Create it with `open`."""

    def __init__(self, log: StoredLog, lock: DirectoryLock) -> None:
        self._lock = lock
        self._log = log.path
        finding = verify(log)
        if finding.recoverable is None:
            problems = "; ".join(finding.problems)
            raise CorruptState(f"{problems}. No cluster can be recovered from {log.path.parent}: {SEE_WHAT_IS_LEFT}")
        self._usable = finding.recoverable
        self.remains = self._remains(log.server_id, is_damaged=bool(finding.problems))

    @classmethod
    def open(cls, data_dir: Path, server_id: ServerId) -> Self:
        """Examine what is left, without changes. Raises `DataError` if no cluster can be recovered from it."""
        log = _log_of(data_dir, server_id)
        lock = DirectoryLock(data_dir)
        try:
            return cls(log, lock)
        except BaseException:
            lock.release()
            raise

    def force_new_cluster(self, address: str) -> Recovered:
        """Make the server, at `address`, the only member of a new cluster, durably. Blocks: do not call it in an event
        loop.

        If a crash interrupts this call, `tf-raft serve` refuses the directory, and the call can be repeated. The
        cluster id is changed first in the directory and last in the log, and a server runs only if the two ids are
        equal."""
        files = LogFiles()
        # Measure first: after an error, the old files may have been moved already.
        needed_mib = ceil(space_for_new_log(files, self._usable) / (1 << 20))
        try:
            return self._replace_cluster(files, address)
        except DataError as error:
            cause = error.__cause__
            if isinstance(cause, OSError) and cause.errno in (errno.ENOSPC, errno.EDQUOT):
                raise DataError(
                    f"{self._log} cannot be written: {reason_of(cause)}. recover needs up to {needed_mib:,} MiB of "
                    "free space: make room, and run it again"
                ) from cause
            raise

    def _replace_cluster(self, files: LogFiles, address: str) -> Recovered:
        server_id = self.remains.server_id
        cluster_id = related_id(self.remains.cluster_id, uuid4().hex)
        prepare_new_log(files, self._log, self._usable, server_id)
        path = self._log.parent / SERVER_FILE
        with as_data_error(path, "written"):
            replace_file(files, path, ServerFile(cluster_id, server_id, started=True).encode())
        old_files = install_new_log(files, self._log)
        new = force_new_cluster(self._log, server_id, address)
        change_cluster_id(self._log, cluster_id)
        return Recovered(cluster_id, new, old_files)

    def close(self) -> None:
        """Release the directory."""
        self._lock.release()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def _remains(self, server_id: ServerId, is_damaged: bool) -> Remains:
        log = self._usable
        configuration = latest_configuration(log.load(LogFiles()))
        if not configuration.members and not is_damaged:
            raise DataError(f"{server_id} has not joined its cluster yet: there is nothing to recover")
        damage = ""
        torn = ""
        with suppress(DataError):  # Without metadata, these positions are unknown.
            report = verify_wal(log.directory)
            if report.damage is not None:
                damage = f"byte {report.damage.offset} of {Path(report.damage.segment).name}"
            if report.torn is not None:
                torn = report.torn.place
        return Remains(
            cluster_id=log.cluster_id,
            server_id=server_id,
            current_term=log.current_term,
            known_committed=log.base.index,
            last_index=log.last_entry.index,
            configuration=configuration,
            damage=damage,
            torn=torn,
            last_term=log.last_entry.term,
            set_aside=None if log.directory == self._log else log.directory,
            is_damaged=is_damaged,
        )


def _log_of(data_dir: Path, server_id: ServerId) -> StoredLog:
    """The log of this server. Raises `DataError` for any other directory, and if the server was removed."""
    if (data_dir / CLUSTER_FILE).exists():
        raise DataError(
            f"{data_dir} belongs to a cluster of tf-raft start, but recover only works for servers of tf-raft serve: "
            f"{FOR_LOCAL_CLUSTERS}"
        )
    if (data_dir / SERVER_FILE).exists():
        with suppress(CorruptState):
            ServerDirectory.open(data_dir, server_id).close()
    elif not (data_dir / server_id).is_dir():
        raise DataError(f"{data_dir} has no {SERVER_FILE}: it is not the data directory of a server")
    log = logs_in(data_dir)[0]
    if log.path != data_dir / server_id:
        raise ForeignData(f"{data_dir} belongs to server {log.server_id}, not to {server_id}")
    metadata = intact_metadata(LogFiles(), log.path)
    if metadata is not None and metadata.server_id != server_id:
        raise ForeignData(f"{log.path} has the metadata of server {metadata.server_id}, not of {server_id}")
    return log
