"""The name of a server in its certificate. The doctor's rules need it, too, and must not import `server_names.py`."""


def name_of(server_id: str, domain: str) -> str:
    """The name that the certificate of this server must have. `domain` is empty if the servers have none."""
    return f"{server_id}.{domain}" if domain else server_id
