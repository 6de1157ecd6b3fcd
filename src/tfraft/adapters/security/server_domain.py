"""The names in certificates. The doctor's rules need those of servers, too, and must not import `server_names.py`."""

from typing import Final

OWN_AUTHORITY: Final = "tf-raft"
"""The whole subject of an authority from `tf-raft cert`. Only such a one is known to sign for no other programs."""


def name_of(server_id: str, domain: str) -> str:
    """The name that the certificate of this server must have. `domain` is empty if the servers have none."""
    return f"{server_id}.{domain}" if domain else server_id
