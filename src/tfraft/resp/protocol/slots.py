"""The hash slots of Redis Cluster."""

from binascii import crc_hqx
from typing import Final

SLOTS: Final = 16384


def slot_of(key: bytes) -> int:
    """The slot of a key. If the key has a hash tag in braces, only the tag counts."""
    _, _, rest = key.partition(b"{")
    tag, brace, _ = rest.partition(b"}")
    hashed = tag if tag and brace else key
    return crc_hqx(hashed, 0) % SLOTS
