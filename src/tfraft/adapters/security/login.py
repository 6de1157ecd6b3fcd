"""The name and password that a client sends. The password is excluded from `repr`, so that it is never logged."""

from base64 import b64decode, b64encode
from dataclasses import field
from typing import Self

from tfraft.support.record import prepare_decoding, record

_SCHEME = "basic"


@prepare_decoding
@record
class Login:
    """A user name with a password."""

    name: str
    password: bytes = field(repr=False)

    def header(self) -> str:
        """The value of an Authorization header (RFC 7617), for HTTP and gRPC."""
        return "Basic " + b64encode(self.name.encode() + b":" + self.password).decode()

    @classmethod
    def in_header(cls, value: str) -> Self | None:
        """The inverse of `header`; None for any other value."""
        scheme, _, encoded = value.partition(" ")
        if scheme.lower() != _SCHEME:
            return None
        try:
            name, colon, password = b64decode(encoded.strip(), validate=True).partition(b":")
        except ValueError:
            return None
        return cls(name.decode(errors="backslashreplace"), password) if colon else None
