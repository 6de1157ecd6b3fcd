"""The grammar of the commands for sorted sets, including invalid arguments.

Lexicographic ranges depend on equal scores. So they only use the key `LEXICAL`, which no other command changes.
"""

from hypothesis import strategies as st

from tests.whole.differential.grammar import Grammar, ReplyMatch, Table
from tests.whole.differential.grammar_hashes import CURSOR, HOW_MANY, SCANNING
from tests.whole.differential.grammar_sets import counted
from tests.whole.differential.words import (
    INTEGER,
    MEMBER,
    MEMBERS,
    NO_FLOATS,
    NO_INTEGERS,
    Words,
    cased,
    key_of,
    maybe,
    mostly,
    one,
    options,
    row,
    some,
)

KEY = key_of("zset")
NUMBERED = counted(KEY)
LEXICAL = one(b"lexical")
# Redis shows the score -0 as 0 unless the set has a long member.
SHORT_MEMBER = one(*(member for member in MEMBERS if len(member) <= 64))
# The results of ranges depend on the exact scores, so there are few of them.
SCORES = (b"0", b"1", b"-1", b"2", b"0.1", b"2.50", b"1e3", b"inf", b"-inf", b"0x1p3", b"1e17", b"1e-320")
SCORE = mostly(SCORES, (*NO_FLOATS, *NO_INTEGERS))
LIMIT_OF_SCORES = mostly((*SCORES, b"(1", b"(0.1", b"-inf", b"+inf", b"(inf", b"(-inf"), (*NO_FLOATS, b"((1", b"("))
LIMIT_OF_MEMBERS = mostly((b"-", b"+", b"[a", b"(a", b"[b", b"(c", b"[", b"(", b"[m"), (b"a", b"", b"-a", b"++"))
RANK = mostly((b"0", b"1", b"-1", b"2", b"-2", b"9", b"-9"), NO_INTEGERS)
LIMIT = row(cased(b"LIMIT"), mostly((b"0", b"1", b"2"), (b"-1", b"9", b"x")), mostly((b"1", b"-1", b"2"), (b"0", b"x")))
WITH_SCORES = cased(b"WITHSCORES")
RANGES = st.one_of(
    row(RANK, RANK, options(WITH_SCORES, cased(b"REV"))),
    row(LIMIT_OF_SCORES, LIMIT_OF_SCORES, cased(b"BYSCORE"), options(WITH_SCORES, cased(b"REV"), LIMIT)),
    row(RANK, RANK, options(WITH_SCORES, cased(b"REV", b"BYSCORE"), LIMIT, one(b"?"))),
)
HOW = options(
    row(cased(b"WEIGHTS"), some(SCORE, 1, 3)),
    row(cased(b"AGGREGATE"), cased(b"SUM", b"MIN", b"MAX", b"?")),
    WITH_SCORES,
)


def by_score(*others: Words) -> Grammar:
    return Grammar(row(KEY, LIMIT_OF_SCORES, LIMIT_OF_SCORES, *map(options, others)))


def by_member(*others: Words) -> Grammar:
    return Grammar(row(LEXICAL, LIMIT_OF_MEMBERS, LIMIT_OF_MEMBERS, *map(options, others)))


SORTED_SETS: Table = {
    b"ZADD": Grammar(
        st.one_of(
            row(KEY, options(cased(b"NX", b"XX", b"GT", b"LT", b"CH", b"INCR")), some(row(SCORE, SHORT_MEMBER))),
            row(LEXICAL, some(row(one(b"0"), MEMBER))),
        )
    ),
    b"ZINCRBY": Grammar(row(KEY, SCORE, SHORT_MEMBER)),
    b"ZREM": Grammar(row(KEY, some(MEMBER))),
    b"ZCARD": Grammar(KEY),
    b"ZSCORE": Grammar(row(KEY, MEMBER)),
    b"ZMSCORE": Grammar(row(KEY, some(MEMBER))),
    b"ZRANK": Grammar(row(KEY, MEMBER)),
    b"ZREVRANK": Grammar(row(KEY, MEMBER)),
    b"ZCOUNT": by_score(),
    b"ZLEXCOUNT": by_member(),
    b"ZRANGE": Grammar(
        st.one_of(row(KEY, RANGES), row(LEXICAL, LIMIT_OF_MEMBERS, LIMIT_OF_MEMBERS, cased(b"BYLEX"), maybe(LIMIT)))
    ),
    b"ZREVRANGE": Grammar(row(KEY, RANK, RANK, options(WITH_SCORES))),
    b"ZRANGEBYSCORE": by_score(WITH_SCORES, LIMIT),
    b"ZREVRANGEBYSCORE": by_score(WITH_SCORES, LIMIT),
    b"ZRANGEBYLEX": by_member(LIMIT),
    b"ZREVRANGEBYLEX": by_member(LIMIT),
    b"ZRANGESTORE": Grammar(row(KEY, KEY, RANGES)),
    b"ZREMRANGEBYRANK": Grammar(row(KEY, RANK, RANK)),
    b"ZREMRANGEBYSCORE": by_score(),
    b"ZREMRANGEBYLEX": by_member(),
    b"ZPOPMIN": Grammar(row(KEY, maybe(mostly((b"0", b"1", b"2"), (b"-1", *NO_INTEGERS))))),
    b"ZPOPMAX": Grammar(row(KEY, maybe(mostly((b"0", b"1", b"2"), (b"-1", *NO_INTEGERS))))),
    b"ZMPOP": Grammar(row(NUMBERED, cased(b"MIN", b"MAX"), options(row(cased(b"COUNT"), INTEGER)))),
    b"ZRANDMEMBER": Grammar(row(KEY, maybe(HOW_MANY)), ReplyMatch.RANDOM_CHOICE, in_transactions=False),
    b"ZSCAN": Grammar(row(KEY, CURSOR, SCANNING), ReplyMatch.COMPLETE_SCAN, in_transactions=False),
    b"ZUNION": Grammar(row(NUMBERED, HOW)),
    b"ZINTER": Grammar(row(NUMBERED, HOW)),
    b"ZDIFF": Grammar(row(NUMBERED, options(WITH_SCORES))),
    b"ZINTERCARD": Grammar(row(NUMBERED, options(row(cased(b"LIMIT"), INTEGER)))),
    b"ZUNIONSTORE": Grammar(row(KEY, NUMBERED, HOW)),
    b"ZINTERSTORE": Grammar(row(KEY, NUMBERED, HOW)),
    b"ZDIFFSTORE": Grammar(row(KEY, NUMBERED)),
}
