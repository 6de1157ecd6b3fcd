"""Derives the binary layout of a message from its record, so that no field can be forgotten. No I/O here.

The fields of nested records are included in place, with a path such as `snapshot.base.index`. Numbers have a fixed
size. The fields of variable size (`str`, `bytes` or a configuration) are encoded as byte strings. `messages.py` shows
the resulting format, and `core/message_fields.py` refuses fields of other types.
"""

from collections.abc import Callable
from operator import attrgetter, call, itemgetter
from struct import Struct
from typing import Any, Final, NamedTuple

from tfraft.adapters.network.wire.entries import MalformedMessage, columns, unpack_configuration, unpack_entries
from tfraft.core.configuration import Configuration
from tfraft.core.entry import Entries
from tfraft.core.message_fields import MESSAGE_FIELDS, check_values
from tfraft.core.messages import Message

_NUMBERS: Final[dict[type, str]] = {int: "Q", bool: "B", float: "d"}
"""The types of fixed size, and their `struct` formats."""


class MessageLayout:
    """The layout of one message type. Messages start with `first_byte`; `make` takes the fields in order."""

    def __init__(self, first_byte: int, record: type[Message], make: Callable[..., Message]) -> None:
        fields = MESSAGE_FIELDS[record]
        numbers = [path for path, form in fields.items() if form in _NUMBERS]
        strings = [path for path, form in fields.items() if form in _STRINGS]
        entries = [path for path, form in fields.items() if form is Entries]
        self._first_byte = first_byte
        self._make = make
        number_formats = "".join(_NUMBERS[fields[path]] for path in numbers)
        length_formats = "I" * len(strings)
        self._header = Struct(f"<B{number_formats}{length_formats}")
        # `attrgetter` returns a tuple only for two or more paths; every message has at least two numbers or strings.
        self._get_values = attrgetter(*numbers, *strings)
        self._get_entries = attrgetter(entries[0]) if entries else None
        self._first_string = len(numbers)
        self._string_encoders = [_STRINGS[fields[path]].encode for path in strings]
        self._string_decoders = [(path, _STRINGS[fields[path]].decode) for path in strings]
        self._flag_positions = [position for position, path in enumerate(numbers) if fields[path] is bool]
        wire_order = numbers + strings + entries
        # Rearranges values from their order in a message to the order of the record's fields.
        self._in_order = itemgetter(*[wire_order.index(path) for path in fields])

    def write(self, message: Message) -> bytes:
        """Encode `message`."""
        values = self._get_values(message)
        try:
            # Each encoder is called with its value. Every message passes here, and `map` avoids a loop in Python.
            strings = list(map(call, self._string_encoders, values[self._first_string :]))
            header = self._header.pack(self._first_byte, *values[: self._first_string], *map(len, strings))
        except Exception:
            check_values(message)  # Its error names the field.
            raise
        entries = columns(self._get_entries(message)) if self._get_entries else ()
        return b"".join((header, *strings, *entries))

    def read(self, data: bytes) -> Message:
        """Decode `data`. Raises `MalformedMessage`."""
        end = self._header.size
        if len(data) < end:
            raise MalformedMessage(f"a message of this kind needs a header of {end} bytes, found {len(data)}")
        _, *values = self._header.unpack_from(data)
        for position in self._flag_positions:
            if values[position] > 1:
                raise MalformedMessage(f"a flag must be 0 or 1, not {values[position]}")
            values[position] = values[position] == 1
        for position, (path, read) in enumerate(self._string_decoders, self._first_string):
            start = end
            end += values[position]
            if len(data) < end:
                raise MalformedMessage(f"{path} has {values[position]} bytes, but only {len(data) - start} follow")
            try:
                values[position] = read(data[start:end])
            except UnicodeDecodeError as error:
                raise MalformedMessage(f"a text is not UTF-8: {error}") from None
        if self._get_entries:
            values.append(unpack_entries(data, end))
        elif len(data) != end:
            raise MalformedMessage(f"{len(data) - end} bytes after the end of the message")
        return self._make(*self._in_order(values))


class _StringCodec(NamedTuple):
    encode: Callable[[Any], bytes]
    decode: Callable[[bytes], Any]


_STRINGS: Final[dict[type, _StringCodec]] = {
    str: _StringCodec(str.encode, bytes.decode),
    bytes: _StringCodec(bytes, bytes),
    Configuration: _StringCodec(Configuration.encode, unpack_configuration),
}
"""The types whose length is in the header, each with its encoder and decoder."""
