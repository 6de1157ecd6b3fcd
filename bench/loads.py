"""Independent load generators, so that no system is measured by its own client: redis-benchmark and h2load.

Both are written in C and come from Debian (redis-tools, nghttp2-client). They run on the same machine as the systems,
and use some of its capacity in each case.
"""

import json
import struct
import subprocess
import tempfile
from dataclasses import field
from pathlib import Path
from typing import Any
from urllib.request import Request, urlopen

from bench.tables import percentile
from tfraft.support.record import record

KEYS = 100_000
VALUE_BYTES = 100
DATA_BYTES = 100_000_000
"""With large values, there are only as many keys as fit into this size."""
JOB = """
local id=redis.call('incr','id') local k='job:'..id
local o=cjson.decode(ARGV[1])
redis.call('hset',k,'data',ARGV[1],'opts',cjson.encode(o))
redis.call('lpush','wait',id) redis.call('rpoplpush','wait','active')
redis.call('hgetall',k) redis.call('lrem','active',-1,id)
redis.call('zadd','done',id,id) redis.call('del',k) return id
"""
"""A script that does what a job queue does for one job."""
JOB_OPTIONS = '{"attempts":3,"backoff":{"type":"fixed","delay":1000},"tags":["a","b","c"],"name":"mail"}'


@record
class Load:
    """The number of clients, the number of open requests for each, and whether they read, write, or run JOB."""

    clients: int
    in_flight: int = 1
    reads: bool = False
    value_bytes: int = VALUE_BYTES
    runs_job: bool = False
    neighbours: int = 0
    """Further clients, which are not measured. They write beside readers, and read beside writers."""
    requests: int = 0
    """If this is set, the load ends after this many requests, however long they take."""

    def __str__(self) -> str:
        what = "the script JOB" if self.runs_job else "GET" if self.reads else "SET"
        what += f" of {self.value_bytes // 1000} KB" if self.value_bytes != VALUE_BYTES else ""
        clients = "1 client" if self.clients == 1 else f"{self.clients} clients"
        if self.neighbours:
            noun = "writer" if self.reads else "reader"
            clients += f" beside 1 {noun}" if self.neighbours == 1 else f" beside {self.neighbours} {noun}s"
        return f"{what}, {clients}" + (f" x {self.in_flight}" if self.in_flight > 1 else "")


@record
class Figure:
    """The result of one run: requests per second, and their durations in seconds."""

    per_s: float
    p50_s: float
    p99_s: float
    times_s: list[float] = field(default_factory=list)
    longest_s: float = 0.0
    """The longest wait. Only redis-benchmark reports it, and counts a wait of more than 3 s as 3 s."""
    snapshots: int = 0
    """The number of snapshots that the leader has taken. Only loads with `requests` count them."""


def by_redis_benchmark(port: int, load: Load, seconds: float) -> Figure:
    """Run a load against a RESP server, for about `seconds` unless the load has a number of requests."""
    if load.requests:
        return _redis_benchmark(port, load, load.requests, timeout_s=600)
    rehearsal = _redis_benchmark(port, load, max(load.clients * load.in_flight * 4, 500))
    return _redis_benchmark(port, load, max(int(rehearsal.per_s * seconds), 1000))


def _redis_benchmark(port: int, load: Load, requests: int, timeout_s: float = 120) -> Figure:
    command = ["redis-benchmark", "-p", str(port), "--csv", "-n", str(requests), "-d", str(load.value_bytes)]
    command += [
        "-c",
        str(load.clients),
        "-P",
        str(load.in_flight),
        "-r",
        str(min(KEYS, DATA_BYTES // load.value_bytes)),
    ]
    job = ["EVAL", " ".join(JOB.split()), "0", JOB_OPTIONS]
    command += job if load.runs_job else ["-t", "get" if load.reads else "set"]
    printed = subprocess.run(command, capture_output=True, text=True, check=True, timeout=timeout_s).stdout
    # The first column is the command, whose quotes are not escaped.
    per_s, _, _, p50_ms, _, p99_ms, max_ms = (float(cell.strip('"')) for cell in printed.strip().rsplit(",", 7)[1:])
    return Figure(per_s, p50_ms / 1000, p99_ms / 1000, longest_s=max_ms / 1000)


def by_h2load(url: str, load: Load, seconds: float) -> Figure:
    """Run a load against etcd's gRPC service at `url`, for `seconds`. All requests are for the same key.

    This is no advantage for etcd: its work does not depend on the key."""
    with tempfile.TemporaryDirectory() as directory:
        body, log = Path(directory, "body"), Path(directory, "log")
        key = protobuf_field(1, b"key:1")
        body.write_bytes(grpc_frame(key if load.reads else key + protobuf_field(2, b"x" * 100)))
        method = "Range" if load.reads else "Put"
        command = [
            "h2load",
            "-D",
            f"{round(1000 * seconds)}ms",
            "-c",
            str(load.clients),
            "-m",
            str(load.in_flight),
            "-d",
            str(body),
        ]
        command += ["-H", "content-type: application/grpc", "-H", "te: trailers", f"--log-file={log}"]
        subprocess.run([*command, f"{url}/etcdserverpb.KV/{method}"], capture_output=True, check=True, timeout=120)
        rows = [line.split("\t") for line in log.read_text().splitlines()]
    times_s = sorted(int(row[2]) / 1e6 for row in rows if row[1] == "200")
    return Figure(len(times_s) / seconds, percentile(times_s, 0.5), percentile(times_s, 0.99))


def grpc_frame(message: bytes) -> bytes:
    """An uncompressed gRPC message with its length prefix."""
    return b"\0" + struct.pack(">I", len(message)) + message


def protobuf_field(number: int, data: bytes) -> bytes:
    """A protobuf field of the type `bytes`, with a number below 16."""
    head = [number << 3 | 2]
    length = len(data)
    while length >= 128:
        head.append(length & 127 | 128)
        length >>= 7
    return bytes([*head, length]) + data


def etcd_revision(url: str) -> int:
    """The number of changes that etcd has committed."""
    return int(_etcd_says(f"{url}/v3/kv/range", b'{"key":"AA=="}')["header"]["revision"])


def etcd_leads(url: str) -> bool:
    """Whether the member at `url` is the leader."""
    says = _etcd_says(f"{url}/v3/maintenance/status", b"{}")
    return bool(says["leader"] == says["header"]["member_id"])


def _etcd_says(url: str, question: bytes) -> dict[str, Any]:
    with urlopen(Request(url, data=question, method="POST"), timeout=10) as answer:
        said: dict[str, Any] = json.load(answer)
        return said


def redis_says(port: int, *words: str) -> str:
    """The output of `redis-cli` for a command."""
    command = ["redis-cli", "-p", str(port), *words]
    return subprocess.run(command, capture_output=True, text=True, check=True, timeout=30).stdout
