"""Lets other threads run at the start of a command that works on a whole value."""

from collections.abc import Iterable, Iterator


def interruptible(members: Iterable[bytes]) -> Iterator[bytes]:
    """The same members, from Python code. A loop that runs entirely in C holds the global interpreter lock to its end:
    0.5 s for the intersection of a million members, too long to send the first busy notice (see `node/busy.py`)."""
    return (member for member in members)
