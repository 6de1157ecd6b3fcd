"""Checks the certificates of a server: whether other servers accept them, and when they expire."""

import hashlib
import ssl
from contextlib import suppress
from datetime import datetime
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from cryptography import x509

_HANDSHAKE_STEPS: Final = 4
"""Each side sends at most twice, in TLS 1.2 and 1.3."""


def trial_handshake(client: ssl.SSLContext, server: ssl.SSLContext, name: str) -> str:
    """Why `client` cannot connect to `server` under this name; empty if it can. The handshake runs in memory."""
    to_client = ssl.MemoryBIO()
    to_server = ssl.MemoryBIO()
    try:
        sides = (
            client.wrap_bio(to_client, to_server, server_hostname=name),
            server.wrap_bio(to_server, to_client, server_side=True),
        )
        for _ in range(_HANDSHAKE_STEPS):
            for side in sides:
                with suppress(ssl.SSLWantReadError):
                    side.do_handshake()
    except ssl.SSLCertVerificationError as error:
        return error.verify_message.rstrip(".")
    except (ssl.SSLError, ValueError) as error:  # ValueError: TLS does not allow this name.
        return str(error)
    return ""


def authorities_digest(context: ssl.SSLContext) -> str:
    """A digest of the authorities that `context` trusts, independent of their order and of the layout of the file."""
    certificates = sorted(set(context.get_ca_certs(binary_form=True)))
    return hashlib.sha256(b"".join(certificates)).hexdigest()


def names_in(certificate_pem: bytes) -> list[str]:
    """The names and addresses for which a certificate is valid, in lower case."""
    from cryptography import x509  # Slow to import.

    try:
        extension = _certificates_in(certificate_pem)[0].extensions.get_extension_for_class(x509.SubjectAlternativeName)
    except (IndexError, ValueError, x509.ExtensionNotFound):
        return []
    return [str(name.value).lower() for name in extension.value if isinstance(name, x509.DNSName | x509.IPAddress)]


def has_key_for_grpc(certificate_pem: bytes) -> bool:
    """False if the key of a certificate is of a type that the TLS library of gRPC does not accept, such as Ed25519."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import ec, rsa

    try:
        key = _certificates_in(certificate_pem)[0].public_key()
    except IndexError:
        return True
    except (ValueError, UnsupportedAlgorithm):
        return False
    if isinstance(key, ec.EllipticCurvePublicKey):
        return key.curve.name in ("secp256r1", "secp384r1")
    return isinstance(key, rsa.RSAPublicKey)


def expiries_of(certificate_pem: bytes, authority_pem: bytes) -> dict[str, datetime]:
    """When a certificate expires ("server"), and the earliest expiry in its chain of issuers ("authority").

    Other authorities in the files do not count. If an authority was renewed, only its newest certificate counts."""
    own = _certificates_in(certificate_pem)
    chain = own[:1]
    others = own[1:] + _certificates_in(authority_pem)
    while chain and chain[-1].issuer != chain[-1].subject:
        issuers = [other for other in others if other not in chain and _has_signed(other, chain[-1])]
        if not issuers:
            break
        chain.append(max(issuers, key=lambda issuer: issuer.not_valid_after_utc))
    expiries = {}
    if chain:
        expiries["server"] = chain[0].not_valid_after_utc
    if len(chain) > 1:
        expiries["authority"] = min(issuer.not_valid_after_utc for issuer in chain[1:])
    return expiries


def _certificates_in(pem: bytes) -> "list[x509.Certificate]":
    from cryptography import x509  # Slow to import.

    try:
        return x509.load_pem_x509_certificates(pem)
    except ValueError:  # OpenSSL accepts some files that `cryptography` cannot parse.
        return []


def _has_signed(issuer: "x509.Certificate", certificate: "x509.Certificate") -> bool:
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm

    try:
        certificate.verify_directly_issued_by(issuer)
    except (ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
        return False
    return True
