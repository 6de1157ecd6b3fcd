"""The base of the types that keep their members in chunks (see `chunks.py`): lists, sorted sets and streams.

A snapshot contains such a value as one or more parts, each of them bytes in a format of its type.
"""

from abc import abstractmethod
from collections.abc import Callable, Iterable, Iterator
from typing import ClassVar, Final, Self

PART_BYTES: Final = 64 * 1024
"""Approximate size of a part."""


class ChunkedValue:
    """A value with many members. Unlike strings, it is changed in place, after `Database.for_change`.

    It does not inherit from ABC, because that would make each `isinstance` call a Python function."""

    __slots__ = ()

    type_name: ClassVar[bytes]
    """The name of the type, as returned by TYPE."""
    code: ClassVar[int]
    """The number of the type in snapshots, from 1 to 99."""

    @abstractmethod
    def __len__(self) -> int:
        """The number of members."""

    @abstractmethod
    def copy(self) -> Self:
        """A copy that can be changed independently."""

    @abstractmethod
    def encoding(self) -> bytes:
        """The encoding that Redis would use, for OBJECT ENCODING."""

    @abstractmethod
    def sizes(self) -> Iterator[int]:
        """The size of each member in bytes."""

    def successor(self) -> Self:
        """A copy to use in place of this value, while a snapshot still reads this value through `parts`."""
        return self.copy()

    @abstractmethod
    def parts(self) -> Iterator[bytes]:
        """The value in parts of about 64 KiB, at least one. It does not change meanwhile."""

    @abstractmethod
    def add_part(self, part: bytes) -> None:
        """Add what a part contains; called on an empty value, in order.

        Raises ValueError or MsgspecError if the part is invalid."""

    @classmethod
    @abstractmethod
    def members_in(cls, part: bytes) -> Iterator[object]:
        """The members in a part, each as plain data that includes its position, if the order matters.

        Used for checksums: they must not depend on how the value is divided into parts."""

    @abstractmethod
    def dissolve(self) -> Iterator[None]:
        """Free the memory of a value that is not used any more, in steps of several thousand members."""


def divide[T](members: Iterable[T], size: Callable[[T], int]) -> Iterator[list[T]]:
    """Divide `members` into lists of about PART_BYTES, given the size of a member in bytes."""
    part: list[T] = []
    part_bytes = 0
    for member in members:
        if part_bytes >= PART_BYTES:
            yield part
            part = []
            part_bytes = 0
        part.append(member)
        part_bytes += size(member)
    if part:
        yield part
