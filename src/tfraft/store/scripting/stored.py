"""The scripts in the replicated state, under their SHA-1, and the arguments that call one.

Scripts from SCRIPT LOAD stay. Scripts that were only passed to EVAL are removed when there are too many.
"""

from functools import lru_cache
from hashlib import sha1
from typing import Final

from tfraft.store.arguments import to_integer
from tfraft.store.failures import CommandFailed
from tfraft.store.scripting.shebang import Flags
from tfraft.store.state.database import Shared
from tfraft.store.state.libraries import Script
from tfraft.support.record import record

MAX_UNLOADED: Final = 500
"""Maximum number of scripts that were not stored by SCRIPT LOAD, as in Redis since 7.4."""

NOT_READ_ONLY: Final = b"ERR Can not execute a script with write flag using *_ro command."
_NO_SCRIPT: Final = b"NOSCRIPT No matching script. Please use EVAL."
_SHA_BYTES: Final = 40
_MAX_CACHED_BYTES: Final = 16 * 1024


@record
class ScriptInvocation:
    """A call of a script. If it `only_reads`, as with EVAL_RO, nothing changes, and the script is not stored."""

    sha: bytes
    script: Script
    key_count: int
    only_reads: bool

    def may_write(self, flags: Flags) -> bool:
        """Whether the script, which has these flags, may write. Raises CommandFailed if they forbid the call."""
        if self.only_reads and flags.is_declared and flags.may_write:
            raise CommandFailed(NOT_READ_ONLY)
        return flags.may_write and not self.only_reads


def parse_call(shared: Shared, args: list[bytes]) -> ScriptInvocation:
    """The call in the arguments of EVAL, EVALSHA, EVAL_RO or EVALSHA_RO. Raises CommandFailed."""
    name = args[0].upper()
    by_sha = name.startswith(b"EVALSHA")
    sha = args[1].lower() if by_sha else sha_of(args[1])
    if len(sha) != _SHA_BYTES:
        raise CommandFailed(_NO_SCRIPT)
    script = shared.scripts.get(sha)
    if script is None and not by_sha:
        script = Script(args[1], is_loaded=False)
    count = checked_key_count(to_integer(args[2]), args)
    if script is None:
        raise CommandFailed(_NO_SCRIPT)
    return ScriptInvocation(sha, script, key_count=count, only_reads=name.endswith(b"_RO"))


def checked_key_count(count: int, args: list[bytes]) -> int:
    """The number of keys in the call `args`. Raises CommandFailed if it is impossible."""
    if count < 0:
        raise CommandFailed(b"ERR Number of keys can't be negative")
    if count > len(args) - 3:
        raise CommandFailed(b"ERR Number of keys can't be greater than number of args")
    return count


def sha_of(text: bytes) -> bytes:
    """The SHA-1 in hexadecimal."""
    return _cached_sha(text) if len(text) <= _MAX_CACHED_BYTES else _sha(text)


def _sha(text: bytes) -> bytes:
    return sha1(text, usedforsecurity=False).hexdigest().encode()


_cached_sha: Final = lru_cache(64)(_sha)


def note_use(shared: Shared, sha: bytes, script: Script) -> None:
    """Store a script. Unless it comes from SCRIPT LOAD, it becomes the most recently used script, and may evict the
    least recently used one."""
    scripts = shared.scripts
    is_new = not script.is_loaded and sha not in scripts
    if not script.is_loaded:
        scripts.pop(sha, None)  # Adding it again moves it to the end.
    scripts[sha] = script
    shared.is_extended = True
    if is_new:
        unloaded = [name for name, stored in scripts.items() if not stored.is_loaded]
        for name in unloaded[:-MAX_UNLOADED]:
            del scripts[name]
