"""Commands for sorted sets as typed, in the format of `lines`."""

from typing import Final

RIGHT_ON_SORTED_SETS: Final = {
    "ZADD": "ZADD {key} 1 a 2 z",
    "ZINCRBY": "ZINCRBY {key} 0.5 a",
    "ZREM": "ZREM {key} a nope",
    "ZCARD": "ZCARD {key}",
    "ZSCORE": "ZSCORE {key} a",
    "ZMSCORE": "ZMSCORE {key} a nope",
    "ZRANK": "ZRANK {key} b",
    "ZREVRANK": "ZREVRANK {key} b",
    "ZCOUNT": "ZCOUNT {key} 1 (3",
    "ZLEXCOUNT": "ZLEXCOUNT {key} - +",
    "ZRANGE": "ZRANGE {key} 0 -1",
    "ZREVRANGE": "ZREVRANGE {key} 0 1",
    "ZRANGEBYSCORE": "ZRANGEBYSCORE {key} 1 3",
    "ZREVRANGEBYSCORE": "ZREVRANGEBYSCORE {key} 3 1",
    "ZRANGEBYLEX": "ZRANGEBYLEX {key} - +",
    "ZREVRANGEBYLEX": "ZREVRANGEBYLEX {key} + -",
    "ZRANGESTORE": "ZRANGESTORE to {key} 0 1",
    "ZREMRANGEBYRANK": "ZREMRANGEBYRANK {key} 0 0",
    "ZREMRANGEBYSCORE": "ZREMRANGEBYSCORE {key} 0 1",
    "ZREMRANGEBYLEX": "ZREMRANGEBYLEX {key} - +",
    "ZPOPMIN": "ZPOPMIN {key}",
    "ZPOPMAX": "ZPOPMAX {key} 2",
    "ZMPOP": "ZMPOP 2 {key} {other} MIN",
    "ZRANDMEMBER": "ZRANDMEMBER {key} 2",
    "ZSCAN": "ZSCAN {key} 0",
    "ZUNION": "ZUNION 2 {key} {other}",
    "ZINTER": "ZINTER 2 {key} {other}",
    "ZDIFF": "ZDIFF 2 {key} {other}",
    "ZINTERCARD": "ZINTERCARD 2 {key} {other}",
    "ZUNIONSTORE": "ZUNIONSTORE to 2 {key} {other}",
    "ZINTERSTORE": "ZINTERSTORE to 2 {key} {other}",
    "ZDIFFSTORE": "ZDIFFSTORE to 2 {key} {other}",
}

_OF_NUMBERED_KEYS: Final = """
    {name} x z
    {name} 0 z
    {name} -1 z
    {name} 3 z Z
    {name} 9223372036854775807 z
    {name} 1 s
    {name} 2 none s
    {name} 2 z t
    {name} 2 z z
    {name} 2 z none
    {name} 1 z nope
    {name} 1 z LIMIT
    {name} 1 z LIMIT x
    {name} 1 z LIMIT -1
    {name} 1 z LIMIT 1
    {name} 2 z Z WEIGHTS 1
    {name} 2 z Z WEIGHTS 1 x
    {name} 2 z Z WEIGHTS 0.1 3
    {name} 2 z Z WEIGHTS inf 0
    {name} 2 z Z WEIGHTS inf -inf
    {name} 2 z Z WEIGHTS inf -inf AGGREGATE MIN
    {name} 2 z Z WEIGHTS inf 0 AGGREGATE MAX
    {name} 2 z Z AGGREGATE
    {name} 2 z Z AGGREGATE x
    {name} 2 z Z AGGREGATE min
    {name} 2 z Z AGGREGATE MAX WITHSCORES
    {name} 2 z Z withscores
    {name} 2 z Z WEIGHTS 0.1 3 WITHSCORES
    {name} 2 z Z WEIGHTS inf 0 AGGREGATE MIN WITHSCORES
    {name} 3 z Z t WITHSCORES
"""


def _numbered(name: str) -> str:
    return _OF_NUMBERED_KEYS.format(name=name)


ODD_ON_SORTED_SETS: Final = {
    "ZADD": """
        ZADD z
        ZADD z 1
        ZADD z 1 a 2
        ZADD z x a
        ZADD z 1 a x b
        ZADD z nan a
        ZADD z ' 1' a
        ZADD z 1e400 a
        ZADD z 1e-400 a
        ZADD z 0e-400 a
        ZADD z 0x1p-2000 a
        ZADD z 0x1p2000 a
        ZADD z 0x.8p1 a
        ZADD z +.5e1 a
        ZADD z Infinity a -INF b
        ZADD z NX XX 1 a
        ZADD z NX GT 1 a
        ZADD z LT GT 1 a
        ZADD z XX GT 100 a
        ZADD z LT -5 a 100 new
        ZADD z GT CH 1 a 200 b 3 newer
        ZADD z NX 7 a 7 newest
        ZADD z INCR 1 a
        ZADD z INCR 1 a 2 b
        ZADD z NX INCR 1 a
        ZADD z XX INCR 1 nope
        ZADD z LT INCR 1 a
        ZADD z CH INCR 0 a
        ZADD z INCR -0 zero
        ZADD none XX 1 a
        ZADD none XX INCR 1 a
        ZADD s x a
        ZADD s XX 1 a
        ZADD z inf i
        ZADD z INCR -inf i
        ZADD z NX INCR -inf i
        ZADD z 3 x 4 x
    """,
    "ZINCRBY": "ZINCRBY z x a|ZINCRBY z nx a|ZINCRBY z inf i|ZINCRBY z -inf i|ZINCRBY z 0.1 f|ZINCRBY z 0.2 f",
    "ZREM": "ZREM z a a b|ZREM z c|ZREM s a|ZREM none a",
    "ZCOUNT": """
        ZCOUNT z x 1
        ZCOUNT z 1 x
        ZCOUNT z '' ' 2'
        ZCOUNT z '2 ' 3
        ZCOUNT z (1 (2.5
        ZCOUNT z ( 3
        ZCOUNT z -inf +inf
        ZCOUNT z (-inf (+inf
        ZCOUNT z 1e999 -1e999
        ZCOUNT z 3 1
        ZCOUNT s x 1
    """,
    "ZLEXCOUNT": "ZLEXCOUNT z a b|ZLEXCOUNT z '' +|ZLEXCOUNT s a b|ZLEXCOUNT lexical (a [c|ZLEXCOUNT lexical + -",
    "ZRANGE": """
        ZRANGE z 0 -1 WITHSCORES
        ZRANGE z 1 x
        ZRANGE z 5 1
        ZRANGE z -2 -1 REV withscores
        ZRANGE z 0 -1 REV REV
        ZRANGE z 0 -1 LIMIT 0 1
        ZRANGE z 0 -1 LIMIT 1 -1
        ZRANGE z 0 -1 LIMIT 1
        ZRANGE z 0 -1 BYSCORE BYLEX
        ZRANGE z (1 +inf BYSCORE LIMIT 1 1 WITHSCORES
        ZRANGE z 9 0 BYSCORE REV LIMIT 1 5
        ZRANGE z 0 9 BYSCORE LIMIT -1 5
        ZRANGE z 0 9 BYSCORE LIMIT x 5
        ZRANGE z 0 9 BYSCORE LIMIT 99 5
        ZRANGE z x 9 BYSCORE
        ZRANGE z - + BYLEX WITHSCORES
        ZRANGE z x + BYLEX
        ZRANGE lexical [b + BYLEX LIMIT 1 1
        ZRANGE lexical + [b BYLEX REV
        ZRANGE none x 1
        ZRANGE none 0 1 WITHSCORES
        ZRANGE s 0 1 BYSCORE x
    """,
    "ZREVRANGE": "ZREVRANGE z 0 -1 WITHSCORES|ZREVRANGE z 0 1 REV|ZREVRANGE z 0 1 BYSCORE|ZREVRANGE z 0 1 LIMIT 0 -1",
    "ZRANGEBYSCORE": """
        ZRANGEBYSCORE z 1 2.5 WITHSCORES LIMIT 0 1
        ZRANGEBYSCORE z 1 2.5 LIMIT 0
        ZRANGEBYSCORE z 1 2.5 BYSCORE
        ZRANGEBYSCORE z 3 1
        ZRANGEBYSCORE z (1 (1
    """,
    "ZREVRANGEBYSCORE": "ZREVRANGEBYSCORE z +inf -inf LIMIT 1 -1 WITHSCORES|ZREVRANGEBYSCORE z 1 3",
    "ZRANGEBYLEX": """
        ZRANGEBYLEX lexical [a [c
        ZRANGEBYLEX lexical (a (c
        ZRANGEBYLEX lexical - [b LIMIT 1 9
        ZRANGEBYLEX lexical [ +
        ZRANGEBYLEX lexical - + WITHSCORES
        ZRANGEBYLEX lexical -x +
    """,
    "ZREVRANGEBYLEX": "ZREVRANGEBYLEX lexical [c (a|ZREVRANGEBYLEX lexical + - LIMIT 1 1|ZREVRANGEBYLEX lexical - +",
    "ZRANGESTORE": """
        ZRANGESTORE to z 0 -1 WITHSCORES
        ZRANGESTORE to z 1 3 BYSCORE LIMIT 1 1
        ZRANGESTORE to z 0 0 REV
        ZRANGESTORE z z 1 -1
        ZRANGESTORE S z 0 -1
        ZRANGESTORE to none 0 -1
        ZRANGESTORE to s 0 -1
    """,
    "ZREMRANGEBYRANK": "ZREMRANGEBYRANK z x 1|ZREMRANGEBYRANK z 5 9|ZREMRANGEBYRANK z -1 -1|ZREMRANGEBYRANK z 0 -1",
    "ZREMRANGEBYSCORE": "ZREMRANGEBYSCORE z x 1|ZREMRANGEBYSCORE z (1 (2|ZREMRANGEBYSCORE z -inf inf",
    "ZREMRANGEBYLEX": "ZREMRANGEBYLEX lexical x +|ZREMRANGEBYLEX lexical [b [b|ZREMRANGEBYLEX lexical - +",
    "ZPOPMIN": "ZPOPMIN z 0|ZPOPMIN z x|ZPOPMIN z 1 1|ZPOPMIN none|ZPOPMIN none 5|ZPOPMIN s x|ZPOPMIN z 99",
    "ZPOPMAX": "ZPOPMAX z|ZPOPMAX z 1|ZPOPMAX z 99|ZPOPMAX z",
    "ZMPOP": """
        ZMPOP 1 z
        ZMPOP x z MIN
        ZMPOP 0 z MIN
        ZMPOP 9 z MIN
        ZMPOP 1 z nope
        ZMPOP 1 z MIN nope
        ZMPOP 1 z MIN COUNT
        ZMPOP 1 z MIN COUNT 0
        ZMPOP 1 z MIN COUNT x x
        ZMPOP 1 z MIN COUNT 1 COUNT 1
        ZMPOP 2 none s MAX
        ZMPOP 2 none z max count 2
        ZMPOP 1 none MIN
    """,
    "ZRANDMEMBER": """
        ZRANDMEMBER z 0
        ZRANDMEMBER z -7 WITHSCORES
        ZRANDMEMBER z 99 withscores
        ZRANDMEMBER z x
        ZRANDMEMBER z 1 x
        ZRANDMEMBER z 1 WITHSCORES x
        ZRANDMEMBER z -9223372036854775808
        ZRANDMEMBER z 9223372036854775807 WITHSCORES
        ZRANDMEMBER none
        ZRANDMEMBER none -5
        ZRANDMEMBER s x
    """,
    "ZSCAN": "ZSCAN z x|ZSCAN z 0 COUNT 0|ZSCAN z 0 MATCH|ZSCAN z 0 match [ab] count 1|ZSCAN s 0|ZSCAN none 0 x",
    **{name: _numbered(name) for name in ("ZUNION", "ZINTER", "ZDIFF", "ZINTERCARD")},
    **{name: _numbered(f"{name} to") for name in ("ZUNIONSTORE", "ZINTERSTORE", "ZDIFFSTORE")},
}
