"""Converts optional arguments to words of a command; None and False are omitted."""

from collections.abc import Sequence
from datetime import datetime, timedelta
from enum import Enum

from tfraft.client.conversion import Pairs, Text, Word, pairs_of
from tfraft.errors import CommandError

type Seconds = int | timedelta
type Moment = int | datetime


def flags(**given: bool) -> list[Word]:
    """The upper-case names of the options that are true: `flags(nx=True, xx=False)` is `["NX"]`."""
    return [name.upper() for name, is_given in given.items() if is_given]


def choice(option: Enum | str | None) -> list[Word]:
    """The name of an option, which redis-py defines as an Enum."""
    if option is None:
        return []
    if isinstance(option, Enum):
        return [option.value]
    return [option]


def named(**given: Word | None) -> list[Word]:
    """The name and value of each option that is not None: `named(count=5, rank=None)` is `["COUNT", 5]`."""
    words: list[Word] = []
    for name, value in given.items():
        if value is not None:
            words += [name.upper(), value]
    return words


def field_pairs(
    method: str, field: Text | None, value: Word | None, mapping: Pairs | None, items: Sequence[Word] | None
) -> list[Word]:
    """The alternating names and values of the hash fields that were given to `method`, in any of the three ways."""
    if (field is None) != (value is None):
        raise CommandError(f"{method} needs a value for the field")
    pairs = list(items or ())
    if field is not None and value is not None:
        pairs += [field, value]
    return pairs + pairs_of(mapping or {})


def expiry(
    ex: Seconds | None = None, px: Seconds | None = None, exat: Moment | None = None, pxat: Moment | None = None
) -> list[Word]:
    """The expiry option of a command: a time to live or a point in time, in seconds or milliseconds."""
    words: list[Word] = []
    if ex is not None:
        words += ["EX", seconds(ex)]
    if px is not None:
        words += ["PX", milliseconds(px)]
    if exat is not None:
        words += ["EXAT", unix_seconds(exat)]
    if pxat is not None:
        words += ["PXAT", unix_milliseconds(pxat)]
    return words


def seconds(time: Seconds) -> int:
    """Convert to whole seconds."""
    return round(time.total_seconds()) if isinstance(time, timedelta) else time


def milliseconds(time: Seconds) -> int:
    """Convert to whole milliseconds; a number already is in milliseconds."""
    return round(time.total_seconds() * 1000) if isinstance(time, timedelta) else time


def unix_seconds(when: Moment) -> int:
    """Convert to seconds since 1970."""
    return int(when.timestamp()) if isinstance(when, datetime) else when


def unix_milliseconds(when: Moment) -> int:
    """Convert to milliseconds since 1970; a number already is in milliseconds."""
    return int(when.timestamp() * 1000) if isinstance(when, datetime) else when
