"""The format of `metadata.json` in the directory of a write-ahead log; no I/O.

    {
    "format": 1,
    "cluster_id": "5a0c…",
    "server_id": "n1",
    "mark": "8c5f00b1e2a97d34",
    "first_segment": 1,
    "last_segment": 2,
    "base": {"index":0,"term":0,"configuration":{"voters":{}},"configuration_index":0},
    "place": [0,0],
    "checksum": "crc32c:0a1b2c3d"
    }

`mark` is the log id. `__init__.py` explains segments and the base. `place` is the position in the log at which the base
was set.

The file is replaced whenever a segment is added or deleted, so that a missing segment is detected.

The format becomes 2 before the first entry of kind VERSION is written. Releases that cannot read such entries then
refuse the directory; otherwise they would take the entry for damage, and set the log aside.
"""

from dataclasses import replace
from typing import Annotated, Any, Final

import msgspec

from tfraft.adapters.checksum import crc32c
from tfraft.adapters.state.base_json import BaseFields, Count, encode_base
from tfraft.adapters.state.json_format import refuse_damaged
from tfraft.core.base import NO_BASE, Base
from tfraft.core.configuration import ServerId
from tfraft.errors import ForeignData
from tfraft.support.record import prepare_decoding, record

FORMAT: Final = 2
"""The newest format of metadata and segments; newer ones are refused."""

LOG_ID_BYTES: Final = 8

LogPosition = tuple[int, int]
"""A position in the log: the number of a segment, and an offset in it."""


@record
class Metadata:
    """The owner of a log, its segments, and its base."""

    cluster_id: str
    server_id: ServerId
    log_id: bytes
    """Random bytes that identify this log."""
    first_segment: int = 1
    last_segment: int = 1
    base: Base = NO_BASE
    place: LogPosition = (0, 0)
    """The end of the log when `base` was set. Any base in a save before this position is older."""
    format: int = 1

    def with_last_segment(self, number: int) -> Metadata:
        """The same log with `last_segment` set to `number`."""
        return replace(self, last_segment=number)

    def with_base(self, base: Base, place: LogPosition, first_segment: int) -> Metadata:
        """The same log after `base` was set at `place`, with its new first segment."""
        return replace(self, base=base, place=place, first_segment=first_segment)

    def encode(self) -> bytes:
        """The whole text."""
        fields = {
            "format": self.format,
            "cluster_id": self.cluster_id,
            "server_id": self.server_id,
            "mark": self.log_id.hex(),
            "first_segment": self.first_segment,
            "last_segment": self.last_segment,
            "base": msgspec.Raw(encode_base(self.base)),
            "place": self.place,
        }
        lines = [b'"%b": %b,\n' % (name.encode(), msgspec.json.encode(value)) for name, value in fields.items()]
        body = b"{\n" + b"".join(lines)
        return body + _footer(body)


def decode(text: bytes, name: str) -> Metadata:
    """The inverse of `Metadata.encode`; `name` is the file name for error messages.

    Raises `CorruptState` if the text is damaged, and `ForeignData` if its format is newer."""
    try:
        header = msgspec.json.decode(text, type=dict[str, Any])
    except (msgspec.DecodeError, UnicodeDecodeError) as error:
        refuse_damaged(name, f"it is not a JSON object: {error}")
    stored_format = header.get("format")
    if not isinstance(stored_format, int) or stored_format < 1:
        refuse_damaged(name, f"its format must be a number of at least 1, not {stored_format!r}")
    if stored_format > FORMAT:
        raise ForeignData(f"{name} has format {stored_format} of a newer tf-raft; this version reads format {FORMAT}")
    start = text.rfind(b'"checksum"')
    if start < 0 or text[start:] != _footer(text[:start]):
        refuse_damaged(name, "its checksum does not match its contents")
    try:
        fields = msgspec.convert(header, _Fields)
        log_id = bytes.fromhex(fields.mark)
    except (msgspec.ValidationError, ValueError) as error:
        refuse_damaged(name, f"its fields are wrong: {error}")
    return Metadata(
        cluster_id=fields.cluster_id,
        server_id=fields.server_id,
        log_id=log_id,
        first_segment=fields.first_segment,
        last_segment=fields.last_segment,
        base=fields.base.to_base(),
        place=fields.place,
        format=fields.format,
    )


def _footer(body: bytes) -> bytes:
    return b'"checksum": "crc32c:%08x"\n}\n' % crc32c(body)


_SegmentNumber = Annotated[int, msgspec.Meta(ge=1)]


@prepare_decoding
class _Fields(msgspec.Struct, forbid_unknown_fields=True):
    format: int
    cluster_id: str
    server_id: str
    mark: Annotated[str, msgspec.Meta(min_length=2 * LOG_ID_BYTES, max_length=2 * LOG_ID_BYTES)]
    first_segment: _SegmentNumber
    last_segment: _SegmentNumber
    base: BaseFields
    place: tuple[Count, Count]
    checksum: str
