"""EVAL, EVALSHA and SCRIPT.

A script is one command, and so one entry in the log: every server runs it. Scripts are stored in the replicated state
under their SHA-1. Those that were only passed to EVAL are removed when there are too many.
"""

from functools import cache
from hashlib import sha1
from importlib.util import find_spec
from typing import Final

from tfraft.errors import PackageMissing
from tfraft.store import replies
from tfraft.store.arguments import to_integer
from tfraft.store.command import Declarations, counted_keys
from tfraft.store.database import Database
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.interpreter import Interpreter
from tfraft.store.shared import Script, Shared

command = Declarations("script")

MAX_UNLOADED: Final = 500
"""Maximum number of scripts that were not stored by SCRIPT LOAD, as in Redis since 7.4."""

_NO_SCRIPT: Final = b"NOSCRIPT No matching script. Please use EVAL."
_SHA_BYTES: Final = 40


@cache
def is_installed() -> bool:
    """Whether the package lupa, which contains Lua, is installed. It is imported only by the first script."""
    return find_spec("lupa") is not None


def _lacks_lua(args: list[bytes]) -> bool:
    """Without Lua, no server should have to execute the command, so the error is the reply to a query."""
    return not is_installed()


def _declared_keys(args: list[bytes]) -> list[bytes]:
    return counted_keys(args, 2)


@command(
    "EVAL script numkeys [key …] [arg …]",
    since=2,
    arity=-3,
    flags="noscript stale skip_monitor no_mandatory_keys movablekeys may_replicate uses_time",
    keys=None,
    access="RW access update",
    example="\"return redis.call('GET', KEYS[1])\" 1 greeting",
    find_keys=_declared_keys,
    is_read=_lacks_lua,
)
def eval_(database: Database, args: list[bytes]) -> bytes:
    """Run a script in Lua."""
    return _run(database, args, by_sha=False, only_reads=False)


@command(
    "EVALSHA sha1 numkeys [key …] [arg …]",
    since=2,
    arity=-3,
    flags="noscript stale skip_monitor no_mandatory_keys movablekeys may_replicate uses_time",
    keys=None,
    access="RW access update",
    example="d3c21d0c2b9ca22f82737626a27bcaf5d288f99f 1 greeting",
    find_keys=_declared_keys,
    is_read=_lacks_lua,
)
def evalsha(database: Database, args: list[bytes]) -> bytes:
    """Run a stored script."""
    return _run(database, args, by_sha=True, only_reads=False)


@command(
    "EVAL_RO script numkeys [key …] [arg …]",
    since=2,
    arity=-3,
    flags="readonly noscript stale skip_monitor no_mandatory_keys movablekeys uses_time",
    keys=None,
    example="\"return redis.call('GET', KEYS[1])\" 1 greeting",
    find_keys=_declared_keys,
)
def eval_ro(database: Database, args: list[bytes]) -> bytes:
    """Run a script that only reads."""
    return _run(database, args, by_sha=False, only_reads=True)


@command(
    "EVALSHA_RO sha1 numkeys [key …] [arg …]",
    since=2,
    arity=-3,
    flags="readonly noscript stale skip_monitor no_mandatory_keys movablekeys uses_time",
    keys=None,
    example="d3c21d0c2b9ca22f82737626a27bcaf5d288f99f 1 greeting",
    find_keys=_declared_keys,
)
def evalsha_ro(database: Database, args: list[bytes]) -> bytes:
    """Run a stored script that only reads."""
    return _run(database, args, by_sha=True, only_reads=True)


def _run(database: Database, args: list[bytes], by_sha: bool, only_reads: bool) -> bytes:
    """Run the script in `args`, as text or by its SHA-1. If `only_reads`, nothing changes, and it is not stored."""
    sha = args[1].lower() if by_sha else _sha_of(args[1])
    if len(sha) != _SHA_BYTES:
        raise CommandFailed(_NO_SCRIPT)
    script = database.shared.scripts.get(sha) or (None if by_sha else Script(args[1], is_loaded=False))
    count = to_integer(args[2])
    if count < 0:
        raise CommandFailed(b"ERR Number of keys can't be negative")
    if count > len(args) - 3:
        raise CommandFailed(b"ERR Number of keys can't be greater than number of args")
    if script is None:
        raise CommandFailed(_NO_SCRIPT)
    interpreter = interpreter_of(database.shared)
    compiled = interpreter.scripts.get(sha) or interpreter.compile(sha, script.text)
    flags = compiled.flags
    if only_reads:
        if flags.is_declared and flags.may_write:
            raise CommandFailed(b"ERR Can not execute a script with write flag using *_ro command.")
    elif not script.is_loaded:
        _note_use(database, sha, script)
    return interpreter.run(compiled, count, args[3:], database, flags.may_write and not only_reads)


def _sha_of(text: bytes) -> bytes:
    return sha1(text, usedforsecurity=False).hexdigest().encode()


def interpreter_of(shared: Shared) -> Interpreter:
    """The interpreter for the scripts of a store, created on first use. Raises PackageMissing without Lua."""
    interpreter: Interpreter | None = shared.caches.get(Interpreter)
    if interpreter is None:
        if not is_installed():
            raise PackageMissing(
                "Lua scripts need the Python package lupa: run `pip install lupa` for all servers, and restart them"
            )
        interpreter = shared.caches[Interpreter] = Interpreter()
    return interpreter


def _note_use(database: Database, sha: bytes, script: Script) -> None:
    """Make a script the most recently used one. If it is new, store it, and remove the oldest if there are too many."""
    scripts = database.shared.scripts
    is_new = scripts.pop(sha, None) is None
    scripts[sha] = script
    if is_new:
        database.shared.is_extended = True
        unloaded = [name for name, each in scripts.items() if not each.is_loaded]
        for name in unloaded[:-MAX_UNLOADED]:
            del scripts[name]


@command(
    "SCRIPT LOAD script",
    since=2,
    arity=3,
    flags="noscript stale may_replicate",
    keys=None,
    example="\"return redis.call('GET', KEYS[1])\"",
    is_read=_lacks_lua,
)
def script_load(database: Database, args: list[bytes]) -> bytes:
    """Store a script and return its SHA-1."""
    text = args[2]
    sha = _sha_of(text)
    interpreter = interpreter_of(database.shared)
    if sha not in interpreter.scripts:
        interpreter.compile(sha, text)
    database.shared.is_extended = True
    database.shared.scripts[sha] = Script(text, is_loaded=True)
    return replies.bulk(sha)


@command(
    "SCRIPT EXISTS sha1 [sha1 …]",
    since=2,
    arity=-3,
    flags="noscript",
    keys=None,
    example="d3c21d0c2b9ca22f82737626a27bcaf5d288f99f",
)
def script_exists(database: Database, args: list[bytes]) -> bytes:
    """Return for each SHA-1 whether the script is stored."""
    return replies.integers(sha.lower() in database.shared.scripts for sha in args[2:])


@command("SCRIPT FLUSH [ASYNC | SYNC]", since=2, arity=-2, flags="noscript may_replicate", keys=None)
def script_flush(database: Database, args: list[bytes]) -> bytes:
    """Remove all scripts."""
    if len(args) > 3 or not all(word.upper() in (b"SYNC", b"ASYNC") for word in args[2:]):
        raise CommandFailed(b"ERR SCRIPT FLUSH only support SYNC|ASYNC option")
    database.shared.scripts.clear()
    return replies.OK


@command("SCRIPT KILL", since=2, arity=2, flags="noscript allow_busy", keys=None)
def script_kill(database: Database, args: list[bytes]) -> bytes:
    """Return an error, since no script runs for long."""
    raise CommandFailed(b"NOTBUSY No scripts in execution right now.")


@command("SCRIPT DEBUG YES|SYNC|NO", since=2, arity=3, flags="noscript", keys=None, example="NO")
def script_debug(database: Database, args: list[bytes]) -> bytes:
    """Only NO is possible: there is no debugger."""
    mode = args[2].upper()
    if mode in (b"YES", b"SYNC"):
        raise CommandFailed(b"ERR there is no debugger for scripts")
    if mode != b"NO":
        raise CommandFailed(b"ERR Use SCRIPT DEBUG YES/SYNC/NO")
    return replies.OK


@command("SCRIPT HELP", since=2, arity=2, flags="loading stale", keys=None)
def script_help(database: Database, args: list[bytes]) -> bytes:
    """List the SCRIPT commands."""
    return replies.subcommands(
        args[0],
        b"DEBUG (YES|SYNC|NO)",
        b"    Only NO is possible: there is no debugger.",
        b"EXISTS <sha1> [<sha1> ...]",
        b"    Return for each SHA-1 whether the script is stored.",
        b"FLUSH [ASYNC|SYNC]",
        b"    Remove all scripts.",
        b"KILL",
        b"    Return an error, since no script runs for long.",
        b"LOAD <script>",
        b"    Store a script and return its SHA-1.",
        b"HELP",
        b"    Print this help.",
    )
