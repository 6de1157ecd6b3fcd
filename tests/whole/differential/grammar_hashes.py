"""The grammar of the HASH commands, including invalid arguments."""

from hypothesis import strategies as st

from tests.whole.differential.grammar import Grammar, ReplyMatch, Table
from tests.whole.differential.words import (
    FIELD,
    FLOAT,
    INTEGER,
    LATER_MS,
    LATER_S,
    NO_INTEGERS,
    PATTERN,
    VALUE,
    cased,
    key_of,
    maybe,
    mostly,
    one,
    options,
    row,
    some,
)

KEY = key_of("hash")
# HRANDFIELD refuses -4611686018427387905 with WITHVALUES; otherwise Redis would try to return that many fields.
HOW_MANY = mostly((b"0", b"1", b"2", b"9", b"-1", b"-9", b"9223372036854775807"), NO_INTEGERS)
SCANNING = options(
    row(cased(b"MATCH"), PATTERN),
    row(cased(b"COUNT"), mostly((b"1", b"3", b"1000"), (b"0", b"-1", b"x", b""))),
)
CURSOR = mostly((b"0",), (b"x", b"-1", b"1.5", b"17", b"18446744073709551616"))
FIELDS = st.one_of(
    row(cased(b"FIELDS"), mostly((b"1",), (b"0", b"2", b"-1", b"x")), FIELD),
    row(one(b"FIELDS"), one(b"2"), FIELD, FIELD),
)
CONDITION = maybe(cased(b"NX", b"XX", b"GT", b"LT"))
NO_TIMES = (b"-1", b"x", b"70368744177664", b"9223372036854775807")

HASHES: Table = {
    b"HSET": Grammar(row(KEY, some(row(FIELD, VALUE)))),
    b"HMSET": Grammar(row(KEY, some(row(FIELD, VALUE)))),
    b"HSETNX": Grammar(row(KEY, FIELD, VALUE)),
    b"HGET": Grammar(row(KEY, FIELD)),
    b"HMGET": Grammar(row(KEY, some(FIELD))),
    b"HGETALL": Grammar(KEY, ReplyMatch.ANY_ORDER),
    b"HKEYS": Grammar(KEY, ReplyMatch.ANY_ORDER),
    b"HVALS": Grammar(KEY, ReplyMatch.ANY_ORDER),
    b"HLEN": Grammar(KEY),
    b"HSTRLEN": Grammar(row(KEY, FIELD)),
    b"HEXISTS": Grammar(row(KEY, FIELD)),
    b"HDEL": Grammar(row(KEY, some(FIELD))),
    b"HINCRBY": Grammar(row(KEY, FIELD, INTEGER)),
    b"HINCRBYFLOAT": Grammar(row(KEY, FIELD, FLOAT)),
    b"HRANDFIELD": Grammar(
        row(KEY, maybe(row(HOW_MANY, maybe(cased(b"WITHVALUES"))))), ReplyMatch.RANDOM_CHOICE, in_transactions=False
    ),
    b"HSCAN": Grammar(row(KEY, CURSOR, SCANNING), ReplyMatch.COMPLETE_SCAN, in_transactions=False),
    b"HEXPIRE": Grammar(row(KEY, mostly((LATER_S, b"0"), NO_TIMES), CONDITION, FIELDS)),
    b"HPEXPIRE": Grammar(row(KEY, mostly((LATER_MS, b"0"), NO_TIMES), CONDITION, FIELDS)),
    b"HEXPIREAT": Grammar(row(KEY, mostly((b"4102444800", b"4102444801", b"1"), NO_TIMES), CONDITION, FIELDS)),
    b"HPEXPIREAT": Grammar(row(KEY, mostly((b"4102444800000", b"4102444800001", b"1"), NO_TIMES), CONDITION, FIELDS)),
    b"HTTL": Grammar(row(KEY, FIELDS), ReplyMatch.TIME_LEFT, in_transactions=False),
    b"HPTTL": Grammar(row(KEY, FIELDS), ReplyMatch.TIME_LEFT, in_transactions=False),
    b"HEXPIRETIME": Grammar(row(KEY, FIELDS), ReplyMatch.POINT_IN_TIME, in_transactions=False),
    b"HPEXPIRETIME": Grammar(row(KEY, FIELDS), ReplyMatch.POINT_IN_TIME, in_transactions=False),
    b"HPERSIST": Grammar(row(KEY, FIELDS)),
}
