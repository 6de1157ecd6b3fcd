"""Generates the requests of a load as bytes: reads and writes of random keys."""

from collections.abc import Iterator
from itertools import compress, islice
from random import Random
from string import ascii_letters, digits
from typing import Any

import hiredis

from tfraft.tools.bench.plan import KEY_PREFIX, LoadPlan


class LoadRequests:
    """Generates requests, and records which keys were written."""

    def __init__(self, plan: LoadPlan, rng: Random) -> None:
        self._keys = plan.keys
        self._reads = plan.reads
        self._random = rng.random
        self._key = f"{KEY_PREFIX}%0{plan.width}d".encode()
        # The requests are templates for `%`, which is safe because values contain no percent sign. Filling in the
        # number of the key takes 0.5 µs; packing the whole command would take 0.8 µs.
        self._value = "".join(rng.choices(ascii_letters + digits, k=plan.value_size)).encode()
        key = b"$%d\r\n%b\r\n" % (len(KEY_PREFIX) + plan.width, self._key)
        self._get = b"*2\r\n$3\r\nGET\r\n" + key
        self._set = b"*3\r\n$3\r\nSET\r\n" + key + b"$%d\r\n%b\r\n" % (plan.value_size, self._value)
        self._written = bytearray(plan.keys)

    def next(self) -> tuple[bool, bytes]:
        """Whether the next request is a read, and that request."""
        number = int(self._random() * self._keys)
        if self._reads and self._random() < self._reads:
            return True, self._get % number
        self._written[number] = 1
        return False, self._set % number

    @property
    def written(self) -> int:
        """The number of keys that may have been written."""
        return sum(self._written)

    def writes(self, batch_size: int) -> Iterator[tuple[bytes, int]]:
        """Requests that write every key once, in batches of `batch_size`, with the size of each batch."""
        for first in range(0, self._keys, batch_size):
            numbers = range(first, min(first + batch_size, self._keys))
            self._written[numbers.start : numbers.stop] = b"\1" * len(numbers)
            yield b"".join([self._set % number for number in numbers]), len(numbers)

    def removals(self, batch_size: int) -> Iterator[tuple[bytes, int]]:
        """Requests that remove all keys that may have been written, in batches, with the size of each."""
        numbers = compress(range(self._keys), self._written)
        while part := list(islice(numbers, batch_size)):
            yield pack_request("DEL", *[self._key % number for number in part]), len(part)


def pack_request(*words: str | bytes) -> bytes:
    """A request with these arguments."""
    request: tuple[Any, ...] = words  # The type annotation of hiredis allows only one argument.
    data: bytes = hiredis.pack_command(request)
    return data
