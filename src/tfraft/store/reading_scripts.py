"""Keeps scripts that cannot write out of the log, although they are called with EVAL, EVALSHA or FCALL.

A script cannot write if it has the flag `no-writes`, or if its text shows that it calls only commands that read. The
store answers a query with such calls, also in a transaction. If one of them may write, or an EVAL has to store its
script, it refuses the query like any other with a write, and the sender repeats it as a write.

So the sender chooses first (`resp/reading_scripts.py`, `client/sending/reading_scripts.py`). A write that the leader
answered without an entry would be unknown to its session, and a delayed copy of it could be executed again.
"""

import re
from typing import Final

from tfraft.store import registry
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.finding import replace_scripts
from tfraft.store.scripting.shebang import parse_shebang
from tfraft.store.scripting.stored import MAX_UNLOADED, sha_of
from tfraft.store.state.database import Shared

_WAY_TO_COMMANDS: Final = re.compile(
    rb"""\bredis\.p?call\s*\(\s*(['"])(?P<name>\w+)\1\s*[,)]"""
    rb"|\bredis\.(?P<harmless>status_reply|error_reply|sha1hex|setresp|log|LOG_\w+)\b"
    rb"|\b(redis|_G|getfenv|load|loadstring)\b"
)
"""Matches wherever a script could reach the table `redis`. A match in a comment or a string errs on the safe side."""
_ALIAS: Final = re.compile(rb"\blocal\s+(\w+)\s*=\s*redis\.p?call\b(?=\s*[\w;])")
"""Matches `local rcall = redis.call` at the end of a statement."""

_known: Final[dict[bytes, bool]] = {}
"""The results of `cannot_write`, by SHA-1."""


def cannot_write(text: bytes, sha: bytes = b"") -> bool:
    """Whether the script with this text only reads, whatever its arguments and the data. Its `sha` saves time."""
    sha = sha or sha_of(text)
    if (is_read := _known.get(sha)) is None:
        if len(_known) >= 2 * MAX_UNLOADED:
            _known.clear()
        is_read = _known[sha] = _names_only_reads(text)
    return is_read


def _names_only_reads(text: bytes) -> bool:
    try:
        flags, code = parse_shebang(text)
    except CommandFailed:
        return False
    if flags.is_declared:
        return not flags.may_write
    if aliases := set(_ALIAS.findall(code)):
        code = _ALIAS.sub(b"", code)
        code = re.sub(rb"\w+", lambda word: b"redis.call" if word[0] in aliases else word[0], code)
    return all(_is_harmless(use) for use in _WAY_TO_COMMANDS.finditer(code))


def _is_harmless(use: re.Match[bytes]) -> bool:
    """Whether a match of `_WAY_TO_COMMANDS` cannot write."""
    if use["name"]:
        return _is_read(use["name"])
    return use["harmless"] is not None


def _is_read(name: bytes) -> bool:
    command = registry.find([name])
    return name.upper() == b"TIME" if command is None else not command.writes


def may_write(shared: Shared, args: list[bytes]) -> bool:
    """False if the command calls a script or a function that cannot write, or that does not exist."""
    match args[0].upper():
        case b"EVAL":
            return not cannot_write(args[1])
        case b"EVALSHA":
            sha = args[1].lower()
            script = shared.scripts.get(sha)
            return script is not None and not cannot_write(script.text, sha)
        case b"FCALL":
            found = shared.libraries.by_function.get(args[1].lower())
            return found is not None and b"no-writes" not in found[1].flags
        case _:
            return True


def with_reading_calls(shared: Shared, command: bytes) -> bytes:
    """An encoded command with the `_RO` form of each call that would change nothing."""

    def as_read(args: list[bytes]) -> list[bytes]:
        if len(args) < 2 or may_write(shared, args):
            return args
        name = args[0].upper()
        if name == b"EVAL" and sha_of(args[1]) not in shared.scripts:
            return args  # It has to store its script.
        return [name + b"_RO", *args[1:]]

    return replace_scripts(command, as_read)
