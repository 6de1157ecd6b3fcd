"""Commands that are executed by the connection itself, as typed. Redis and our server must return the same replies."""

from typing import Final

SAME: Final = {
    "what tools ask about, or clear, before they begin": """
        FUNCTION
        FUNCTION FLUSH
        FUNCTION FLUSH ASYNC
        FUNCTION FLUSH x
        FUNCTION LIST
        FUNCTION LIST LIBRARYNAME x
        FUNCTION KILL
        FUNCTION KILL x
        FUNCTION NOPE
        SCRIPT FLUSH
        SCRIPT FLUSH SYNC
        SCRIPT FLUSH x
        SCRIPT EXISTS
        SCRIPT EXISTS a b
        SCRIPT KILL
        SCRIPT NOPE
        EVAL
        EVAL x
        EVALSHA 588c09aae54753afd325984e748a4e18801f6735 x
        EVALSHA 588c09aae54753afd325984e748a4e18801f6735 1
        EVALSHA 588c09aae54753afd325984e748a4e18801f6735 -1
        EVALSHA 588c09aae54753afd325984e748a4e18801f6735 0
        SLOWLOG GET
        SLOWLOG GET 10
        SLOWLOG GET -1
        SLOWLOG GET -2
        SLOWLOG GET x
        SLOWLOG LEN
        SLOWLOG LEN x
        SLOWLOG RESET
        LATENCY LATEST
        LATENCY HISTORY
        LATENCY HISTORY command
        LATENCY RESET
        LATENCY RESET command fork
        MODULE LIST
        MODULE LIST x
    """,
    "publish and subscribe": """
        PUBLISH a b
        PUBLISH a
        SPUBLISH a b
        PUBSUB
        PUBSUB NOPE
        PUBSUB CHANNELS
        PUBSUB NUMSUB
        PUBSUB NUMPAT
        PUBSUB NUMPAT x
        SUBSCRIBE
        UNSUBSCRIBE
        UNSUBSCRIBE x
        PUNSUBSCRIBE
        SUNSUBSCRIBE
        MULTI
        PUBLISH a b
        EXEC
        MULTI
        SUBSCRIBE a
        PSUBSCRIBE b*
        SET k 1
        UNSUBSCRIBE a
        PUNSUBSCRIBE
        SUNSUBSCRIBE
        EXEC
        MULTI
        SHUTDOWN
        EXEC
        SUBSCRIBE a
        SUBSCRIBE a
        PSUBSCRIBE b*
        SSUBSCRIBE a
        PING
        PING x
        UNSUBSCRIBE nope
        UNSUBSCRIBE a
        UNSUBSCRIBE
        PUNSUBSCRIBE b*
        SUNSUBSCRIBE
        PING
        SUBSCRIBE a
        RESET
        PING
    """,
    "listening": """
        SUBSCRIBE a
        GET k
        get k
        NOPE
        MULTI
        HELLO
        PUBSUB NUMSUB a a b
        PUBSUB CHANNELS
        PUBSUB CHANNELS x*
        PUBSUB SHARDCHANNELS
        PUBSUB SHARDNUMSUB a
    """,
    "DEBUG": """
        DEBUG
        DEBUG SLEEP 0
        DEBUG SLEEP 0.01
        DEBUG SET-ACTIVE-EXPIRE 1
        DEBUG RELOAD
        DEBUG OBJECT none
        DEBUG PROTOCOL string
        DEBUG PROTOCOL integer
        DEBUG PROTOCOL double
        DEBUG PROTOCOL null
        DEBUG PROTOCOL array
        DEBUG PROTOCOL set
        DEBUG PROTOCOL map
        DEBUG PROTOCOL attrib
        DEBUG PROTOCOL verbatim
        DEBUG PROTOCOL true
        DEBUG PROTOCOL false
        DEBUG PROTOCOL bignum
        DEBUG DIGEST
        SET s 10
        SET text text
        EXPIRE text 1000
        HSET h a 1 b 2
        SADD t a b 1
        ZADD z 0.1 a -inf b 1e17 c
        DEBUG DIGEST
        DEBUG DIGEST-VALUE s text h t z none
    """,
    "CONFIG": """
        CONFIG
        CONFIG NOPE
        CONFIG GET
        CONFIG SET
        CONFIG SET save
        CONFIG SET save '' x
        CONFIG SET nope x
        CONFIG GET save
        CONFIG SET save ''
        CONFIG SET maxmemory 0
        CONFIG SET maxmemory-policy noeviction
        CONFIG GET maxmemory-policy
        CONFIG SET requirepass ''
        CONFIG SET databases 3
        CONFIG GET set-max-intset-entries
        CONFIG SET set-max-intset-entries 512
        CONFIG GET hash-max-ziplist-entries
        CONFIG SET hash-max-ziplist-entries 32
        CONFIG GET hash-max-listpack-entries
        CONFIG SET hash-max-listpack-entries 512
        CONFIG SET hz 100 hz 10
        CONFIG SET hz x
        CONFIG SET hz 100
        CONFIG GET hz
        CONFIG SET hz 10 dynamic-hz maybe
        CONFIG GET hz
        CONFIG SET hz 10
        CONFIG SET client-query-buffer-limit 10mb
        CONFIG GET client-query-buffer-limit
        CONFIG SET client-query-buffer-limit 10M
        CONFIG GET client-query-buffer-limit
        CONFIG SET client-query-buffer-limit 1gb
        CONFIG GET client-query-buffer-limit
        CONFIG SET client-query-buffer-limit 1tb
        CONFIG SET client-query-buffer-limit -1
        CONFIG SET client-output-buffer-limit 'normal 100mb 0 0'
        CONFIG SET client-output-buffer-limit 'normal 0 0 0'
        CONFIG SET client-output-buffer-limit 'normal x 0 0'
        CONFIG SET client-output-buffer-limit 'nobody 0 0 0'
        CONFIG RESETSTAT
        CONFIG RESETSTAT x
        CONFIG REWRITE
    """,
    "CLIENT": """
        CLIENT
        CLIENT NOPE
        CLIENT ID x
        CLIENT GETNAME
        CLIENT SETNAME me
        CLIENT GETNAME
        CLIENT SETNAME 'a b'
        CLIENT SETNAME ''
        CLIENT GETNAME
        CLIENT NO-EVICT on
        CLIENT NO-EVICT x
        CLIENT KILL
        CLIENT KILL 1.2.3.4:5
        CLIENT KILL ID 10 x
        CLIENT KILL ID x
        CLIENT KILL ID -1
        CLIENT KILL ID 999999999
        CLIENT KILL TYPE x
        CLIENT KILL USER x
        CLIENT KILL SKIPME x
        CLIENT LIST ID x
        CLIENT LIST ID 999999999
        CLIENT LIST TYPE x
        CLIENT LIST TYPE pubsub
        CLIENT LIST x
        CLIENT INFO x
        CLIENT REPLY x
        CLIENT REPLY ON
        CLIENT UNBLOCK 999999999
        CLIENT UNBLOCK 999999999 ERROR
        CLIENT UNBLOCK 999999999 x
        CLIENT UNBLOCK x
        CLIENT PAUSE
        CLIENT PAUSE x
        CLIENT PAUSE -1
        CLIENT PAUSE x x
        CLIENT PAUSE 1 write
        CLIENT PAUSE 0 ALL
        CLIENT UNPAUSE
        CLIENT UNPAUSE x
        CLIENT TRACKING
        CLIENT TRACKING OFF
        CLIENT TRACKING x
        CLIENT TRACKINGINFO
        CLIENT GETREDIR
        CLIENT CACHING YES
    """,
    "tracking": """
        CLIENT TRACKING ON PREFIX a
        CLIENT TRACKING ON REDIRECT 999999999
        CLIENT TRACKING ON REDIRECT x
        CLIENT TRACKING ON REDIRECT
        CLIENT TRACKING ON x
        CLIENT TRACKING OFF x
        CLIENT TRACKING ON OPTIN OPTOUT
        CLIENT TRACKING ON BCAST OPTIN
        CLIENT TRACKING ON BCAST PREFIX a PREFIX ab
        CLIENT TRACKING ON bcast PREFIX a prefix b NOLOOP
        CLIENT TRACKINGINFO
        CLIENT GETREDIR
        CLIENT TRACKING ON BCAST PREFIX c
        CLIENT TRACKING ON BCAST PREFIX bc
        CLIENT TRACKINGINFO
        CLIENT TRACKING ON
        CLIENT CACHING YES
        CLIENT TRACKING OFF
        CLIENT TRACKING ON OPTIN
        CLIENT TRACKING ON OPTOUT
        CLIENT CACHING NO
        CLIENT CACHING x
        CLIENT CACHING yes
        CLIENT TRACKING OFF
        CLIENT TRACKING ON OPTOUT
        CLIENT TRACKINGINFO
        CLIENT CACHING YES
        CLIENT CACHING no
        RESET
        CLIENT TRACKINGINFO
        CLIENT TRACKING ON BCAST
        CLIENT TRACKINGINFO
    """,
    "first words and last": """
        PING
        PING x
        PING x y
        ECHO
        ECHO x
        TIME x
        SELECT
        SELECT 0
        SELECT 1
        SELECT 15
        SELECT 16
        SELECT -1
        SELECT x
        SELECT 99999999999999
        AUTH
        AUTH x
        AUTH default x
        AUTH x y
        AUTH x y z
        HELLO x
        HELLO 4
        HELLO 3 AUTH
        HELLO 3 AUTH x y
        HELLO 3 SETNAME 'a b'
        HELLO 3 NOPE
        RESET x
        ROLE x
        WAIT
        WAIT x 0
        WAIT 0 x
        WAIT 0 -1
        GET|
        GET|SET x
        CONFIG|GET x
    """,
    "transactions": """
        EXEC
        DISCARD
        MULTI x
        MULTI
        MULTI
        WATCH x
        SET a 1
        PING
        ECHO x
        SELECT 0
        CONFIG SET hz x
        CLIENT GETNAME
        AUTH x
        EXEC
        MULTI
        CLIENT ID x
        EXEC
        MULTI
        SET
        EXEC
        MULTI
        NOPE
        SET a 2
        EXEC
        GET a
        MULTI
        EXEC x
        EXEC
        MULTI
        SET a 3
        RESET
        EXEC
        GET a
        WATCH a
        SET a 4
        MULTI
        PING
        EXEC
        WATCH a
        UNWATCH
        SET a 5
        MULTI
        EXEC
        WATCH none
        FLUSHALL
        MULTI
        PING
        EXEC
    """,
    "values of each type": """
        SET s 10
        SETRANGE s 2 0
        INCRBYFLOAT s 0.5
        GET none
        MGET s none
        MSET a ohmytext b mynewtext
        LCS a b IDX
        LCS a b IDX MINMATCHLEN 4 WITHMATCHLEN
        HSET h f v
        HINCRBYFLOAT h n 0.5
        HDEL h n
        HGETALL h
        HGETALL none
        HMGET h f none
        HRANDFIELD h
        HRANDFIELD h 2
        HRANDFIELD h -2
        HRANDFIELD h 2 WITHVALUES
        HRANDFIELD h -2 WITHVALUES
        HRANDFIELD h 0 WITHVALUES
        HRANDFIELD none 2 WITHVALUES
        HRANDFIELD s 2 WITHVALUES
        HRANDFIELD h 2 x
        HSCAN h 0
        SADD t m
        SMEMBERS t
        SINTER t t
        SUNION t none
        SDIFF none t
        SMISMEMBER t m x
        SRANDMEMBER t 2
        SRANDMEMBER t -2
        SSCAN t 0
        SPOP t 2
        SPOP none
        TTL s
        TYPE h
        OBJECT ENCODING none
        MULTI
        HGETALL h
        HRANDFIELD h -2 WITHVALUES
        GET none
        INCRBYFLOAT s 1
        EXEC
    """,
    "sorted sets": """
        ZADD z 0.1 a 1 b inf c
        ZADD z INCR 0.2 a
        ZADD z NX INCR 1 a
        ZINCRBY z -1 b
        ZSCORE z a
        ZSCORE z nope
        ZMSCORE z a nope c
        ZRANGE z 0 -1
        ZRANGE z 0 -1 WITHSCORES
        ZRANGE z 5 6 WITHSCORES
        ZREVRANGE z 0 1 WITHSCORES
        ZRANGEBYSCORE z 0 +inf WITHSCORES
        ZREVRANGEBYSCORE z +inf 0 WITHSCORES LIMIT 0 1
        ZUNION 1 z WITHSCORES
        ZUNION 0 z
        ZINTER 2 z z WITHSCORES
        ZDIFF 2 z none WITHSCORES
        ZRANDMEMBER none
        ZADD one 1 a
        ZRANDMEMBER one 3 WITHSCORES
        ZRANDMEMBER z 0 WITHSCORES
        ZSCAN z 0
        ZMPOP 1 none MIN
        ZMPOP 2 none z MIN COUNT 1
        ZADD z 1 a
        MULTI
        ZPOPMIN z
        ZPOPMIN z 1
        ZMPOP 1 none MAX
        ZRANGE z 0 -1 WITHSCORES
        ZSCORE z c
        EXEC
        ZPOPMAX z
        ZPOPMAX z
        ZPOPMAX z 1
    """,
    "geo": """
        GEOADD g 13.361389 38.115556 a 15.087269 37.502669 b
        GEOPOS g a nope
        GEOPOS none a
        GEODIST g a b km
        GEOHASH g a nope
        GEOSEARCH g FROMMEMBER a BYRADIUS 200 km ASC WITHCOORD WITHDIST WITHHASH
        GEOSEARCHSTORE to g FROMMEMBER a BYRADIUS 200 km STOREDIST
        MULTI
        GEOPOS g nope a nope
        ZMPOP 1 none MIN
        GEODIST g a b
        EXEC
        ZRANGE to 0 -1 WITHSCORES
    """,
    "HyperLogLog": """
        PFADD h a b c
        PFADD h a
        PFADD h
        PFADD empty
        PFADD empty
        PFCOUNT h
        PFCOUNT h empty none
        PFMERGE to h empty none
        PFMERGE to
        PFCOUNT to
        PFCOUNT none
        SET s x
        SADD t a
        PFADD s a
        PFADD t a
        PFCOUNT s
        PFCOUNT h t
        PFMERGE h s
        SET s 'HYLL and more than sixteen bytes'
        PFCOUNT s
    """,
    "COMMAND": """
        COMMAND COUNT x
        COMMAND NOPE
        COMMAND GETKEYS
        COMMAND GETKEYS GET key
        COMMAND GETKEYS MEMORY USAGE key
        COMMAND GETKEYS LCS a b
        COMMAND GETKEYS MSET a 1 b 2
        COMMAND GETKEYS PING
        COMMAND GETKEYS NOPE
        COMMAND GETKEYS GET
        COMMAND GETKEYSANDFLAGS PING x
        COMMAND GETKEYSANDFLAGS SET a b
        COMMAND GETKEYSANDFLAGS SET a b GET
        COMMAND GETKEYSANDFLAGS BITFIELD a GET u8 0
        COMMAND GETKEYSANDFLAGS BITFIELD a SET u8 0 1
        COMMAND GETKEYSANDFLAGS BITOP AND d a b
        COMMAND GETKEYSANDFLAGS SINTERSTORE d a b
        COMMAND GETKEYSANDFLAGS SINTERCARD 2 a b
        COMMAND GETKEYSANDFLAGS ZMPOP 2 a b MIN
        COMMAND GETKEYSANDFLAGS GEORADIUS a 1 1 1 m STORE b STOREDIST c
        COMMAND GETKEYSANDFLAGS GEORADIUSBYMEMBER a b 1 m STORE c
        COMMAND GETKEYSANDFLAGS ZUNIONSTORE d 2 a b
        COMMAND GETKEYSANDFLAGS ZUNIONSTORE d 3 a b
        COMMAND GETKEYSANDFLAGS OBJECT ENCODING a
        COMMAND GETKEYSANDFLAGS WATCH a b
        COMMAND LIST x
        COMMAND LIST FILTERBY x
        COMMAND LIST FILTERBY x x
        COMMAND LIST FILTERBY ACLCAT x
        COMMAND LIST FILTERBY MODULE x
        COMMAND LIST FILTERBY PATTERN set
        COMMAND INFO nope
        COMMAND INFO get|key
        COMMAND INFO config|get|key
        COMMAND DOCS nope
    """,
}
