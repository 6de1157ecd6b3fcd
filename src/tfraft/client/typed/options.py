"""Converts optional arguments to words of a command; None and False are omitted."""

from datetime import datetime, timedelta
from enum import Enum
from typing import TypeAlias

from tfraft.client.conversion import Text, Word

Seconds: TypeAlias = int | timedelta
Moment: TypeAlias = int | datetime


def flags(**given: bool) -> list[Word]:
    """The names of the options that are true."""
    return [name.upper() for name, is_given in given.items() if is_given]


def choice(option: Enum | str | None) -> list[Word]:
    """The name of an option, which redis-py defines as an Enum."""
    return [] if option is None else [option.value if isinstance(option, Enum) else option]


def numbers(**given: float | None) -> list[Word]:
    """The name and number of each option that is given."""
    return [word for name, number in given.items() if number is not None for word in (name.upper(), number)]


def expiry(
    ex: Seconds | None = None, px: Seconds | None = None, exat: Moment | None = None, pxat: Moment | None = None
) -> list[Word]:
    """The expiry option of a command: a time to live or a point in time, in seconds or milliseconds."""
    return numbers(
        ex=None if ex is None else seconds(ex),
        px=None if px is None else milliseconds(px),
        exat=None if exat is None else unix_seconds(exat),
        pxat=None if pxat is None else unix_milliseconds(pxat),
    )


def search(match: Text | None, count: int | None) -> list[Word]:
    """The options of a scan: a pattern, and the approximate number of results."""
    return [*(("MATCH", match) if match is not None else ()), *numbers(count=count)]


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
