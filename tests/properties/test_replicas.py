"""Property: servers that apply the same log have the same state and give the same replies, even if one of them answers
queries, takes snapshots while it applies commands, and continues from these."""

import random
import re

import pytest

from tests.support.systems import TAKES_SECONDS
from tfraft.store import Store, codec, scanning
from tfraft.store.scripting.runtime import has_lua
from tfraft.store.snapshots import snapshot, snapshot_pieces
from tfraft.store.snapshots.fingerprint import Fingerprint
from tfraft.store.types import chunked_value, chunks, member_index, moments, score_table, sorted_set_value
from tfraft.support.batch_format import replies_in

pytestmark = TAKES_SECONDS

WRITES = """
SET <string> <number>|SET <string> <member> PX <time>|SET <string> <member> IFEQ <member> GET|SET <any> <member> NX
APPEND <string> <member>|INCRBY <string> <number>|INCRBYFLOAT <string> <score>|SETBIT <string> <number> 1
SETRANGE <string> <number> <member>|GETEX <string> PX <time>|GETDEL <string>|MSET <string> <member> <string> <member>
BITOP XOR <string> <string> <string>|BITFIELD <string> INCRBY u8 <number> <number>|DELEX <string> IFEQ <member>
INCREX <string> BYINT <number> UBOUND 50 PX <time>|MSETEX 2 <string> 1 <string> 2 PX <time>
PFADD <log> <member> <member> <member>|PFADD <log> <member>|PFMERGE <log> <log>|PFCOUNT <log> <log>
PEXPIRE <any> <time> GT|PERSIST <any>|MOVE <any> <base>|COPY <any> <any> DB <base>
HSET <hash> <member> <number>|HSET <hash> <member> <member> <member> <member>|HDEL <hash> <member> <member>
HINCRBY <hash> <member> <number>|HINCRBYFLOAT <hash> <member> <score>|HSETNX <hash> <member> <member>
HPEXPIRE <hash> <time> FIELDS 2 <member> <member>|HPEXPIRE <hash> <time> GT FIELDS 1 <member>
HPERSIST <hash> FIELDS 2 <member> <member>|HGETDEL <hash> FIELDS 1 <member>|HGETEX <hash> PX <time> FIELDS 1 <member>
HSETEX <hash> KEEPTTL FIELDS 1 <member> <member>|HSETEX <hash> PX <time> FIELDS 2 <member> 1 <member> 2
SADD <set> <member> <member> <member>|SADD <set> <member>|SREM <set> <member> <member>|SPOP <set>|SPOP <set> <number>
SMOVE <set> <set> <member>|SUNIONSTORE <set> <set> <set>|SDIFFSTORE <set> <set> <set>|SINTERSTORE <set> <set> <set>
LPUSH <list> <member> <member> <member>|RPUSH <list> <member> <member>|LPUSHX <list> <member>|RPOP <list>
LPOP <list> <number>|LREM <list> <number> <member>|LREM <list> -1 <member>|LSET <list> <number> <member>
LTRIM <list> <number> -2|LINSERT <list> BEFORE <member> <member>|LMOVE <list> <list> LEFT RIGHT
RPOPLPUSH <list> <list>|LMPOP 2 <list> <list> RIGHT COUNT <number>
ZADD <zset> <score> <member> <score> <member> <score> <member>|ZADD <zset> <score> <member>|ZADD <zset> GT CH 3 <member>
ZINCRBY <zset> <score> <member>|ZREM <zset> <member> <member>|ZPOPMIN <zset> <number>|ZPOPMAX <zset>
ZMPOP 2 <zset> <zset> MAX COUNT 2|ZREMRANGEBYRANK <zset> <number> 9|ZREMRANGEBYSCORE <zset> 1 <score>
ZREMRANGEBYLEX <zset> [<member> +|ZRANGESTORE <zset> <zset> 0 -2|ZUNIONSTORE <zset> 2 <zset> <set> WEIGHTS 2 <score>
ZINTERSTORE <zset> 2 <zset> <zset> AGGREGATE MAX|ZDIFFSTORE <zset> 2 <zset> <zset>
GEOADD <zset> <number>.5 <number>.25 <member>|GEOSEARCHSTORE <zset> <zset> FROMLONLAT 9 9 BYRADIUS 3000 km
XADD <stream> * f <member>|XADD <stream> * f <member> g <number>|XADD <stream> MAXLEN ~ 9 * f v
XADD <stream> <number>-* f v
XDEL <stream> <id> <id>|XTRIM <stream> MAXLEN <number>|XTRIM <stream> MINID <id>|XSETID <stream> <id>
XGROUP CREATE <stream> <group> <id> MKSTREAM|XGROUP CREATE <stream> <group> $|XGROUP SETID <stream> <group> <id>
XGROUP CREATE <stream> <group> 0 MKSTREAM|XGROUP CREATECONSUMER <stream> <group> <member>
XGROUP DELCONSUMER <stream> <group> <reader>|XACK <stream> <group> <id> <id>
XREADGROUP GROUP <group> <reader> COUNT <number> STREAMS <stream> >
XREADGROUP GROUP <group> <reader> NOACK STREAMS <stream> >|XREADGROUP GROUP <group> <reader> STREAMS <stream> <id>
XCLAIM <stream> <group> <reader> <number> <id> <id>|XCLAIM <stream> <group> <reader> 0 <id> FORCE JUSTID
XAUTOCLAIM <stream> <group> <reader> <number> - COUNT 2
TF.LEAVE <ticket> <ticket>|TF.DELIVERED <ticket>|TF.RETURN <ticket>
SORT <list> ALPHA STORE <list>|SORT <set> BY <hash>->x ALPHA LIMIT 1 3 STORE <list>
"""
RARE_WRITES = """
DEL <any>|UNLINK <any> <any>|RENAME <any> <any>|RENAMENX <any> <any>|PEXPIRE <any> <time>|SWAPDB <base> <base>|FLUSHDB
COPY <any> <any> DB <base> REPLACE|XGROUP DESTROY <stream> <group>|FLUSHALL|SCRIPT FLUSH|SET <any> <member>
"""
READS = """
GET <string>|GETRANGE <string> <number> 9|LCS <string> <string>|BITCOUNT <string>|MGET <any> <any>
TYPE <any>|PTTL <any>|SCAN 0 COUNT 3|KEYS *|RANDOMKEY|DBSIZE|OBJECT ENCODING <any>|MEMORY USAGE <any>
HGETALL <hash>|HSCAN <hash> 0 COUNT 3|HRANDFIELD <hash> 2|HPTTL <hash> FIELDS 1 <member>|HKEYS <hash>
SMEMBERS <set>|SSCAN <set> 0 COUNT 3|SRANDMEMBER <set> 2|SDIFF <set> <set>|SUNION <set> <set>|SINTER <set> <set>
LRANGE <list> 0 -1|LINDEX <list> <number>|LPOS <list> <member> RANK -1 COUNT 0
ZRANGE <zset> 0 -1 WITHSCORES|ZSCAN <zset> 0 COUNT 3|ZRANDMEMBER <zset> 2|ZRANK <zset> <member>
ZUNION 2 <zset> <set>|ZRANGEBYSCORE <zset> 1 5 LIMIT 1 2|ZCOUNT <zset> (1 5|ZREVRANGE <zset> 0 1
GEOSEARCH <zset> FROMLONLAT 9 9 BYBOX 3000 3000 km ASC WITHDIST
XRANGE <stream> - +|XREVRANGE <stream> + - COUNT 2|XREAD STREAMS <stream> <id>|XPENDING <stream> <group>
XPENDING <stream> <group> - + 9|XINFO STREAM <stream> FULL|XINFO GROUPS <stream>|XINFO CONSUMERS <stream> <group>
TF.VERSIONS <any> <any>|TF.DIGEST|TF.DIGEST <any>|DUMP <any>|SORT <set> BY nosort|SORT <zset> ALPHA DESC
"""
WAITING = """
BLPOP <list> <list> 0|BLMOVE <list> <list> LEFT LEFT 0|BZPOPMIN <zset> 0|XREAD BLOCK 0 STREAMS <stream> $
XREADGROUP GROUP <group> <reader> BLOCK 0 STREAMS <stream> >|BLMPOP 0 1 <list> LEFT COUNT 2
"""
SCRIPTS = [
    b"return redis.call('SPOP', KEYS[1])",
    b"redis.call('LPUSH', KEYS[1], math.random(1000), ARGV[1]) return redis.call('LRANGE', KEYS[1], 0, -1)",
    b"local t = {} for i, m in ipairs(redis.call('SMEMBERS', KEYS[1])) do t[m] = i end return cjson.encode(t)",
    b"redis.call('SELECT', 2) redis.call('SET', KEYS[1], tostring({})) return redis.pcall('HSET', KEYS[1], 'a')",
    b"if redis.call('EXISTS', KEYS[1]) == 1 then redis.call('SWAPDB', 0, 1) end return redis.call('SPOP', 'set 1', 2)",
    b"return redis.call('RESTORE', 'list 1', 5000, redis.call('DUMP', KEYS[1]), 'REPLACE')",
    b"local n = 0 for k, v in pairs(redis.call('HGETALL', KEYS[1])) do n = n + #v end return {n, redis.call('TIME')}",
]
TYPES = ("string", "log", "hash", "set", "list", "zset", "stream")
OTHERS = {
    "base": lambda chance: f"{chance.randrange(3)}",
    "group": lambda chance: f"group {chance.randrange(2)}",
    "id": lambda chance: chance.choice(["0", "5-0", f"{1000 + chance.randrange(3000)}", "3-1"]),
    "member": lambda chance: f"m{chance.randrange(30)}",
    "number": lambda chance: f"{chance.randrange(12)}",
    "reader": lambda chance: f"reader {chance.randrange(3)}",
    "score": lambda chance: chance.choice(["1", "0.1", "-0", "2.5", "inf", "3", "1e300", "-7"]),
    "ticket": lambda chance: f"server {chance.randrange(2)} {chance.randrange(5)}",
    "time": lambda chance: f"{chance.choice([1, 100, 3000, 9999])}",
}


def templates(text):
    return [line for line in re.split(r"[|\n]", text) if line]


WRITES, RARE_WRITES, READS, WAITING = map(templates, (WRITES, RARE_WRITES, READS, WAITING))


def words_of(chance, template):
    def filled(match):
        name = chance.choice(TYPES) if match[1] == "any" else match[1]
        return OTHERS[name](chance) if name in OTHERS else f"{name} {chance.randrange(2)}"

    return [re.sub("<([a-z]+)>", filled, word).encode() for word in re.split(r" (?![^<]*>)", template)]


def script(chance, read_only=False):
    text = chance.choice(SCRIPTS)
    key = f"{chance.choice(TYPES)} 1".encode()
    return [b"EVAL_RO" if read_only else b"EVAL", text, b"1", key, b"%d" % chance.randrange(9)]


def simple(chance):
    kind = chance.random()
    if kind < 0.05 and has_lua():
        words = script(chance)
    else:
        table = RARE_WRITES if kind < 0.08 else WRITES if kind < 0.85 else READS
        words = words_of(chance, chance.choice(table))
    return [b"TF.IN", b"%d" % chance.randrange(3), *words] if chance.random() < 0.2 else words


def command(chance):
    """A random command as it is in the log."""
    kind = chance.random()
    if kind < 0.1:
        return [b"TF.EXEC", b"0", *(codec.encode(simple(chance)) for _ in range(3))]
    if kind < 0.2:
        return [b"TF.EACH", *(codec.encode(simple(chance)) for _ in range(3))]
    if kind < 0.3:
        return [b"TF.WAIT", *words_of(chance, chance.choice(WAITING)), OTHERS["ticket"](chance).encode()]
    if kind < 0.45:
        ticket, mode = b"block %d" % chance.randrange(12), chance.choice([b"<=1", b">=1"])
        blocking = [b"TF.BLOCK", *words_of(chance, chance.choice(WAITING)), ticket, b"1", mode]
        return chance.choice(
            [blocking, blocking, [chance.choice([b"TF.RETURN", b"TF.UNBLOCK", b"TF.DELIVERED"]), ticket]]
        )
    return simple(chance)


def query(chance):
    return script(chance, read_only=True) if chance.random() < 0.1 else words_of(chance, chance.choice(READS))


def fingerprint_of(store):
    fingerprint = Fingerprint()
    for _ in store.fingerprint(fingerprint):
        pass
    return str(fingerprint)


class Replica:
    """A store that is replaced by its own snapshot again and again."""

    def __init__(self, chance):
        self.store = Store()
        self._chance = chance
        self._snapshot = None

    def apply(self, time_ms, command):
        """Apply an entry of the log, and return the reply."""
        if self._snapshot is None:
            if self._chance.random() < 0.05:
                self._pieces, self._snapshot, self._since = [], self.store.snapshot(), []
                self._digest = self.store.digest()
                self._pieces.append(next(self._snapshot))
        elif (piece := next(self._snapshot, None)) is not None:
            self._pieces.append(piece)
        else:
            self._continue_from_snapshot()
        for _ in range(self._chance.randrange(3)):
            self.store.query(codec.encode(query(self._chance)))
        self.store.advance(time_ms)
        reply = self.store.apply(command)
        if self._snapshot is not None:
            self._since.append((time_ms, command, reply))
        return reply

    def finish_snapshot(self):
        """Continue from the snapshot in progress, if there is one."""
        if self._snapshot is not None:
            self._pieces.extend(self._snapshot)
            self._continue_from_snapshot()

    def _continue_from_snapshot(self):
        self.store, self._snapshot = Store(), None
        self.store.restore(self._pieces)
        assert self.store.digest() == self._digest, "the snapshot contains a later change"
        for time_ms, command, reply in self._since:
            self.store.advance(time_ms)
            assert_same_reply(self.store.apply(command), reply, command)


def assert_same_reply(reply, expected, command):
    if reply != expected and command[2:9] == b"TF.EACH":
        reply, expected = replies_in(reply), replies_in(expected)
    assert reply == expected, command


def run(seed, length):
    chance = random.Random(seed)
    store, replica = Store(), Replica(random.Random(seed))
    time_ms = 1000
    for number in range(length):
        time_ms += chance.choice([0, 0, 1, 20]) if chance.random() < 0.99 else 5000
        encoded = codec.encode(command(chance))
        store.advance(time_ms)
        assert_same_reply(replica.apply(time_ms, encoded), store.apply(encoded), encoded)
        assert replica.store.next_deadline_ms() == store.next_deadline_ms(), encoded
        if number % 10 == 0:
            assert replica.store.digest() == store.digest(), encoded
    replica.finish_snapshot()
    assert replica.store.digest() == store.digest()
    assert fingerprint_of(replica.store) == fingerprint_of(store)


@pytest.fixture
def small_limits(monkeypatch):
    """Values count as large from a few members on, and snapshots have many pieces."""
    monkeypatch.setattr(chunks, "MAX_ITEMS", 4)
    monkeypatch.setattr(moments, "LARGE", 8)
    monkeypatch.setattr(member_index, "INDEXED_FROM", 6)
    monkeypatch.setattr(sorted_set_value, "MAX_PACKED", 5)
    monkeypatch.setattr(scanning, "SMALL", 4)
    monkeypatch.setattr(score_table, "_LARGE", 8)
    monkeypatch.setattr(snapshot, "PIECE_BYTES", 16)
    monkeypatch.setattr(snapshot_pieces, "PIECE_BYTES", 64)
    monkeypatch.setattr(chunked_value, "PART_BYTES", 32)


@pytest.mark.parametrize("seed", range(3))
def test_replicas_have_equal_states_and_replies(seed, small_limits):
    run(seed, 400)
