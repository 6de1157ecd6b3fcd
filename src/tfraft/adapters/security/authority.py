"""A small certificate authority for trying TLS: it signs the certificates of one cluster's servers and clients.

Anyone who has its key can impersonate a server. Keep the key on a machine that runs no server, or use an existing
authority.
"""

from collections.abc import Sequence
from datetime import UTC, datetime, timedelta
from ipaddress import ip_address
from typing import Final, Self

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import (
    Encoding,
    NoEncryption,
    PrivateFormat,
    load_pem_private_key,
)
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from tfraft.adapters.security.server_domain import OWN_AUTHORITY
from tfraft.errors import SettingError
from tfraft.support.record import record

_MAX_CLOCK_SKEW: Final = timedelta(hours=1)
"""Certificates become valid slightly in the past, because the clock of another machine may be behind."""
_CA_KEY_USAGE: Final = x509.KeyUsage(
    digital_signature=True,
    key_cert_sign=True,
    crl_sign=True,
    content_commitment=False,
    key_encipherment=False,
    data_encipherment=False,
    key_agreement=False,
    encipher_only=False,
    decipher_only=False,
)


@record
class KeyPair:
    """A certificate and its key, both in PEM."""

    certificate: bytes
    key: bytes


class Authority:
    """The authority with this certificate and key. Raises `SettingError` if they are invalid."""

    def __init__(self, pair: KeyPair) -> None:
        try:
            self._certificate = x509.load_pem_x509_certificate(pair.certificate)
            key = load_pem_private_key(pair.key, None)
        except (ValueError, TypeError) as error:
            raise SettingError(f"this is not a certificate with its key: {error}") from None
        if not isinstance(key, ec.EllipticCurvePrivateKey) or key.public_key() != self._certificate.public_key():
            raise SettingError("the key does not belong to the certificate, or was not created by tf-raft")
        self._key = key
        self.pair = pair

    @classmethod
    def new(cls, days: int, now: datetime | None = None) -> Self:
        """Create an authority whose certificate is valid for `days`."""
        key = _new_key()
        name = _subject(OWN_AUTHORITY)
        builder = _certificate_builder(name, name, key, days, now)
        builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
        builder = builder.add_extension(_CA_KEY_USAGE, critical=True)
        return cls(KeyPair(_pem(builder.sign(key, hashes.SHA256())), _key_pem(key)))

    def server(self, server_id: str, hosts: Sequence[str], days: int, now: datetime | None = None) -> KeyPair:
        """A certificate for the server `server_id`, which clients reach at `hosts`: names and addresses."""
        names = [x509.DNSName(server_id), *map(_general_name, hosts)]
        uses = [ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH]
        return self._signed(server_id, uses, days, now, x509.SubjectAlternativeName(dict.fromkeys(names)))

    def client(self, name: str, days: int, now: datetime | None = None) -> KeyPair:
        """A certificate for a client; servers cannot use it."""
        return self._signed(name, [ExtendedKeyUsageOID.CLIENT_AUTH], days, now)

    def _signed(
        self,
        name: str,
        uses: Sequence[x509.ObjectIdentifier],
        days: int,
        now: datetime | None,
        *extensions: x509.ExtensionType,
    ) -> KeyPair:
        key = _new_key()
        builder = _certificate_builder(_subject(name), self._certificate.subject, key, days, now)
        issuer_key = x509.AuthorityKeyIdentifier.from_issuer_public_key(self._key.public_key())
        constraints = x509.BasicConstraints(ca=False, path_length=None)
        for extension in (constraints, x509.ExtendedKeyUsage(uses), issuer_key, *extensions):
            builder = builder.add_extension(extension, critical=False)
        return KeyPair(_pem(builder.sign(self._key, hashes.SHA256())), _key_pem(key))


def hosts_in(certificate: bytes) -> list[str] | None:
    """The names and addresses in the certificate of a server; None for that of a client.

    Raises `ValueError` if it is not a certificate in PEM."""
    extensions = x509.load_pem_x509_certificate(certificate).extensions
    try:
        names = extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return None
    return [str(name.value) for name in names if isinstance(name, x509.DNSName | x509.IPAddress)]


def expiry_of(certificate: bytes) -> datetime:
    """When a certificate in PEM expires, in UTC."""
    return x509.load_pem_x509_certificate(certificate).not_valid_after_utc


def _certificate_builder(
    name: x509.Name, issuer: x509.Name, key: ec.EllipticCurvePrivateKey, days: int, now: datetime | None
) -> x509.CertificateBuilder:
    now = now or datetime.now(UTC)
    return (
        x509.CertificateBuilder()
        .subject_name(name)
        .issuer_name(issuer)
        .public_key(key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now - _MAX_CLOCK_SKEW)
        .not_valid_after(now + timedelta(days=days))
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    )


def _new_key() -> ec.EllipticCurvePrivateKey:
    return ec.generate_private_key(ec.SECP256R1())


def _subject(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name)])


def _general_name(host: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(host))
    except ValueError:
        return x509.DNSName(host)


def _pem(certificate: x509.Certificate) -> bytes:
    return certificate.public_bytes(Encoding.PEM)


def _key_pem(key: ec.EllipticCurvePrivateKey) -> bytes:
    return key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
