"""Formats servers, durations and sizes for messages."""

from collections.abc import Collection
from typing import Final

from tfraft.core.configuration import ServerId
from tfraft.support.sentences import join_names

_MAX_SHOWN: Final = 999.5
"""With three digits, this and any larger number would be written like 1e+03."""


def with_verb(servers: Collection[ServerId], singular: str, plural: str) -> str:
    """Servers with a verb: n1 runs; n1 and n2 run."""
    return f"{join_names(servers)} {singular if len(servers) == 1 else plural}"


def duration(seconds: float) -> str:
    """A duration with a suitable unit: 400 ms, 2.5 s, 3 h, 12 days."""
    if seconds < _MAX_SHOWN / 1000:
        return f"{seconds * 1000:.3g} ms"
    if seconds < 300:
        return f"{seconds:.3g} s"
    if seconds >= 2 * 86400:
        return f"{seconds // 86400:.0f} days"
    return f"{seconds / 60:.0f} min" if seconds < 7200 else f"{seconds / 3600:.0f} h"


def size(count: float) -> str:
    """A number of bytes with a suitable unit: 512 MiB."""
    for unit in ("bytes", "KiB", "MiB", "GiB"):
        if count < _MAX_SHOWN:
            return f"{count:.3g} {unit}"
        count /= 1024
    return f"{count:.3g} TiB"
