"""LCS: the longest common subsequence of two strings.

There may be several subsequences of maximum length, and the result must be the same as in Redis. Redis walks backwards
through the textbook's table of lengths: where the bytes are equal, it takes them; otherwise it skips a byte of `a` if
that is the only way to keep the length, and else a byte of `b`. This implementation stores each row of the table as an
integer with one bit per byte of `b`, and computes the next row with four integer operations (Hyyrö, 2004).
"""

from collections.abc import Iterator
from typing import Final

from tfraft.store import replies
from tfraft.store.arguments import read_options, to_integer
from tfraft.store.command import TWO_KEYS, Declarations
from tfraft.store.commands.strings import string_at
from tfraft.store.failures import CommandFailed, WrongType
from tfraft.store.state.database import Database
from tfraft.store.types.values import MAX_VALUE_BYTES
from tfraft.support.record import record

command = Declarations("string")

_OPTIONS: Final = {b"LEN": 0, b"IDX": 0, b"WITHMATCHLEN": 0, b"MINMATCHLEN": 1}
_ROW_BYTES: Final = 64
"""Additional memory per row. A table of MAX_VALUE_BYTES takes up to 0.2 s, during which the node does nothing else."""


@record
class CommonRun:
    """Part of the subsequence that is contiguous in both strings: its offsets and its length."""

    start_a: int
    start_b: int
    length: int


@command(
    "LCS key1 key2 [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
    since=1,
    arity=-3,
    flags="readonly",
    keys=TWO_KEYS,
    example="greeting apples",
)
def lcs(database: Database, args: list[bytes]) -> bytes:
    """Return the longest common subsequence of two strings."""
    try:
        a = string_at(database, args[1]) or b""
        b = string_at(database, args[2]) or b""
    except WrongType:
        raise CommandFailed(b"ERR The specified keys must contain string values") from None
    options, min_run_length = _parse_options(args[3:])
    if len(a) * (len(b) // 8 + _ROW_BYTES) > MAX_VALUE_BYTES:
        raise CommandFailed(b"ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
    runs = list(common_runs(a, b))
    if b"LEN" in options:
        return replies.integer(sum(run.length for run in runs))
    if b"IDX" in options:
        return _indexes(runs, min_run_length, with_run_length=b"WITHMATCHLEN" in options)
    return replies.bulk(b"".join(a[run.start_a : run.start_a + run.length] for run in reversed(runs)))


def _parse_options(words: list[bytes]) -> tuple[set[bytes], int]:
    """The names of the options, and the number after MINMATCHLEN."""
    options: set[bytes] = set()
    min_run_length = 0
    for option, values in read_options(words, _OPTIONS):
        options.add(option)
        if option == b"MINMATCHLEN":
            min_run_length = to_integer(values[0])
    if {b"LEN", b"IDX"} <= options:
        raise CommandFailed(b"ERR If you want both the length and indexes, please just use IDX.")
    return options, min_run_length


def _indexes(runs: list[CommonRun], min_run_length: int, with_run_length: bool) -> bytes:
    """The map of all runs that are long enough, and the total length."""
    matches = []
    for run in runs:
        if run.length >= min_run_length:
            match = [_range(run.start_a, run.length), _range(run.start_b, run.length)]
            if with_run_length:
                match.append(replies.integer(run.length))
            matches.append(replies.array(match))
    length = sum(run.length for run in runs)
    return replies.named_map({b"matches": replies.array(matches), b"len": replies.integer(length)})


def _range(start: int, length: int) -> bytes:
    return replies.array([replies.integer(start), replies.integer(start + length - 1)])


def common_runs(a: bytes, b: bytes) -> Iterator[CommonRun]:
    """The runs of the same longest common subsequence as in Redis, starting with the last one."""
    stops = _stops(a, b)
    end_a = len(a)
    end_b = len(b)
    length = 0
    while end_a:
        stops_before_end = stops[end_a - 1] & ((1 << end_b) - 1)
        if not stops_before_end:
            break
        stop = stops_before_end.bit_length()  # The last of them, counted from 1.
        if length and stop < end_b:
            yield CommonRun(start_a=end_a, start_b=end_b, length=length)
            length = 0
        end_b = stop
        end_a -= 1
        if a[end_a] == b[end_b - 1]:
            end_b -= 1
            length += 1
        elif length:
            yield CommonRun(start_a=end_a + 1, start_b=end_b, length=length)
            length = 0
    if length:
        yield CommonRun(start_a=end_a, start_b=end_b, length=length)


def _stops(a: bytes, b: bytes) -> list[int]:
    """For each byte of `a`, the positions in `b`, as bits, at which the backward walk stops skipping bytes of `b`.

    The walk stops where both bytes are equal, and where this byte of `b` adds to the length: as the bytes differ there,
    skipping the byte of `a` keeps the length, and skipping the byte of `b` reduces it."""
    all_bits = (1 << len(b)) - 1
    alike_at = {byte: _positions_of(byte, b) for byte in dict.fromkeys(a)}
    adds_nothing = all_bits
    stops = []
    for byte in a:
        alike = alike_at[byte]
        in_both = adds_nothing & alike
        adds_nothing = ((adds_nothing + in_both) | (adds_nothing - in_both)) & all_bits
        stops.append((all_bits - adds_nothing) | alike)
    return stops


def _positions_of(byte: int, text: bytes) -> int:
    """The positions of `byte` in `text`, as bits. The lowest bit is the first position."""
    digits = text.translate(bytes(ord("1" if other == byte else "0") for other in range(256)))
    return int(digits[::-1] or b"0", 2)
