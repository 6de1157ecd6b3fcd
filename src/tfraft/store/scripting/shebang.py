"""The first line of a script, such as `#!lua flags=no-writes`."""

from typing import Final

from tfraft.store.failures import CommandFailed
from tfraft.support.record import record

_KNOWN_FLAGS: Final = (b"no-writes", b"allow-oom", b"allow-stale", b"no-cluster", b"allow-cross-slot-keys")


@record
class Flags:
    """The flags of a script. `is_declared` is true if it has a `#!lua` line. `allows_oom` lets it write at the memory
    limit."""

    is_declared: bool
    may_write: bool
    allows_oom: bool = False

    @classmethod
    def of(cls, names: list[bytes]) -> Flags:
        """The flags of a script or a function that declares these."""
        return cls(is_declared=True, may_write=b"no-writes" not in names, allows_oom=b"allow-oom" in names)


_NO_FLAGS: Final = Flags(is_declared=False, may_write=True)


def parse_shebang(text: bytes, *, may_be_empty: bool = True) -> tuple[Flags, bytes]:
    """The flags of a script, and its code, without the text of the first line. Raises CommandFailed.

    In old logs, `flags=` without a flag is an error."""
    if not text.startswith(b"#!"):
        return _NO_FLAGS, text
    first, line_end, code = text.partition(b"\n")
    if not line_end:
        raise CommandFailed(b"ERR Invalid script shebang")
    engine, *options = first.split() or [b""]
    if engine != b"#!lua":
        raise CommandFailed(b"ERR Unexpected engine in script shebang: " + engine)
    flags: list[bytes] = []
    for option in options:
        if not option.startswith(b"flags="):
            raise CommandFailed(b"ERR Unknown lua shebang option: " + option)
        if option != b"flags=" or not may_be_empty:
            flags += option.removeprefix(b"flags=").split(b",")
    for flag in flags:
        if flag not in _KNOWN_FLAGS:
            raise CommandFailed(b"ERR Unexpected flag in script shebang: " + flag)
    return Flags.of(flags), b"\n" + code


def declares_no_writes(text: bytes | None) -> bool:
    """Whether there is a script, and it has a valid first line with the flag `no-writes`."""
    try:
        return text is not None and not parse_shebang(text)[0].may_write
    except CommandFailed:
        return False
