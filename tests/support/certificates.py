"""Certificates for tests, signed by a certificate authority."""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from functools import cache
from pathlib import Path

from tfraft.adapters.security.authority import Authority, KeyPair
from tfraft.adapters.security.tls import Tls

HERE = ("localhost", "127.0.0.1", "::1")
DAYS = 365


@cache
def authority(name: str = "ours") -> Authority:
    """The certificate authority with this name; each process creates its own."""
    return Authority.new(DAYS)


def write(directory: Path, name: str, pair: KeyPair, signer: Authority | None = None) -> Tls:
    """Write this key pair to `directory`, with the certificate of the authority that it trusts."""
    ca, certificate, key = (directory / file for file in (f"{name}-ca.crt", f"{name}.crt", f"{name}.key"))
    ca.write_bytes((signer or authority()).pair.certificate)
    certificate.write_bytes(pair.certificate)
    key.touch(0o600)
    key.write_bytes(pair.key)
    return Tls(ca, certificate, key)


def of_server(directory: Path, name: str = "n1", hosts: Sequence[str] = HERE) -> Tls:
    """The files for a server."""
    return write(directory, name, authority().server(name, hosts, DAYS))


def of_client(directory: Path, name: str = "ada") -> Tls:
    """The files for a client."""
    return write(directory, name, authority().client(name, DAYS))


def long_ago() -> datetime:
    """A creation time with which a certificate for one day has expired."""
    return datetime.now(UTC) - timedelta(days=10)
