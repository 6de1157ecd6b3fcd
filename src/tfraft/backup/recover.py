"""Turns a surviving server into a new cluster, as a last resort after the permanent loss of a quorum (ch. 4).

    with Recovery.open(Path("./n1"), "n1") as recovery:
        print(recovery.remains)
        recovery.force_new_cluster("10.0.0.1:7001")

Committed entries that this server had not received are lost; entries that it had received become committed even if they
were not before. The new cluster has a new id, so old members that come back cannot interfere with it.
"""

from contextlib import suppress
from dataclasses import field, replace
from pathlib import Path
from types import TracebackType
from typing import Self
from uuid import uuid4

from tfraft.adapters.network.wire.identity import related_id
from tfraft.adapters.state.files import Files, as_data_error, replace_file
from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.wal.check import LogReport, latest_recoverable, read_log, verify
from tfraft.adapters.state.wal.new_cluster import NewCluster, change_cluster_id, force_new_cluster, use_log
from tfraft.adapters.state.wal.segment import CorruptLog
from tfraft.adapters.state.wal.truncation import truncate_at_damage
from tfraft.backup.offline_logs import problems_of
from tfraft.clusters.local.data_directory import CLUSTER_FILE
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.entry import EntryKind
from tfraft.errors import SEE_WHAT_IS_LEFT, CorruptState, DataError
from tfraft.record import record
from tfraft.server.server_directory import SERVER_FILE, ServerDirectory, ServerFile


@record
class Remains:
    """What is left at one server. `known_committed` is the highest index that is known to be committed.

    `damage` is the position of any damage in the log: only the entries before it are left. `torn` is the position of an
    incomplete last record. `set_aside` is the directory of the log, if the server had set that aside."""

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


class Recovery:
    """The locked data directory of a server that is not running. Create it with `open`."""

    def __init__(self, home: ServerDirectory, file: ServerFile) -> None:
        self._directory = home
        self._file = file
        self._log = home.path / file.server_id
        current = verify(self._log)
        chosen = latest_recoverable(current)
        if chosen is None:
            problems = "; ".join(problems_of(current))
            raise CorruptState(f"{problems}. No cluster can be recovered from {home.path}: {SEE_WHAT_IS_LEFT}")
        self._chosen = chosen
        self.remains = self._remains_from(chosen)

    @classmethod
    def open(cls, data_dir: Path, server_id: ServerId) -> Self:
        """Examine what is left, without changes. Raises `DataError` if no cluster can be recovered from it."""
        if (data_dir / CLUSTER_FILE).exists():
            raise DataError(
                f"{data_dir} belongs to a cluster of tf-raft start, but recover only works for servers of tf-raft serve"
            )
        if not (data_dir / SERVER_FILE).exists():
            raise DataError(f"{data_dir} has no {SERVER_FILE}: it is not the data directory of a server")
        home = ServerDirectory.open(data_dir, server_id)
        try:
            assert home.file is not None, f"{SERVER_FILE} is there"
            return cls(home, home.file)
        except BaseException:
            home.close()
            raise

    def force_new_cluster(self, address: str) -> Recovered:
        """Make the server, at `address`, the only member of a new cluster, durably. Blocks: do not call it in an event
        loop.

        If a crash interrupts this call, `tf-raft serve` refuses the directory, and the call can be repeated. The
        cluster id is changed first in the directory and last in the log, and a server runs only if the two ids are
        equal."""
        cluster_id = related_id(self._file.cluster_id, uuid4().hex)
        path = self._directory.path / SERVER_FILE
        with as_data_error(path, "written"):
            new_file = replace(self._file, cluster_id=cluster_id, join=(), started=True)
            replace_file(Files(), path, new_file.encode())
        use_log(self._log, self._chosen)
        truncate_at_damage(self._log, LogFiles())
        new = force_new_cluster(self._log, self._file.server_id, address)
        change_cluster_id(self._log, cluster_id)
        return Recovered(cluster_id, new)

    def close(self) -> None:
        """Release the directory."""
        self._directory.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        self.close()

    def _remains_from(self, report: LogReport) -> Remains:
        configuration = _last_configuration(report)
        if not configuration.members:
            raise DataError(f"{self._file.server_id} has not joined its cluster yet: there is nothing to recover")
        committed = report.base if report.snapshot is None else report.snapshot.base
        damage = ""
        if report.damage is not None:
            damage = f"byte {report.damage.offset} of {Path(report.damage.segment).name}"
        return Remains(
            cluster_id=self._file.cluster_id,
            server_id=self._file.server_id,
            current_term=report.current_term,
            known_committed=committed.index,
            last_index=report.last_entry.index,
            configuration=configuration,
            damage=damage,
            torn="" if report.torn is None else report.torn.place,
            last_term=report.last_entry.term,
            set_aside=None if report.directory == self._log else report.directory,
        )


def _last_configuration(report: LogReport) -> Configuration:
    """The configuration at the last entry."""
    if report.snapshot is not None and report.snapshot.base.index == report.last_entry.index > report.base.index:
        return report.snapshot.base.configuration
    configuration = report.base.configuration
    with suppress(CorruptLog):  # Raised after the entries before the damage.
        for entry in read_log(report.directory):
            if entry.kind is EntryKind.CONFIGURATION:
                configuration = Configuration.decode(entry.data)
    return configuration
