"""Streams a backup of a `Cluster`, which may also run in this process."""

from collections.abc import AsyncGenerator

from tfraft.adapters.state.backup_file import Backup
from tfraft.clusters.cluster import Cluster
from tfraft.clusters.health_requests import request_health
from tfraft.errors import Unavailable
from tfraft.server.health.cluster_status import ClusterStatus
from tfraft.tools.backup.backup_stream import backup_bytes, followers_first, read_description


async def stream_backup(cluster: Cluster) -> tuple[Backup, AsyncGenerator[bytes]]:
    """Start a backup; returns its description, once a server has taken the snapshot, and the bytes of its file.

    Followers are asked first. Raises `Unavailable` if no server can provide it. The byte stream also raises
    `Unavailable` if the server fails later; then the backup is incomplete."""
    health = await request_health(cluster)
    answering = {server_id: status for server_id, status in health.statuses.items() if status is not None}
    failures = [] if answering else ["no server answers"]
    addresses = {member.server_id: member.address for member in health.members}
    for server_id in followers_first(ClusterStatus(addresses, answering)):
        parts = cluster.backup(server_id)
        try:
            # A cluster in memory has no id, and cannot be confused with another one.
            backup = await read_description(parts, answering[server_id].cluster_id or cluster.info.kind, server_id)
            return backup, backup_bytes(backup, parts)
        except Unavailable as error:
            failures.append(f"{server_id}: {error}")
    raise Unavailable(f"there is no backup: {'; '.join(failures)}")
