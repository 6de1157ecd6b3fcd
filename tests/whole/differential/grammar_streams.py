"""The grammar of the STREAM commands, including invalid arguments. IDs are explicit, because generated ones would
differ."""

from tests.whole.differential.grammar import Grammar, ReplyMatch, Table
from tests.whole.differential.words import MEMBER, NO_INTEGERS, cased, key_of, maybe, mostly, one, options, row, some

KEY = key_of("stream")
GROUP = mostly((b"g",), (b"G", b"", b"g\xff\x00\r\n"))
CONSUMER = one(b"c", b"d", b"")
NO_IDS = (b"", b"x", b"-", b"+", b"(1", b"1-", b"-1", b" 1", b"1-+1", b"1\x00", b"18446744073709551616", b"1-1-1")
ID = mostly((b"0", b"1", b"1-1", b"2-1", b"3-0", b"4", b"5-1", b"9"), NO_IDS)
NEW_ID = mostly(
    (b"1-*", b"4-*", b"5-1", b"5-*", b"6", b"7-3", b"8-1", b"9-*", b"10", b"11-1", b"12-*"), (b"0", *NO_IDS)
)
LIMIT = mostly((b"-", b"+", b"0", b"1-1", b"(1-1", b"2", b"(3-0", b"9"), (b"(", b"(-", *NO_IDS))
COUNT = mostly((b"1", b"2", b"9"), (b"0", b"-1", *NO_INTEGERS))
IDLE = mostly((b"0",), (b"1000000", b"-1", b"x"))
APPROXIMATELY = maybe(one(b"~", b"="))
TRIMMING = mostly((b"0", b"1", b"2", b"5"), (b"-1", *NO_INTEGERS))
STRATEGY = row(cased(b"MAXLEN"), APPROXIMATELY, TRIMMING) | row(cased(b"MINID"), APPROXIMATELY, ID)
TRIM = row(STRATEGY, maybe(row(cased(b"LIMIT"), COUNT)))
STREAM = row(cased(b"STREAMS"), KEY)
READING = options(row(cased(b"COUNT"), COUNT))

STREAMS: Table = {
    b"XADD": Grammar(row(KEY, options(cased(b"NOMKSTREAM"), TRIM), NEW_ID, some(row(MEMBER, MEMBER), 1, 2))),
    b"XLEN": Grammar(KEY),
    b"XRANGE": Grammar(row(KEY, LIMIT, LIMIT, READING)),
    b"XREVRANGE": Grammar(row(KEY, LIMIT, LIMIT, READING)),
    b"XREAD": Grammar(
        row(READING, STREAM, mostly((b"0", b"1-1", b"$", b"2", b"+"), (b">", *NO_IDS)))
        | row(READING, cased(b"STREAMS"), KEY, KEY, ID, ID)
    ),
    b"XREADGROUP": Grammar(
        row(
            cased(b"GROUP"),
            GROUP,
            CONSUMER,
            options(row(cased(b"COUNT"), COUNT), cased(b"NOACK")),
            STREAM,
            mostly((b">", b"0", b"1"), (b"$", *NO_IDS)),
        )
    ),
    b"XDEL": Grammar(row(KEY, some(ID))),
    b"XTRIM": Grammar(row(KEY, TRIM)),
    b"XSETID": Grammar(
        row(KEY, one(b"9", b"20", b"1"), options(row(cased(b"ENTRIESADDED"), COUNT), row(cased(b"MAXDELETEDID"), ID)))
    ),
    b"XGROUP": Grammar(
        row(
            cased(b"CREATE"),
            KEY,
            GROUP,
            mostly((b"$", b"0", b"2-1"), NO_IDS),
            options(cased(b"MKSTREAM"), row(cased(b"ENTRIESREAD"), COUNT)),
        )
        | row(cased(b"SETID"), KEY, GROUP, mostly((b"$", b"0", b"2-1"), NO_IDS))
        | row(cased(b"DESTROY"), KEY, GROUP)
        | row(cased(b"CREATECONSUMER", b"DELCONSUMER"), KEY, GROUP, CONSUMER)
    ),
    b"XACK": Grammar(row(KEY, GROUP, some(ID))),
    b"XPENDING": Grammar(
        row(KEY, GROUP, maybe(row(maybe(row(cased(b"IDLE"), IDLE)), LIMIT, LIMIT, COUNT, maybe(CONSUMER)))),
        ReplyMatch.EXCEPT_ELAPSED_TIMES,
    ),
    b"XCLAIM": Grammar(
        row(
            KEY,
            GROUP,
            CONSUMER,
            IDLE,
            some(ID),
            options(cased(b"FORCE", b"JUSTID"), row(cased(b"RETRYCOUNT"), COUNT), row(cased(b"LASTID"), ID)),
        )
    ),
    b"XAUTOCLAIM": Grammar(
        row(KEY, GROUP, CONSUMER, IDLE, LIMIT, options(cased(b"JUSTID"), row(cased(b"COUNT"), one(b"1", b"2"))))
    ),
    b"XINFO": Grammar(
        row(cased(b"STREAM"), KEY, maybe(row(cased(b"FULL"), maybe(row(cased(b"COUNT"), COUNT)))))
        | row(cased(b"GROUPS"), KEY)
        | row(cased(b"CONSUMERS"), KEY, GROUP),
        ReplyMatch.EXCEPT_ELAPSED_TIMES,
    ),
}
