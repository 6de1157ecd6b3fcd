"""The format of log entries and configurations, on the network and on disk. No I/O here.

In the layout below, a dot separates consecutive fields.

    entries   count (4 bytes) · terms (8 each) · kinds (1 each) · lengths (4 each) · data, concatenated

All numbers are little-endian. Entries are stored in columns, as in memory: each column is copied as a whole, so the
cost of a batch is little more than copying its bytes.
"""

from array import array
from itertools import accumulate, compress, pairwise
from struct import Struct
from typing import Final

from tfraft.core.configuration import Configuration
from tfraft.core.entry import NO_ENTRIES, Entries, EntryKind
from tfraft.errors import TfRaftError

_COUNT = Struct("<I")
_COLUMN_BYTES_PER_ENTRY: Final = 8 + 1 + 4  # Term, kind and length.
_SINGLE_HEADER = Struct("<IQBI")
"""The header of a single entry: packing columns with one row takes more than twice as long. A client that waits for
each answer causes only single entries, and each is packed for the disk as well."""
_COMMAND: Final = int(EntryKind.COMMAND)
_ONE_COMMAND: Final = bytes([_COMMAND])
_KINDS = bytes(EntryKind)
_IS_CONFIGURATION = bytes(kind == EntryKind.CONFIGURATION for kind in range(256))
"""A table for `bytes.translate`, which maps the kind CONFIGURATION to 1 and all other kinds to 0."""
MACHINE_IS_LITTLE_ENDIAN = Struct("=H").pack(1) == Struct("<H").pack(1)

assert (array("Q").itemsize, array("I").itemsize) == (8, 4), "the columns need integers of 8 and of 4 bytes"


class MalformedMessage(TfRaftError):
    """The bytes are not a message of this version; the message says what was expected and found."""


def pack_entries(entries: Entries) -> bytes:
    """Encode a run of entries, column by column."""
    return b"".join(columns(entries))


def columns(entries: Entries) -> list[bytes]:
    """The parts that `pack_entries` joins, for callers that join them with further bytes in one copy."""
    data = entries.data
    if len(data) == 1:
        return [_SINGLE_HEADER.pack(1, entries.terms[0], entries.kinds[0], len(data[0])), data[0]]
    lengths = array("I", map(len, data))
    return [
        _COUNT.pack(len(data)),
        _little_endian(entries.terms).tobytes(),
        entries.kinds,
        _little_endian(lengths).tobytes(),
        *data,
    ]


def unpack_entries(data: bytes, start: int = 0) -> Entries:
    """Decode the entries in `data` from `start` to its end.

    Each entry has its own copy of its bytes. Raises only `MalformedMessage`, also for an entry of kind CONFIGURATION
    without a valid configuration."""
    available = len(data) - start - _COUNT.size
    if available < 0:
        raise MalformedMessage(
            f"entries must start with their number in {_COUNT.size} bytes, found {len(data) - start}"
        )
    (count,) = _COUNT.unpack_from(data, start)
    if count == 0 and available == 0:
        return NO_ENTRIES
    if available < count * _COLUMN_BYTES_PER_ENTRY:
        raise MalformedMessage(
            f"{count} entries need {count * _COLUMN_BYTES_PER_ENTRY} bytes and their data, found {available}"
        )
    if count == 1:
        _, term, kind, length = _SINGLE_HEADER.unpack_from(data, start)
        if kind == _COMMAND and length == available - _COLUMN_BYTES_PER_ENTRY:
            return Entries(array("Q", (term,)), _ONE_COMMAND, [data[start + _SINGLE_HEADER.size :]])
    terms_at = start + _COUNT.size
    kinds_at = terms_at + 8 * count
    lengths_at = kinds_at + count
    data_at = lengths_at + 4 * count
    terms = _little_endian(array("Q", data[terms_at:kinds_at]))
    kinds = data[kinds_at:lengths_at]
    lengths = _little_endian(array("I", data[lengths_at:data_at]))
    ends = list(accumulate(lengths, initial=data_at))
    if ends[-1] != len(data):
        raise MalformedMessage(
            f"the data of {count} entries has {len(data) - data_at} bytes, expected {ends[-1] - data_at}"
        )
    entries = Entries(terms, kinds, [data[begin:end] for begin, end in pairwise(ends)])
    _check(entries)
    return entries


def unpack_configuration(data: bytes) -> Configuration:
    """The inverse of `Configuration.encode`.

    Raises only `MalformedMessage`, also for other encodings of the same value."""
    try:
        configuration = Configuration.decode(data)
        canonical = configuration.encode() == data
    # RecursionError: JSON that is nested too deeply. Values that JSON cannot represent, such as sets, cannot occur.
    except (ValueError, LookupError, TypeError, AttributeError, RecursionError) as error:
        raise MalformedMessage(f"{_shown(data)} is not a configuration: {error}") from None
    members = configuration.voters + configuration.learners + configuration.old_voters
    names = [name for member in members for name in member] + list(configuration.removed)
    has_valid_incarnations = all(type(number) is int and number > 0 for _, number in configuration.incarnations)
    if not canonical or not has_valid_incarnations or not all(isinstance(name, str) for name in names):
        raise MalformedMessage(f"{_shown(data)} is not a configuration in canonical form")
    return configuration


def _check(entries: Entries) -> None:
    """Reject entries that no leader sends. The common case checks whole columns, not single entries."""
    unknown = entries.kinds.translate(None, delete=_KINDS)
    if unknown:
        raise MalformedMessage(f"unknown entry kind {unknown[0]}")
    if sorted(entries.terms) != entries.terms.tolist():
        raise MalformedMessage("the terms of the entries decrease")
    if EntryKind.CONFIGURATION in entries.kinds:
        for data in compress(entries.data, entries.kinds.translate(_IS_CONFIGURATION)):
            unpack_configuration(data)


def _little_endian(column: array[int]) -> array[int]:
    """Convert a column between the machine's byte order and little-endian; returned unchanged if they are the same."""
    if MACHINE_IS_LITTLE_ENDIAN:
        return column
    swapped = column[:]
    swapped.byteswap()
    return swapped


def _shown(data: bytes) -> str:
    return repr(data if len(data) <= 200 else data[:200] + b"...")
