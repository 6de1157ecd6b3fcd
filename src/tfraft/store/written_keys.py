"""Which writes *conflict*, so that their order matters: those that name the same key, in whichever database.

A write without keys, such as FLUSHDB, conflicts with every other. A script counts with the keys that it declares, and a
method of an object declares none.
"""

from collections.abc import Iterator, Set
from typing import Final

from tfraft.store import registry

EVERY_KEY: Final = None

WrittenKey = bytes | None


def written_keys(args: list[bytes]) -> Iterator[WrittenKey]:
    """The keys of a write, and of those that it wraps. Other commands, and invalid ones, have none."""
    command = registry.find(args)
    if command is None or not command.takes(len(args) - 1) or not command.is_write(args):
        return
    if command.wraps is not None:
        for inner in command.wraps(args):
            yield from written_keys(inner)
    elif command.keys is None and not (command.internal or command.needs_draft):
        yield EVERY_KEY
    else:
        for key, _ in command.keys_with_access(args):
            yield key


def conflict(keys: Set[WrittenKey], others: Set[WrittenKey]) -> bool:
    """Whether writes with these two sets of keys conflict."""
    if EVERY_KEY in keys or EVERY_KEY in others:
        return bool(keys and others)
    return not others.isdisjoint(keys)
