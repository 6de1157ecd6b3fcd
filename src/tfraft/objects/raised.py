"""Carries an exception from a method on the leader to its caller, as JSON.

The caller loads no module for this that its program does not import. It looks for the exception's class among the
classes of those modules, which include all that its `except` clauses name. Otherwise it takes the nearest base class
among them. Arguments and attributes arrive as plain JSON values, so a tuple becomes a list. Only nested exceptions and
arguments of type bytes are restored: many classes need them.

pydantic's `ValidationError` has no arguments or attributes. It is rebuilt from its errors (see `values/models.py`).
"""

import sys
from base64 import b64decode
from collections.abc import Callable, Iterator
from contextlib import suppress
from importlib import import_module
from itertools import accumulate
from traceback import walk_tb
from typing import Any, Final

import msgspec

from tfraft.errors import MethodFailed
from tfraft.objects.values.codec import encode_unchecked, pack_simple, unpack_simple
from tfraft.objects.values.models import Invalid, Value, describe_invalid, recreate_invalid
from tfraft.support.record import prepare_decoding

MAX_CHARACTERS: Final = 4_000
"""Maximum length of the message, and of each argument and attribute."""
MAX_FRAMES: Final = 8
MAX_DEPTH: Final = 3
"""How deeply exceptions may contain others."""

_INNER: Final = "$raised"
"""The JSON key that marks a nested exception."""


@prepare_decoding
class Raised(msgspec.Struct):
    """An exception. `classes` are the names of its class and its base classes; `frames` say where it was raised."""

    classes: list[str]
    text: str
    args: list[Any]
    attributes: dict[str, Any]
    frames: list[str]
    binary: list[int] = []
    """The indexes of the arguments that are bytes."""
    invalid: Invalid | None = None
    """The details, if the exception is pydantic's `ValidationError`."""


def encode_error(error: BaseException, home: str) -> bytes:
    """`error` as one line of JSON. `home` is the module of the object's class."""
    frames = [
        _printable(f'File "{frame.f_code.co_filename}", line {line}, in {frame.f_code.co_name}')
        for frame, line in walk_tb(error.__traceback__)
        if not frame.f_globals.get("__name__", "").startswith("tfraft.")
    ]
    return encode_unchecked(_describe(error, home, frames[-MAX_FRAMES:], ()))


def _describe(error: BaseException, home: str, frames: list[str], outer: tuple[BaseException, ...]) -> Raised:
    """Describe `error`. `outer` are the exceptions that contain it."""
    path = (*outer, error)

    def with_inner(value: Any) -> Any:
        if isinstance(value, BaseException):
            is_cycle = any(value is enclosing for enclosing in path)
            if len(outer) < MAX_DEPTH and not is_cycle:
                return {_INNER: _describe(value, home, [], path)}
        return _map_items(with_inner, value)

    def as_json(value: object) -> object:
        with suppress(Exception):
            data = encode_unchecked(with_inner(value))
            if len(data) <= MAX_CHARACTERS:
                return msgspec.Raw(data)
        return _printable(_text_of(value))

    def described(value: object) -> Value:
        if packed := pack_simple(value):
            return packed, None
        return None, as_json(value)

    # The `args` of an OSError lack the names of its files.
    given = OSError.__reduce__(error)[1] if isinstance(error, OSError) else error.args
    args = [as_json(argument) for argument in given]
    attributes = _map_items(as_json, vars(error))
    # Bytes that were too long have become text.
    binary = [index for index, encoded in enumerate(args) if type(given[index]) is bytes and type(encoded) is not str]
    return Raised(
        classes=[_name_of(cls, home) for cls in type(error).__mro__],
        text=_printable(_text_of(error)),
        args=args,
        attributes=attributes,
        frames=frames,
        binary=binary,
        invalid=describe_invalid(error, described),
    )


def _map_items(function: Callable[[Any], Any], value: Any) -> Any:
    """Apply `function` to the items of a dict, a list or a tuple. Any other value is returned as it is."""
    if type(value) is dict:
        return {name: function(part) for name, part in value.items()}
    if type(value) in (list, tuple):
        return [function(part) for part in value]
    return value


def decode_error(data: str, home: str) -> Exception:
    """The exception that `encode_error` has encoded."""
    return _recreate(msgspec.json.decode(data, type=Raised), home)


def _recreate(raised: Raised, home: str) -> Exception:
    def with_inner(value: Any) -> Any:
        with suppress(msgspec.ValidationError):
            if type(value) is dict and list(value) == [_INNER]:
                return _recreate(msgspec.convert(value[_INNER], Raised), home)
        return _map_items(with_inner, value)

    def recreated(value: Value) -> Any:
        packed, as_json = value
        return unpack_simple(*packed) if packed else with_inner(as_json)

    raised.args = [
        b64decode(argument) if index in raised.binary else with_inner(argument)
        for index, argument in enumerate(raised.args)
    ]
    raised.attributes = _map_items(with_inner, raised.attributes)
    summary = f"{raised.classes[0].rpartition(':')[2]}: {raised.text}"
    error: Exception = MethodFailed(summary)
    for name in raised.classes:
        _finish_lazy_import(name.partition(":")[0])
    classes = sorted(
        _loaded_classes(Exception, raised, home), key=lambda cls: raised.classes.index(_name_of(cls, home))
    )
    for cls in classes:  # The most specific class comes first.
        usable = [made for made in _instances_of(cls, raised) if _text_of(made) == raised.text or _has_text(made)]
        if usable:
            with_same_text = (made for made in usable if _text_of(made) == raised.text)
            error = next(with_same_text, usable[0])
            break
    if raised.invalid is not None:
        error = recreate_invalid(raised.invalid, recreated) or error
    error.__cause__ = MethodFailed("\n  ".join([f"the leader raised {summary}", *raised.frames]))
    return error


def _name_of(cls: type, home: str) -> str:
    """The name of a class with its module. The module `home` is left out, because one process may call it `ledger`, and
    another `__main__`."""
    module = "" if cls.__module__ == home else cls.__module__
    return f"{module}:{cls.__qualname__}"


def _finish_lazy_import(module: str) -> None:
    """Load `module` and its packages, as far as this program has imported them lazily.

    Python would do that only when it evaluates the `except` clause, which is after we have chosen the class."""
    for name in accumulate(module.split("."), lambda package, part: f"{package}.{part}"):
        if name and name not in sys.modules and _is_imported_lazily(name):
            with suppress(ImportError):
                import_module(name)


def _is_imported_lazily(module: str) -> bool:
    pending: list[str] = list(getattr(sys, "lazy_modules", ()))  # Python 3.14 has no lazy imports.
    return any(name == module or name.startswith(f"{module}.") for name in pending)


def _loaded_classes(base: type[Exception], raised: Raised, home: str) -> Iterator[type[Exception]]:
    """The classes of the exception that exist in this process, below `base`; the latest definition of each first."""
    for cls in reversed(base.__subclasses__()):
        if _name_of(cls, home) in raised.classes and cls is not StopIteration:  # A coroutine cannot raise that.
            yield cls
            yield from _loaded_classes(cls, raised, home)


def _instances_of(cls: type[Exception], raised: Raised) -> Iterator[Exception]:
    """Yield the results of several ways to recreate the exception. A constructor may need other arguments than those
    that end up in `args`."""
    for args, is_constructed in (raised.args, False), (raised.args, True), ([raised.text], False):
        with suppress(Exception):
            error = cls(*args) if is_constructed else cls.__new__(cls, *args)
            vars(error).update(raised.attributes)
            yield error
    # The attributes that the constructor sets may be better than those from JSON, as with Django's ValidationError.
    with suppress(Exception):
        error = cls(*raised.args)
        vars(error).update(raised.attributes | vars(error))
        yield error


def _has_text(error: Exception) -> bool:
    """Whether a recreated exception has a message. One without would probably fail in the caller's handler, too."""
    return _text_of(error) not in ("", _placeholder(error))


def _text_of(value: object) -> str:
    try:
        return str(value)
    except Exception:
        return _placeholder(value)


def _placeholder(value: object) -> str:
    return f"<{type(value).__name__}>"


def _printable(text: str) -> str:
    return text[:MAX_CHARACTERS].encode(errors="backslashreplace").decode()
