"""Writing and reading snapshots, for the tests of snapshot stores."""

import asyncio
from pathlib import Path

from tfraft.adapters.state.log_files import LogFiles
from tfraft.adapters.state.snapshots import FileSnapshotStore
from tfraft.core.base import Snapshot
from tfraft.testing.contracts.snapshot_store import VOTERS, base_at, finish, made, read, snapshot_of, write

__all__ = ["NAME", "VOTERS", "base_at", "finish", "found", "made", "make", "names_in", "read", "snapshot_of", "write"]

# --- Snapshots in files ---

NAME = "0000000000000007.snapshot"


def make(directory: Path, index: int = 7, data: bytes = b"data", name: str = "", files: LogFiles | None = None) -> None:
    """Run a server once that writes this snapshot."""

    async def run() -> None:
        store = FileSnapshotStore(directory, name, files=files)
        try:
            store.load()
            await made(store, index, data[: len(data) // 2], data[len(data) // 2 :])
        finally:
            store.close()

    asyncio.run(run())


def found(directory: Path, name: str = "", files: LogFiles | None = None) -> tuple[Snapshot | None, bytes]:
    """The snapshot that the next run loads."""
    store = FileSnapshotStore(directory, name, files=files)
    try:
        latest = store.load()
        return latest, b"" if latest is None else b"".join(store.pieces(latest))
    finally:
        store.close()


def names_in(directory: Path) -> list[str]:
    return sorted(path.name for path in directory.iterdir())
