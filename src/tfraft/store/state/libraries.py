"""Lua code in the replicated state: scripts, and the libraries of FUNCTION LOAD with the functions that they register.

Only a server that executes a function needs Lua (see `scripting/functions.py`). The other servers store the list of
functions that the leader found.
"""

from collections.abc import MutableMapping
from typing import Final, NamedTuple

import msgspec

from tfraft.store.failures import CommandFailed
from tfraft.store.types.overlay import Overlay
from tfraft.support.record import record

APPEND: Final = b"APPEND"
REPLACE: Final = b"REPLACE"
FLUSH: Final = b"FLUSH"


@record
class Script:
    """A script in Lua. If `is_loaded`, it was stored by SCRIPT LOAD and stays; otherwise EVAL has stored it."""

    text: bytes
    is_loaded: bool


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
    """All libraries, in the order in which they were added."""

    __slots__ = ("by_function", "by_name")

    def __init__(self) -> None:
        self.by_name: MutableMapping[bytes, Library] = {}
        self.by_function: MutableMapping[bytes, tuple[Library, LibraryFunction]] = {}
        """Each function with its library, by its name in lower case."""

    def draft(self) -> Libraries:
        """A copy that is valid until these libraries change. It takes the same time however many there are."""
        draft = Libraries()
        if self.by_name:
            draft.by_name = Overlay(self.by_name)
            draft.by_function = Overlay(self.by_function)
        return draft

    def add(self, added: list[Library], may_replace: bool = False) -> None:
        """Add libraries with different names. Raises CommandFailed, without any change, if a name is taken."""
        replaced = {library.name for library in added if library.name in self.by_name}
        if replaced and not may_replace:
            raise CommandFailed(b"ERR Library %b already exists" % min(replaced))
        functions: dict[bytes, tuple[Library, LibraryFunction]] = {}
        for library in added:
            for function in library.functions:
                name = function.name.lower()
                owner, _ = self.by_function.get(name, (None, None))
                is_taken = owner is not None and owner.name not in replaced
                if is_taken or name in functions:
                    raise CommandFailed(b"ERR Function %b already exists" % function.name)
                functions[name] = library, function
        for name in replaced:
            self.remove(name)
        self.by_name.update((library.name, library) for library in added)
        self.by_function.update(functions)

    def remove(self, name: bytes) -> None:
        """Remove a library, which must exist."""
        for function in self.by_name.pop(name).functions:
            del self.by_function[function.name.lower()]
