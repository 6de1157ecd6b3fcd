"""Before cluster version 4, commands behaved as in Redis 7.0 instead of 7.4, and old entries must still do so.

Old logs depend on this file, and must replay to the same state. Never change what it does, even where Redis 7.0 was
wrong.

Each handler that differs checks `applies`. The code that only the old behaviour needs is in this file.
"""

from collections.abc import Callable
from typing import Final

from tfraft.store.numbers import format_double
from tfraft.store.state.database import Database
from tfraft.store.types.consumer_group import UNKNOWN, ConsumerGroup
from tfraft.store.types.stream_value import Entry, StreamValue
from tfraft.version import REDIS_74_SINCE

NOT_IN_SCRIPTS: Final = frozenset((b"BLPOP", b"BRPOP", b"BLMOVE", b"BRPOPLPUSH", b"BZPOPMIN", b"BZPOPMAX"))
UNBALANCED: Final = b"ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified."


def applies(database: Database) -> bool:
    """Whether commands behave as in Redis 7.0."""
    return database.shared.version < REDIS_74_SINCE


def double_format(database: Database) -> Callable[[float], bytes]:
    """The function that converts a double to text. Redis 7.0 has 17 significant digits, as in 0.10000000000000001."""
    return b"%.17g".__mod__ if database.shared.version < REDIS_74_SINCE else format_double


def help_of_help(database: Database) -> bytes:
    """The last line of the help of a command."""
    return b"    Prints this help." if applies(database) else b"    Print this help."


# --- The progress of consumer groups, which was wrong after XTRIM and XDEL ---


def lag_of(value: StreamValue, group: ConsumerGroup) -> int | None:
    """See `StreamValue.lag_of`."""
    if not value.entries_added:
        return 0
    can_count = _can_count(value, group, group.last_id)
    entries_read = group.entries_read if can_count else value.entries_read_up_to(group.last_id)
    return None if entries_read == UNKNOWN else value.entries_added - entries_read


def note_read(value: StreamValue, group: ConsumerGroup, entries: list[Entry]) -> None:
    """See `StreamValue.note_read`."""
    for entry_id, _ in entries:
        can_count = _can_count(value, group, entry_id)
        group.entries_read = group.entries_read + 1 if can_count else value.entries_read_up_to(entry_id)
    group.last_id = entries[-1][0]


def _can_count(value: StreamValue, group: ConsumerGroup, entry_id: int) -> bool:
    may_lack_entries = bool(value.entries) and max(value.first_id, entry_id) <= value.max_deleted_id
    return group.entries_read != UNKNOWN and not may_lack_entries
