"""The state of one server as human-readable JSON; no I/O.

    {
    "format": 2,
    "cluster_id": "5a0c…",
    "server_id": "n1",
    "current_term": 2,
    "voted_for": "n1",
    "base": {"index":0,"term":0,"configuration":{"voters":{"n1":"127.0.0.1:50051"}},"configuration_index":0},
    "log": [
    {"index": 1, "term": 2, "kind": "no-op"},
    {"index": 2, "term": 2, "kind": "command", "json": ["SET","greeting","hello world"]},
    {"index": 3, "term": 2, "kind": "command", "text": "hello"},
    {"index": 4, "term": 2, "kind": "command", "base64": "AAEC/w=="}
    ],
    "checksum": "crc32:0a1b2c3d"
    }

The log begins after `base`; earlier entries are compacted away. Each entry is on one line, for `cat`, `grep` and
`diff`. Its bytes are written as `json` if a codec can convert them and back without change (which is checked first),
else as `text` if they are printable UTF-8, else as `base64`. An entry without any of these is empty.

The checksum is the CRC-32 of everything before its own line. To edit a file, stop the server, make the change, and
start the server. The server refuses the file and prints the expected checksum. Write that checksum into the last line.
"""

import json
import zlib
from base64 import b64decode, b64encode
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Any, Final, Literal, NoReturn

import msgspec

from tfraft.adapters.state.base_json import BaseFields, Count, encode_base
from tfraft.core.base import NO_BASE, Base
from tfraft.core.configuration import ServerId
from tfraft.core.effects import Save, Saved
from tfraft.core.entry import Entries, Entry, EntryKind
from tfraft.errors import SEE_WHAT_IS_LEFT, CorruptState, ForeignData
from tfraft.support.record import prepare_decoding, record

FORMAT: Final = 3
"""Format 1 had the configuration instead of the base, and did not support compacted logs. Format 2 is still written
unless the log has had an entry of kind VERSION, so that older releases can read the file."""

OPENING = b'{\n"format": '
"""The first bytes of every state file."""

_KINDS = {
    "command": EntryKind.COMMAND,
    "no-op": EntryKind.NO_OP,
    "configuration": EntryKind.CONFIGURATION,
    "register-client": EntryKind.REGISTER_CLIENT,
    "version": EntryKind.VERSION,
}
_NAMES = {kind: name.encode() for name, kind in _KINDS.items()}


@record
class Codec:
    """Converts the bytes of a command to JSON and back. If either function raises, the bytes are written as text or
    base64."""

    to_json: Callable[[bytes], object]
    from_json: Callable[[Any], bytes]


_CONFIGURATION_CODEC = Codec(msgspec.json.decode, msgspec.json.encode)


class Document:
    """The state of one server. Each entry is encoded only once, and its line reused in later texts."""

    def __init__(self, cluster_id: str, server_id: ServerId, codec: Codec | None = None) -> None:
        self.cluster_id = cluster_id
        self.server_id = server_id
        self._codec = codec
        self._current_term = 0
        self._voted_for: ServerId | None = None
        self._base = NO_BASE
        self._format = 2
        self._lines: list[bytes] = []

    def apply(self, save: Save) -> None:
        """Apply `save`, and encode its new entries."""
        self._current_term = save.current_term
        self._voted_for = save.voted_for
        if save.base is not None:
            self._base = save.base
            self._lines.clear()
        if save.first_index:
            kept = save.first_index - self._base.index - 1
            last_index = self._base.index + len(self._lines)
            assert 0 <= kept <= len(self._lines), (
                f"a gap in the log: the last index is {last_index}, the next entry is {save.first_index}"
            )
            if EntryKind.VERSION in save.entries.kinds:
                self._format = FORMAT
            del self._lines[kept:]
            self._lines += (
                _encode_line(index, entry, self._codec) for index, entry in enumerate(save.entries, save.first_index)
            )

    def trim(self, base: Base) -> None:
        """Drop the entries up to `base`; does nothing if the base is not above the current one."""
        dropped = base.index - self._base.index
        if dropped > 0:
            self._base = base
            del self._lines[:dropped]

    def encode(self) -> bytes:
        """The whole text."""
        body = b"".join(
            (
                OPENING + b"%d,\n" % self._format,
                b'"cluster_id": %b,\n' % msgspec.json.encode(self.cluster_id),
                b'"server_id": %b,\n' % msgspec.json.encode(self.server_id),
                b'"current_term": %d,\n' % self._current_term,
                b'"voted_for": %b,\n' % msgspec.json.encode(self._voted_for),
                b'"base": %b,\n' % encode_base(self._base),
                b'"log": [\n',
                b",\n".join(self._lines),
                b"\n],\n",
            )
        )
        return body + _footer(body)


@record
class Decoded:
    """The contents of a state file, and the cluster and server it belongs to."""

    cluster_id: str
    server_id: ServerId
    saved: Saved


def decode(text: bytes, name: str, codec: Codec | None = None) -> Decoded:
    """The inverse of `Document.encode`; `name` is the file name for error messages.

    Raises `CorruptState` with the line and column or the entry if the text is damaged, and `ForeignData` if its format
    is newer."""
    fields = _parse(text, name)
    _check_format(fields, name)
    _check_checksum(text, name)
    if fields["format"] == 1 and "base" not in fields:
        configuration = fields.pop("configuration", None)
        fields["base"] = {"index": 0, "term": 0, "configuration": configuration, "configuration_index": 0}
    try:
        header = msgspec.convert(fields, _Header)
    except msgspec.ValidationError as error:
        refuse_damaged(name, f"its fields are wrong: {error}")
    entries = Entries.from_rows(_decode_rows(header, name, codec))
    saved = Saved(header.current_term, header.voted_for, header.base.to_base(), entries)
    return Decoded(header.cluster_id, header.server_id, saved)


# --- One entry ---


def _encode_line(index: int, entry: Entry, codec: Codec | None) -> bytes:
    if entry.kind is not EntryKind.COMMAND:
        codec = _CONFIGURATION_CODEC
    head = b'{"index": %d, "term": %d, "kind": "%b"' % (index, entry.term, _NAMES[entry.kind])
    return head + _encode_data(entry.data, codec) + b"}"


def _encode_data(data: bytes, codec: Codec | None) -> bytes:
    if not data:
        return b""
    # A faulty codec may affect only its own representation, never the data.
    with suppress(Exception):
        if codec is not None:
            encoded = msgspec.json.encode(codec.to_json(data))
            if codec.from_json(msgspec.json.decode(encoded)) == data:
                return b', "json": ' + encoded
    with suppress(UnicodeDecodeError):
        text = data.decode()
        if text.isprintable():
            return b', "text": ' + msgspec.json.encode(text)
    return b', "base64": "%b"' % b64encode(data)


@prepare_decoding
class _Row(msgspec.Struct, forbid_unknown_fields=True):
    """An entry as JSON."""

    index: int
    term: Count
    kind: Literal["command", "no-op", "configuration", "register-client", "version"]
    json: Any = msgspec.UNSET
    text: str | msgspec.UnsetType = msgspec.UNSET
    base64: str | msgspec.UnsetType = msgspec.UNSET


def _decode_rows(header: _Header, name: str, codec: Codec | None) -> Iterator[Entry]:
    last_term = header.base.term
    for index, value in enumerate(header.log, header.base.index + 1):
        try:
            row = msgspec.convert(value, _Row)
            if row.index != index:
                raise ValueError(f"its index is {row.index}")
            if not last_term <= row.term <= header.current_term:
                raise ValueError(
                    f"its term is {row.term}, after {last_term} and with current_term {header.current_term}"
                )
            last_term = row.term
            yield Entry(row.term, _KINDS[row.kind], _decode_data(row, codec))
        except ValueError as error:
            refuse_damaged(name, f"entry {index} of the log is wrong: {error}")


def _decode_data(row: _Row, codec: Codec | None) -> bytes:
    """The bytes of an entry. Raises ValueError if the row is invalid."""
    values = [value for value in (row.json, row.text, row.base64) if value is not msgspec.UNSET]
    if len(values) > 1:
        raise ValueError("it has more than one of json, text and base64")
    if row.base64 is not msgspec.UNSET:
        return b64decode(row.base64, validate=True)
    if row.text is not msgspec.UNSET:
        return row.text.encode()
    if row.json is msgspec.UNSET:
        return b""
    return _decode_with_codec(row, codec)


def _decode_with_codec(row: _Row, codec: Codec | None) -> bytes:
    if row.kind != "command":
        codec = _CONFIGURATION_CODEC
    if codec is None:
        raise ValueError("its json can only be read with the codec that wrote it")
    try:
        return codec.from_json(row.json)
    except Exception as error:  # The codec is user code, and the file may have been edited.
        raise ValueError(f"its json is not valid for the codec; use the codec that wrote it: {error}") from error


# --- The whole text ---


@prepare_decoding
class _Header(msgspec.Struct, forbid_unknown_fields=True):
    """The whole file as JSON. Entries are checked one by one, so that an error can name the entry."""

    format: int
    cluster_id: str
    server_id: str
    current_term: Count
    voted_for: str | None
    base: BaseFields
    log: list[Any]
    checksum: str


def _parse(text: bytes, name: str) -> dict[str, Any]:
    try:
        fields = msgspec.json.decode(text.decode())
    except UnicodeDecodeError as error:
        refuse_damaged(name, f"not UTF-8 at {_position(text, error.start)}")
    except (msgspec.DecodeError, RecursionError) as error:
        refuse_damaged(name, f"not JSON {_describe_json_error(error, text)}")
    if not isinstance(fields, dict):
        refuse_damaged(name, "at line 1, column 1: not a JSON object")
    return fields


def _check_format(fields: dict[str, Any], name: str) -> None:
    stored_format = fields.get("format")
    if not isinstance(stored_format, int) or stored_format < 1:
        refuse_damaged(name, f"the format in line 2 must be a number of at least 1, not {stored_format!r}")
    if stored_format > FORMAT:
        raise ForeignData(f"{name} has format {stored_format} of a newer tf-raft; this version reads format {FORMAT}")


def _footer(body: bytes) -> bytes:
    return b'"checksum": "crc32:%08x"\n}\n' % zlib.crc32(body)


def _check_checksum(text: bytes, name: str) -> None:
    start = text.rfind(b'"checksum"')
    if start < 0:
        refuse_damaged(name, "its last line has no checksum")
    expected = _footer(text[:start]).split()
    # Ignore white space, because editors change it at the end of a file.
    if text[start:].split() != expected:
        refuse_damaged(
            name,
            f"the checksum at {_position(text, start)} does not match the text above, whose checksum is "
            f"{expected[1].decode()} (write that there if you changed the file yourself)",
        )


def _describe_json_error(error: Exception, text: bytes) -> str:
    """Where the JSON is wrong, and how. Python's own parser gives the exact position, but also accepts NaN."""
    try:
        json.loads(text.decode())
    except json.JSONDecodeError as json_error:
        return f"at line {json_error.lineno}, column {json_error.colno}: {json_error.msg}"
    except RecursionError:
        pass
    return f"({error})"


def _position(text: bytes, position: int) -> str:
    line_start = text.rfind(b"\n", 0, position) + 1
    line = text.count(b"\n", 0, position) + 1
    return f"line {line}, column {position - line_start + 1}"


def refuse_damaged(name: str, what: str) -> NoReturn:
    """Raise CorruptState for the file `name`; `what` is the position and the reason."""
    raise _damage_error(f"{name} is damaged: {what}")


def _damage_error(damage: str) -> CorruptState:
    text = f"{damage}. Nothing was changed. Do not use an older copy, since its votes would be missing"
    error = CorruptState(f"{text}: {SEE_WHAT_IS_LEFT}")
    error.damage = damage
    error.without_link = text
    return error
