"""Runs every command of the store on small and on large data, and compares its growth with what Redis documents.

    python -m bench.complexity [COMMAND …]

The data are a string, a value of each other type, and as many further keys as such a value has members. The time is the
processor time of the store alone, without network and log: the median of several calls. A command that grows faster
than its complexity allows is marked as "steeper". Scripts take some milliseconds more here than on a node.

Each line of `CASES` has a call. A command after `<-` prepares each repetition, and one after `->` undoes it; neither is
timed. `{i}` is the number of the repetition, `{middle}` that of a member, and other names in braces stand for long
arguments. A call is listed under the complexity that COMMAND DOCS of Redis 7.4 gives for such arguments, where N is the
size of the data. Commands that Redis 7.4 lacks are listed with their closest relatives. EVALMETHOD needs a node, and is
measured by `bench.objects`.
"""

import sys
from collections import deque
from collections.abc import Callable, Iterator
from hashlib import sha1
from math import log
from statistics import median
from time import process_time
from typing import NamedTuple

from bench.growth import in_bulk
from bench.tables import show
from tfraft.store import Store, codec, replies

SMALL = 500
LARGE = 100_000
STRING_BYTES_PER_MEMBER = 40
REPETITIONS = 15
ENOUGH_S = 0.05
"""A case ends after three repetitions if they have taken this long."""
TOLERANCE = 4
"""Large data do not fit into the processor's caches, so a command may grow this many times more than its complexity."""

SCRIPT = "return redis.call('SETBIT', KEYS[1], ARGV[1], 1)"
READING_SCRIPT = "return redis.call('HGET', KEYS[1], 7)"
LIBRARY = (
    "#!lua name=lib\n"
    "redis.register_function{function_name='size', flags={'no-writes'}, "
    "callback=function(keys) return redis.call('STRLEN', keys[1]) end}"
)

CONSTANT = """
SET copy value <- COPY string copy REPLACE
SET string value NX
SETNX string value
SETEX copy 60 value <- COPY string copy REPLACE
PSETEX copy 60000 value <- COPY string copy REPLACE
DELEX copy <- COPY string copy REPLACE
MGET key:1 key:2
MSET key:1 a key:2 b
MSETNX string a hash b
MSETEX 1 key:1 a EX 60
INCR key:7
DECR key:7
INCRBY key:7 2
DECRBY key:7 2
INCRBYFLOAT key:8 0.5
INCREX key:7
APPEND string text
SETRANGE string {middle} {i}
STRLEN string
GETRANGE string 100 199
SUBSTR string -100 -1
SETBIT string {middle} 1 <- SETBIT string {middle} 0
GETBIT string {middle}
BITFIELD string INCRBY u8 {middle} 1
BITFIELD_RO string GET u8 {middle}
LCS few-bytes key:7 LEN
BITCOUNT string 100 199
BITPOS string 1 100 199
DEL copy <- COPY string copy REPLACE
UNLINK copy <- COPY hash copy REPLACE
UNLINK copy <- COPY zset copy REPLACE
TYPE string
EXISTS string hash
TOUCH string hash
RENAME string away -> RENAME away string
RENAME hash away -> RENAME away hash
RENAMENX zset away -> RENAME away zset
MOVE string 1 -> TF.IN 1 MOVE string 0
SWAPDB 0 1 -> SWAPDB 0 1
RANDOMKEY
SCAN 0
DBSIZE
EXPIRE string 60
PEXPIRE hash 60000
EXPIREAT set 4102444800
PEXPIREAT list 4102444800000
TTL string
PTTL hash
EXPIRETIME set
PEXPIRETIME list
PERSIST string <- EXPIRE string 60
OBJECT ENCODING string
OBJECT ENCODING hash
OBJECT ENCODING set
OBJECT ENCODING list
OBJECT ENCODING zset
OBJECT REFCOUNT string
OBJECT IDLETIME string
OBJECT FREQ nothing
OBJECT HELP
MEMORY USAGE string
MEMORY USAGE hash
MEMORY USAGE list
MEMORY USAGE zset
MEMORY USAGE stream
MEMORY HELP
HSET hash new:{i} value
HMSET hash 7 7
HSETNX hash other:{i} value
HGET hash 7
HMGET hash 7 8
HEXISTS hash 7
HSTRLEN hash 7
HDEL hash {i} <- HSET hash {i} 1
HGETDEL hash FIELDS 1 {i} <- HSET hash {i} 1
HINCRBY hash 7 1
HINCRBYFLOAT hash 8 0.5
HLEN hash
HRANDFIELD hash 2
HSCAN hash 0
HEXPIRE expiring 60 FIELDS 1 {i}
HPEXPIRE expiring 70000 FIELDS 1 {i}
HEXPIREAT expiring 4102444800 FIELDS 1 {i}
HPEXPIREAT expiring 4102444900000 FIELDS 1 {i}
HTTL expiring FIELDS 1 7
HPTTL expiring FIELDS 1 7
HEXPIRETIME expiring FIELDS 1 7
HPEXPIRETIME expiring FIELDS 1 7
HPERSIST expiring FIELDS 1 {i}
HGETEX expiring EX 60 FIELDS 1 {i}
HSETEX expiring EX 80 FIELDS 1 {i} value
SADD set new:{i}
SSET set other:{i}
SREM set {i} <- SADD set {i}
SDEL set {i} <- SADD set {i}
SMOVE set moved {i} <- SADD set {i}
SISMEMBER set 7
SHAS set 7
SMISMEMBER set 7 8
SCARD set
SPOP set
SRANDMEMBER set 2
SSCAN set 0
SINTER set few
SINTERSTORE result set few
SINTERCARD 2 set few
LPUSH list item
RPUSH list item
LPUSHX list item
RPUSHX list item
LPOP list
RPOP list
LMPOP 1 list LEFT COUNT 2
LMOVE list list LEFT RIGHT
RPOPLPUSH list list
BLPOP list 1
BRPOP list 1
BLMOVE list list LEFT RIGHT 1
BRPOPLPUSH list list 1
BLMPOP 1 1 list LEFT
LLEN list
LINDEX list -1
LSET list -1 item
LRANGE list -10 -1
LTRIM list 1 -1
LINSERT list BEFORE first item <- LPUSH list first
LREM list 1 first <- LPUSH list first
LPOS list first <- LPUSH list first
ZCARD zset
ZSCORE zset {middle}
ZMSCORE zset 7 8
ZRANDMEMBER zset 2
ZSCAN zset 0
ZINTER 2 zset few
ZINTERSTORE result 2 zset few
ZINTERCARD 2 zset few
XADD stream * field value
XLEN stream
XRANGE stream {middle} + COUNT 10
XREVRANGE stream + - COUNT 10
XREAD COUNT 10 STREAMS stream {middle}
XDEL stream 3{i}-1
XTRIM stream MINID {i}
XSETID stream 9000000000000-{i}
XREADGROUP GROUP workers ada COUNT 1 STREAMS stream > <- XADD stream * field value
XREADGROUP GROUP workers ada COUNT 1 STREAMS stream 0
XREADGROUP GROUP workers bob COUNT 1 STREAMS stream 0
XGROUP CREATE stream group:{i} 0
XGROUP SETID stream idle {middle} <- XGROUP CREATE stream idle 0
XGROUP CREATECONSUMER stream workers consumer:{i}
XGROUP DELCONSUMER stream workers idle <- XGROUP CREATECONSUMER stream workers idle
XGROUP DESTROY stream idle <- XGROUP CREATE stream idle 0
XGROUP HELP
XACK stream workers 1{i}-1
XPENDING stream workers
XPENDING stream workers - + 10
XPENDING stream workers - + 10 bob
XAUTOCLAIM stream workers grace 0 {middle} COUNT 10
XINFO STREAM stream
XINFO GROUPS stream
XINFO CONSUMERS stream workers
XINFO HELP
GEODIST places 7 8
GEOHASH places 7
GEOPOS places 7
PFADD visitors new:{i}
PFADD sparse new:{i}
PFCOUNT visitors
PFMERGE total visitors
EVAL {script} 1 string {i}
EVALSHA {sha} 1 string 1{i}
EVAL_RO {reading_script} 1 hash
EVALSHA_RO {reading_sha} 1 hash
SCRIPT LOAD {script}
SCRIPT EXISTS {sha}
SCRIPT FLUSH
SCRIPT KILL
SCRIPT DEBUG NO
SCRIPT HELP
FUNCTION LOAD REPLACE {library}
FCALL size 1 string
FCALL_RO size 1 string
FUNCTION LIST
FUNCTION DUMP
FUNCTION RESTORE {functions} REPLACE
FUNCTION STATS
FUNCTION KILL
FUNCTION HELP
FUNCTION DELETE lib <- FUNCTION LOAD REPLACE {library}
FUNCTION FLUSH
"""
LOGARITHMIC = """
ZADD zset {middle} new:{i}
ZINCRBY zset 1 {middle}
ZREM zset gone <- ZADD zset {middle} gone
ZRANK zset {middle}
ZREVRANK zset {middle}
ZPOPMIN zset
ZPOPMAX zset
ZMPOP 1 zset MIN
BZPOPMIN zset 1
BZPOPMAX zset 1
BZMPOP 1 1 zset MAX
ZRANGE zset {middle} {middle}
ZREVRANGE zset {middle} {middle}
ZRANGEBYSCORE zset {middle} +inf LIMIT 0 10
ZREVRANGEBYSCORE zset {middle} -inf LIMIT 0 10
ZRANGEBYLEX names [5 + LIMIT 0 10
ZREVRANGEBYLEX names [5 - LIMIT 0 10
ZRANGESTORE result zset 0 9
ZCOUNT zset 100 +inf
ZLEXCOUNT names [2 +
ZREMRANGEBYRANK zset {middle} {middle}
ZREMRANGEBYSCORE zset 99.5 99.5 <- ZADD zset 99.5 gone
ZREMRANGEBYLEX names [5x [5x <- ZADD names 0 5x
XCLAIM stream workers grace 0 2{i}-1
GEOADD places 10 10 new:{i}
GEOSEARCH places FROMLONLAT 10 10 BYRADIUS 1 km
GEOSEARCHSTORE result places FROMLONLAT 10 10 BYBOX 1 1 km
GEORADIUS places 10 10 1 km
GEORADIUS_RO places 10 10 1 km
GEORADIUSBYMEMBER places new:1 1 km <- GEOADD places 10 10 new:1
GEORADIUSBYMEMBER_RO places new:1 1 km <- GEOADD places 10 10 new:1
"""
# Redis documents O(1) for the first five, without the time to copy the value.
LINEAR = """
GET string
GETEX string PERSIST
GETSET copy value <- COPY string copy REPLACE
GETDEL copy <- COPY string copy REPLACE
COPY string copy REPLACE
COPY hash copy REPLACE
DUMP list
RESTORE copy 0 {dump} REPLACE
DEL copy <- COPY set copy REPLACE
BITCOUNT string
BITPOS string 1
BITOP NOT result string
KEYS key:7*
HGETALL hash
HKEYS hash
HVALS hash
SMEMBERS set
SUNION set few
SUNIONSTORE result set few
SUNIONCARD 2 set few
SDIFF set few
SDIFFSTORE result set few
SDIFFCARD 2 set few
LINDEX list {middle}
LSET list {middle} item
LRANGE list 0 -1
LINSERT list BEFORE {middle} item
LREM list 0 nothing
LPOS list nothing
"""
SORTING = """
SORT list ALPHA
SORT_RO list ALPHA
ZUNION 2 zset few
ZUNIONSTORE result 2 zset few
ZDIFF 2 zset few
ZDIFFSTORE result 2 zset few
"""
FLUSHING = """
FLUSHDB <- MSET {pairs}
FLUSHALL <- MSET {pairs}
"""
CASES = (
    ("O(1)", CONSTANT),
    ("O(log N)", LOGARITHMIC),
    ("O(N)", LINEAR),
    ("O(N log N)", SORTING),
    ("O(N)", FLUSHING),
)
WORK: dict[str, Callable[[int], float]] = {
    "O(1)": lambda size: 1,
    "O(log N)": log,
    "O(N)": lambda size: size,
    "O(N log N)": lambda size: size * log(size),
}


class Case(NamedTuple):
    """A call, the commands that prepare and undo it, if any, and its complexity in Redis."""

    call: str
    preparation: str
    undoing: str
    complexity: str


def all_cases() -> Iterator[Case]:
    """The cases in the order in which they must run."""
    for complexity, lines in CASES:
        for line in lines.strip().splitlines():
            rest, _, undoing = line.partition(" -> ")
            call, _, preparation = rest.partition(" <- ")
            yield Case(call, preparation, undoing, complexity)


class Data:
    """A store whose values have `size` members."""

    def __init__(self, size: int) -> None:
        self._size = size
        self._store = Store()
        self._store.advance(1_000)
        self._store.feed.keep(16 << 20, 0, 0)
        self._freeing: list[Iterator[None]] = []
        self._store.free_in_steps(self._freeing.append)
        self._words: dict[str, list[bytes]] = {}
        self._fill()

    def seconds_for(self, case: Case, repetitions: int = REPETITIONS) -> float:
        """The median time of a call. Raises RuntimeError if the call fails."""
        times: list[float] = []
        for repetition in range(1, repetitions + 1):
            if case.preparation:
                self._run(case.preparation, repetition)
            command = self._encoded(case.call, repetition)
            began = process_time()
            reply = self._store.apply(command)
            times.append(process_time() - began)
            if reply.startswith(b"-") and not reply.startswith(b"-NOTBUSY"):
                raise RuntimeError(f"{case.call}: {reply!r}")
            if case.undoing:
                self._run(case.undoing)
            self._end_turn()
            if len(times) >= 3 and sum(times) > ENOUGH_S:
                break
        return median(times)

    def _fill(self) -> None:
        templates = ("HSET hash {0} {0}", "SADD set {0}", "RPUSH list {0}", "ZADD zset {0} {0}", "ZADD names 0 {0}")
        for template in (*templates, "ZADD places 34{0:07}0000000 {0}", "PFADD visitors {0}"):
            for words in in_bulk(template, self._size):
                self._apply(words)
        self._apply([b"PFADD", b"sparse", *(b"%d" % number for number in range(self._size // 250))])
        self._run("COPY hash expiring")
        for words in in_bulk("HEXPIRE expiring {0}", self._size):
            fields = words[2:]
            self._apply([*words[:2], b"3600", b"FIELDS", b"%d" % len(fields), *fields])
        for number in range(self._size):
            self._apply([b"SET", b"key:%d" % number, b"1"])
            self._apply([b"XADD", b"stream", b"%d-1" % number, b"field", b"value"])
        self._apply([b"SET", b"string", b"x" * STRING_BYTES_PER_MEMBER * self._size])
        for line in ("SET few-bytes text", "SADD few 1 2 3", "XGROUP CREATE stream workers 0"):
            self._run(line)
        self._run(f"XREADGROUP GROUP workers ada COUNT {self._size - 1} STREAMS stream >")
        self._run("XREADGROUP GROUP workers bob STREAMS stream >")
        self._add_words()

    def _add_words(self) -> None:
        texts = {"script": SCRIPT, "reading_script": READING_SCRIPT, "library": LIBRARY}
        self._words = {f"{{{name}}}": [text.encode()] for name, text in texts.items()}
        self._words["{sha}"] = [sha1(SCRIPT.encode()).hexdigest().encode()]
        self._words["{reading_sha}"] = [sha1(READING_SCRIPT.encode()).hexdigest().encode()]
        for line in ("SCRIPT LOAD {script}", "SCRIPT LOAD {reading_script}", "FUNCTION LOAD {library}"):
            self._run(line)
        self._words["{dump}"] = [replies.parse(self._run("DUMP list"))]
        self._words["{functions}"] = [replies.parse(self._run("FUNCTION DUMP"))]
        self._words["{pairs}"] = [b"key:%d" % (number // 2) for number in range(2 * self._size)]

    def _encoded(self, line: str, repetition: int) -> bytes:
        words = []
        for word in line.split():
            words += self._words.get(word) or [word.format(i=repetition, middle=self._size // 2).encode()]
        return codec.encode(words)

    def _run(self, line: str, repetition: int = 0) -> bytes:
        return self._store.apply(self._encoded(line, repetition))

    def _apply(self, words: list[bytes]) -> None:
        self._store.apply(codec.encode(words))
        self._store.feed.publish()

    def _end_turn(self) -> None:
        """Do what a server does between commands."""
        self._store.feed.publish()
        while self._freeing:
            deque(self._freeing.pop(), maxlen=0)


def row_for(case: Case, small_s: float, large_s: float) -> list[str]:
    """The row of the table for a case with these times."""
    work = WORK[case.complexity]
    growth = large_s / small_s
    is_steeper = growth > TOLERANCE * work(LARGE) / work(SMALL)
    name = f"{case.call}, after {case.preparation}" if case.preparation else case.call
    times = [f"{1e6 * seconds:,.0f}" for seconds in (small_s, large_s)]
    return [name, case.complexity, *times, f"{growth:.1f}", "steeper" if is_steeper else ""]


def main(names: list[str]) -> None:
    """Measure the commands with these names, or all, and print a table."""
    cases = [case for case in all_cases() if not names or case.call.split()[0] in names]
    small = Data(SMALL)
    large = Data(LARGE)
    rows = [row_for(case, small.seconds_for(case), large.seconds_for(case)) for case in cases]
    columns = ["", "in Redis", f"µs for {SMALL:,}", f"µs for {LARGE:,}", "growth", ""]
    show(f"Commands by the number of members; a string has {STRING_BYTES_PER_MEMBER} bytes for each", columns, rows)


if __name__ == "__main__":
    main([name.upper() for name in sys.argv[1:]])
