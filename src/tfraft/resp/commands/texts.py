"""Encodes replies that consist of text. The encoders of the store take bytes."""

from tfraft.store import replies


def text(value: str) -> bytes:
    """`value` as a bulk string."""
    return replies.bulk(value.encode())


def verbatim(value: str) -> bytes:
    """`value` as a RESP3 verbatim string, which tools display unchanged."""
    encoded = value.encode()
    return b"=%d\r\ntxt:%b\r\n" % (len(encoded) + 4, encoded)  # The length includes "txt:".


def map_of(fields: dict[str, bytes]) -> bytes:
    """A map from these names to encoded replies."""
    return replies.named_map({name.encode(): value for name, value in fields.items()})
