"""Restores a backup to the first server of a new cluster, which others can then join.

    restored = await restore(place_of("./monday.backup"), Path("./n1"), "n1", "10.0.0.1:7001")

The new cluster has the state of the backup, including client sessions, and a new id. Servers of the old cluster cannot
interfere with the new one, and their ids can be used again.
"""

import asyncio
import shutil
from collections.abc import Callable
from functools import partial
from pathlib import Path
from uuid import uuid4

from tfraft.adapters.network.wire.identity import related_id
from tfraft.adapters.state.backup_file import Backup, BackupReader
from tfraft.adapters.state.backup_places import BackupPlace, LocalFile
from tfraft.adapters.state.files import as_data_error
from tfraft.adapters.state.lock import LOCK_NAME
from tfraft.adapters.state.memory import MemoryDisk
from tfraft.core.base import Base, Snapshot
from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.effects import Save
from tfraft.errors import CorruptState, DataError, SettingError, TfRaftError
from tfraft.ports import SnapshotStore, StateMachine, StateManager
from tfraft.server.directory_file import used_names
from tfraft.server.node_storage import StateKind, create_storage
from tfraft.server.server_directory import ServerDirectory
from tfraft.store.sessions import Sessions
from tfraft.store.store import Store
from tfraft.support.record import record
from tfraft.support.system.threads import in_thread


@record
class Restored:
    """The restored backup, and the first server of the new cluster, which others reach at `address`."""

    backup: Backup
    cluster_id: str
    server_id: ServerId
    address: str


def check(place: BackupPlace, machine: StateMachine | None = None) -> Backup:
    """Read and check the whole backup at `place`; returns its description. The backup's state is restored into
    `machine`, by default a new `Store`.

    Raises `DataError` if it cannot be read, `CorruptState` if it is damaged or of another state machine,
    `ForeignData` if its format is newer."""
    reader = BackupReader(place.read(), place.name)
    data = reader.data()
    problem: TfRaftError | None = None
    try:
        Sessions(machine or Store()).restore(data)
    except TfRaftError as error:
        problem = error
    # Read on up to the checksum at the end: if that is wrong, the file is damaged, whatever the machine reported.
    for _ in data:
        pass
    if problem is None:
        return reader.backup
    if reader.is_complete:
        raise CorruptState(f"{place.name} is intact, but contains another kind of state: {problem}") from problem
    raise problem


async def restore(
    place: BackupPlace,
    data_dir: Path,
    server_id: ServerId,
    address: str,
    new_machine: Callable[[], StateMachine] = Store,
) -> Restored:
    """Make `data_dir` the directory of the first server of a new cluster, with the state of the backup, durably.

    The backup is read twice: it is checked before anything is written. After a crash the directory is refused.
    Raises the errors of `check`, `DataError` unless `data_dir` is empty or missing, `StorageFailed` if it cannot be
    written; then `data_dir` is as empty as before."""
    refuse_used(data_dir)
    if isinstance(place, LocalFile) and place.is_read_once:
        raise SettingError(
            f"a backup must be read twice, but {place.name} can only be read once: save it to a file first"
        )
    backup = await in_thread(check, place, new_machine())
    home = ServerDirectory.open(data_dir, server_id)
    try:
        if home.file is not None:
            refuse_used(data_dir)
        restored = Restored(backup, related_id(backup.cluster_id, uuid4().hex), server_id, address)
        try:
            await _write(restored, place, home.path)
        except BaseException:
            shutil.rmtree(home.path / server_id, ignore_errors=True)
            raise
        # This comes last: until then no server accepts the directory.
        home.begin(restored.cluster_id, ())
        home.record_started()
    finally:
        home.close()
    return restored


def refuse_used(data_dir: Path) -> None:
    """Raise DataError if `data_dir` contains anything."""
    with as_data_error(data_dir, "read"):
        names = used_names(data_dir) if data_dir.is_dir() else []
    used = [name for name in names if name != LOCK_NAME]
    if used:
        shown = ", ".join(used[:3])
        if len(used) > 3:
            shown += ", …"
        raise DataError(
            f"{data_dir} is not empty ({shown}): a backup is restored to an empty directory, or to a new one. "
            "Nothing was changed"
        )


async def _write(restored: Restored, place: BackupPlace, directory: Path) -> None:
    server_id = restored.server_id
    old = restored.backup.snapshot
    only_this_server = Configuration.of({server_id: restored.address})
    base = Base(old.base.index, old.base.term, only_this_server, old.base.index)
    state, snapshots = create_storage(StateKind.WAL, server_id, directory, restored.cluster_id, MemoryDisk())
    try:
        await in_thread(state.load)
        await in_thread(snapshots.load)
        await _write_snapshot(snapshots, Snapshot(base, old.size_bytes, old.checksum), place)
        await _write_log(state, base)
    finally:
        await in_thread(snapshots.close)
        await in_thread(state.close)


async def _write_snapshot(snapshots: SnapshotStore, snapshot: Snapshot, place: BackupPlace) -> None:
    """Store the data of the backup as this snapshot. The checksum detects a backup that has changed since `check`."""
    writer = snapshots.create(snapshot.base)
    data = BackupReader(place.read(), place.name).data()
    while (piece := await in_thread(next, data, None)) is not None:
        await _wait_for_callback(partial(writer.write, piece))
    await _wait_for_callback(partial(writer.finish, snapshot))


async def _write_log(state: StateManager, base: Base) -> None:
    await _wait_for_callback(partial(state.save, Save(base.term, None, base=base)))


async def _wait_for_callback(start: Callable[[Callable[[object], None]], None]) -> None:
    """Start an operation that passes its outcome to a callback, and wait for it. An error is raised."""
    future: asyncio.Future[object] = asyncio.get_running_loop().create_future()
    start(future.set_result)
    outcome = await future
    if isinstance(outcome, TfRaftError):
        raise outcome
