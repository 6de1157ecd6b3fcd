"""CALL: calls a method of a replicated object, as in `CALL Ledger.deposit ada 100`."""

from collections.abc import Callable
from contextlib import suppress
from time import perf_counter

import msgspec

from tfraft.cli.output.answers import Table, TableRow
from tfraft.cli.prompt.verb import Context
from tfraft.errors import CommandError, TypeMismatch
from tfraft.objects.definition import MethodSignature, ObjectType, type_of
from tfraft.objects.raised import Raised
from tfraft.objects.values.codec import ValueCodec
from tfraft.store import replies
from tfraft.support.terminal.escapes import escaped


async def call(context: Context, args: list[str]) -> None:
    """Call a method and show its result; without arguments, list the methods."""
    types = map(type_of, context.cluster.info.objects)
    methods = {method.title: (declared, method) for declared in types for method in declared.methods.values()}
    if not methods:
        raise CommandError(
            "CALL is only for tf-raft start --objects ledger.py:Ledger. With other clusters, use EVALMETHOD"
        )
    if not args:
        rows = [TableRow(("command" if method.writes else "query", _usage(method))) for _, method in methods.values()]
        context.output.table(Table(("kind", "usage"), rows, long="usage"))
        return
    typed, *arguments = args
    matching = [title for title in methods if title.lower() == typed.lower()]
    if not matching:
        raise CommandError(f"there is no method {escaped(typed)}. Choose one of {', '.join(methods)}")
    declared, method = methods[typed if typed in methods else matching[0]]
    await _execute(context, declared, method, arguments)


async def _execute(context: Context, declared: ObjectType, method: MethodSignature, args: list[str]) -> None:
    name = b"EVALMETHOD" if method.writes else b"EVALMETHOD_RO"
    words = [name, declared.name.encode(), method.name.encode(), _arguments(method, args), b"%d" % declared.schema]
    started = perf_counter()
    encoded = await context.cluster.execute(words, context.timeout_s, context.consistency, context.max_staleness_s)
    reply = replies.parse(encoded)
    if isinstance(reply, replies.ErrorReply):
        raise CommandError(_explain(method, reply))
    assert isinstance(reply, bytes), "the result is JSON"
    context.output.reply(_shown(method, reply), perf_counter() - started)


def _usage(method: MethodSignature) -> str:
    words = ["CALL", method.title]
    for parameter in method.signature.parameters.values():
        if parameter.kind is parameter.VAR_POSITIONAL:
            words.append(f"[{parameter.name} …]")
        elif parameter.kind is parameter.VAR_KEYWORD:
            words.append("[name=value …]")
        else:
            word = f"{parameter.name}=value" if parameter.kind is parameter.KEYWORD_ONLY else parameter.name
            words.append(word if parameter.default is parameter.empty else f"[{word}]")
    return " ".join(words)


def _arguments(method: MethodSignature, words: list[str]) -> bytes:
    """The arguments by name, as JSON. A word of the form NAME=VALUE is a keyword argument if NAME is a parameter."""
    parameters = method.signature.parameters.values()
    takes_any_name = any(parameter.kind is parameter.VAR_KEYWORD for parameter in parameters)
    by_position: list[str] = []
    by_name: dict[str, str] = {}
    for word in words:
        name, equals, value = word.partition("=")
        is_parameter = name in method.parameters or (takes_any_name and name.isidentifier())
        if not (equals and is_parameter):
            by_position.append(word)
        elif name in by_name and by_name[name] != value:
            raise CommandError(f"{name} is given twice. Usage: {_usage(method)}")
        else:
            by_name[name] = value
    try:
        given = method.signature.bind(*by_position, **by_name).arguments
    except TypeError as error:
        raise CommandError(f"{error}. Usage: {_usage(method)}") from None
    try:
        return msgspec.json.encode({name: _encoded(method.parameters[name], typed) for name, typed in given.items()})
    except UnicodeError:
        raise CommandError("the arguments of a method must be text in UTF-8") from None


def _encoded(codec: ValueCodec, typed: object) -> msgspec.Raw:
    """Encode a typed argument for its parameter. Tries it as JSON, as bytes and as text, until the type fits."""
    as_json = _with_each_word(_as_json, typed)
    as_bytes = _with_each_word(_as_bytes, typed)
    if as_json != typed:
        with suppress(TypeMismatch):
            return _checked(codec, as_json)
    with suppress(TypeMismatch):
        encoded = msgspec.json.encode(as_bytes)  # JSON has bytes in base64.
        if codec.decode(encoded) == as_bytes:
            return msgspec.Raw(encoded)
    with suppress(TypeMismatch):
        return _checked(codec, typed)
    return _checked(codec, as_json)  # Nothing fits. This error says which part of the value is wrong.


def _checked(codec: ValueCodec, value: object) -> msgspec.Raw:
    encoded = msgspec.json.encode(value)
    codec.decode(encoded)  # Raises TypeMismatch.
    return msgspec.Raw(encoded)


def _with_each_word(convert: Callable[[str], object], typed: object) -> object:
    """Convert one word, or those for `*args` or `**kwargs`."""
    match typed:
        case tuple():
            return tuple(map(convert, typed))
        case dict():
            return {name: convert(word) for name, word in typed.items()}
    return convert(str(typed))


def _as_json(word: str) -> object:
    with suppress(ValueError, RecursionError):
        return msgspec.json.decode(word, type=msgspec.Raw)
    return word


def _as_bytes(word: str) -> bytes:
    return word.encode(errors="surrogateescape")


def _explain(method: MethodSignature, error: replies.ErrorReply) -> str:
    if error.code != "RAISED":
        return f"{error.code} {error.message}"
    raised = msgspec.json.decode(error.message, type=Raised)
    where = f"   ({raised.frames[-1]})" if raised.frames else ""
    kind = raised.classes[0].rpartition(":")[2]
    return f"{method.title} raised {kind}, and has changed nothing: {raised.text}{where}"


def _shown(method: MethodSignature, result: bytes) -> replies.Reply:
    """Numbers, text and bytes are shown like those of the store, and other values as JSON."""
    with suppress(TypeMismatch):
        data = method.result.decode(result)
        if isinstance(data, bytes):
            return data
    value = msgspec.json.decode(result)
    if value is None:
        return replies.Simple("OK") if method.writes else None
    if isinstance(value, str):
        return value.encode()
    return value if type(value) in (int, float) else replies.Simple(result.decode())
