"""The memory for small values, and the time of commands on large ones, in our store and in Redis.

    python -m bench.growth [count]

Both figures are for the data structures alone: the growth of a process that has only the store, and the time for the
command without network and log, as Redis reports it in INFO commandstats. Needs redis-server, and Linux.
"""

import os
import sys
import tempfile
from collections.abc import Iterable, Iterator
from concurrent.futures import ProcessPoolExecutor
from itertools import islice
from multiprocessing import get_context
from pathlib import Path
from time import perf_counter

from redis import Redis

from bench.memory import rss_mb
from bench.rivals import RedisAlone, running
from bench.tables import show
from tfraft.store import Store, codec

SMALL = {
    "sorted set with one member": "ZADD limit:{0} 1700000000.5 {0}",
    "list with one item": "RPUSH list:{0} {0}",
    "hash with one field": "HSET hash:{0} field {0}",
    "entry of a stream": "XADD events * field {0}",
}
LARGE = ("SADD set {0}", "RPUSH list {0}", "HSET hash {0} {0}", "ZADD zset {0} {0}")
TIMED = ("SSCAN set 0", "SPOP set", "SRANDMEMBER set 5", "HSCAN hash 0", "HRANDFIELD hash", "ZRANK zset 7", "DUMP list")

Words = list[bytes]


def commands(template: str, count: int) -> Iterator[Words]:
    """The command for each number below `count`."""
    return (template.format(number).encode().split() for number in range(count))


def in_bulk(template: str, count: int) -> Iterator[Words]:
    """The same as commands with a thousand members each."""
    rest = commands(template, count)
    while some := list(islice(rest, 1000)):
        yield [*some[0][:2], *(word for words in some for word in words[2:])]


def send(redis: Redis, all_words: Iterable[Words]) -> None:
    """Execute commands in pipelines."""
    rest = iter(all_words)
    while some := list(islice(rest, 1000)):
        with redis.pipeline(transaction=False) as pipeline:
            for words in some:
                pipeline.execute_command(*words)
            pipeline.execute()


def our_bytes(template: str, count: int) -> float:
    """The memory for each command. Must run in a new process."""
    store = Store()
    for words in commands("SET warm:{0} 1", 100_000):  # The buckets and the change feed have a fixed size.
        store.apply(codec.encode(words))
    before = rss_mb(os.getpid())
    for words in commands(template, count):
        store.apply(codec.encode(words))
    return (rss_mb(os.getpid()) - before) * 1e6 / count


def memory_rows(redis: Redis, count: int) -> Iterator[list[str]]:
    """The bytes for each small value."""
    for name, template in SMALL.items():
        with ProcessPoolExecutor(1, mp_context=get_context("spawn")) as pool:
            ours = pool.submit(our_bytes, template, count).result()
        redis.flushall()
        before = redis.info("memory")["used_memory"]
        send(redis, commands(template, count))
        yield [name, f"{ours:,.0f} B", f"{(redis.info('memory')['used_memory'] - before) / count:,.0f} B"]


def time_rows(redis: Redis, count: int) -> Iterator[list[str]]:
    """The time for the first call of each command."""
    store = Store()
    for template in LARGE:
        send(redis, in_bulk(template, count))
        for words in in_bulk(template, count):
            store.apply(codec.encode(words))
    for text in TIMED:
        words = text.encode().split()
        began = perf_counter()
        store.apply(codec.encode(words))
        ours_ms = 1000 * (perf_counter() - began)
        send(redis, [words])
        theirs_ms = redis.info("commandstats")[f"cmdstat_{words[0].decode().lower()}"]["usec"] / 1000
        yield [text, f"{ours_ms:,.2f} ms", f"{theirs_ms:,.2f} ms"]


def main(count: int) -> None:
    """Measure and print a table."""
    with tempfile.TemporaryDirectory() as base, running(RedisAlone, Path(base, "redis")) as server:
        redis = Redis(port=server.port)
        redis.config_set("appendonly", "no")
        rows = [*memory_rows(redis, count // 4), *time_rows(redis, count)]
    show(f"{count // 4:,} small values, and large ones with {count:,} members", ["", "tf-raft", "Redis"], rows)


if __name__ == "__main__":
    main(int(sys.argv[1]) if len(sys.argv) > 1 else 1_000_000)
