"""The cursor and the options of scans, and the scan of the members of one value for HSCAN, SSCAN and ZSCAN.

As with SCAN, members that exist during the whole scan are returned at least once. The cursor is therefore not a
position among the members, which would shift when others are removed, but a position among the checksums of their
names. Each call returns the members in the next range of checksums. As this depends only on the state and the command,
a scan can continue on another server, and be part of a transaction.
"""

import re
from collections.abc import Callable, Iterable, Mapping
from typing import Final
from zlib import crc32

from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.compat import redis70
from tfraft.store.failures import BadSyntax, CommandFailed
from tfraft.store.glob import Glob, read_glob
from tfraft.store.numbers import parse_integer
from tfraft.store.sampling import index_of
from tfraft.store.state.database import Database
from tfraft.store.types.expiring_hash import UnexpiredFields
from tfraft.store.types.member_index import PARTS, MemberIndex
from tfraft.store.types.score_table import ScoreTable
from tfraft.support.record import record

SMALL: Final = 128
"""Up to this many members are returned at once. Redis does the same for values in a compact encoding."""
_MAX_CALLS: Final = 64
"""Maximum number of calls for a scan without an index. Each call checks all members, at 0.1 µs per member, so it
returns at least about 1/64 of them, even if COUNT is lower."""
_CHECKSUMS: Final = 1 << 32
_CURSORS: Final = 1 << 64
_DEFAULT_COUNT: Final = 10
# The syntax of C's strtoul, except leading spaces, which Redis rejects. Redis ignores what follows a zero byte.
_CURSOR: Final = re.compile(rb"(?P<sign>[+-]?)(?=[0-9])0*+(?P<digits>(?:[1-9][0-9]{0,19})?)")

Members = Mapping[bytes, object]
"""The members of a value: only the keys of the mapping are used."""


@record
class ScanOptions:
    """The approximate number of names to examine, and the pattern and type of those to return."""

    count: int = _DEFAULT_COUNT
    glob: Glob | None = None
    type_name: bytes | None = None
    only_names: bool = False
    """Whether HSCAN returns the fields without their values."""

    def matching(self, names: Iterable[bytes]) -> Iterable[bytes]:
        """The names that match the pattern, in their original order."""
        return names if self.glob is None else filter(self.glob.matches, names)


def parse_cursor(database: Database, text: bytes) -> int:
    """The cursor, an unsigned 64-bit integer."""
    text = text.partition(b"\0")[0]
    found = _CURSOR.fullmatch(text or b"0")
    if found is None:
        raise CommandFailed(b"ERR invalid cursor")
    number = int(found["digits"] or b"0")
    is_negative = (parse_integer(text) or 0) < 0
    if number >= _CURSORS or (is_negative and not redis70.applies(database)):
        raise CommandFailed(b"ERR invalid cursor")
    return -number % _CURSORS if found["sign"] == b"-" else number


def parse_scan_options(words: list[bytes], takes_type: bool = False, takes_novalues: bool = False) -> ScanOptions:
    """The options MATCH, COUNT and, if allowed, TYPE and NOVALUES. If one is repeated, its last value counts."""
    count = _DEFAULT_COUNT
    pattern: bytes | None = None
    type_name: bytes | None = None
    only_names = False
    rest = iter(words)
    for option in rest:
        if option.upper() == b"NOVALUES":
            if not takes_novalues:
                raise CommandFailed(b"ERR NOVALUES option can only be used in HSCAN")
            only_names = True
            continue
        match option.upper(), next(rest, None):
            case _, None:
                raise BadSyntax
            case b"MATCH", word:
                pattern = word
            case b"TYPE", word if takes_type:
                type_name = word
            case b"COUNT", word if to_integer(word) > 0:
                count = to_integer(word)
            case _:
                raise BadSyntax
    glob = None if pattern is None else read_glob(pattern)
    return ScanOptions(count=count, glob=glob, type_name=type_name, only_names=only_names)


def scan_members(
    database: Database,
    args: list[bytes],
    cursor: int,
    members: Members,
    words_of: Callable[[Iterable[bytes]], Iterable[bytes]] = iter,
    takes_novalues: bool = False,
) -> bytes:
    """The part of `members` at `cursor`, and the cursor for the next call, 0 at the end.

    `words_of` returns the reply for the names that were found, by default only the names. `takes_novalues` allows the
    option NOVALUES, which bypasses `words_of`."""
    # As in Redis, the options are not even parsed if the value is empty.
    options = parse_scan_options(args[3:], takes_novalues=takes_novalues) if members else ScanOptions()
    next_cursor, names = _next_names(database, members, cursor, options.count)
    names = options.matching(names)
    words = list(names if options.only_names else words_of(names))
    return replies.array([replies.bulk(b"%d" % next_cursor), replies.bulks(words)])


def _next_names(database: Database, members: Members, cursor: int, count: int) -> tuple[int, Iterable[bytes]]:
    """Like `_next_part`, in the fastest way for these members."""
    if isinstance(members, UnexpiredFields):
        next_cursor, names = _next_names(database, members.stored, cursor, count)
        return next_cursor, filter(members.__contains__, names)
    index = members if isinstance(members, ScoreTable) else index_of(database, members)
    if index is None:
        return _next_part(members, cursor, count)
    return _next_indexed_part(index, cursor, count)


def _next_indexed_part(names: ScoreTable | MemberIndex, cursor: int, count: int) -> tuple[int, Iterable[bytes]]:
    """Like `_next_part`, without checking all members."""
    if len(names) <= max(SMALL, count):
        return 0, names.between(0, _CHECKSUMS)
    calls = min(len(names) // count, PARTS)
    end = cursor + _checksums_per_call(calls)
    return (end if end < _CHECKSUMS else 0), names.between(cursor, end)


def _checksums_per_call(calls: int) -> int:
    return (_CHECKSUMS + calls - 1) // calls  # Rounded up.


def _next_part(members: Members, cursor: int, count: int) -> tuple[int, Iterable[bytes]]:
    """The cursor for the next call, and about `count` names or more."""
    if len(members) <= max(SMALL, count):
        return 0, members
    calls = min(len(members) // count, _MAX_CALLS)
    end = cursor + _checksums_per_call(calls)
    names = [name for name, checksum in zip(members, map(crc32, members), strict=True) if cursor <= checksum < end]
    return (end if end < _CHECKSUMS else 0), names
