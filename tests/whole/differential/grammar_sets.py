"""The grammar of the SET commands, including invalid arguments."""

from hypothesis import strategies as st

from tests.whole.differential.grammar import Grammar, ReplyMatch, Table
from tests.whole.differential.grammar_hashes import CURSOR, HOW_MANY, SCANNING
from tests.whole.differential.words import (
    MEMBER,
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

KEY = key_of("set")


def counted(key: Words) -> Words:
    """The number of keys, which may be wrong, and the keys."""

    def keys(count: int, said: bytes) -> Words:
        return row(one(said), some(key, count, count))

    return st.one_of(keys(1, b"1"), keys(2, b"2"), keys(3, b"3"), keys(2, b"1"), keys(1, b"2"), keys(1, b"0"))


SETS: Table = {
    b"SADD": Grammar(row(KEY, some(MEMBER))),
    b"SREM": Grammar(row(KEY, some(MEMBER))),
    b"SCARD": Grammar(KEY),
    b"SISMEMBER": Grammar(row(KEY, MEMBER)),
    b"SMISMEMBER": Grammar(row(KEY, some(MEMBER))),
    b"SMEMBERS": Grammar(KEY, ReplyMatch.ANY_ORDER),
    b"SMOVE": Grammar(row(KEY, KEY, MEMBER)),
    b"SPOP": Grammar(
        row(KEY, maybe(mostly((b"0", b"1", b"2", b"9"), (b"-1", *NO_INTEGERS)))),
        ReplyMatch.RANDOM_CHOICE,
        in_transactions=False,
    ),
    b"SRANDMEMBER": Grammar(row(KEY, maybe(HOW_MANY)), ReplyMatch.RANDOM_CHOICE, in_transactions=False),
    b"SINTER": Grammar(some(KEY, at_most=3), ReplyMatch.ANY_ORDER),
    b"SUNION": Grammar(some(KEY, at_most=3), ReplyMatch.ANY_ORDER),
    b"SDIFF": Grammar(some(KEY, at_most=3), ReplyMatch.ANY_ORDER),
    b"SINTERSTORE": Grammar(some(KEY, at_least=2)),
    b"SUNIONSTORE": Grammar(some(KEY, at_least=2)),
    b"SDIFFSTORE": Grammar(some(KEY, at_least=2)),
    b"SINTERCARD": Grammar(
        row(counted(KEY), options(row(cased(b"LIMIT"), mostly((b"0", b"1", b"2"), (b"-1", b"", b"x")))))
    ),
    b"SSCAN": Grammar(row(KEY, CURSOR, SCANNING), ReplyMatch.COMPLETE_SCAN, in_transactions=False),
}
