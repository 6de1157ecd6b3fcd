"""The grammar of the LIST commands, including invalid arguments."""

from tests.whole.differential.grammar import Grammar, Table
from tests.whole.differential.grammar_sets import counted
from tests.whole.differential.words import MEMBER, NO_INTEGERS, cased, key_of, maybe, mostly, one, options, row, some

KEY = key_of("list")
ITEM = MEMBER
INDEX = mostly((b"0", b"1", b"2", b"-1", b"-2", b"99", b"-99"), (b"-9223372036854775808", *NO_INTEGERS))
SIDE = mostly((b"LEFT", b"RIGHT", b"left", b"Right"), (b"", b"UP"))
COUNT = mostly((b"0", b"1", b"2", b"9"), (b"-1", *NO_INTEGERS))

LISTS: Table = {
    b"LPUSH": Grammar(row(KEY, some(ITEM))),
    b"RPUSH": Grammar(row(KEY, some(ITEM))),
    b"LPUSHX": Grammar(row(KEY, some(ITEM))),
    b"RPUSHX": Grammar(row(KEY, some(ITEM))),
    b"LPOP": Grammar(row(KEY, maybe(COUNT))),
    b"RPOP": Grammar(row(KEY, maybe(COUNT))),
    b"LLEN": Grammar(KEY),
    b"LINDEX": Grammar(row(KEY, INDEX)),
    b"LSET": Grammar(row(KEY, INDEX, ITEM)),
    b"LRANGE": Grammar(row(KEY, INDEX, INDEX)),
    b"LTRIM": Grammar(row(KEY, INDEX, INDEX)),
    b"LINSERT": Grammar(row(KEY, mostly((b"BEFORE", b"AFTER", b"after"), (b"IN", b"")), ITEM, ITEM)),
    b"LREM": Grammar(row(KEY, INDEX, ITEM)),
    b"LPOS": Grammar(
        row(
            KEY,
            ITEM,
            options(
                row(cased(b"RANK"), INDEX),
                row(cased(b"COUNT"), COUNT),
                row(cased(b"MAXLEN"), COUNT),
                one(b"RANK", b"?"),
            ),
        )
    ),
    b"LMOVE": Grammar(row(KEY, KEY, SIDE, SIDE)),
    b"RPOPLPUSH": Grammar(row(KEY, KEY)),
    b"LMPOP": Grammar(row(counted(KEY), SIDE, options(row(cased(b"COUNT"), COUNT)))),
}
