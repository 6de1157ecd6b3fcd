"""CONSISTENCY: sets the consistency of reads in this session (§6.4)."""

import re

from tfraft.cli.prompt.verb import Context
from tfraft.core.requests import Consistency
from tfraft.errors import CommandError
from tfraft.support.terminal.escapes import escaped

_DESCRIPTIONS = {
    Consistency.LINEARIZABLE: "reads see every write acknowledged or read before; the leader asks a majority (§6.4)",
    Consistency.LEASE: "reads are linearizable if clock drift is bounded; the leader relies on its lease (§6.4.1)",
    Consistency.FOLLOWER: "reads are linearizable on any node, which asks the leader for the commit index (§6.4)",
    Consistency.STALE: "reads on any node may miss writes of the last {} s",
}
NAMES = tuple(level.name.lower() for level in Consistency)
_SECONDS = re.compile(r"(\d+(?:\.\d+)?)\s*(ms|s)?", re.IGNORECASE)


async def consistency(context: Context, args: list[str]) -> None:
    """Set or show the consistency of the following reads."""
    if args:
        _set(context, args)
    description = _DESCRIPTIONS[context.consistency].format(f"{context.max_staleness_s:g}")
    context.output.say(f"{context.consistency.name.lower()}: {description}.")


def _set(context: Context, args: list[str]) -> None:
    if args[0].lower() not in NAMES:
        raise CommandError(
            f"{escaped(args[0])} is not a consistency level. Choose {', '.join(NAMES)}, such as CONSISTENCY stale 5s"
        )
    level = Consistency[args[0].upper()]
    needs_age = level is Consistency.STALE
    has_age = len(args) == 2
    if needs_age != has_age:
        raise CommandError("stale needs a maximum age, and the other levels have none: CONSISTENCY stale 5s")
    context.max_staleness_s = _seconds(args[1]) if has_age else 0.0
    context.consistency = level


def _seconds(text: str) -> float:
    match = _SECONDS.fullmatch(text)
    if match is None:
        raise CommandError(f"{escaped(text)} is not a duration. Use seconds or milliseconds, such as 5s or 200ms")
    number = float(match[1])
    unit = (match[2] or "s").lower()
    return number / 1000 if unit == "ms" else number
