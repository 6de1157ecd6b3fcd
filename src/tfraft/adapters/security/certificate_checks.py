"""Checks the certificates of a server: whether other servers accept them, and when they expire."""

import hashlib
import ssl
from contextlib import suppress
from datetime import datetime, timedelta
from functools import lru_cache
from typing import TYPE_CHECKING, Final

from tfraft.adapters.security.server_domain import OWN_AUTHORITY
from tfraft.support.record import record

if TYPE_CHECKING:
    from cryptography import x509

_HANDSHAKE_STEPS: Final = 4
"""Each side sends at most twice, in TLS 1.2 and 1.3."""
WARN_BEFORE: Final = timedelta(days=30)
"""The warning begins this long before a certificate expires, but only in the last fifth of its lifetime."""
_USES_EXTENSION: Final = bytes.fromhex("0603551d25")
"""The object identifier of the extended key usage, in DER (RFC 5280, 4.2.1.12)."""
_SERVER_USES: Final = ("06082b06010505070301", "060a2b0601040182370a0303", "06096086480186f8420401")
"""Those of `serverAuth`, and of `msSGC` and `nsSGC`, which OpenSSL accepts in its place."""
_NETSCAPE_TYPE: Final = "2.16.840.1.113730.1.1"
_NETSCAPE_SERVER_BIT: Final = 0x40
"""`nsCertType`, an older way to restrict the uses, and its bit for a server. TLS libraries ignore it in issuers."""


@record
class Expiry:
    """When a certificate expires, and from when on that deserves a warning."""

    at: datetime
    warn_at: datetime


def trial_handshake(client: ssl.SSLContext, server: ssl.SSLContext, name: str) -> ssl.SSLObject:
    """Connect `client` to `server` under this name, in memory. Returns the client's end of the connection.

    Raises `ssl.SSLError` if the handshake fails, and ValueError if TLS does not allow this name."""
    to_client = ssl.MemoryBIO()
    to_server = ssl.MemoryBIO()
    client_end = client.wrap_bio(to_client, to_server, server_hostname=name)
    server_end = server.wrap_bio(to_server, to_client, server_side=True)
    for _ in range(_HANDSHAKE_STEPS):
        for end in (client_end, server_end):
            with suppress(ssl.SSLWantReadError):
                end.do_handshake()
    return client_end


def authorities_digest(context: ssl.SSLContext) -> str:
    """A digest of the authorities that `context` trusts, independent of their order and of the layout of the file."""
    certificates = sorted(set(context.get_ca_certs(binary_form=True)))
    return hashlib.sha256(b"".join(certificates)).hexdigest()


def trusts_only_own_authorities(context: ssl.SSLContext) -> bool:
    """Whether `tf-raft cert` has made all authorities that `context` trusts."""
    own_subject = ((("commonName", OWN_AUTHORITY),),)
    subjects = [authority["subject"] for authority in context.get_ca_certs()]
    return bool(subjects) and all(subject == own_subject for subject in subjects)


def names_in(certificate_pem: bytes) -> list[str]:
    """The names and addresses for which a certificate is valid, in lower case."""
    from cryptography import x509  # Slow to import.

    try:
        extension = _certificates_in(certificate_pem)[0].extensions.get_extension_for_class(x509.SubjectAlternativeName)
    except IndexError, ValueError, TypeError, x509.ExtensionNotFound:
        return []
    return [str(name.value).lower() for name in extension.value if isinstance(name, x509.DNSName | x509.IPAddress)]


@lru_cache(maxsize=256)  # Each gRPC call asks again.
def allows_server_use(der: bytes, *, is_issuer: bool) -> bool:
    """False if a certificate restricts its uses, and `serverAuth` is not among them.

    This must not be stricter than OpenSSL's check of a server that it calls, or servers with working certificates
    would refuse each other."""
    from cryptography import x509  # Slow to import.

    try:
        extensions = x509.load_der_x509_certificate(der).extensions
    except ValueError, TypeError, x509.InvalidVersion, x509.DuplicateExtension, x509.UnsupportedGeneralNameType:
        # Some authorities encode certificates in ways that only OpenSSL accepts. Their servers must still get in.
        return _has_server_use(der) or _USES_EXTENSION not in der
    for extension in extensions:
        if isinstance(extension.value, x509.ExtendedKeyUsage) and not _has_server_use(extension.value.public_bytes()):
            return False
        if extension.oid.dotted_string == _NETSCAPE_TYPE and not is_issuer:
            first_bits = int.from_bytes(extension.value.value[3:4])  # After the tag, length and count of unused bits.
            if not first_bits & _NETSCAPE_SERVER_BIT:
                return False
    return True


def _has_server_use(der: bytes) -> bool:
    return any(bytes.fromhex(use) in der for use in _SERVER_USES)


def has_key_for_grpc(certificate_pem: bytes) -> bool:
    """False if the key of a certificate is of a type that the TLS library of gRPC does not accept, such as Ed25519."""
    from cryptography.exceptions import UnsupportedAlgorithm
    from cryptography.hazmat.primitives.asymmetric import ec, rsa

    try:
        key = _certificates_in(certificate_pem)[0].public_key()
    except IndexError:
        return True
    except ValueError, UnsupportedAlgorithm:
        return False
    if isinstance(key, ec.EllipticCurvePublicKey):
        return key.curve.name in ("secp256r1", "secp384r1")
    return isinstance(key, rsa.RSAPublicKey)


@lru_cache(maxsize=16)  # Each status and each request for metrics asks again.
def expiries_of(certificate_pem: bytes, authority_pem: bytes) -> dict[str, Expiry]:
    """The expiry of a certificate ("server"), and the earliest in its chain of issuers ("authority").

    Other authorities in the files do not count. Of an old and a renewed certificate of one authority, the first counts,
    and `authority_pem` comes first: gRPC takes that one, even after it has expired."""
    own = _certificates_in(certificate_pem)
    chain = own[:1]
    others = _certificates_in(authority_pem) + own[1:]
    while chain and chain[-1].issuer != chain[-1].subject:
        issuers = [other for other in others if other not in chain and _has_signed(other, chain[-1])]
        if not issuers:
            break
        chain.append(issuers[0])
    parts = {"server": chain[:1], "authority": chain[1:]}
    return {kind: _earliest_expiry(certificates) for kind, certificates in parts.items() if certificates}


def _earliest_expiry(certificates: "list[x509.Certificate]") -> Expiry:
    periods = [(one.not_valid_before_utc, one.not_valid_after_utc) for one in certificates]
    warn_at = min(end - min(WARN_BEFORE, (end - start) / 5) for start, end in periods)
    return Expiry(min(end for _, end in periods), warn_at)


def _certificates_in(pem: bytes) -> "list[x509.Certificate]":
    from cryptography import x509  # Slow to import.

    try:
        return x509.load_pem_x509_certificates(pem)
    except ValueError:  # OpenSSL accepts some files that `cryptography` cannot parse.
        return []


def _has_signed(issuer: "x509.Certificate", certificate: "x509.Certificate") -> bool:
    from cryptography import x509  # Slow to import.
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm

    try:
        certificate.verify_directly_issued_by(issuer)
    except ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm:
        return False
    # Two copies of an authority have the same name and key. A certificate may name one of them by its number.
    with suppress(ValueError, TypeError, x509.ExtensionNotFound, x509.UnsupportedGeneralNameType):
        identifier = certificate.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value
        return identifier.authority_cert_serial_number in (None, issuer.serial_number)
    return True
