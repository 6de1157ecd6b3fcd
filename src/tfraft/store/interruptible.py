"""Lets other threads run at the start of a command that works on a whole value."""

from collections.abc import Iterable, Iterator


def allow_thread_switches(members: Iterable[bytes]) -> Iterator[bytes]:
    """The same members, yielded by Python code, during which the interpreter can switch threads.

    A loop that runs entirely in C holds the global interpreter lock until it ends: 0.5 s for the intersection of a
    million members. Another thread could then not report in time that the server is busy (see `node/busy.py`)."""
    return (member for member in members)
