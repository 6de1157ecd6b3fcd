"""Encodes the values of fields, arguments and results as JSON, and refuses those that do not have their declared type.

A value has its type if decoding it as that type gives the same value again. This also refuses what JSON would silently
change, such as bytes in a field for text, or NaN.
"""

from collections.abc import Collection, Mapping
from datetime import UTC, datetime
from decimal import MAX_PREC, Context, Decimal
from typing import Any, Final

import msgspec

from tfraft.errors import SettingError, TypeMismatch


def _as_builtin(value: object) -> object:
    """Lets stored collections, and views such as `keys()`, be encoded."""
    if isinstance(value, Collection):
        return dict(value) if isinstance(value, Mapping) else list(value)
    raise TypeError(f"Cannot store a `{type(value).__name__}`")


encode_unchecked: Final = msgspec.json.Encoder(enc_hook=_as_builtin).encode


class ValueCodec:
    """The values of one type. `name` says in errors what they are, as in `Ledger.accounts`.

    Raises SettingError if msgspec does not support the type."""

    def __init__(self, name: str, annotation: Any) -> None:
        self.name = name
        try:
            self._decode = msgspec.json.Decoder(annotation).decode
        except (TypeError, NameError) as error:
            raise SettingError(f"{name} has a type that cannot be stored: {error}") from None

    def encode(self, value: object) -> bytes:
        """Raises TypeMismatch."""
        try:
            data = encode_unchecked(value)
            decoded = self._decode(data)
        except (TypeError, ValueError, RecursionError) as error:
            raise TypeMismatch(f"{self.name}: {error}") from None
        if not _is_same(decoded, value):
            raise TypeMismatch(f"{self.name}: {value!r:.100} would be read back as {decoded!r:.100}")
        return data

    def decode(self, data: bytes | msgspec.Raw) -> Any:
        """Raises TypeMismatch."""
        try:
            return self._decode(data)
        except (ValueError, RecursionError) as error:
            raise TypeMismatch(f"{self.name}: {error}") from None


class KeyCodec(ValueCodec):
    """The keys of a mapping. Text has no quotes, so that Redis clients see `ada`, not `"ada"`."""

    def __init__(self, name: str, annotation: Any) -> None:
        super().__init__(name, annotation)
        self._is_any_text = annotation is str
        self._is_text = isinstance(msgspec.inspect.type_info(annotation), msgspec.inspect.StrType)

    def encode(self, value: object) -> bytes:
        if self._is_any_text and type(value) is str and value.isascii():  # Saves a tenth of a typical call.
            return value.encode()
        data = super().encode(value)
        if self._is_text and isinstance(value, str):
            return value.encode()
        return encode_unchecked(_canonical(self._decode(data)))

    def decode(self, data: bytes | msgspec.Raw) -> Any:
        return str(data, "utf-8") if self._is_text else super().decode(data)


def _canonical(key: Any) -> Any:
    """The form in which a key is stored. Equal keys, such as the decimals 1.5 and 1.50, must have the same bytes."""
    match key:
        case Decimal():
            return Decimal(f"{key.normalize(Context(prec=MAX_PREC)) or Decimal():f}")
        case datetime() if key.tzinfo is not None:
            return key.astimezone(UTC)
        case tuple():
            return [*map(_canonical, key)]
        case frozenset():
            return sorted(map(_canonical, key), key=encode_unchecked)
        case _:
            return key


def _is_same(decoded: Any, value: Any) -> bool:
    """Like `==`, but a list may stand for another collection, and records are compared by their fields."""
    if decoded == value:
        return True
    if isinstance(decoded, dict):
        return isinstance(value, Mapping) and _is_same(list(decoded.items()), list(value.items()))
    if isinstance(decoded, list | tuple):
        return isinstance(value, Collection) and all(map(_is_same, decoded, value))
    names = getattr(decoded, "__struct_fields__", None) or getattr(decoded, "__dataclass_fields__", None)
    if names is None or type(decoded) is not type(value):
        return False
    return all(_is_same(getattr(decoded, name), getattr(value, name)) for name in names)
