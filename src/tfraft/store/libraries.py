"""The libraries of FUNCTION LOAD in the replicated state: their code, and the functions that it has registered.

Only a server that executes a function needs Lua (see `scripting/functions.py`). All others store what the leader found.
"""

from collections.abc import Iterable
from typing import Final, NamedTuple

import msgspec

from tfraft.store.failures import CommandFailed

APPEND: Final = b"APPEND"
REPLACE: Final = b"REPLACE"
FLUSH: Final = b"FLUSH"


class LibraryFunction(NamedTuple):
    """The arguments of redis.register_function, apart from the callback."""

    name: bytes
    description: bytes | None
    flags: list[bytes]


class Library(NamedTuple):
    """A library. Its `code` includes the first line, which has the name."""

    name: bytes
    code: bytes
    functions: list[LibraryFunction]


encode_library: Final = msgspec.msgpack.Encoder().encode
decode_library: Final = msgspec.msgpack.Decoder(Library).decode


class Libraries:
    """All libraries. The object never changes, so drafts and snapshots share it.

    Raises CommandFailed if two functions have the same name."""

    __slots__ = ("by_function", "by_name")

    def __init__(self, libraries: Iterable[Library] = ()) -> None:
        self.by_name = {library.name: library for library in libraries}
        self.by_function: dict[bytes, tuple[Library, LibraryFunction]] = {}
        """Each function with its library, by its name in lower case."""
        for library in self.by_name.values():
            for function in library.functions:
                if function.name.lower() in self.by_function:
                    raise CommandFailed(b"ERR Function %b already exists" % function.name)
                self.by_function[function.name.lower()] = library, function

    def joined(self, added: list[Library], policy: bytes) -> "Libraries":
        """These libraries and the added ones. Raises CommandFailed if a name is taken.

        With the policy REPLACE, an added library replaces one of the same name, and with FLUSH all."""
        for library in added if policy == APPEND else ():
            if library.name in self.by_name:
                raise CommandFailed(b"ERR Library %b already exists" % library.name)
        return Libraries(added if policy == FLUSH else [*self.without(*(one.name for one in added)), *added])

    def without(self, *names: bytes) -> list[Library]:
        """All libraries but those with these names."""
        return [library for name, library in self.by_name.items() if name not in names]
