"""Splits addresses, and checks whether ids and addresses can be sent over gRPC, before they are used. No I/O here."""

import re
from typing import Final

from tfraft.core.configuration import MAX_NAME_BYTES, invalid_name_reason
from tfraft.support.user_text import quote

__all__ = ["ADDRESS_PATTERN", "MAX_NAME_BYTES", "address_fault", "host_of", "invalid_name_reason"]

_HOST = r"(?:\[[0-9A-Fa-f:.]{2,45}(?:%[A-Za-z0-9_.-]+)?\]|[A-Za-z0-9_][A-Za-z0-9._-]{0,252})"
_PORT = r"(?:[1-9][0-9]{0,3}|[1-5][0-9]{4}|6[0-4][0-9]{3}|65[0-4][0-9]{2}|655[0-2][0-9]|6553[0-5])"

ADDRESS_PATTERN: Final = rf"{_HOST}:{_PORT}"
"""A host name or IPv4 address, or an IPv6 address in brackets; then a port. Settings must have this form."""

# This accepts more than ADDRESS_PATTERN: members of a cluster that already runs may have international names, which
# gRPC resolves.
_REACHABLE = re.compile(r"(\[[0-9A-Fa-f:.]+(%\w+)?\]|[^\s:/?#@\[\]]+):([0-9]{1,5})", re.ASCII)


def address_fault(address: str) -> str:
    """Why `address` is invalid, as a sentence; empty if it is a host and a port."""
    if fault := invalid_name_reason("an address", address):
        return fault
    match = _REACHABLE.fullmatch(address)
    if match is None or not 1 <= int(match[3]) <= 65_535:
        return f"an address must be host:port with a port from 1 to 65535, not {quote(address)}"
    return ""


def host_of(address: str) -> str:
    """The host in an address, without the brackets of IPv6."""
    return address.rpartition(":")[0].strip("[]")
