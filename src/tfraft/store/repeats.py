"""Finds commands that repeat a stream, an entry or the option GET so often that their reply could exhaust the memory.

They are refused in queries, in scripts, and before they enter the log. The handlers cannot refuse them: sessions store
replies, so an entry must have the same reply on servers of every release.
"""

from collections import Counter
from typing import Final

from tfraft.store import replies
from tfraft.store.command import Command
from tfraft.store.types.stream_ids import parse_id

MAX_REPEATS: Final = 10
"""How often a command may name the same stream or entry ID."""
MAX_PATTERNS: Final = 100
"""How many GET options a SORT may have."""
FEW_WORDS: Final = 15
"""A command with no more words than this never repeats too often."""
REASON: Final = b"ERR a command may repeat a stream or an ID %d times, and GET %d times" % (MAX_REPEATS, MAX_PATTERNS)
REFUSAL: Final = replies.error(REASON)


def repeats_too_often(command: Command, args: list[bytes]) -> bool:
    """Whether the command itself must be refused."""
    if len(args) <= FEW_WORDS:
        return False
    counts: Counter[object] = Counter()
    name = command.name.removeprefix("TF.")
    if name in ("SORT", "SORT_RO"):
        return sum(word.upper() == b"GET" for word in args[2:]) > MAX_PATTERNS
    if name in ("XREAD", "XREADGROUP"):
        counts.update(key for key, _ in command.keys_with_access(args))
    elif name == "XCLAIM":
        counts.update(entry_id for entry_id in map(parse_id, args[5:]) if entry_id is not None)
    return max(counts.values(), default=0) > MAX_REPEATS
