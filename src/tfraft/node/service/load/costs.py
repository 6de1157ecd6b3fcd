"""Predicts how long built-in commands take, since a measurement would come too late for a first burst.

Most commands are quick: their time depends only on their own size, which the window of `tail.py` limits. The time of
the others, such as ZUNIONSTORE, grows with the stored data. Such a call is expected to take as long as the last one of
its `Kind`. For a new kind there is a pessimistic guess, so that few calls begin before the first measurement.

A call that ends at once, such as a transaction that WATCH aborts, must not let a thousand slow ones through. So one
measurement at most halves the expected time. A guess may be far too high, so each measured call may halve that.
"""

from collections import Counter
from collections.abc import Iterable, Iterator
from functools import cache
from operator import itemgetter
from typing import Final, NamedTuple

from tfraft.errors import CommandError
from tfraft.store import codec, registry
from tfraft.store.command import Command
from tfraft.store.long_string import StringValue
from tfraft.store.numbers import parse_integer
from tfraft.store.refused import IDLETIME
from tfraft.store.repeats import FEW_WORDS
from tfraft.store.scripting.finding import contains_script
from tfraft.store.selection import IN
from tfraft.store.store import Store
from tfraft.store.transactions import EXEC, commands_in, split_commands
from tfraft.store.types.values import Value
from tfraft.support.record import record

GUESS_S: Final = 10e-6
"""The time for one member, in a kind of call that was never measured. A quick command takes about as long."""
MEMBER_BYTES: Final = 16
"""This many bytes of a string, or of a write that is not applied yet, count as one member."""

_QUICK: Final = frozenset(
    name
    for names in (
        "SET SETEX PSETEX MSET MSETNX MSETEX DEL SSET SDEL SHAS GEOADD",
        "LMOVE RPOPLPUSH BLPOP BRPOP BLMOVE BRPOPLPUSH TF.ACQUIRE TF.RENEW TF.VERSIONS",
    )
    for name in names.split()
)
"""Quick commands that lack the flag `fast`, which is the same as in Redis."""
_SLOW_WITH_COUNT: Final = frozenset({"LPOP", "RPOP", "SPOP", "ZPOPMIN", "ZPOPMAX", "XAUTOCLAIM"})
"""Commands with that flag which can be asked for any number of members."""
_RENAMING: Final = frozenset({"RENAME", "RENAMENX", "MOVE"})
"""These take no time, but later calls find a large value under a key that does not have it yet."""
_MAX_OPTION_BYTES: Final = 24
_MAX_KINDS: Final = 10_000
_START: Final = slice(6)
_start_of: Final = itemgetter(_START)
"""The part of an encoded command with its number of words, and the length and the first letters of its name."""
_MANY_WORDS: Final = b"\xdc"
_NAME_START: Final = slice(3, 8)
"""The first byte of a command with more than `FEW_WORDS`, and the length and the first letters of its name."""


@record
class SlowCall:
    """A call whose time may grow with the stored data. `part` is its position in a TF.EACH, or 0."""

    part: int
    database: int
    command: Command
    keys: list[bytes]
    option_bytes: int

    @property
    def expands(self) -> bool:
        """Whether it may create a value as large as its keys together."""
        return "expands" in self.command.flags or self.command.name in _RENAMING


class Kind(NamedTuple):
    """What the calls have in common that are expected to take equally long."""

    name: str
    magnitudes: tuple[int, ...]
    """The number of bits in the number of members: of all keys together, and of the first few."""
    coming_magnitude: int
    """The same for the members that earlier writes may still add; 0 if these do not matter."""
    option_bytes: int
    """The length of the arguments other than keys, which distinguishes `0 0` from `0 -1`, and `1` from `1000`."""


Estimate = tuple[Kind, float]
"""The kind of a call, and its expected duration."""


def is_quick(command: bytes) -> bool:
    """A fast filter for every write: True for most quick commands, and batches of them. These need no draft either."""
    starts = _quick_starts()
    if command[_START] in starts:
        return True
    return starts.issuperset(map(_start_of, split_commands(command)))


def may_take_long(command: bytes) -> bool:
    """Whether an encoded command has a script, or a call that is not quick."""
    if command.startswith(_MANY_WORDS) and command[_NAME_START] in _quick_starts_of_names():
        return False  # Decoding all waiting writes for each slice took a third of the time of a bulk load.
    return not is_quick(command) and (contains_script(command) or bool(slow_calls_in(command)))


def slow_calls_in(command: bytes) -> list[SlowCall]:
    """The calls in an encoded command that are not quick, apart from scripts."""
    starts = _quick_starts()
    calls: list[SlowCall] = []
    for position, part in enumerate(split_commands(command)):
        if _start_of(part) not in starts:
            calls += _slow_calls(_words_in(part), position, 0, registry.MAX_DEPTH)
    return calls


def _slow_calls(words: list[bytes], part: int, database: int, depth_left: int) -> Iterator[SlowCall]:
    command = registry.resolve(words) if words and depth_left else b""
    if isinstance(command, bytes):
        return
    if command.wraps is None:
        if _may_be_slow(command, len(words)):
            keys = (command.find_keys or command.keys_in)(words)
            option_bytes = sum(map(len, words[1:])) - sum(map(len, keys))
            yield SlowCall(part, database, command, keys, min(option_bytes, _MAX_OPTION_BYTES))
        return
    if words[0] == IN:
        database = parse_integer(words[1]) or 0
    if words[0] == EXEC:  # Saves decoding the quick commands of a transaction.
        starts = _quick_starts()
        wrapped = [_words_in(inner) for inner in commands_in(words) if _start_of(inner) not in starts]
    else:
        wrapped = list(command.wraps(words))
    for inner_words in wrapped:
        yield from _slow_calls(inner_words, part, database, depth_left - 1)


def _words_in(command: bytes) -> list[bytes]:
    try:
        return codec.decode(command)
    except CommandError:
        return []


def _may_be_slow(command: Command, word_count: int) -> bool:
    if "fast" in command.flags and command.name not in _RENAMING:
        return word_count > 2 and command.name.removeprefix("TF.") in _SLOW_WITH_COUNT
    if command.keys is None:  # KEYS and FLUSHDB concern all keys; scripts and bookkeeping concern none.
        return command.group == "key" and not command.internal
    return command.name not in _QUICK


@cache
def _quick_starts() -> frozenset[bytes]:
    """The results of `_start_of` that only quick commands have."""
    quick: set[bytes] = set()
    others: set[bytes] = set()
    for name, command in registry.ALL_COMMANDS.items():
        first_word = name.split()[0]
        may_need_draft = command.internal or command.needs_draft or "expands" in command.flags
        may_need_draft |= command.name == IDLETIME  # The draft refuses it.
        for word_count in range(command.min_args + 1, FEW_WORDS + 1):
            starts = others if may_need_draft or _may_be_slow(command, word_count) else quick
            for spelling in (first_word, first_word.lower()):
                starts.add(_start_of(codec.encode([spelling] * word_count)))
    return frozenset(quick - others)


@cache
def _quick_starts_of_names() -> frozenset[bytes]:
    """The same for `_NAME_START`. Commands that are quick with `FEW_WORDS` are quick with more."""
    few_words = codec.encode([b""] * FEW_WORDS)[0]
    return frozenset(start[1:] for start in _quick_starts() if start[0] == few_words)


class Costs:
    """The measurements of one server."""

    def __init__(self, store: Store) -> None:
        self._store = store
        self._measured_s: dict[Kind, float] = {}
        self._confirmed: set[Kind] = set()
        """The kinds whose expected time has come from a measurement, and not only from halving a guess."""
        self.derived_members = 0
        """The size of the largest value that a call in the tail may create from others. Reset it when there is none."""

    def estimate(self, call: SlowCall, coming_members: int = 0) -> Estimate:
        """How long `call` will take, after writes that may create a value with `coming_members`."""
        sizes = self._sizes_of_keys(call)
        members = sum(sizes)
        magnitudes = tuple(size.bit_length() for size in [members, *sizes[:4]])
        # Those writes matter if the keys do not exist yet, or if the command always processes all members.
        may_grow = not members or call.expands
        if not may_grow or coming_members <= members:
            coming_members = 0
        kind = Kind(call.command.name, magnitudes, coming_members.bit_length(), call.option_bytes)
        if call.command.name in _RENAMING:
            return kind, GUESS_S
        return kind, self._measured_s.get(kind, (members + coming_members + 1) * GUESS_S)

    def estimate_writes(self, calls: Iterable[SlowCall], unapplied_bytes: int) -> list[Estimate]:
        """The estimates for calls that enter the log now, behind and within entries of `unapplied_bytes`."""
        estimates = []
        for call in calls:
            estimates.append(self.estimate(call, max(unapplied_bytes // MEMBER_BYTES, self.derived_members)))
            if call.expands:
                self.derived_members = max(self.derived_members, sum(self._sizes_of_keys(call)))
        return estimates

    def learn(self, estimates: list[Estimate], quick_count: int, took_s: float) -> None:
        """Note how long these calls have taken, together with `quick_count` other commands."""
        if len(self._measured_s) > _MAX_KINDS:
            self._measured_s.clear()
            self._confirmed.clear()
        expected_s = sum(cost_s for _, cost_s in estimates) + quick_count * GUESS_S
        counts = Counter(kind for kind, _ in estimates)
        for kind, cost_s in dict(estimates).items():
            share_s = took_s * cost_s / expected_s
            guess_s = 0.0 if kind.coming_magnitude else cost_s  # Most of these members usually go to other keys.
            halvings = 1 if kind in self._confirmed else counts[kind]
            at_least_s = self._measured_s.get(kind, guess_s) * 0.5**halvings
            if share_s >= at_least_s:
                self._confirmed.add(kind)
            self._measured_s[kind] = max(share_s, at_least_s, GUESS_S)

    def _sizes_of_keys(self, call: SlowCall) -> list[int]:
        """The number of members in each key of `call`."""
        first = self._store.first_database
        database = first.shared.databases.get(call.database) if call.database else first
        if database is None:
            return []
        if call.command.keys is None:
            return [len(database)]
        return [_members_in(database.get(key)) for key in call.keys]


def _members_in(value: Value | None) -> int:
    if value is None:
        return 0
    return len(value) // MEMBER_BYTES if isinstance(value, StringValue) else len(value)
