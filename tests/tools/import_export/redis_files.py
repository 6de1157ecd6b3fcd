"""The files of a Redis with an append-only file, and what a Redis has after loading files."""

import shutil
from contextlib import contextmanager
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest

from tests.support.redis_servers import FAR_MS, fill, real_redis
from tests.support.server_processes import eventually
from tfraft.tools.import_export.parts import in_resp

RENEWED = [
    "SELECT 0",
    "SET session a PXAT 1000",
    f"PEXPIREAT session {FAR_MS}",
    "SET over a PXAT 1000",
    "APPEND over b",
]
"""As Redis logs a deadline that was renewed in time, and a change to a key that has expired since."""


def resp(*lines):
    return b"".join(in_resp(line.encode().split()) for line in lines)


def write_files(directory, *options):
    """Put the appendonlydir and the dump.rdb of a Redis there. The base has keys of all types, and writes follow it."""
    with real_redis("--appendonly", "yes", "--appendfsync", "no", *options) as server:
        if not server.has("FUNCTION"):
            pytest.skip("appendonlydir needs Redis 7.0")
        fill(server, 18, large=3)
        server.run("CONFIG SET hz 100", "BGREWRITEAOF")
        eventually(lambda: b"aof_rewrite_in_progress:0" in server.call("INFO"), "the base to be written")
        for number in range(5):
            server.run("MULTI", f"RPUSH jobs {number}", "INCR count", "EXEC")
        server.run("SAVE")
        shutil.copytree(Path(server.directory, "appendonlydir"), directory / "appendonlydir")
        shutil.copy(Path(server.directory, "dump.rdb"), directory)
    with next(directory.glob("appendonlydir/*.incr.aof")).open("ab") as file:
        file.write(resp(*RENEWED))


def joined(directory):
    """The parts of an appendonlydir in one file, as Redis 6.2 writes it."""
    return b"".join(next(directory.glob(pattern)).read_bytes() for pattern in ("*.base.*", "*.incr.aof"))


@contextmanager
def redis_with(files):
    """A Redis with default settings that has loaded these files, given as contents by name."""
    with TemporaryDirectory() as directory:
        for name, data in files.items():
            Path(directory, name).parent.mkdir(exist_ok=True)
            Path(directory, name).write_bytes(data)
        appends = "no" if "dump.rdb" in files else "yes"
        with real_redis("--dir", directory, "--appendonly", appends, "--appendfsync", "no") as server:
            yield server


def files_in(directory):
    return {f"{directory.name}/{path.name}": path.read_bytes() for path in directory.iterdir()}


def state_of(server):
    """The state without the keys that have expired, but are not deleted yet."""
    for database in range(16):
        server.call_all([("SELECT", database), ("SCAN", 0, "COUNT", 100_000)])
    return server.state()
