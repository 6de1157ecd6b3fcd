"""The speed of `tf-raft import` and `export` for small keys, beside `redis-cli --pipe` into the same three servers.

    python -m bench.moving [keys]

Goal: an import, with its verification, has at least half the speed of `redis-cli --pipe`. Needs redis-server.
"""

import os
import subprocess
import sys
from contextlib import ExitStack
from pathlib import Path
from tempfile import TemporaryDirectory
from time import perf_counter

from bench.loads import redis_says
from bench.rivals import RedisAlone, TfRaft
from bench.tables import show


def timed(command: list[str], commands: Path) -> tuple[float, float]:
    """The duration of a command that gets this file as its input, and its peak memory in MB."""
    began = perf_counter()
    with commands.open("rb") as file:
        process = subprocess.Popen(command, stdin=file, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        _, status, usage = os.wait4(process.pid, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    assert process.returncode == 0, command
    return perf_counter() - began, usage.ru_maxrss / 1000


def main(keys: int) -> None:
    """Print the table."""
    with TemporaryDirectory() as directory, ExitStack() as stack:
        cluster, redis, file = TfRaft(Path(directory)), RedisAlone(Path(directory, "redis")), Path(directory, "keys")
        redis.directory.mkdir()
        for system in (cluster, redis):
            stack.callback(system.stop)
            system.start()
        with file.open("wb") as out:
            out.writelines(b"*3\r\n$3\r\nSET\r\n$12\r\nkey:%08d\r\n$16\r\n%016d\r\n" % (n, n) for n in range(keys))
        redis_says(redis.port, "CONFIG", "SET", "appendonly", "no")
        timed(["redis-cli", "-p", str(redis.port), "--pipe"], file)
        port, url = cluster.leading_port(), f"redis://127.0.0.1:{redis.port}"
        tf_raft, connect = [sys.executable, "-m", "tfraft"], ["--connect", cluster.address]
        imports = {
            "redis-cli --pipe": ["redis-cli", "-p", str(port), "--pipe"],
            "import from a file": [*tf_raft, "import", str(file), *connect],
            "import from Redis": [*tf_raft, "import", url, *connect],
        }
        results = {}
        for name, command in imports.items():
            redis_says(port, "FLUSHALL")
            results[name] = timed(command, file)
            assert int(redis_says(port, "DBSIZE")) == keys
        redis_says(redis.port, "FLUSHALL")
        results["export to Redis"] = timed([*tf_raft, "export", url, *connect], file)
    piped_s = results["redis-cli --pipe"][0]
    rows = [
        [name, f"{seconds:.1f}", f"{keys / seconds:,.0f}", f"{piped_s / seconds:.2f}", f"{memory_mb:.0f}"]
        for name, (seconds, memory_mb) in results.items()
    ]
    show(f"{keys:,} small keys", ["", "s", "keys/s", "× --pipe", "MB"], rows)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 1_000_000)
