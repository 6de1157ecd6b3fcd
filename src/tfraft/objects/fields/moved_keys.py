"""Finds keys with a `ZoneInfo` that were stored under other rules of their time zone.

Governments change these rules, and each server has those of its own system. A key keeps its local time, as after
`pickle`. But the name of its entry has the instant in UTC, by the rules of the server that has stored it. So once 09:00
in Vancouver has *moved* by an hour, the name that this server computes for it is free, and that for 10:00 is the name
of the entry of 09:00.

Therefore an entry belongs to a key only if its original key, which its note has, has equal times. And if no entry is
found, the names that the key would have had with another offset are tried. A new key whose name is taken by a moved one
gets that name with a space after it.
"""

from contextlib import suppress
from datetime import UTC, datetime, timedelta
from typing import Any, Final
from zoneinfo import ZoneInfo

from tfraft.objects.values.codec import SEPARATOR, encode_unchecked
from tfraft.objects.values.keys import KeyCodec, checksum_of, times_in

DISPLACED: Final = b" "
"""The end of the name of a key whose usual name was taken."""
ADVICE: Final = (
    "first give all servers the newer rules, and then store the keys again in a command, "
    "as with `self.x = self.x.copy()`"
)
_CHANGES: Final = [timedelta(minutes=minutes) for minutes in (0, 60, -60, 30, -30, 120, -120, 180, -180)]
"""By how much new rules may have changed the offset of a zone. `tf-raft check-class` also finds other changes."""


def has_zone(packed_key: str) -> bool:
    """Whether the original key in a note may have a `ZoneInfo`."""
    return '"type":"zone"' in packed_key


def zoned_times_in(key: Any) -> list[datetime]:
    """The times in a key that have a `ZoneInfo`."""
    return [time for time in times_in(key) if isinstance(time.tzinfo, ZoneInfo)]


def could_have_moved_to(key: Any, note: bytes) -> bool:
    """False if the text of its note shows that an entry is not that of `key`.

    Decoding each neighbour in a full calendar would double the time of a lookup."""
    match times_in(key):
        case [datetime(tzinfo=ZoneInfo(key=str(zone))) as time] if f'"{zone}\\"'.encode() in note:
            return time.isoformat()[:19].encode() in note  # In the same zone, it has the same local time.
        case _:
            return rb"\"type\":\"zone\"" in note  # The note has the key as escaped JSON.


def has_moved(codec: KeyCodec, packed_key: str) -> bool:
    """Whether a time in the original key of a note has another offset now than when it was stored."""
    if not has_zone(packed_key):
        return False
    data, _, _ = packed_key.encode().partition(SEPARATOR)
    then = codec.decode(data)
    now = codec.unpack(packed_key.encode())
    return sorted(map(encode_unchecked, times_in(then))) != sorted(map(encode_unchecked, times_in(now)))


def names_under_other_rules(key: Any, canonical_name: bytes) -> list[bytes]:
    """The canonical names (see `key_finder.py`) that a key would have if one of its times had moved, or all of them."""
    times = [time for time in times_in(key) if time.tzinfo is not None]
    zoned_times = zoned_times_in(key)
    groups = [[time] for time in times]
    if len(times) > 1:
        groups.append(times)
    if 1 < len(zoned_times) < len(times):
        groups.append(zoned_times)
    # The times may also have been ambiguous, or may have ceased to be so.
    endings = dict.fromkeys([b"", DISPLACED, canonical_name[len(canonical_name.rstrip()) :], *map(checksum_of, groups)])
    names = []
    with suppress(OverflowError):  # As for `datetime.max`.
        for group in groups:
            instants = sorted({time.replace(fold=0).astimezone(UTC) for time in group})
            for change in _CHANGES:
                name = canonical_name.rstrip()
                # In this order, no time is changed into one that is still to be changed.
                for instant in instants if change.days < 0 else reversed(instants):
                    name = name.replace(encode_unchecked(instant), encode_unchecked(instant + change))
                names.append(name)
    return [name + ending for name in names for ending in endings]
