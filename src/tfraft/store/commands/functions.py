"""FUNCTION and FCALL: named functions in Lua, which are loaded as libraries.

The commands with the flag `runs_lua` run Lua code. A node runs them on a draft (`store/draft.py`) and logs only their
effects (see `scripting/functions.py`). Their handlers here run that code only in a store without a node.
"""

from typing import Final

import msgspec

from tfraft.store import dump_format, replies
from tfraft.store.arguments import wrong_subcommand
from tfraft.store.command import Declarations
from tfraft.store.commands.scripts import declared_keys
from tfraft.store.failures import CommandFailed
from tfraft.store.glob import compile_glob
from tfraft.store.own_scripts import run_own_script
from tfraft.store.state.database import Database
from tfraft.store.state.libraries import FLUSH, REPLACE, Libraries, Library, LibraryFunction, decode_library

command = Declarations("script")

_NEEDS_A_NODE: Final = b"-ERR functions run only on a server of a cluster\r\n"
_ENGINE: Final = b"LUA"


def _run(database: Database, args: list[bytes]) -> bytes:
    return _NEEDS_A_NODE if database.shared.has_log else run_own_script(database, args)


@command(
    "FCALL function numkeys [key …] [arg …]",
    since=4,
    arity=-3,
    flags="noscript stale skip_monitor no_mandatory_keys movablekeys may_replicate uses_time runs_lua",
    keys=None,
    access="RW access update",
    example="greet 1 greeting",
    find_keys=declared_keys,
)
def fcall(database: Database, args: list[bytes]) -> bytes:
    """Call a function of a library."""
    return _run(database, args)


@command(
    "FCALL_RO function numkeys [key …] [arg …]",
    since=4,
    arity=-3,
    flags="readonly noscript stale skip_monitor no_mandatory_keys movablekeys uses_time runs_lua",
    keys=None,
    example="greet 1 greeting",
    find_keys=declared_keys,
)
def fcall_ro(database: Database, args: list[bytes]) -> bytes:
    """Call a function that has the flag no-writes."""
    return _run(database, args)


@command(
    "FUNCTION LOAD [REPLACE] code",
    since=4,
    arity=-3,
    flags="write denyoom noscript runs_lua",
    keys=None,
    example="\"#!lua name=greetings\\nredis.register_function('greet', function(keys) return 'hello' end)\"",
)
def function_load(database: Database, args: list[bytes]) -> bytes:
    """Store a library of functions, and return its name."""
    return _run(database, args)


@command(
    "FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE]", since=4, arity=-2, flags="noscript", keys=None, example="WITHCODE"
)
def function_list(database: Database, args: list[bytes]) -> bytes:
    """Return the libraries and their functions."""
    pattern = None
    with_code = False
    words = iter(args[2:])
    for word in words:
        if word.upper() == b"WITHCODE" and not with_code:
            with_code = True
        elif word.upper() != b"LIBRARYNAME" or pattern is not None:
            raise CommandFailed(b"ERR Unknown argument " + word)
        elif (pattern := next(words, None)) is None:
            raise CommandFailed(b"ERR library name argument was not given")
    glob = compile_glob(b"*" if pattern is None else pattern.lower())
    libraries = database.shared.libraries.by_name
    matching = [library for name, library in libraries.items() if glob.matches(name.lower())]
    return replies.array([_library(library, with_code) for library in matching])


def _library(library: Library, with_code: bool) -> bytes:
    fields = {
        b"library_name": replies.bulk(library.name),
        b"engine": replies.bulk(_ENGINE),
        b"functions": replies.array([_function(function) for function in library.functions]),
    }
    if with_code:
        fields[b"library_code"] = replies.bulk(library.code)
    return replies.named_map(fields)


def _function(function: LibraryFunction) -> bytes:
    flags = b"~%d\r\n%b" % (len(function.flags), b"".join(map(replies.simple, function.flags)))
    description = replies.bulk_or_nil(function.description)
    return replies.named_map({b"name": replies.bulk(function.name), b"description": description, b"flags": flags})


@command("FUNCTION DELETE library", since=4, arity=3, flags="write noscript", keys=None, example="greetings")
def function_delete(database: Database, args: list[bytes]) -> bytes:
    """Remove a library."""
    if args[2] not in database.shared.libraries.by_name:
        raise CommandFailed(b"ERR Library not found")
    database.shared.libraries.remove(args[2])
    return replies.OK


@command("FUNCTION FLUSH [ASYNC | SYNC]", since=4, arity=-2, flags="write noscript", keys=None)
def function_flush(database: Database, args: list[bytes]) -> bytes:
    """Remove all libraries."""
    if len(args) > 3:
        raise wrong_subcommand(args)
    if len(args) == 3 and args[2].upper() not in (b"SYNC", b"ASYNC"):
        raise CommandFailed(b"ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
    database.shared.libraries = Libraries()
    return replies.OK


@command("FUNCTION DUMP", since=4, arity=2, flags="noscript", keys=None)
def function_dump(database: Database, args: list[bytes]) -> bytes:
    """Return all libraries in a binary format, for FUNCTION RESTORE here or in Redis."""
    codes = [library.code for library in database.shared.libraries.by_name.values()]
    return replies.bulk(dump_format.dump_libraries(codes))


@command(
    "FUNCTION RESTORE payload [FLUSH | APPEND | REPLACE]",
    since=4,
    arity=-3,
    flags="write denyoom noscript runs_lua",
    keys=None,
    example="payload REPLACE",
)
def function_restore(database: Database, args: list[bytes]) -> bytes:
    """Add the libraries in a reply of FUNCTION DUMP."""
    return _run(database, args)


@command("FUNCTION STATS", since=4, arity=2, flags="noscript allow_busy", keys=None)
def function_stats(database: Database, args: list[bytes]) -> bytes:
    """Return the numbers of libraries and functions."""
    libraries = database.shared.libraries
    counts = {b"libraries_count": len(libraries.by_name), b"functions_count": len(libraries.by_function)}
    engine = replies.named_map({name: replies.integer(count) for name, count in counts.items()})
    return replies.named_map({b"running_script": replies.NIL, b"engines": replies.named_map({_ENGINE: engine})})


@command("FUNCTION KILL", since=4, arity=2, flags="noscript allow_busy", keys=None)
def function_kill(database: Database, args: list[bytes]) -> bytes:
    """Return an error: a function that runs for too long is stopped anyway."""
    raise CommandFailed(b"NOTBUSY No scripts in execution right now.")


@command("FUNCTION HELP", since=4, arity=2, flags="loading stale", keys=None)
def function_help(database: Database, args: list[bytes]) -> bytes:
    """List the FUNCTION commands."""
    lines = []
    for declared in command.commands:
        if declared.name.startswith("FUNCTION "):
            lines.append(declared.usage.removeprefix("FUNCTION ").encode())
            lines.append(b"    " + declared.summary.encode())
    return replies.subcommands(args[0], *lines)


@command("TF.LIBRARIES (FLUSH | APPEND | REPLACE) [library …]", since=4, arity=-2, flags="write", keys=None)
def tf_libraries(database: Database, args: list[bytes]) -> bytes:
    """Store libraries whose code the leader has run."""
    try:
        added = [decode_library(encoded) for encoded in args[2:]]
    except msgspec.MsgspecError:
        raise CommandFailed(b"ERR the arguments must be encoded libraries") from None
    shared = database.shared
    libraries = Libraries() if args[1] == FLUSH else shared.libraries
    libraries.add(added, may_replace=args[1] == REPLACE)
    shared.libraries = libraries
    shared.is_extended = True
    return replies.OK
