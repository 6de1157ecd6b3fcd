"""Reads and verifies the logs in a data directory while no server uses them.

The directory may belong to `tf-raft serve` (one server) or `tf-raft start` (a local cluster). For the terms segment,
save and base, see `adapters/state/wal/`.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import field, replace
from pathlib import Path

from tfraft.adapters.state.backup_file import as_time
from tfraft.adapters.state.files import Files, as_data_error
from tfraft.adapters.state.json import lock_name, state_path
from tfraft.adapters.state.json_format import decode as decode_document
from tfraft.adapters.state.lock import locked_for_reading
from tfraft.adapters.state.log_files import ReadOnlyLogFiles
from tfraft.adapters.state.snapshots_on_disk import snapshots_in, verify_snapshot
from tfraft.adapters.state.store_codec import STORE_CODEC
from tfraft.adapters.state.wal.check import LogReport, read_log
from tfraft.adapters.state.wal.check import verify as verify_wal
from tfraft.adapters.state.wal.recovery import why_unfinished
from tfraft.adapters.state.wal.repair import damaged_directories
from tfraft.adapters.state.wal.segments_on_disk import METADATA_NAME, segment_name
from tfraft.adapters.state.wal.usable import UsableLog, usable_log
from tfraft.clusters.cluster_file import decode as decode_cluster
from tfraft.clusters.local.data_directory import CLUSTER_FILE
from tfraft.clusters.local.mixed_files import why_mixed
from tfraft.core.base import NO_BASE, Base, Snapshot
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.effects import Saved
from tfraft.core.entry import EntryKind
from tfraft.errors import CorruptSnapshot, CorruptState, DataError, SettingError, TfRaftError
from tfraft.node.reporting.status import KIND_NAMES
from tfraft.server.node_storage import StateKind
from tfraft.server.server_directory import SERVER_FILE
from tfraft.server.server_directory import decode as decode_server
from tfraft.store import codec
from tfraft.store.envelope import CommandEnvelope, Registration
from tfraft.store.transactions import split_commands
from tfraft.support.record import record

ASK_START = "tf-raft start says what to do"
"""The advice for a damaged log of a local cluster."""


@record
class StoredLog:
    """The log of one server. `path` is a directory with segments, or a JSON file. `cluster_id` is empty if unknown."""

    server_id: ServerId
    kind: StateKind
    path: Path
    cluster_id: str = ""
    removed: bool = False
    """The server has been removed from its cluster (§4.2.2)."""
    problem: str = ""
    """What is wrong with the data directory as a whole."""


@record
class LogFinding:
    """The result of `verify` for one log. If it is damaged, all other fields describe the part before the damage.

    `problems` are error messages; there are none if the server has all its data. `remarks` describe normal effects
    of a crash. `damage` is the position of the first damage, as segment, offset and index."""

    server_id: ServerId
    segments: int = 0
    saves: int = 0
    current_term: int = 0
    voted_for: ServerId | None = None
    base: Base = NO_BASE
    last_index: int = 0
    snapshot: Snapshot | None = None
    problems: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    damage: tuple[str, int, int] | None = None
    recoverable: UsableLog | None = field(default=None, compare=False)
    """The write-ahead log that `tf-raft recover` would use."""


@record
class ReadableEntry:
    """A log entry, decoded for display. `place` is its position on disk, `time` the proposing server's timestamp in
    RFC 3339. `client_id` and `sequence_num` are set if it belongs to a session."""

    index: int
    term: int
    kind: str
    words: list[bytes]
    time: str = ""
    client_id: int = 0
    sequence_num: int = 0
    place: str = ""
    notes: dict[str, int] = field(default_factory=dict)


# --- Finding logs ---


def logs_in(data_dir: Path, server_id: ServerId | None = None) -> list[StoredLog]:
    """The logs in a data directory, or only that of one server. `data_dir` may also be the directory of a log itself.

    Raises `DataError` if there is none, and `SettingError` if there is none of this server."""
    with as_data_error(data_dir, "read"):
        all_logs = _find_logs(data_dir)
    logs = [log for log in all_logs if server_id is None or log.server_id == server_id]
    if not logs:
        names = " ".join(log.server_id for log in all_logs)
        raise SettingError(f"there is no log of {server_id} in {data_dir}, only those of {names}")
    return logs


def _find_logs(data_dir: Path) -> list[StoredLog]:
    if (data_dir / METADATA_NAME).exists() or any(data_dir.glob("[0-9]*.wal")):
        return [StoredLog(data_dir.name, StateKind.WAL, data_dir)]
    if (path := data_dir / SERVER_FILE).exists():
        try:
            known = decode_server(path.read_bytes(), str(path))
        except CorruptState as error:
            if log := _only_log(data_dir, str(error)):
                return [log]
            raise
        return [StoredLog(known.server_id, StateKind.WAL, data_dir / known.server_id, known.cluster_id, known.removed)]
    if (path := data_dir / CLUSTER_FILE).exists():
        cluster = decode_cluster(path.read_bytes(), str(path))
        started = [node.server_id for node in cluster.nodes if node.started]
        if not started or cluster.state is StateKind.MEMORY:
            raise DataError(f"{data_dir} belongs to a cluster that does not store logs")
        if cluster.state is StateKind.OWN:
            raise DataError(f"only your own state adapter can read {data_dir}: start the cluster, and type LOG")
        problem = why_mixed(data_dir, cluster)
        logs = []
        for server in started:
            path = data_dir / server if cluster.state is StateKind.WAL else state_path(data_dir, server)
            logs.append(StoredLog(server, cluster.state, path, cluster.cluster_id, problem=problem))
        return logs
    if log := _only_log(data_dir, f"{data_dir / SERVER_FILE} is missing"):
        return [log]
    raise DataError(f"{data_dir} has neither {SERVER_FILE} nor {CLUSTER_FILE}: it is not a data directory of tf-raft")


def _only_log(data_dir: Path, problem: str) -> StoredLog | None:
    """The log of a server whose `server.toml` is lost; None unless there is exactly one."""
    paths = {path.parent for pattern in ("*/0*.wal", "*/0*.snapshot") for path in data_dir.glob(pattern)}
    if len(paths) != 1:
        return None
    path = paths.pop()
    return StoredLog(path.name, StateKind.WAL, path, problem=problem)


# --- Verifying logs ---


def verify(log: StoredLog) -> LogFinding:
    """Read the whole log and the latest snapshot. Raises `DataLocked` if a server is using them, `DataError` if they
    cannot be read at all."""
    with as_data_error(log.path, "read"):
        finding = _verify_wal(log) if log.kind is StateKind.WAL else _verify_json(log)
    return replace(finding, problems=(log.problem, *finding.problems)) if log.problem else finding


def _verify_wal(log: StoredLog) -> LogFinding:
    if log.path.is_dir() and not (log.path / METADATA_NAME).exists():
        finding = LogFinding(log.server_id, problems=(f"{log.path / METADATA_NAME} is missing",))
    else:
        try:
            finding = _finding_of_log(log, verify_wal(log.path))
        except CorruptState as error:
            finding = LogFinding(log.server_id, problems=(str(error),))
    try:
        with locked_for_reading(log.path):
            usable = usable_log(ReadOnlyLogFiles(), log.path)
    except CorruptState as error:
        return replace(finding, problems=(*finding.problems, str(error)))
    if finding.problems and not usable.last_entry.index:
        return finding
    return replace(finding, recoverable=replace(usable, cluster_id=usable.cluster_id or log.cluster_id))


def _verify_json(log: StoredLog) -> LogFinding:
    with _locked_json_text(log) as text:
        try:
            saved = decode_document(text, str(log.path), STORE_CODEC).saved
        except CorruptState as error:
            # Only a local cluster has its logs in JSON.
            return LogFinding(log.server_id, problems=(f"{error.without_link}: {ASK_START}",))
        return _finding_of_json(log, saved)


def _finding_of_log(log: StoredLog, report: LogReport) -> LogFinding:
    remarks = []
    if report.torn is not None:
        torn = report.torn
        remarks.append(
            f"the last save, in {segment_name(torn.segment.number)} from byte {torn.offset} on, is incomplete. "
            "This is normal after a crash. "
            f"The next start cuts it off, and keeps the entries up to {report.last_index}"
        )
    damage = None
    if report.damage is not None:
        damage = (Path(report.damage.segment).name, report.damage.offset, report.damage.index)
    return LogFinding(
        log.server_id,
        segments=len(report.segments),
        saves=report.saves,
        current_term=report.current_term,
        voted_for=report.voted_for,
        base=report.base,
        last_index=report.last_index,
        snapshot=report.snapshot,
        problems=tuple(_problems_of(log, report)),
        remarks=tuple(remarks),
        damage=damage,
    )


def _problems_of(log: StoredLog, report: LogReport) -> Iterator[str]:
    yield from report.problems
    if problem := why_unfinished(ReadOnlyLogFiles(), log.path):
        yield problem
    if log.cluster_id not in ("", report.metadata.cluster_id):
        yield f"{log.path} belongs to cluster {report.metadata.cluster_id or 'without an id'}, not to {log.cluster_id}"
    if report.is_repairing:
        places = ", ".join(str(path) for path in damaged_directories(ReadOnlyLogFiles(), report.directory).values())
        yield f"a damaged log was set aside ({places or 'now missing'}), and no leader has repaired this server yet"


def _finding_of_json(log: StoredLog, saved: Saved) -> LogFinding:
    problems = []
    snapshot = None
    files = ReadOnlyLogFiles()
    directory = log.path.parent
    snapshot_paths = snapshots_in(files, directory, f"{log.server_id}.")
    try:
        if snapshot_paths:
            latest_index = max(snapshot_paths)
            snapshot = verify_snapshot(files, snapshot_paths[latest_index], latest_index).snapshot
        if max(snapshot_paths, default=0) < saved.base.index:
            problems.append(f"the log starts after entry {saved.base.index}, but there is no snapshot of that entry")
    except CorruptSnapshot as error:
        problems.append(str(error))
    last_index = saved.base.index + len(saved.entries)
    return LogFinding(
        log.server_id,
        current_term=saved.current_term,
        voted_for=saved.voted_for,
        base=saved.base,
        last_index=last_index,
        snapshot=snapshot,
        problems=tuple(problems),
    )


# --- Reading entries ---


def entries_of(log: StoredLog, first: int = 1, last: int | None = None) -> Iterator[ReadableEntry]:
    """The readable entries from `first` to `last`, as far as they exist, read one at a time.

    Raises `CorruptState` at the first damage, after the entries before it; otherwise the errors of `verify`."""
    if log.kind is StateKind.WAL:
        for entry in read_log(log.path):
            if last is not None and entry.index > last:
                return
            if entry.index >= first:
                place = f"{segment_name(entry.segment)}:{entry.offset}"
                yield readable_entry(entry.index, entry.term, entry.kind, entry.data, place)
        return
    with _locked_json_text(log) as text:
        saved = decode_document(text, str(log.path), STORE_CODEC).saved
    for index, saved_entry in enumerate(saved.entries, saved.base.index + 1):
        if first <= index and (last is None or index <= last):
            yield readable_entry(index, saved_entry.term, saved_entry.kind, saved_entry.data, log.path.name)


def readable_entry(index: int, term: int, kind: EntryKind, data: bytes, place: str = "") -> ReadableEntry:
    """A readable entry; data that cannot be decoded are shown as they are."""
    name = KIND_NAMES[kind]
    plain = ReadableEntry(index, term, name, [data] if data else [], place=place)
    try:
        match kind:
            case EntryKind.COMMAND:
                command = CommandEnvelope.decode(data)
                return ReadableEntry(
                    index,
                    term,
                    name,
                    words=_words(command.command),
                    time=as_time(command.time_ms),
                    client_id=command.client_id,
                    sequence_num=command.sequence_num,
                    place=place,
                )
            case EntryKind.REGISTER_CLIENT:
                registration = Registration.decode(data)
                notes = {"timeout_ms": registration.timeout_ms, "max_sessions": registration.max_sessions}
                time = as_time(registration.time_ms)
                return ReadableEntry(index, term, name, [], time=time, client_id=index, place=place, notes=notes)
            case EntryKind.VERSION:
                return ReadableEntry(index, term, name, [], place=place, notes={"cluster_version": int(data)})
            case EntryKind.CONFIGURATION:
                return ReadableEntry(index, term, name, _members(Configuration.decode(data)), place=place)
            case _:
                return plain
    except TfRaftError, ValueError, LookupError, TypeError, AttributeError:
        return plain


def _words(command: bytes) -> list[bytes]:
    """The arguments of a command; several commands in one entry are separated by `;`."""
    words = []
    for position, encoded in enumerate(split_commands(command)):
        if position > 0:
            words.append(b";")
        words += codec.decode(encoded)
    return words


def _members(configuration: Configuration) -> list[bytes]:
    """A configuration as a list of arguments: `voters n1=h:1 n2=h:2 learners n3=h:3`."""
    words: list[str] = []
    parts = {
        "voters": configuration.voters,
        "old-voters": configuration.old_voters,
        "learners": configuration.learners,
    }
    for name, members in parts.items():
        if members:
            words.append(name)
            words += [f"{server}={address}" if address else server for server, address in members]
    if configuration.incarnations:
        words.append("incarnations")
        words += [f"{server}={number}" for server, number in configuration.incarnations]
    if configuration.removed:
        words += ["removed", *configuration.removed]
    return [word.encode(errors="backslashreplace") for word in words]


@contextmanager
def _locked_json_text(log: StoredLog) -> Iterator[bytes]:
    """The contents of a JSON state file, locked until the end of the block."""
    with locked_for_reading(log.path.parent, lock_name(log.server_id)):
        with as_data_error(log.path, "read"):
            text = Files().read(log.path)
        if text is None:
            raise CorruptState(f"{log.path} is missing: the state of {log.server_id} is lost")
        yield text
