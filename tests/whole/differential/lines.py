"""Commands as typed: a correct one for each name, and unusual ones.

`{key}` stands for a key of any type, `{other}` for a second one. Times that are compared by a condition differ, unless
they are absolute; otherwise the result would depend on the speed of the test.
"""

from typing import Final

from tests.whole.differential.lines_geo import ODD_GEO, RIGHT_GEO
from tests.whole.differential.lines_sorted_sets import ODD_ON_SORTED_SETS, RIGHT_ON_SORTED_SETS
from tests.whole.differential.lines_streams import ODD_ON_STREAMS, RIGHT_ON_STREAMS

RIGHT: Final = {
    "SET": "SET {key} v",
    "GET": "GET {key}",
    "GETDEL": "GETDEL {key}",
    "GETSET": "GETSET {key} v",
    "GETEX": "GETEX {key} PERSIST",
    "SETNX": "SETNX {key} v",
    "SETEX": "SETEX {key} 1000 v",
    "PSETEX": "PSETEX {key} 1000000 v",
    "MGET": "MGET {key} {other}",
    "MSET": "MSET {key} v {other} w",
    "MSETNX": "MSETNX {key} v {other} w",
    "APPEND": "APPEND {key} v",
    "STRLEN": "STRLEN {key}",
    "GETRANGE": "GETRANGE {key} 0 1",
    "SUBSTR": "SUBSTR {key} 0 1",
    "SETRANGE": "SETRANGE {key} 1 v",
    "INCR": "INCR {key}",
    "DECR": "DECR {key}",
    "INCRBY": "INCRBY {key} 5",
    "DECRBY": "DECRBY {key} 5",
    "INCRBYFLOAT": "INCRBYFLOAT {key} 0.5",
    "SETBIT": "SETBIT {key} 1 1",
    "GETBIT": "GETBIT {key} 1",
    "BITCOUNT": "BITCOUNT {key}",
    "BITPOS": "BITPOS {key} 1",
    "BITOP": "BITOP OR to {key} {other}",
    "BITFIELD": "BITFIELD {key} SET u8 8 65",
    "BITFIELD_RO": "BITFIELD_RO {key} GET i9 3",
    "LCS": "LCS {key} {other}",
    "HSET": "HSET {key} f v",
    "HMSET": "HMSET {key} f v g w",
    "HSETNX": "HSETNX {key} f v",
    "HGET": "HGET {key} a",
    "HMGET": "HMGET {key} a nope",
    "HGETALL": "HGETALL {key}",
    "HKEYS": "HKEYS {key}",
    "HVALS": "HVALS {key}",
    "HLEN": "HLEN {key}",
    "HSTRLEN": "HSTRLEN {key} a",
    "HEXISTS": "HEXISTS {key} a",
    "HDEL": "HDEL {key} a nope",
    "HINCRBY": "HINCRBY {key} a 5",
    "HINCRBYFLOAT": "HINCRBYFLOAT {key} a 0.5",
    "HRANDFIELD": "HRANDFIELD {key} 2",
    "HSCAN": "HSCAN {key} 0",
    "HEXPIRE": "HEXPIRE {key} 1000 FIELDS 2 a z",
    "HPEXPIRE": "HPEXPIRE {key} 1000000 NX FIELDS 1 a",
    "HEXPIREAT": "HEXPIREAT {key} 4102444800 FIELDS 1 a",
    "HPEXPIREAT": "HPEXPIREAT {key} 1 FIELDS 1 a",
    "HTTL": "HTTL {key} FIELDS 2 a z",
    "HPTTL": "HPTTL {key} FIELDS 1 a",
    "HEXPIRETIME": "HEXPIRETIME {key} FIELDS 1 a",
    "HPEXPIRETIME": "HPEXPIRETIME {key} FIELDS 1 a",
    "HPERSIST": "HPERSIST {key} FIELDS 2 a z",
    "SADD": "SADD {key} a z",
    "SREM": "SREM {key} a z",
    "SCARD": "SCARD {key}",
    "SISMEMBER": "SISMEMBER {key} a",
    "SMISMEMBER": "SMISMEMBER {key} a z",
    "SMEMBERS": "SMEMBERS {key}",
    "SMOVE": "SMOVE {key} {other} a",
    "SPOP": "SPOP {key} 1",
    "SRANDMEMBER": "SRANDMEMBER {key} 2",
    "SINTER": "SINTER {key} {other}",
    "SUNION": "SUNION {key} {other}",
    "SDIFF": "SDIFF {key} {other}",
    "SINTERSTORE": "SINTERSTORE to {key} {other}",
    "SUNIONSTORE": "SUNIONSTORE to {key} {other}",
    "SDIFFSTORE": "SDIFFSTORE to {key} {other}",
    "SINTERCARD": "SINTERCARD 2 {key} {other}",
    "SSCAN": "SSCAN {key} 0",
    "LPUSH": "LPUSH {key} a z",
    "RPUSH": "RPUSH {key} a z",
    "LPUSHX": "LPUSHX {key} a z",
    "RPUSHX": "RPUSHX {key} a z",
    "LPOP": "LPOP {key}",
    "RPOP": "RPOP {key} 2",
    "LLEN": "LLEN {key}",
    "LINDEX": "LINDEX {key} 1",
    "LSET": "LSET {key} 0 z",
    "LRANGE": "LRANGE {key} 0 1",
    "LTRIM": "LTRIM {key} 0 1",
    "LINSERT": "LINSERT {key} BEFORE a z",
    "LREM": "LREM {key} 1 a",
    "LPOS": "LPOS {key} a",
    "LMOVE": "LMOVE {key} {other} LEFT RIGHT",
    "RPOPLPUSH": "RPOPLPUSH {key} {other}",
    "LMPOP": "LMPOP 2 {key} {other} LEFT",
    **RIGHT_ON_SORTED_SETS,
    **RIGHT_ON_STREAMS,
    **RIGHT_GEO,
    "DEL": "DEL {key} {other}",
    "UNLINK": "UNLINK {key} {other}",
    "EXISTS": "EXISTS {key} {other}",
    "TOUCH": "TOUCH {key} {other}",
    "TYPE": "TYPE {key}",
    "KEYS": "KEYS *",
    "SCAN": "SCAN 0",
    "RENAME": "RENAME {key} {other}",
    "RENAMENX": "RENAMENX {key} {other}",
    "COPY": "COPY {key} {other}",
    "SORT": "SORT {key} ALPHA",
    "SORT_RO": "SORT_RO {key} ALPHA",
    "MOVE": "MOVE {key} 1",
    "SWAPDB": "SWAPDB 1 2",
    "RANDOMKEY": "RANDOMKEY",
    "DBSIZE": "DBSIZE",
    "FLUSHDB": "FLUSHDB",
    "FLUSHALL": "FLUSHALL",
    "EXPIRE": "EXPIRE {key} 1000",
    "PEXPIRE": "PEXPIRE {key} 1000000",
    "EXPIREAT": "EXPIREAT {key} 4102444800",
    "PEXPIREAT": "PEXPIREAT {key} 4102444800000",
    "PERSIST": "PERSIST {key}",
    "TTL": "TTL {key}",
    "PTTL": "PTTL {key}",
    "EXPIRETIME": "EXPIRETIME {key}",
    "PEXPIRETIME": "PEXPIRETIME {key}",
    "OBJECT": "OBJECT ENCODING {key}",
}

ODD: Final = {
    "SET": """
        SET s v EX
        SET s v EX 0
        SET s v EX -1
        SET s v PX 0
        SET s v EX x
        SET s v EX 9223372036854775
        SET s v EX 9223372036854775807
        SET s v PX 9223372036854775807
        SET s v EXAT 9223372036854775807
        SET s v EX 1000 PX 1000000
        SET s v EX 1000 KEEPTTL
        SET s v KEEPTTL EX 1000
        SET s v KEEPTTL PXAT 4102444800000
        SET s v NX XX
        SET s v NX NX
        SET s v nx get
        SET h v NX GET
        SET h v GET
        SET h v XX GET
        SET none v GET
        SET s v GET GET KEEPTTL XX
        SET s v PERSIST
        SET s v IFNOT x
        SET s v PXAT 1
        SET s v EX 10 EX 10
    """,
    "GETEX": """
        GETEX s EX
        GETEX s EX 0
        GETEX s PX -5
        GETEX s EXAT 0
        GETEX s EX 1000 PERSIST
        GETEX s PERSIST PERSIST
        GETEX s PERSIST EX 1000
        GETEX s EX 1000 PX 1000
        GETEX s KEEPTTL
        GETEX s NX
        GETEX none EX 0
        GETEX h EX 0
        GETEX h EX x
        GETEX s PXAT 1
    """,
    "SETEX": "SETEX s 0 v|SETEX s -1 v|SETEX s x v|SETEX s 9223372036854775807 v|SETEX h 1000 v",
    "PSETEX": "PSETEX s 0 v|PSETEX s -1 v|PSETEX s x v|PSETEX s 9223372036854775807 v",
    "MSET": "MSET s|MSET s v S|MSET s v s w",
    "MSETNX": "MSETNX s|MSETNX s v S|MSETNX n v n w|MSETNX n v s w",
    "GETRANGE": "GETRANGE S 0 -1|GETRANGE S -3 -2|GETRANGE S 5 2|GETRANGE S -99 99|GETRANGE S x 1|GETRANGE h x 1",
    "SETRANGE": """
        SETRANGE s -1 v
        SETRANGE s x v
        SETRANGE h -1 v
        SETRANGE none 0 ''
        SETRANGE none 5 ''
        SETRANGE none 5 v
        SETRANGE S 2 ''
        SETRANGE h 2 ''
        SETRANGE s 8388607 v
        SETRANGE s 8388608 v
        SETRANGE s 8388600 123456789
        SETRANGE s 9223372036854775807 v
    """,
    "INCRBY": """
        INCRBY s 9223372036854775807
        INCRBY S 1
        INCRBY s 1.0
        INCRBY h x
        INCRBY none -9223372036854775808
        INCRBY none -1
    """,
    "DECRBY": """
        DECRBY s -9223372036854775808
        DECRBY s 9223372036854775807
        DECRBY s -9223372036854775807
        DECRBY none x
    """,
    "INCRBYFLOAT": """
        INCRBYFLOAT s 5.0e3
        INCRBYFLOAT s nan
        INCRBYFLOAT s inf
        INCRBYFLOAT S 1
        INCRBYFLOAT h x
        INCRBYFLOAT none 0.1
        INCRBYFLOAT none 0.2
        INCRBYFLOAT none -0.3
        INCRBYFLOAT none 1e300
        INCRBYFLOAT none -1e300
        INCRBYFLOAT none 3.14159265358979323846
        INCRBYFLOAT none 1e4000
        INCRBYFLOAT none 1e4932
        INCRBYFLOAT none 1e4932
    """,
    "SETBIT": """
        SETBIT s 67108863 0
        SETBIT s 67108864 1
        SETBIT s -1 1
        SETBIT s 0 -1
        SETBIT s 0 10
        SETBIT h -1 2
        SETBIT h 0 2
        SETBIT new 5 0
        SETBIT new 25 1
    """,
    "GETBIT": "GETBIT S 0|GETBIT S 1|GETBIT S 100000|GETBIT h x|GETBIT S 67108864",
    "BITCOUNT": """
        BITCOUNT S 0
        BITCOUNT S 0 0
        BITCOUNT S 5 30 BIT
        BITCOUNT S -20 -3 bit
        BITCOUNT S -3 -20
        BITCOUNT S 5 1
        BITCOUNT S 99 999
        BITCOUNT S -1 -3 NOPE
        BITCOUNT S -98 -99
        BITCOUNT S -99 -98
        BITCOUNT S 0 0 NOPE
        BITCOUNT S x 0 NOPE
        BITCOUNT S 0 0 BIT x
        BITCOUNT none x y
        BITCOUNT none x y NOPE
        BITCOUNT h x
    """,
    "BITFIELD": """
        BITFIELD S
        BITFIELD S OVERFLOW SAT
        BITFIELD S OVERFLOW
        BITFIELD S OVERFLOW NOPE
        BITFIELD S GET u8
        BITFIELD S GET u64 0
        BITFIELD S GET i65 0
        BITFIELD S GET U8 0
        BITFIELD S GET u0 0
        BITFIELD S GET '' 0
        BITFIELD S GET i64 #1
        BITFIELD S GET u8 #x
        BITFIELD S GET u8 -1
        BITFIELD S GET u8 x SET u8 0 x
        BITFIELD S SET u8 0 x
        BITFIELD S set i64 5 -9223372036854775808 get i64 5 incrby i64 5 -1
        BITFIELD S OVERFLOW sat INCRBY i64 5 -1 SET u8 0 -1 SET i8 0 200 SET i8 0 -200
        BITFIELD S OVERFLOW fail INCRBY u2 100 4 SET u8 0 256 SET i8 0 -128
        BITFIELD S INCRBY u63 3 9223372036854775807 INCRBY u63 3 -1
        BITFIELD h GET u8 0
        BITFIELD h SET u8 0 x
        BITFIELD new GET u8 0
        BITFIELD new OVERFLOW FAIL SET u8 100 256
    """,
    "BITFIELD_RO": "BITFIELD_RO S SET u8 0 1|BITFIELD_RO S SET u8 0 x|BITFIELD_RO S|BITFIELD_RO h GET u8 0",
    "BITPOS": """
        BITPOS S 1 0
        BITPOS S 0 0 -1
        BITPOS S 1 3 40 BIT
        BITPOS S 1 5 2
        BITPOS S 2
        BITPOS S x
        BITPOS S 1 x
        BITPOS S 1 0 x
        BITPOS S 1 0 9 NOPE
        BITPOS S 1 x 9 NOPE
        BITPOS S 1 0 x NOPE
        BITPOS S 1 0 9 BIT x
        BITPOS none 0
        BITPOS none 1
        BITPOS none 1 x
        BITPOS none 1 0 1 NOPE
        BITPOS h 3
        BITOP NOT ones none
        SET ones ''
        BITPOS ones 0
        BITPOS ones 1
        SETBIT zeros 15 0
        BITOP NOT ones zeros
        BITPOS ones 0
        BITPOS ones 0 1
        BITPOS ones 0 2
        BITPOS ones 0 0 -1
        BITPOS ones 0 3 12 BIT
    """,
    "BITOP": """
        BITOP NOPE to S
        BITOP AND to
        BITOP NOT to S s
        BITOP NOT to S
        BITOP and to S s none
        BITOP or to S s none
        BITOP XOR to S s S
        BITOP AND S none none
        BITOP OR h s
        BITOP OR to s h
        BITOP OR H s
    """,
    "LCS": """
        LCS S '' IDX
        LCS S '' LEN
        LCS S '' IDX LEN
        LCS S '' IDX MINMATCHLEN 4
        LCS S '' IDX MINMATCHLEN 4 WITHMATCHLEN
        LCS S '' IDX MINMATCHLEN -4 WITHMATCHLEN
        LCS S '' MINMATCHLEN
        LCS S '' MINMATCHLEN x IDX
        LCS S '' WITHMATCHLEN
        LCS S none IDX
        LCS S S IDX WITHMATCHLEN
        LCS h S x
    """,
    "HSET": "HSET h a|HSET h a 1 b|HSET s a|HSET h f 1 f 2",
    "HMSET": "HMSET h a|HMSET h a 1 b",
    "HINCRBY": """
        HINCRBY h b 1
        HINCRBY h a x
        HINCRBY h a 9223372036854775807
        HINCRBY h a 1
        HINCRBY s a x
        HINCRBY h '' 1
    """,
    "HINCRBYFLOAT": """
        HINCRBYFLOAT h b 1
        HINCRBYFLOAT h a x
        HINCRBYFLOAT h a nan
        HINCRBYFLOAT h a inf
        HINCRBYFLOAT h new -0.0
        HINCRBYFLOAT h '' 1.25
        HINCRBYFLOAT s a x
    """,
    "HRANDFIELD": """
        HRANDFIELD h 0
        HRANDFIELD h -5 WITHVALUES
        HRANDFIELD h 9 withvalues
        HRANDFIELD h 2 x
        HRANDFIELD h x
        HRANDFIELD h WITHVALUES
        HRANDFIELD h 2 WITHVALUES x
        HRANDFIELD h -9223372036854775808
        HRANDFIELD h -4611686018427387904 WITHVALUES
        HRANDFIELD h 4611686018427387904 WITHVALUES
        HRANDFIELD h 9223372036854775807 WITHVALUES
        HRANDFIELD none 0 WITHVALUES
        HRANDFIELD none
    """,
    "HEXPIRE": """
        HEXPIRE h -1 FIELDS 1 a | HEXPIRE h x FIELDS 1 a | HEXPIRE h 9223372036854775807 FIELDS 1 a
        HEXPIRE h 1000 FIELDS 0 a | HEXPIRE h 1000 FIELDS 2 a | HEXPIRE h 1000 FIELDS 1 a b | HEXPIRE h 1000 FIELDS x a
        HEXPIRE h 1000 NX XX FIELDS 1 a | HEXPIRE h 1000 NX FIELDS 1 | HEXPIRE h 1000 GT FIELDS 1 a
        HEXPIRE h 1000 LT FIELDS 2 a a | HTTL h FIELDS 3 a b z | HEXPIRE h 0 FIELDS 2 b b
    """,
    "HTTL": "HTTL h FIELDS 0 a | HTTL h FIELDS 2 a | HTTL h FIELDS 1 a b | HTTL h FIELDS x a | HTTL h x 1 a",
    "HPERSIST": "HPERSIST h FIELDS 0 a | HPERSIST h FIELDS 2 a | HPERSIST h FIELDS 1 a b | HPERSIST h x 1 a",
    "HSCAN": """
        HSCAN h x
        HSCAN h -1
        HSCAN h 0 MATCH
        HSCAN h 0 COUNT 0
        HSCAN h 0 COUNT x
        HSCAN h 0 COUNT 1 MATCH [ab]
        HSCAN h 0 NOTHING
        HSCAN h 0 TYPE hash
        HSCAN s x
        HSCAN none 0 COUNT 0
        HSCAN none x
    """,
    "SPOP": "SPOP t 0|SPOP t -1|SPOP t x|SPOP t 1 1|SPOP none|SPOP none 5|SPOP none x|SPOP s -1|SPOP t 99",
    "SRANDMEMBER": """
        SRANDMEMBER t 0
        SRANDMEMBER t -7
        SRANDMEMBER t 99
        SRANDMEMBER t x
        SRANDMEMBER t 1 1
        SRANDMEMBER t -9223372036854775808
        SRANDMEMBER none
        SRANDMEMBER none -5
        SRANDMEMBER s x
    """,
    "SMOVE": """
        SMOVE t t a
        SMOVE t t nope
        SMOVE t s nope
        SMOVE t s a
        SMOVE t T b
        SMOVE none s a
        SMOVE none none a
        SMOVE s none a
    """,
    "SINTER": "SINTER none s|SINTER s none|SINTER none none|SINTER t t",
    "SDIFF": "SDIFF none s|SDIFF t t|SDIFF t none|SDIFF none t",
    "SINTERSTORE": "SINTERSTORE t none|SINTERSTORE t none s|SINTERSTORE s t T|SINTERSTORE none none",
    "SUNIONSTORE": "SUNIONSTORE t t|SUNIONSTORE s none|SUNIONSTORE h t T",
    "SDIFFSTORE": "SDIFFSTORE t t t|SDIFFSTORE T t T|SDIFFSTORE none t s",
    "SINTERCARD": """
        SINTERCARD 0 t
        SINTERCARD -1 t
        SINTERCARD x t
        SINTERCARD 2 t
        SINTERCARD 1 t T
        SINTERCARD 2 t T LIMIT
        SINTERCARD 2 t T LIMIT 1
        SINTERCARD 2 t T LIMIT 0
        SINTERCARD 2 t T LIMIT -1
        SINTERCARD 2 t T LIMIT x
        SINTERCARD 2 t T LIMIT 1 LIMIT 2
        SINTERCARD 2 none s
        SINTERCARD 2 t s LIMIT x
        SINTERCARD 9223372036854775807 t
    """,
    "SSCAN": "SSCAN t x|SSCAN t 0 COUNT 0|SSCAN t 0 MATCH|SSCAN t 0 match [ab] count 1|SSCAN s 0|SSCAN none 0 x",
    "LPOP": "LPOP l 0|LPOP l -1|LPOP l x|LPOP none x|LPOP none 0|LPOP none 1|LPOP s 0|LPOP s x|LPOP l 2|LPOP l 99",
    "RPOP": "RPOP l 0|RPOP l 9223372036854775807|RPOP L|RPOP L 1",
    "LINDEX": "LINDEX none x|LINDEX s x|LINDEX l x|LINDEX l -1|LINDEX l 5|LINDEX l -6|LINDEX l -5",
    "LSET": "LSET none x a|LSET s x a|LSET l x a|LSET l 5 a|LSET l -6 a|LSET l -1 z",
    "LRANGE": """
        LRANGE none x 1
        LRANGE none 0 x
        LRANGE s x 1
        LRANGE l 3 1
        LRANGE l -3 -2
        LRANGE l -99 99
        LRANGE l 5 9
        LRANGE l 0 -6
        LRANGE l -9223372036854775808 9223372036854775807
    """,
    "LTRIM": "LTRIM none 0 1|LTRIM none x 1|LTRIM s 0 x|LTRIM l 0 -1|LTRIM l 1 -2|LTRIM L 1 1|LTRIM l 5 9",
    "LINSERT": "LINSERT s x a b|LINSERT none after a b|LINSERT l after nope b|LINSERT l after c d|LINSERT l BEFORE a d",
    "LREM": "LREM none x a|LREM s 0 a|LREM l -1 a|LREM l 0 nope|LREM l -9223372036854775808 a|LREM L 0 b",
    "LPOS": """
        LPOS none a
        LPOS none a COUNT 1
        LPOS none a COUNT x
        LPOS l a RANK 0
        LPOS l a RANK x
        LPOS l a RANK 2
        LPOS l a RANK -1
        LPOS l a RANK -3
        LPOS l a RANK 9223372036854775807
        LPOS l a RANK -9223372036854775808
        LPOS l a RANK -2 COUNT 0 MAXLEN 3
        LPOS l a COUNT 0
        LPOS l a COUNT 0 MAXLEN 2
        LPOS l a COUNT 0 RANK -1 MAXLEN 4
        LPOS l a COUNT 1 count 2
        LPOS l a COUNT -1
        LPOS l a MAXLEN -1
        LPOS l a MAXLEN
        LPOS l a NOPE 1
        LPOS s a NOPE 1
    """,
    "LMOVE": """
        LMOVE l l LEFT RIGHT
        LMOVE L L LEFT RIGHT
        LMOVE l to x LEFT
        LMOVE l to LEFT x
        LMOVE none s left right
        LMOVE s none left right
        LMOVE l s left right
        LMOVE L l right left
        LMOVE l to right right
    """,
    "RPOPLPUSH": "RPOPLPUSH l l|RPOPLPUSH L L|RPOPLPUSH none s|RPOPLPUSH L l",
    "LMPOP": """
        LMPOP 0 l LEFT
        LMPOP x l LEFT
        LMPOP 1 l x
        LMPOP 2 l LEFT
        LMPOP 3 l LEFT
        LMPOP 9223372036854775807 l LEFT
        LMPOP 1 l LEFT COUNT
        LMPOP 1 l LEFT COUNT 0
        LMPOP 1 l LEFT COUNT x
        LMPOP 1 l LEFT COUNT 1 COUNT 1
        LMPOP 1 l LEFT COUNT 1 x
        LMPOP 1 l LEFT x 1
        LMPOP 2 none s LEFT
        LMPOP 2 none l RIGHT COUNT 2
        LMPOP 2 none L left count 9
        LMPOP 1 none LEFT
    """,
    **ODD_ON_SORTED_SETS,
    **ODD_ON_STREAMS,
    **ODD_GEO,
    "SCAN": """
        SCAN x
        SCAN -1
        SCAN 0 COUNT
        SCAN 0 COUNT 0
        SCAN 0 COUNT 1
        SCAN 0 COUNT x
        SCAN 0 TYPE set
        SCAN 0 TYPE nope
        SCAN 0 TYPE HASH MATCH h*
        SCAN 0 MATCH [st] COUNT 1 TYPE string
        SCAN 18446744073709551615 x
        SCAN 18446744073709551616
        SCAN 0 0
    """,
    "KEYS": "KEYS ''|KEYS [|KEYS [^|KEYS [s-|KEYS \\\\|KEYS [t-s]|KEYS [^a-z]|KEYS ??|KEYS **|KEYS [\\\\s]|KEYS s]",
    "MOVE": """
        MOVE t 0
        MOVE t 1
        MOVE none 1
        MOVE t 16
        MOVE t -1
        MOVE t x
        MOVE t 2147483648
    """,
    "SWAPDB": """
        SWAPDB 1 2
        SWAPDB 1 1
        SWAPDB x 1
        SWAPDB 1 x
        SWAPDB 1 16
        SWAPDB -1 1
        SWAPDB 2147483648 1
    """,
    "COPY": """
        COPY s s
        COPY s h
        COPY s h REPLACE
        COPY t to DB 0
        COPY t to DB 1
        COPY t to DB 16
        COPY t to DB x
        COPY t to DB 2147483647
        COPY t to DB 2147483648
        COPY t to DB -2147483648
        COPY t to DB -2147483649
        COPY t to DB
        COPY t to NOPE
        COPY S to REPLACE replace
        COPY S S DB 0
        COPY none none
    """,
    "SORT": """
        SORT l
        SORT l ALPHA DESC
        SORT l ALPHA LIMIT 1 2
        SORT l ALPHA LIMIT -1 2
        SORT l ALPHA LIMIT 1 -1
        SORT l ALPHA LIMIT 9 2
        SORT l ALPHA LIMIT 1 0
        SORT l ALPHA LIMIT x 2
        SORT l LIMIT 1
        SORT l BY
        SORT l GET
        SORT l STORE
        SORT l NOPE
        SORT l BY nosort
        SORT l BY nosort DESC LIMIT 0 2
        SORT l BY w_*
        SORT l BY w_* GET # GET w_* GET const
        SORT l BY w_* ALPHA DESC
        SORT l BY h->* ALPHA
        SORT t BY nosort STORE to
        SORT t BY nosort DESC STORE to
        SORT none STORE to
        SORT s STORE to
        SORT l ALPHA STORE to
        SORT l GET *->a GET none* STORE to
        SORT l desc asc alpha
        RPUSH weights 3 -2 1e3 0x10 inf '' 3.0
        SORT weights
        SORT weights DESC
        SORT weights GET # STORE weights
        RPUSH weights nan
        SORT weights
        MSET w_a 3 w_b 1 w_1 2
        SORT l BY w_* GET # GET w_*
        SORT l BY w_* DESC
        SORT l BY w_* ALPHA
        HSET h_a f 2
        HSET h_b f 1
        SORT l BY h_*->f GET # GET h_*->f GET h_*->
        SORT z ALPHA DESC
        SORT z BY nosort
        SORT z BY nosort DESC LIMIT 0 1
    """,
    "SORT_RO": "SORT_RO l ALPHA STORE to|SORT_RO l BY nosort LIMIT 0 2|SORT_RO s|SORT_RO none",
    "RENAME": "RENAME none none|RENAME none s|RENAME s s|RENAME S h|RENAME t s",
    "RENAMENX": "RENAMENX none none|RENAMENX none s|RENAMENX s s|RENAMENX S h|RENAMENX t to",
    "EXPIRE": """
        EXPIRE s x
        EXPIRE s 1.5
        EXPIRE s 9223372036854775807
        EXPIRE s -9223372036854775808
        EXPIRE s 9223372036854775
        EXPIRE none x
        EXPIRE s 1000 NX
        EXPIRE S 1100 NX
        EXPIRE s 1200 XX
        EXPIRE s 1300 NX XX
        EXPIRE s 1400 NX GT
        EXPIRE s 1500 GT LT
        EXPIRE s 1600 GT XX
        EXPIRE s 1700 LT XX
        EXPIRE s 1800 x
        EXPIRE none 1900 x
        EXPIRE S 2000 GT
        EXPIRE S 2100 LT
        EXPIRE S 2200 lt
        EXPIRE h 2300 GT
        EXPIRE h 2400 LT
        EXPIRE h -1 NX
        EXPIRE h -1 GT
        EXPIRE h -1 XX
        EXPIRE S 0
    """,
    "PEXPIRE": "PEXPIRE s 9223372036854775807|PEXPIRE s -9223372036854775808|PEXPIRE s 0 XX|PEXPIRE S -1 XX",
    "EXPIREAT": """
        EXPIREAT s 9223372036854775807
        EXPIREAT s -9223372036854775808
        EXPIREAT S 4102444800 GT
        EXPIREAT S 4102444800 LT
        EXPIREAT S 4102444801 GT
        EXPIREAT s 1
    """,
    "PEXPIREAT": "PEXPIREAT s -9223372036854775808|PEXPIREAT S 4102444800001 GT|PEXPIREAT S 4102444800000 XX LT",
    "FLUSHDB": "FLUSHDB x|FLUSHDB ASYNC SYNC|FLUSHDB sync|FLUSHDB ASYNC",
    "FLUSHALL": "FLUSHALL x|FLUSHALL ASYNC SYNC|FLUSHALL sync|FLUSHALL ASYNC",
    "OBJECT": """
        OBJECT
        OBJECT NOPE
        OBJECT NOPE s
        OBJECT ENCODING
        OBJECT ENCODING s s
        OBJECT FREQ s
        OBJECT FREQ none
        OBJECT REFCOUNT none
        OBJECT ENCODING none
        OBJECT HELP x
    """,
}


def odd_lines(name: str) -> list[str]:
    """The unusual commands with this name, in the order in which they must be run."""
    lines = (line.strip() for part in ODD.get(name, "").splitlines() for line in part.split("|"))
    return [line for line in lines if line]
