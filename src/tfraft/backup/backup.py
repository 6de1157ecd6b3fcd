"""Backs up a running cluster: one of its servers takes a snapshot, which is written to a file.

    backup = await take_backup(["10.0.0.1:7001"], place_of("./monday.backup"))

It contains every write that was acknowledged before the call. Each concurrent write is included entirely or not at all.
"""

import asyncio
from collections.abc import AsyncIterator, Callable, Iterable, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing
from functools import partial

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.grpc.admin import AdminClient
from tfraft.adapters.network.grpc.backups import PART_TIMEOUT_S
from tfraft.adapters.network.grpc.server import Identification, identify
from tfraft.adapters.state.backup_file import Backup
from tfraft.adapters.state.backup_places import BackupPlace, BackupSink
from tfraft.backup.backup_stream import backup_bytes, describe_backup, followers_first
from tfraft.errors import RoleMissing, Unavailable
from tfraft.server.health.survey import FIRST_CONTACT_TIMEOUT_S, Survey


async def take_backup(
    addresses: Sequence[str],
    place: BackupPlace,
    patience_s: float = PART_TIMEOUT_S,
    credentials: Credentials = NO_CREDENTIALS,
) -> Backup:
    """Write a backup of the cluster at `addresses` to `place`, completely or not at all; returns its description.

    Followers are asked first, to spare the leader. Raises `Unavailable` if no server can provide a backup,
    `StorageFailed` or `SettingError` if it cannot be written, the latter also for `addresses` of several clusters."""
    survey = Survey(addresses, credentials=credentials)
    try:
        status = await survey.first_query()
        survey.require_one_cluster()
        reasons = [] if status.statuses else [survey.failure_reason]
        for server_id in followers_first(status):
            address = status.addresses[server_id]
            try:
                identification = await identify(address, FIRST_CONTACT_TIMEOUT_S, credentials)
                return await _backup_of(identification, survey.admin(address), place, patience_s)
            except RoleMissing:
                raise
            except Unavailable as error:
                reasons.append(f"{server_id}: {error}")
    finally:
        await survey.close()
    raise Unavailable(f"there is no backup: {'; '.join(reasons)}")


async def _backup_of(
    identification: Identification, admin: AdminClient, place: BackupPlace, patience_s: float
) -> Backup:
    async with aclosing(admin.backup(patience_s)) as parts:
        backup = await describe_backup(parts, identification.cluster_id, identification.server_id)
        await _store(backup_bytes(backup, parts), place)
        return backup


async def _store(pieces: AsyncIterator[bytes], place: BackupPlace) -> None:
    """Write all pieces, or nothing. A thread writes them in order, without blocking the event loop."""
    loop = asyncio.get_running_loop()
    with ThreadPoolExecutor(1, thread_name_prefix="backup") as thread:
        # Cancelling `await` does not stop work in the thread, so only the thread knows whether a sink exists.
        sinks: list[BackupSink] = []

        def on_thread(work: Callable[[], None]) -> asyncio.Future[None]:
            return loop.run_in_executor(thread, work)

        try:
            await on_thread(lambda: sinks.append(place.create()))
            async for piece in pieces:
                await on_thread(partial(sinks[0].write, piece))
            await on_thread(lambda: sinks[0].commit())
        except BaseException:
            # Shielded from another cancellation: a file of fsspec that is merely dropped would complete its upload.
            await asyncio.shield(on_thread(partial(_abort, sinks)))
            raise


def _abort(sinks: Iterable[BackupSink]) -> None:
    for sink in sinks:
        sink.abort()
