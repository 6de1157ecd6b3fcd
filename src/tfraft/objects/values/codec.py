"""Encodes the values of fields, arguments and results as JSON, and refuses those that do not have their declared type.

A value has its type if decoding it as that type gives the same value again, with the help of its form (see `forms`).
This also refuses what JSON would silently change, such as bytes in a field for text, or NaN.

msgspec and pydantic decode most values in one step. If their result is not what was stored, `rebuilding` takes over.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from contextlib import suppress
from datetime import datetime, time
from functools import cached_property, partial
from typing import Any, Final, get_args, get_origin

import msgspec
from msgspec import inspect

from tfraft.errors import SettingError, TypeMismatch
from tfraft.objects.values.forms import ATOMS, Altered, Containers, Form, form_of, restored
from tfraft.objects.values.hooks import Originals, complaints_about, has_hooks, may_compute, may_derive, parts_in
from tfraft.objects.values.models import Reading
from tfraft.objects.values.rebuilding import Rebuilder
from tfraft.objects.values.records import declared_names, derived_of, is_model, model_as_json, model_from_json
from tfraft.objects.values.type_parts import annotations_in, attribute_types, is_union, labels_in, records_in

SEPARATOR: Final = b"\r\t"
"""Separates JSON from what is said about it, such as its form. With nothing after it, it is only white space."""
_SURELY_READ_BYTES: Final = 600
"""Text and integers up to this size need not be decoded for the check. Python limits the digits of an integer."""
_MAX_SIMPLE_BYTES: Final = 1_000
_UNDECIDED: Final = object()
_OTHER_KEYS: Final = "only a field itself can have tuples, records or None as keys: use a list of pairs here"


def _as_builtin(value: Any) -> object:
    """Lets models, stored collections, and views such as `keys()`, be encoded."""
    if is_model(value.__class__):
        return msgspec.Raw(model_as_json(value))
    if hasattr(value, "casefold"):  # Text of another class, such as Django's translations, is no list of letters.
        return "".join(str(value))
    if isinstance(value, Collection):
        return dict(value.items()) if isinstance(value, Mapping) else list(value)
    raise TypeError(f"Cannot store a `{type(value).__name__}`")


def _as_custom(cls: Any, value: object) -> object:
    return model_from_json(cls, encode_unchecked(value)) if is_model(cls) else value


encode_unchecked: Final = msgspec.json.Encoder(enc_hook=_as_builtin).encode
_decode_form: Final = msgspec.json.Decoder(Form).decode
_check_syntax: Final = msgspec.json.Decoder(msgspec.Raw).decode


def _decode_model(cls: Any, data: bytes | msgspec.Raw) -> Any:
    """Saves msgspec's parsing of a value that is one model. Unlike msgspec, pydantic would accept `NaN`."""
    _check_syntax(data)
    return model_from_json(cls, bytes(data))


def _is_as_stored(read: Any, data: bytes | msgspec.Raw) -> bool:
    """False says nothing. A record may have got further attributes since it was stored."""
    again, stored = encode_unchecked(read), bytes(data)
    if again == stored:
        return True
    is_object = declared_names(read.__class__) not in (None, ("root",)) and stored.endswith(b"}")
    return is_object and again.startswith(stored[:-1] + b',"')


class ValueCodec:
    """The values of one type. `name` says in errors what they are, as in `Ledger.accounts`.

    The hooks of records (see `hooks`) refuse or change what is decoded only if it `is_input`, which any client may have
    written. Raises SettingError if the type is not supported."""

    def __init__(
        self, name: str, annotation: Any, containers: Containers = Containers.KEPT_OR_REFUSED, *, is_input: bool = False
    ) -> None:
        self.name, self.annotation, self.containers, self._is_input = name, annotation, containers, is_input
        if get_origin(annotation) is Iterable and get_args(annotation) not in ((), (str,), (Any,)):
            annotation = Collection[get_args(annotation)]  # type: ignore[misc]  # msgspec would ignore the items' type.
        self._decoded_type, self._plain_type = annotation, annotation if annotation in (str, int) else None
        try:
            self._decode_at_once, self.info = self._inspect(annotation)
        except (TypeError, NameError) as error:
            raise SettingError(f"{name} has a type that cannot be stored: {error}") from None
        self.records = records_in(annotation)
        """The classes of the records that a value may contain."""
        self.has_hooks = any(map(has_hooks, self.records))
        self.may_compute = any(map(may_compute, self.records))
        """Whether code of the user, such as a default factory, may supply an attribute that JSON lacks."""
        self._labels = labels_in(annotation) if self.records else {}
        self._deriving = {cls for cls in self.records if not is_input and may_derive(cls)}
        self._is_one_record = self.records == [annotation] and not any(
            map(records_in, attribute_types(annotation).values())
        )
        self._decode_simply = None if self.has_hooks or self._labels else self._decode_at_once
        """For the usual types, which need nothing but msgspec."""

    def _inspect(self, annotation: Any) -> tuple[Callable[[Any], Any] | None, inspect.Type]:
        try:
            decode, info = msgspec.json.Decoder(annotation, dec_hook=_as_custom).decode, inspect.type_info(annotation)
        except TypeError:
            if not any(is_union(one) and records_in(one) for one in annotations_in(annotation)):
                raise
            return None, inspect.UnionType(inspect.multi_type_info(self._rebuilder.plain_types))
        return partial(_decode_model, annotation) if isinstance(annotation, type) and is_model(
            annotation
        ) else decode, info

    @cached_property
    def _rebuilder(self) -> Rebuilder:
        return Rebuilder(self._decoded_type)

    def encode(self, value: object) -> tuple[bytes, Form | None]:
        """The JSON and the form of a value. Hooks judge it only if it is input. Raises TypeMismatch."""
        if type(value) is int and self._plain_type is int and value.bit_length() < _SURELY_READ_BYTES:
            return b"%d" % value, None
        data, form, _ = self.encode_for_field(value)
        return data, form

    def encode_for_field(self, value: object) -> tuple[bytes, Form | None, bool]:
        """Like `encode`, and whether `judge` may have something against the value."""
        try:
            data = encode_unchecked(value)
            if type(value) is self._plain_type and len(data) < _SURELY_READ_BYTES:
                return data, None, False
            if self._decode_simply:
                return data, form_of(value, self._decode_simply(data), self.containers), False
            return data, *self._checked_form(value, data)
        except (TypeError, ValueError, RecursionError) as error:
            is_key = not isinstance(error, ValueError) and any(map(_has_other_keys, types_in(self.info)))
            raise TypeMismatch(f"{self.name}: {_OTHER_KEYS if is_key else error}") from None

    def judge(self, data: bytes, form: Form | None, originals: Originals) -> None:
        """Let hooks judge a value that a method has built or changed. Raises TypeMismatch, or their own exception."""
        try:
            originals.check(complaints_about(self.decode(data, form)))
        except (TypeError, ValueError) as error:
            raise TypeMismatch(f"{self.name}: {error}") from None

    def decode(self, data: bytes | msgspec.Raw, form: Form | None = None) -> Any:
        """Raises TypeMismatch."""
        try:
            if form is None and self._decode_simply:
                return self._decode_simply(data)
            if self._is_input:
                return self._decode_input(data, form)
            read = self._validated(data, form)
            if read is _UNDECIDED or (self.has_hooks and not _is_as_stored(read, data)):
                read = self._rebuilt(data, form)
            return restored(read, form)
        except Exception as error:  # A hook may raise anything, and a time zone may be missing.
            raise TypeMismatch(f"{self.name}: {error}") from None

    def has_its_classes(self, value: Any, form: Form | None) -> bool:
        """Whether the records in a value have the classes that a form says."""
        return form is None or not form.classes or Reading(form.classes).fits(value)

    def _checked_form(self, value: Any, data: bytes) -> tuple[Form | None, bool]:
        hints = self._hints_for(value) if self._labels or self._deriving else None
        read, form = self._validated(data, hints), None
        if read is not _UNDECIDED and self._is_input:  # Hooks must not change an argument on its way.
            form = form_of(value, read, self.containers)
        elif read is not _UNDECIDED:
            try:
                form = form_of(value, read, self.containers)
            except Altered:
                read = _UNDECIDED
        if read is _UNDECIDED:
            form = form_of(value, self._rebuilt(data, hints), self.containers)
        if hints is not None:
            form = msgspec.structs.replace(form or hints, classes=hints.classes, derived=hints.derived)
        if read is _UNDECIDED and self._is_input:
            form_of(value, self._decode_input(data, form), Containers.CONVERTED)
        return form, read is _UNDECIDED and self.has_hooks

    def _hints_for(self, value: Any) -> Form | None:
        classes, derived = {}, {}
        for path, part in [("$", value)] if self._is_one_record else parts_in(value):
            if type(part) in self._labels:
                classes[path] = self._labels[type(part)]
            if type(part) in self._deriving and (attributes := _packed_derived(part)):
                derived[path] = attributes
        return Form(classes=classes, derived=derived) if classes or derived else None

    def _validated(self, data: bytes | msgspec.Raw, form: Form | None) -> Any:
        """What msgspec and pydantic make of JSON, unless they refuse it or choose other classes."""
        if self._decode_at_once is None:
            return _UNDECIDED
        try:
            read = self._decode_at_once(data)
        except Exception:
            if not self.has_hooks and not (form and form.classes):
                raise
            return _UNDECIDED
        return read if self.has_its_classes(read, form) else _UNDECIDED

    def _rebuilt(self, data: bytes | msgspec.Raw, form: Form | None, *, is_input: bool = False) -> Any:
        classes, derived = ({}, {}) if form is None else (form.classes, {} if self._is_input else form.derived)
        reading = Reading(classes, partial(_unpacked_derived, derived), is_input)
        return self._rebuilder.read(msgspec.json.decode(data), "$", reading)

    def _decode_input(self, data: bytes | msgspec.Raw, form: Form | None) -> Any:
        try:
            read = self._decode_at_once(data) if self._decode_at_once else self._rebuilt(data, form, is_input=True)
            if self.has_its_classes(read, form):
                return restored(read, form)
        except Exception:
            if form is None:
                raise
        # Only the form says which members of unions are meant, and which attributes were not set.
        for error in complaints_about(restored(self._rebuilt(data, form), form), is_input=True).values():
            raise error
        return restored(self._rebuilt(data, form), form)

    def pack(self, value: object) -> bytes:
        """The JSON of a value, followed by its form if it has one. Raises TypeMismatch."""
        data, form = self.encode(value)
        return data if form is None else data + SEPARATOR + encode_unchecked(form)

    def unpack(self, packed: bytes) -> Any:
        """The reverse of `pack`. Raises TypeMismatch."""
        data, _, form = packed.partition(SEPARATOR)
        return self.decode(data, _decode_form(form) if form else None)


class PlainArguments:
    """A shortcut for methods that take only text, integers and booleans: one step for all arguments of a call.

    It returns None for whatever is unusual or wrong, which is left to the codec of each parameter."""

    def __init__(self, types: dict[str, type]) -> None:
        self._names, self._types = tuple(types), [*types.values()]
        fields = [(f"at{place}", cls, msgspec.field(name=name)) for place, (name, cls) in enumerate(types.items())]
        self._record: Any = msgspec.defstruct("Arguments", fields, forbid_unknown_fields=True)
        self._decode = msgspec.json.Decoder(self._record).decode

    @classmethod
    def of(cls, parameters: Mapping[str, ValueCodec]) -> "PlainArguments | None":
        """The shortcut for these parameters, if there is one."""
        types = {name: codec.annotation for name, codec in parameters.items()}
        return cls(types) if all(one in (str, int, bool) for one in types.values()) else None

    def encode(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> bytes | None:
        """The JSON of the arguments by name."""
        if kwargs or [*map(type, args)] != self._types:
            return None
        try:
            data = encode_unchecked(self._record(*args))
        except ValueError:
            return None
        return data if len(data) < _SURELY_READ_BYTES else None

    def decode(self, data: bytes) -> dict[str, Any] | None:
        """The arguments by name, if `data` has all of them and nothing else."""
        try:
            return dict(zip(self._names, msgspec.structs.astuple(self._decode(data))))  # noqa: B905
        except ValueError:
            return None


_SIMPLE_TYPES: Final[list[Any]] = [*ATOMS, datetime, time, list, tuple, set, frozenset, dict]
_SIMPLE: Final = {cls.__name__: ValueCodec("a simple value", cls) for cls in _SIMPLE_TYPES}


def pack_simple(value: object) -> tuple[str, str] | None:
    """A small value of a common type together with that type, for places that declare none. None for other values."""
    with suppress(KeyError, TypeMismatch):
        codec = _SIMPLE[type(value).__name__]
        if type(value) is codec.annotation and len(packed := codec.pack(value)) <= _MAX_SIMPLE_BYTES:
            return type(value).__name__, packed.decode()
    return None


def unpack_simple(kind: str, packed: str) -> Any:
    """The reverse of `pack_simple`."""
    return _SIMPLE[kind].unpack(packed.encode())


def _packed_derived(record: Any) -> dict[str, tuple[str, str]]:
    """The simple ones among the derived attributes of a record. A hook that raises later would not get to set them."""
    return {name: packed for name, value in derived_of(record).items() if (packed := pack_simple(value))}


def _unpacked_derived(derived: dict[str, dict[str, tuple[str, str]]], path: str) -> dict[str, Any]:
    return {name: unpack_simple(*packed) for name, packed in derived.get(path, {}).items()}


def _has_other_keys(info: inspect.Type) -> bool:
    """Whether this is a dict with keys that a JSON object cannot have."""
    if not isinstance(info, inspect.DictType):
        return False
    others = inspect.CollectionType | inspect.TupleType | inspect.NoneType
    return any(isinstance(one, others) or hasattr(one, "fields") for one in types_in(info.key_type))


def types_in(info: inspect.Type) -> Iterator[inspect.Type]:
    """A type, and all that occur in it."""
    seen: set[int] = set()
    remaining: list[Any] = [info]
    while remaining:
        one = remaining.pop()
        if isinstance(one, tuple):
            remaining += one
        elif isinstance(one, inspect.Type | inspect.Field) and id(one) not in seen:
            seen.add(id(one))
            remaining += msgspec.structs.astuple(one)
            if isinstance(one, inspect.Type):
                yield one
