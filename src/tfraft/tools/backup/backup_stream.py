"""Streams a backup in the format of its file, for writing or forwarding it."""

import time
from collections.abc import AsyncGenerator
from contextlib import aclosing

from tfraft.adapters.state.backup_file import Backup, encode_footer, encode_header
from tfraft.core.base import Snapshot
from tfraft.core.configuration import ServerId
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.version import __version__

Parts = AsyncGenerator[Snapshot | bytes]
"""The description of a snapshot, then its bytes."""


def followers_first(status: ClusterStatus) -> list[ServerId]:
    """The members that answer, the leader last."""
    leader = status.leader
    answering = [server_id for server_id in status.addresses if server_id in status.statuses]
    return sorted(answering, key=lambda server_id: leader is not None and server_id == leader.server_id)


async def read_description(parts: Parts, cluster_id: str, server_id: ServerId) -> Backup:
    """Consume the first of `parts`, and return the description of the backup."""
    snapshot = await anext(parts)
    assert isinstance(snapshot, Snapshot), "the first part describes the others"
    return Backup(cluster_id, server_id, int(time.time() * 1000), __version__, snapshot)


async def backup_bytes(backup: Backup, parts: Parts) -> AsyncGenerator[bytes]:
    """The bytes of the backup file: a header, the remaining `parts`, and a footer."""
    yield encode_header(backup)
    async with aclosing(parts):
        async for piece in parts:
            assert isinstance(piece, bytes), "a backup has a single snapshot"
            yield piece
    yield encode_footer(backup)
