"""The grammar of the commands for keys of any type, including invalid arguments; and the combined table of all
commands."""

from typing import Final

from hypothesis import strategies as st

from tests.whole.differential.grammar import Grammar, ReplyMatch, Table
from tests.whole.differential.grammar_geo import GEO
from tests.whole.differential.grammar_hashes import CURSOR, HASHES, SCANNING
from tests.whole.differential.grammar_lists import LISTS
from tests.whole.differential.grammar_sets import SETS
from tests.whole.differential.grammar_sorted_sets import SORTED_SETS
from tests.whole.differential.grammar_streams import STREAMS
from tests.whole.differential.grammar_strings import STRINGS
from tests.whole.differential.words import (
    ANY_KEY,
    FAR_MS,
    FAR_S,
    LATER_MS,
    LATER_S,
    NO_TIMES,
    NO_TIMES_MS,
    PAST,
    PATTERN,
    Words,
    cased,
    maybe,
    mistaken,
    mostly,
    one,
    options,
    row,
    some,
)

TYPES = cased(b"STRING", b"HASH", b"SET", b"LIST", b"ZSET", b"STREAM", b"?")
CONDITIONS = options(cased(b"NX", b"XX", b"GT", b"LT"), one(b"?"))
NOT_LATER = (*PAST, *NO_TIMES)
# Without ALPHA, BY and GET, ties between equal weights would be broken in any way.
SORTING = row(
    cased(b"ALPHA"),
    options(cased(b"DESC", b"ASC"), row(cased(b"LIMIT"), one(b"0", b"1", b"-1", b"x"), one(b"0", b"2", b"-1"))),
    maybe(row(cased(b"GET"), one(b"#", b"s", b"*"))),
)

KEY_COMMANDS: Table = {
    b"DEL": Grammar(some(ANY_KEY)),
    b"UNLINK": Grammar(some(ANY_KEY)),
    b"EXISTS": Grammar(some(ANY_KEY)),
    b"TOUCH": Grammar(some(ANY_KEY)),
    b"TYPE": Grammar(ANY_KEY),
    b"KEYS": Grammar(PATTERN, ReplyMatch.ANY_ORDER),
    b"SCAN": Grammar(
        row(CURSOR, SCANNING, options(row(cased(b"TYPE"), TYPES))),
        ReplyMatch.COMPLETE_SCAN,
        in_transactions=False,
    ),
    b"RENAME": Grammar(row(ANY_KEY, ANY_KEY)),
    b"RENAMENX": Grammar(row(ANY_KEY, ANY_KEY)),
    b"COPY": Grammar(
        row(ANY_KEY, ANY_KEY, options(cased(b"REPLACE"), row(cased(b"DB"), mostly((b"0",), (b"1", b"-1", b"x")))))
    ),
    b"MOVE": Grammar(row(ANY_KEY, mostly((b"1",), (b"0", b"16", b"x")))),
    b"SWAPDB": Grammar(row(mostly((b"1", b"2"), (b"0", b"16", b"x")), mostly((b"1", b"2"), (b"-1", b"x")))),
    b"SORT": Grammar(row(ANY_KEY, SORTING, maybe(row(cased(b"STORE"), ANY_KEY)))),
    b"SORT_RO": Grammar(row(ANY_KEY, SORTING)),
    b"RANDOMKEY": Grammar(st.just([]), ReplyMatch.RANDOM_CHOICE, in_transactions=False),
    b"DBSIZE": Grammar(st.just([]), in_transactions=False),
    b"FLUSHDB": Grammar(maybe(mostly((b"ASYNC", b"sync"), (b"x", b"")))),
    b"FLUSHALL": Grammar(maybe(mostly((b"async", b"SYNC"), (b"x", b"")))),
    b"EXPIRE": Grammar(row(ANY_KEY, mostly((LATER_S,), NO_TIMES), CONDITIONS)),
    b"PEXPIRE": Grammar(row(ANY_KEY, mostly((LATER_MS,), NO_TIMES_MS), CONDITIONS)),
    b"EXPIREAT": Grammar(row(ANY_KEY, mostly(FAR_S, NOT_LATER), CONDITIONS)),
    b"PEXPIREAT": Grammar(row(ANY_KEY, mostly(FAR_MS, (b"-1", b"0", b"1", b"x", b"1.5")), CONDITIONS)),
    b"PERSIST": Grammar(ANY_KEY),
    b"TTL": Grammar(ANY_KEY, ReplyMatch.TIME_LEFT),
    b"PTTL": Grammar(ANY_KEY, ReplyMatch.TIME_LEFT),
    b"EXPIRETIME": Grammar(ANY_KEY, ReplyMatch.POINT_IN_TIME),
    b"PEXPIRETIME": Grammar(ANY_KEY, ReplyMatch.POINT_IN_TIME),
    b"OBJECT": Grammar(
        row(cased(b"ENCODING", b"FREQ", b"REFCOUNT", b"?"), ANY_KEY),
        ReplyMatch.TYPE_ONLY,
        in_transactions=False,
    ),
}

FAMILIES: Final = {
    "string": STRINGS,
    "hash": HASHES,
    "set": SETS,
    "list": LISTS,
    "sorted set": SORTED_SETS,
    "stream": STREAMS,
    "geo": GEO,
    "key": KEY_COMMANDS,
}
GRAMMAR: Final[Table] = {name: grammar for table in FAMILIES.values() for name, grammar in table.items()}


def command(name: bytes) -> Words:
    """A command with this name, which is correct in most cases."""
    return mistaken(row(cased(name), GRAMMAR[name].words)).filter(lambda words: not _has_empty_cursor(words))


def _has_empty_cursor(words: list[bytes]) -> bool:
    """It counts as 0 here and in Redis 7.0, and Redis 7.4 refuses it."""
    name = words[0].upper()
    position = 1 if name == b"SCAN" else 2
    return name.endswith(b"SCAN") and words[position : position + 1] == [b""]
