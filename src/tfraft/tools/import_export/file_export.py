"""The export to a file of commands. It loads neither redis-py nor our client."""

import zlib
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from functools import partial
from itertools import chain
from pathlib import Path
from typing import Final

from tfraft.adapters.state.backup_places import BackupSink, LocalFile
from tfraft.client.background import BackgroundLoop
from tfraft.clusters.remote.members import RemoteMembers
from tfraft.errors import DataError, MoveFailed, SettingError, StorageFailed
from tfraft.node.reporting.status import NodeStatus
from tfraft.tools.import_export.export_marks import START_MARK, end_mark
from tfraft.tools.import_export.log_time import log_time_ahead
from tfraft.tools.import_export.moves import Moved, MoveSettings, snapshot_of
from tfraft.tools.import_export.parts import KeyPart, in_resp
from tfraft.tools.import_export.transfer import Batch, ExistingData, MoveObserver, batches_of

_GZIP_BITS: Final = 16 + zlib.MAX_WBITS
"""This value of `wbits` makes zlib write the gzip format."""


def export_to_file(target: str, settings: MoveSettings, observer: MoveObserver) -> Moved:
    """Copy one state of the cluster to a file, or to standard output."""
    place = file_at(target)
    path = Path(place.name)
    if path.suffix.lower() == ".rdb":
        raise SettingError("an export is a file of commands: for an RDB file, export to a Redis, and let it SAVE")
    if path.is_dir():
        raise SettingError(f"{path} is a directory; an export is a file, such as {path / 'data.resp'}")
    is_used = not place.is_standard_output and path.is_file() and path.stat().st_size > 0
    if is_used and settings.existing is ExistingData.REFUSE:
        raise DataError(f"{path} already exists; nothing was changed", remedy="--replace")
    with _creating(place) as sink, closing(BackgroundLoop()) as loop:
        status = loop.run(partial(_latest_status, settings))
        total = sum(int(value) for name, _, value in (status.metrics if status else ()) if name == "store_keys")
        with snapshot_of(loop, log_time_ahead(status), settings, observer) as read_parts:
            if path.suffix.lower() == ".gz":
                packer = zlib.compressobj(wbits=_GZIP_BITS)
                keys, libraries = _write_commands(
                    read_parts(), lambda text: sink.write(packer.compress(text)), total, observer
                )
                sink.write(packer.flush())
            else:
                keys, libraries = _write_commands(read_parts(), sink.write, total, observer)
    return Moved("standard output" if target == "-" else target, keys, libraries)


async def _latest_status(settings: MoveSettings) -> NodeStatus | None:
    cluster = RemoteMembers(settings.addresses, settings.credentials)
    try:
        await cluster.find()
        cluster.survey.require_one_cluster()
        return cluster.latest_status
    finally:
        await cluster.survey.close()


def file_at(target: str) -> LocalFile:
    """The file of an export; `-` is standard output."""
    return LocalFile(Path("/dev/stdout" if target == "-" else target))


@contextmanager
def _creating(place: LocalFile) -> Iterator[BackupSink]:
    """Write a file that appears only when it is complete. An exception in the block discards it."""
    try:
        sink = place.create()
        try:
            yield sink
            sink.commit()
        except BaseException:
            sink.abort()
            raise
    except StorageFailed as error:
        raise MoveFailed(
            f"the export could not be written to {error.detail}" if error.detail else str(error)
        ) from error


def _write_commands(
    parts: Iterable[KeyPart], write: Callable[[bytes], object], total: int, observer: MoveObserver
) -> tuple[int, int]:
    """Write the parts in RESP, between the marks. Returns the numbers of keys and of function libraries."""
    selected = 0
    keys = 0
    libraries = 0
    checksum = 0
    write(in_resp(START_MARK))
    # An empty last batch selects database 0, so that other commands can be appended to the file.
    last_batch: Batch[list[KeyPart]] = (0, [], [])
    for database, commands, batch_parts in chain(batches_of(parts, lambda part: part.writes), [last_batch]):
        if database != selected:
            commands = [[b"SELECT", b"%d" % database], *commands]
            selected = database
        text = b"".join(map(in_resp, commands))
        write(text)
        checksum = zlib.crc32(text, checksum)
        for part in batch_parts:
            if part.database is None:
                libraries += 1
            elif part.is_last:
                keys += len(part.keys)
        observer.progress("keys copied", keys, total)
    write(in_resp(end_mark(checksum)))
    return keys, libraries
