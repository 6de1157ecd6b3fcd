"""The arguments of the commands that run the code of a library: FUNCTION LOAD, FUNCTION RESTORE and FCALL.

They are executed like scripts (see `effects.py`). Loading runs the code once, to find its functions, and logs the
result as a TF.LIBRARIES command. A server that has to call a function runs the code again if its interpreter has not
loaded the library yet.
"""

import re
from typing import Final

from tfraft.store import dump_format
from tfraft.store.arguments import to_integer, wrong_subcommand
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.shebang import Flags
from tfraft.store.scripting.stored import ScriptInvocation, checked_key_count
from tfraft.store.state.libraries import APPEND, FLUSH, REPLACE, Libraries, Library, Script
from tfraft.support.record import record

_NAME: Final = re.compile(rb"\w+")
_BAD_NAME: Final = (
    b"ERR Library names can only contain letters, numbers, or underscores(_) and must be at least one character long"
)


@record
class Installation:
    """Libraries to add, as their code by name, and the policy for existing ones: APPEND, REPLACE or FLUSH."""

    codes: dict[bytes, bytes]
    policy: bytes


def parse_installation(libraries: Libraries, args: list[bytes]) -> Installation:
    """The arguments of FUNCTION LOAD or FUNCTION RESTORE. Raises CommandFailed."""
    if args[1].upper() == b"RESTORE":
        return _parse_restore(args)
    for option in args[2:-1]:
        if option.upper() != REPLACE:
            raise CommandFailed(b"ERR Unknown option given: " + option)
    name = _name_in(args[-1])
    if len(args) == 3 and name in libraries.by_name:
        raise CommandFailed(b"ERR Library '%b' already exists" % name)
    return Installation({name: args[-1]}, REPLACE)


def _parse_restore(args: list[bytes]) -> Installation:
    if len(args) > 4:
        raise wrong_subcommand(args)
    policy = args[3].upper() if len(args) > 3 else APPEND
    if policy not in (APPEND, REPLACE, FLUSH):
        raise CommandFailed(b"ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
    if not dump_format.is_intact(args[2]):
        raise CommandFailed(b"ERR DUMP payload version or checksum are wrong")
    try:
        return Installation({_name_in(code): code for code in dump_format.restore_libraries(args[2])}, policy)
    except ValueError:
        raise CommandFailed(b"ERR given type is not a function") from None


def _name_in(code: bytes) -> bytes:
    """The name in the first line of a library, such as `#!lua name=counters`."""
    first, line_end, _ = code.partition(b"\n")
    if not code.startswith(b"#!"):
        raise CommandFailed(b"ERR Missing library metadata")
    if not line_end:
        raise CommandFailed(b"ERR Invalid library metadata")
    engine, *options = first.split()
    name = None
    for option in options:
        if not option.lower().startswith(b"name="):
            raise CommandFailed(b"ERR Invalid metadata value given: " + option)
        if name is not None:
            raise CommandFailed(b"ERR Invalid metadata value, name argument was given multiple times")
        name = option.partition(b"=")[2].strip(b"\"'")
    if name is None:
        raise CommandFailed(b"ERR Library name was not given")
    if not _NAME.fullmatch(name):
        raise CommandFailed(_BAD_NAME)
    if engine.lower() != b"#!lua":
        raise CommandFailed(b"ERR Engine '%b' not found" % engine[2:])
    return name


def parse_function_call(libraries: Libraries, args: list[bytes]) -> tuple[ScriptInvocation, Library, Flags]:
    """The call in the arguments of FCALL or FCALL_RO, with the name in place of a SHA-1. Raises CommandFailed."""
    found = libraries.by_function.get(args[1].lower())
    if found is None:
        raise CommandFailed(b"ERR Function not found")
    library, function = found
    key_count = checked_key_count(to_integer(args[2], b"ERR Bad number of keys provided"), args)
    script = Script(library.code, is_loaded=True)
    only_reads = args[0].upper() == b"FCALL_RO"
    call = ScriptInvocation(sha=function.name, script=script, key_count=key_count, only_reads=only_reads)
    flags = Flags.of(function.flags)
    return call, library, flags
