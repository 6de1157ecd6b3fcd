"""Finds the scripts in a request, also within transactions and other wrappers, and replaces them.

A script must not enter the log. The leader first makes a draft: it executes the request on trial, and replaces each
script with a TF.EFFECTS, which has the script's writes and its reply (see `node/service/drafting/`). A wrapper is an
internal command that contains others: TF.EACH is a batch, TF.EXEC a transaction, and TF.IN selects a database.

Three other kinds of command are found in the same pass, because the leader must examine them, too:

* one of `_ONLY_FROM_LEADERS` from a client, which is refused;
* a command that clients may no longer use, which is refused (see `store/refused.py`);
* with a memory limit, a command that "expands": it may add far more than its own size (see `store/growth.py`).

The leader asks for every write, so two quick filters examine the encoded bytes first: `_PLAIN` and `_may_have_script`.
**A new command of these kinds must get through both,** or it enters the log unchecked. Only one that expands needs no
change here, since its flag suffices.
"""

import re
from collections.abc import Callable
from functools import cache
from operator import itemgetter
from typing import Final

from tfraft.errors import CommandError
from tfraft.store import codec, registry
from tfraft.store.growth import compact_start, contains_expanding
from tfraft.store.refused import why_refused
from tfraft.store.selection import IN
from tfraft.store.transactions import EXEC, commands_in
from tfraft.support.batch_format import EACH

Replace = Callable[[list[bytes]], list[bytes]]

_ONLY_FROM_LEADERS: Final = frozenset(("TF.EFFECTS", "TF.KEEP", "TF.LIBRARIES"))
"""The results of running Lua. From a client, they would bypass the limits of scripts and the check of new code."""
_start_of: Final = itemgetter(slice(5))
"""The five bytes of an encoded command that `_PLAIN` and `growth.compact_start` examine."""
_PLAIN: Final = rb"[\x91-\x9f]\xc4..[^VCFUB]"
"""Matches the start of most encoded commands that cannot contain a script. In MessagePack, these bytes are an array of
1 to 15 words (`repeats.FEW_WORDS`), the mark of a short binary string, its length, and the first two letters of the
name. The second letter excludes EVAL…, SCRIPT, FCALL…, FUNCTION, OBJECT and TF.…"""


def _may_have_script(command: bytes) -> bool:
    """Whether an encoded command contains the name of a command that `has_script` may find.

    Much faster than decoding it. In the encoding, each word follows a byte with its length, as in `\\6script`."""
    find = command.lower().find
    return (
        find(b"eval") >= 0
        or find(b"fcall") >= 0
        or find(b"\6script") >= 0
        or find(b"\10function") >= 0
        or find(b"tf.effects") >= 0
        or find(b"tf.keep") >= 0
        or find(b"tf.libraries") >= 0
        or find(b"\10idletime") >= 0  # This and the next three may be refused.
        or find(b"xread") >= 0
        or find(b"xclaim") >= 0
        or find(b"sort") >= 0
    )


@cache
def _plain_test(is_also_compact: bool) -> Callable[[bytes], object]:
    """The test for `_PLAIN`. With `is_also_compact`, it also fails for a command that may expand."""
    condition = b"(?=%b)" % compact_start().pattern if is_also_compact else b""
    return re.compile(condition + _PLAIN, re.DOTALL | re.IGNORECASE).match


def contains_script(command: bytes) -> bool:
    """Like `has_script`, for an encoded command."""
    return needs_draft(command, has_memory_limit=False)


def needs_draft(command: bytes, has_memory_limit: bool) -> bool:
    """Whether an encoded command contains a script or, with a memory limit, a command that expands.

    The leader calls this for every write."""
    is_plain = _plain_test(has_memory_limit)
    if is_plain(command):
        return False
    try:
        args = codec.decode(command)
    except CommandError:
        return False
    # For a batch of SETs, this takes half as long as searching their values.
    if args[0] == EACH:
        distinct_starts = dict.fromkeys(map(_start_of, args[1:]))
        if all(map(is_plain, distinct_starts)):
            return False
    if _may_have_script(command) and has_script(args):
        return True
    parts = args[1:] if args[0] == EACH else [command]
    return has_memory_limit and any(contains_expanding(part) for part in parts if not is_plain(part))


def is_script(args: list[bytes]) -> bool:
    """Whether the command itself is a script, in Lua or as a method of an object."""
    command = registry.resolve(args)
    return not isinstance(command, bytes) and command.needs_draft


def has_script(args: list[bytes], depth_left: int = registry.MAX_DEPTH) -> bool:
    """Whether the command, or one that it wraps, is a script or one of `_ONLY_FROM_LEADERS`.

    Also true if it is nested too deeply to tell, or must be refused, which is done as for a misplaced script."""
    command = registry.resolve(args)
    if isinstance(command, bytes):
        return False
    if command.wraps is None:
        return command.needs_draft or command.name in _ONLY_FROM_LEADERS or bool(why_refused(command, args))
    return not depth_left or any(has_script(inner, depth_left - 1) for inner in command.wraps(args))


def refusal_in(args: list[bytes], depth_left: int = registry.MAX_DEPTH) -> bytes:
    """Why the command, or one that it wraps, must be refused (see `store/refused.py`); empty if none must."""
    command = registry.resolve(args)
    if isinstance(command, bytes):
        return b""
    if command.wraps is None:
        return why_refused(command, args)
    reasons = (refusal_in(inner, depth_left - 1) for inner in command.wraps(args) if depth_left)
    return next(filter(None, reasons), b"")


def replace_scripts(command: bytes, replace: Replace) -> bytes:
    """An encoded command in which each part that may have a script is replaced with the result of `replace`."""
    return replace_parts(command, replace, _may_have_script)


def replace_parts(
    command: bytes, replace: Replace, selects: Callable[[bytes], bool], depth_left: int = registry.MAX_DEPTH
) -> bytes:
    """An encoded command in which some parts are replaced with the result of `replace`.

    The parts are the commands in TF.EACH, TF.EXEC and TF.IN, in order. A part is replaced only if `selects` is true for
    it, and for the commands that wrap it."""
    if not selects(command):
        return command
    try:
        args = codec.decode(command)
    except CommandError:
        return command
    name = args[0].upper()
    if name in (EACH, EXEC) and len(args) > 1 and depth_left:
        start = 1 if name == EACH else len(args) - len(commands_in(args))
        parts = [replace_parts(part, replace, selects, depth_left - 1) for part in args[start:]]
        return codec.encode(args[:start] + parts)
    start = 2 if name == IN and len(args) > 2 else 0
    return codec.encode(args[:start] + replace(args[start:]))
