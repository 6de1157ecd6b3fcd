"""Backs up a running cluster, and restores the first server of a new cluster from it.

python examples/backup.py
"""

import asyncio
from pathlib import Path
from tempfile import TemporaryDirectory

from tfraft import TcpCluster, place_of, restore, take_backup


async def main(directory: Path) -> None:
    """Write something, take a backup, and restore it to a data directory for `tf-raft serve`."""
    place = place_of(str(directory / "monday.backup"))
    async with TcpCluster(3) as cluster:
        await cluster.set("greeting", "hello world")
        backup = await take_backup([member.address for member in cluster.members], place)
    print(f"the state through entry {backup.snapshot.base.index} of cluster {backup.cluster_id}")
    restored = await restore(place, directory / "m1", "m1", "127.0.0.1:7011")
    print(f"{restored.server_id} is the first server of the new cluster {restored.cluster_id}")


if __name__ == "__main__":
    with TemporaryDirectory() as path:
        asyncio.run(main(Path(path)))
