"""The grammar of the geo commands, including invalid arguments."""

from hypothesis import strategies as st

from tests.whole.differential.grammar import Grammar, Table
from tests.whole.differential.words import MEMBER, NO_FLOATS, cased, key_of, maybe, mostly, one, options, row, some

KEY = key_of("geo")
LONGITUDE = mostly((b"13.361389", b"0", b"-179.99", b"180", b"15.087269"), (b"181", *NO_FLOATS))
LATITUDE = mostly((b"38.115556", b"0", b"-85", b"85.05112878", b"37.502669"), (b"-86", *NO_FLOATS))
POSITION = row(LONGITUDE, LATITUDE)
LENGTH = mostly((b"0", b"1", b"200.5", b"1000", b"20000"), (b"-1", *NO_FLOATS))
UNIT = mostly((b"m", b"km", b"KM", b"mi", b"ft"), (b"", b"cm"))
SHOWN = cased(b"WITHCOORD", b"WITHDIST", b"WITHHASH")
# Redis sorts positions with equal distances in any order when it returns only some of them.
LIMITS = options(cased(b"ASC", b"DESC"), row(cased(b"COUNT"), one(b"1000", b"0", b"x")), cased(b"ANY"))
AREA = row(
    st.one_of(row(cased(b"FROMMEMBER"), MEMBER), row(cased(b"FROMLONLAT"), POSITION)),
    st.one_of(row(cased(b"BYRADIUS"), LENGTH, UNIT), row(cased(b"BYBOX"), LENGTH, LENGTH, UNIT)),
)
STORE = row(cased(b"STORE"), KEY)

GEO: Table = {
    b"GEOADD": Grammar(row(KEY, options(cased(b"NX", b"XX", b"CH")), some(row(POSITION, MEMBER)))),
    b"GEODIST": Grammar(row(KEY, MEMBER, MEMBER, maybe(UNIT))),
    b"GEOHASH": Grammar(row(KEY, some(MEMBER))),
    b"GEOPOS": Grammar(row(KEY, some(MEMBER))),
    b"GEOSEARCH": Grammar(row(KEY, AREA, LIMITS, options(SHOWN))),
    b"GEOSEARCHSTORE": Grammar(row(KEY, KEY, AREA, LIMITS)),
    b"GEORADIUS": Grammar(row(KEY, POSITION, LENGTH, UNIT, LIMITS, options(SHOWN, STORE))),
    b"GEORADIUS_RO": Grammar(row(KEY, POSITION, LENGTH, UNIT, LIMITS, options(SHOWN))),
    b"GEORADIUSBYMEMBER": Grammar(row(KEY, MEMBER, LENGTH, UNIT, LIMITS, options(SHOWN, STORE))),
    b"GEORADIUSBYMEMBER_RO": Grammar(row(KEY, MEMBER, LENGTH, UNIT, LIMITS, options(SHOWN))),
}
