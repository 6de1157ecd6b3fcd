"""Finds the scripts in a request, also within transactions and other wrappers, and replaces them."""

import re
from collections.abc import Callable
from operator import itemgetter
from typing import Final

from tfraft.errors import CommandError
from tfraft.store import codec, registry
from tfraft.store.numbers import parse_integer
from tfraft.store.selection import IN
from tfraft.store.transactions import EACH, EXEC

FIRST_VERSION: Final = 3
"""The first cluster version whose log contains the effects of scripts."""

Replace = Callable[[list[bytes]], list[bytes]]

_start_of: Final = itemgetter(slice(5))
_is_plain: Final = re.compile(rb"[\x91-\x9f]\xc4..[^VCFU]", re.DOTALL | re.IGNORECASE).match
"""Matches the start of most encoded commands, by the second letter of their names, but never EVAL…, SCRIPT, FCALL…,
FUNCTION or TF.…"""


def _may_have_script(command: bytes) -> bool:
    """Whether an encoded command contains the name of a command for scripts. Much faster than decoding it.

    The length of a word precedes it."""
    find = command.lower().find
    return find(b"eval") >= 0 or find(b"fcall") >= 0 or find(b"\6script") >= 0 or find(b"\10function") >= 0


def contains_script(command: bytes) -> bool:
    """Like `has_script`, for an encoded command. The leader calls this for every write."""
    if _is_plain(command):
        return False
    try:
        args = codec.decode(command)
    except CommandError:
        return False
    # For a batch of SETs, this takes half as long as searching their values.
    if args[0] == EACH and all(map(_is_plain, dict.fromkeys(map(_start_of, args[1:])))):
        return False
    return _may_have_script(command) and has_script(args)


def is_script(args: list[bytes]) -> bool:
    """Whether the command itself is a script, in Lua or as a method of an object."""
    command = registry.resolve(args)
    return not isinstance(command, bytes) and command.needs_draft


def has_script(args: list[bytes], depth_left: int = registry.MAX_DEPTH) -> bool:
    """Whether the command, or one that it wraps, is a script. Also true if it is nested too deeply to tell."""
    command = registry.resolve(args)
    if isinstance(command, bytes):
        return False
    if command.wraps is None:
        return command.needs_draft
    return not depth_left or any(has_script(inner, depth_left - 1) for inner in command.wraps(args))


def replace_scripts(command: bytes, replace: Replace, depth_left: int = registry.MAX_DEPTH) -> bytes:
    """An encoded command in which each part that may have a script is replaced with the result of `replace`.

    The parts are the commands in TF.EACH, TF.EXEC and TF.IN, in order."""
    if not _may_have_script(command):
        return command
    try:
        args = codec.decode(command)
    except CommandError:
        return command
    name = args[0].upper()
    if name in (EACH, EXEC) and len(args) > 1 and depth_left:
        start = 1 if name == EACH else 2 + 2 * max(parse_integer(args[1]) or 0, 0)
        return codec.encode(args[:start] + [replace_scripts(part, replace, depth_left - 1) for part in args[start:]])
    start = 2 if name == IN and len(args) > 2 else 0
    return codec.encode(args[:start] + replace(args[start:]))
