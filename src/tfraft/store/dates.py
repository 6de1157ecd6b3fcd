"""Finds the dates in commands that log time would reach far too early, so that the leader can refuse them.

A *date* is a deadline in the time since 1970, as in EXAT or EXPIREAT. Log time never goes back, so it stays ahead for
days after a leader's clock was ahead once (see `node/clock.py`). A client computes its date from a correct clock, and
its key would be gone at once. Durations, as in EX, count from log time, and stay correct.

The leader checks this before a command enters the log. Entries are never checked.
"""

from collections.abc import Callable, Iterator
from typing import Final

from tfraft.errors import CommandError
from tfraft.store import codec, registry
from tfraft.store.arguments import deadline_for
from tfraft.store.numbers import parse_integer
from tfraft.store.transactions import join_commands, split_commands
from tfraft.support.record import record

_UNITS: Final = {"EXPIREAT": b"EXAT", "HEXPIREAT": b"EXAT", "PEXPIREAT": b"PXAT", "HPEXPIREAT": b"PXAT"}
"""The commands whose second argument is a date, each with the option that has the same unit."""
_FIRST_OPTION: Final = {"SET": 3, "GETEX": 2, "HGETEX": 2, "HSETEX": 2, "INCREX": 2}
"""The commands with the options EXAT and PXAT, and where their options begin. For MSETEX, that depends on its keys."""


@record
class TimeAhead:
    """The leader's wall clock and the log time, which is later. Both are in milliseconds since 1970."""

    wall_ms: int
    log_ms: int

    @property
    def reason(self) -> str:
        """Why a command is refused."""
        ahead_s = (self.log_ms - self.wall_ms) / 1000
        return (
            f"this expiry time would come {ahead_s:.0f} s too early, because the time in the log is ahead of the "
            "clock: give a duration instead, as with EX or EXPIRE"
        )

    def spoils(self, args: list[bytes]) -> bool:
        """Whether a command has a date that is ahead by the wall clock, but mostly past by log time."""
        return any(
            date_ms > self.wall_ms and date_ms - self.log_ms < (date_ms - self.wall_ms) / 2
            for date_ms in dates_in(args)
        )

    def has_passed(self, args: list[bytes]) -> bool:
        """Whether a command has a date that is ahead by the wall clock, but whose second is over by log time."""
        return any(self.wall_ms < date_ms <= self.log_ms - 1000 for date_ms in dates_in(args))

    def with_refusals(self, command: bytes) -> bytes:
        """An encoded command in which each spoiled part fails. A transaction is one part, and so changes nothing."""
        refusal = codec.encode([b"TF.REFUSE", b"ERR " + self.reason.encode()])
        parts = split_commands(command)
        kept = [refusal if self._spoils_encoded(part) else part for part in parts]
        return kept[0] if parts == [command] else join_commands(kept)

    def _spoils_encoded(self, command: bytes) -> bool:
        try:
            return self.spoils(codec.decode(command))
        except CommandError:
            return False


def may_have_date(command: bytes) -> bool:
    """A fast filter: true for every encoded command with a date, and for few others."""
    find = command.lower().find
    return find(b"xat") >= 0 or find(b"expireat") >= 0 or find(b"absttl") >= 0


def dates_in(args: list[bytes], depth_left: int = registry.MAX_DEPTH) -> Iterator[int]:
    """The dates in a command, and in those that it wraps, in milliseconds."""
    command = registry.resolve(args)
    if isinstance(command, bytes) or not depth_left:
        return
    if command.wraps is not None:
        for inner in command.wraps(args):
            yield from dates_in(inner, depth_left - 1)
        return
    if found := _find_date(command.name, args):
        _, date_ms = found
        yield date_ms


def with_duration(args: list[bytes], duration_ms_of: Callable[[int], int]) -> list[bytes]:
    """The same command with a duration in place of its date. It stays as it is unless that duration is positive."""
    command = registry.resolve(args)
    if isinstance(command, bytes) or not (found := _find_date(command.name, args)):
        return args
    position, date_ms = found
    duration_ms = duration_ms_of(date_ms)
    if duration_ms <= 0:
        return args
    changed = list(args)
    changed[position] = b"%d" % duration_ms
    if command.name == "RESTORE":
        changed[4:] = [word for word in args[4:] if word.upper() != b"ABSTTL"]
    elif command.name in _UNITS:
        changed[0] = b"HPEXPIRE" if command.name.startswith("H") else b"PEXPIRE"
    else:
        changed[position - 1] = b"PX"
    return changed


def _find_date(name: str, args: list[bytes]) -> tuple[int, int] | None:
    """The position of the date in a command with this name, and its value in milliseconds; None if it has none."""
    for option, position in _options_of(name, args):
        number = parse_integer(args[position])
        if option in (b"EXAT", b"PXAT") and number is not None:
            return position, deadline_for(option, number, now_ms=0)
    return None


def _options_of(name: str, args: list[bytes]) -> Iterator[tuple[bytes, int]]:
    """Each word that may be an option of this command, in upper case, with the position of its value."""
    if name in _UNITS:
        yield _UNITS[name], 2
    elif name == "RESTORE" and b"ABSTTL" in map(bytes.upper, args[4:]):
        yield b"PXAT", 2
    start = _FIRST_OPTION.get(name, len(args))
    if name == "MSETEX":
        start = 2 + 2 * max(parse_integer(args[1]) or 0, 0)
    for position in range(start, len(args) - 1):
        option = args[position].upper()
        if option == b"FIELDS":
            return
        yield option, position + 1
