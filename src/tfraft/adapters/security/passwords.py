"""Password hashes, made with scrypt (RFC 7914).

scrypt$14$8$1$<salt>$<hash>      log2 of the cost, block size, parallelism; salt and hash in base64
"""

import hashlib
import os
import re
from base64 import b64decode, b64encode
from hmac import compare_digest
from typing import Final

COST_LOG2: Final = 14
"""One check takes 16 MiB and about 40 ms of CPU time. Any client can make a server spend that by trying to log in."""

_BLOCK_SIZE: Final = 8
_PARALLELISM: Final = 1
_MAX_MEMORY_BYTES: Final = 256 * 1024 * 1024
_PATTERN: Final = r"scrypt\$(1[0-9]|20)\$([1-9])\$([1-9])\$([A-Za-z0-9+/]{8,64}={0,2})\$([A-Za-z0-9+/]{43}=)"

HASHED_PATTERN: Final = rf"^{_PATTERN}\Z"


def hash_password(password: bytes) -> str:
    """The hash of `password` with a random salt."""
    salt = os.urandom(16)
    return _encode(salt, _scrypt(password, salt, COST_LOG2, _BLOCK_SIZE, _PARALLELISM))


def unmatchable_hash() -> str:
    """A hash that matches no known password. Checking it takes as long as for an existing user."""
    return _encode(bytes(16), bytes(32))


def matches(password: bytes, password_hash: str) -> bool:
    """Whether `password` has this hash. Slow by design, and in constant time."""
    match = re.fullmatch(_PATTERN, password_hash)
    assert match is not None, "the caller checks the format"
    cost_log2, block_size, parallelism, salt, expected = match.groups()
    actual = _scrypt(password, b64decode(salt), int(cost_log2), int(block_size), int(parallelism))
    return compare_digest(actual, b64decode(expected))


def _encode(salt: bytes, hash_: bytes) -> str:
    salt_text = b64encode(salt).decode()
    hash_text = b64encode(hash_).decode()
    return f"scrypt${COST_LOG2}${_BLOCK_SIZE}${_PARALLELISM}${salt_text}${hash_text}"


def _scrypt(password: bytes, salt: bytes, cost_log2: int, block_size: int, parallelism: int) -> bytes:
    return hashlib.scrypt(
        password, salt=salt, n=2**cost_log2, r=block_size, p=parallelism, dklen=32, maxmem=_MAX_MEMORY_BYTES
    )
