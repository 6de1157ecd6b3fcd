"""Generates the operations of clients under test: many clients use the same keys, but every value is used only once."""

import re
from random import Random
from typing import Any, Final

from tfraft.support.record import record
from tfraft.testing.judge.history import Reply, Words

EPOCH_S: Final = 20.0
"""The length of an epoch. Each epoch has new keys, so that the history of a key stays short enough to check."""
KEYS: Final = 3
"""The number of strings, of fields in a hash, and of members in a set, that are in use at a time."""
SIZES: Final = (0, 0, 0, 100, 5_000, 60_000)
"""The number of bytes added to values. The long ones make the log start new segments soon."""

Key = tuple[bytes, ...]
"""A key, a hash and a field, or a set and a member."""

READS: Final = ("GET", "HGET", "SHAS")
_NAMES: Final = (("GET", "SET", "DEL"), ("HGET", "HSET", "HDEL"), ("SHAS", "SSET", "SDEL"))
"""The commands that read, write and remove, for each kind of object: a string, a hash and a set."""
_PADDED: Final = re.compile(rb"([a-z0-9.]+):([0-9]+):(x*)")


@record
class ChaosOperation:
    """One operation: its name, the object, and for SET and HSET the value."""

    name: str
    key: Key
    value: bytes | None = None

    @property
    def is_read(self) -> bool:
        """Whether it is a read."""
        return self.name in READS

    @property
    def command(self) -> Words:
        """The operation as the judge expects it."""
        words = (self.name.encode(), *self.key)
        return words if self.value is None else (*words, self.value)

    def words(self, size: int = 0) -> tuple[str | bytes, ...]:
        """The command to send, with a value of at least `size` bytes."""
        words: tuple[str | bytes, ...] = (self.name, *self.key)
        return words if self.value is None else (*words, padded(self.value, size))


def random_operation(rng: Random, epoch: int, value: bytes) -> ChaosOperation:
    """A random operation: half are reads, one in ten removes something."""
    names = rng.choice(_NAMES)
    read, write, remove = names
    key = key_of(_NAMES.index(names), epoch, rng.randrange(KEYS))
    chance = rng.random()
    if chance < 0.5:
        return ChaosOperation(read, key)
    if chance < 0.6:
        return ChaosOperation(remove, key)
    if write == "SSET":
        return ChaosOperation(write, key)
    return ChaosOperation(write, key, value)


def reads_of_epoch(epoch: int) -> list[ChaosOperation]:
    """The operations that read everything that clients may have written in an epoch."""
    return [
        ChaosOperation(read, key_of(kind, epoch, number))
        for kind, (read, _, _) in enumerate(_NAMES)
        for number in range(KEYS)
    ]


def key_of(kind: int, epoch: int, number: int) -> Key:
    """One of the objects of an epoch. `kind` is an index into `_NAMES`."""
    string = (b"string:%d:%d" % (epoch, number),)
    field = (b"hash:%d" % epoch, b"%d" % number)
    member = (b"set:%d" % epoch, b"%d" % number)
    return (string, field, member)[kind]


def padded(value: bytes, size: int) -> bytes:
    """`value` with `size` bytes of padding. The size is included, so that a truncated value is detected."""
    return b"%b:%d:%b" % (value, size, b"x" * size)


def recorded_reply(reply: Any) -> Reply:
    """A reply as the judge expects it: long values are checked for completeness and shortened."""
    if reply is None:
        return None
    if isinstance(reply, bytes):
        return without_padding(reply)
    return int(reply)


def without_padding(value: bytes) -> bytes:
    """The inverse of `padded`. An incomplete value stays as it is, and so equals no value that was written."""
    found = _PADDED.fullmatch(value)
    if found is None:
        return value
    original, size, padding = found.groups()
    return original if len(padding) == int(size) else value
