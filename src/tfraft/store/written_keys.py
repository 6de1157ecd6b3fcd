"""Which writes conflict, so that their order matters: those that name the same key, in whichever database.

A write without keys, such as FLUSHDB, conflicts with every other. A script counts with the keys that it declares, and a
method of an object declares none.
"""

from collections.abc import Sequence, Set
from typing import Final

from tfraft.store import registry
from tfraft.store.command import ONE_KEY

EVERY_KEY: Final = None

WrittenKey = bytes | None


def written_keys(args: list[bytes]) -> Sequence[WrittenKey]:
    """The keys of a write, and of those that it wraps. Other commands, and invalid ones, have none."""
    command = registry.find(args)
    if command is None or not command.takes(len(args) - 1) or not command.is_write(args):
        return []
    if command.wraps is not None:
        return [key for inner in command.wraps(args) for key in written_keys(inner)]
    if command.keys is ONE_KEY and command.find_keys is None:  # This halves the time for a bulk load.
        return args[1:2]
    if command.keys is None and not (command.internal or command.needs_draft):
        return [EVERY_KEY]
    return [key for key, _ in command.keys_with_access(args)]


def conflict(keys: Set[WrittenKey], others: Set[WrittenKey]) -> bool:
    """Whether writes with these two sets of keys conflict."""
    if EVERY_KEY in keys or EVERY_KEY in others:
        return bool(keys and others)
    return not others.isdisjoint(keys)
