"""The leader's side of the arguments of a call: decodes them, and checks that nothing of them is lost or misread."""

from typing import Any, Final

import msgspec

from tfraft.errors import TypeMismatch
from tfraft.objects.calls import Extras
from tfraft.objects.definition import RESULT, MethodSignature
from tfraft.objects.hashes import Keyspace
from tfraft.objects.needs import Needs
from tfraft.objects.raised import encode_error
from tfraft.objects.shapes import conflict_between, dropped_from, missing_from, part_of
from tfraft.objects.values import SEPARATOR, ValueCodec
from tfraft.store.failures import CommandFailed

_ARGUMENTS: Final = ValueCodec("the arguments", dict[str, msgspec.Raw])
_EXTRAS: Final = ValueCodec("the arguments", Extras)
_NO_EXTRAS: Final = Extras()

_Given = dict[str, msgspec.Raw]


def extras_in(encoded: bytes) -> Extras:
    """What follows the arguments. Raises TypeMismatch."""
    rest = encoded.partition(SEPARATOR)[2]
    return _EXTRAS.decode(rest) if rest else _NO_EXTRAS


def decoded_arguments(method: MethodSignature, encoded: bytes) -> dict[str, Any]:
    """The arguments by name. Raises TypeMismatch."""
    return _decoded(method, _ARGUMENTS.decode(encoded.partition(SEPARATOR)[0]), extras_in(encoded))


def checked_arguments(
    method: MethodSignature, args: list[bytes], needs: Needs, database: Keyspace
) -> tuple[dict[str, Any], Extras]:
    """The arguments of the call with the words `args`, if this server should run it.

    Raises CommandFailed or TypeMismatch."""
    if method.plain and (arguments := method.plain.decode(args[3].removesuffix(method.plain_ending))) is not None:
        return arguments, _NO_EXTRAS
    given, extras = _ARGUMENTS.decode(args[3].partition(SEPARATOR)[0]), extras_in(args[3])
    if extras.digest == method.digest:
        return _decoded(method, given, extras), extras
    if extras.digest and extras.shape is None:
        raise CommandFailed(f"SHAPE the server has another version of {method.title}".encode())
    missing = missing_from(method.shape, extras.shape or {})
    needed = part_of(missing, given) | {name: [] for name in given if name not in method.parameters}
    try:
        if conflict := conflict_between(method.shape, part_of(missing, [*given, RESULT])):
            needed = missing
            raise TypeMismatch(f"{method.title} differs on the leader: for the caller, {conflict}")
        arguments = _decoded(method, given, extras)
        if dropped := _dropped(method, given, arguments, trusts_hooks=extras.shape is None):
            needed = needed or {dropped: []}
            raise TypeMismatch(f"{method.title} has no attribute {dropped:.200} on the leader, which would ignore it")
    except TypeMismatch as error:
        if not needed:
            raise
        lacking = f"{min(needed):.200} in {method.title}"
        needs.refuse(args, database, needed, lacking, b"RAISED " + encode_error(error, ""))
    if missing and not extras.accepts_unstored:
        needs.prefer(args, database, missing)
    return arguments, extras


def _decoded(method: MethodSignature, given: _Given, extras: Extras) -> dict[str, Any]:
    if unknown := given.keys() - method.parameters.keys():
        raise TypeMismatch(f"{method.title} has no parameter {min(unknown)!r:.100} on the leader")
    return {name: method.parameters[name].decode(one, extras.forms.get(name)) for name, one in given.items()}


def _dropped(method: MethodSignature, given: _Given, arguments: dict[str, Any], *, trusts_hooks: bool) -> str:
    """The path of an attribute that is in the JSON, but not in the arguments; empty if there is none."""
    for name, value in arguments.items() if method.has_records else ():
        for path in dropped_from(msgspec.json.decode(given[name]), value, name, trusts_hooks=trusts_hooks):
            return path
    return ""
