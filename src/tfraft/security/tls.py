"""TLS contexts from files: our certificate and key, and the authority that signs those of the others.

    tls = Tls(Path("ca.crt"), Path("n1.crt"), Path("n1.key"))

Replaced files are used from the next connection on. The SAN of a server's certificate contains the id of the server and
the addresses that clients connect to; the certificate of a client contains neither.
"""

import logging
import ssl
from collections.abc import Callable
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any, Final, TypeVar

from tfraft.errors import SettingError
from tfraft.record import record
from tfraft.security.secret_files import file_version, read_secret
from tfraft.user_text import UTF16_MARKS, as_utf8

T = TypeVar("T")

logger = logging.getLogger(__name__)

WARN_BEFORE: Final = timedelta(days=30)
_HTTP2: Final = "h2"
"""gRPC clients require that the server negotiates its protocol (RFC 7301)."""
_HTTP1: Final = "http/1.1"
_HANDSHAKE_PROBLEMS: Final = {
    "WRONG_VERSION_NUMBER": "the other side does not use TLS",
    "HTTP_REQUEST": "the other side uses http:// instead of https://",
    "PEER_DID_NOT_RETURN_A_CERTIFICATE": "the client has sent no certificate",
    "TLSV1_ALERT_UNKNOWN_CA": "the other side does not trust the authority of our certificate",
    "UNSUPPORTED_PROTOCOL": "the other side does not support TLS 1.2 or newer",
}
"""By the names that OpenSSL has for them."""


@record
class Pem:
    """The contents of the files."""

    authority: bytes
    certificate: bytes | None
    key: bytes | None


@record
class _Contexts:
    """The contexts made from one version of the files: for clients; for servers, by whether a certificate is required
    from clients; and the files themselves. Without a certificate there are no server contexts."""

    client: ssl.SSLContext
    server: dict[bool, ssl.SSLContext]
    pem: Pem


class Tls:
    """The current certificates in these files; clients may have none of their own.

    Raises `SettingError` if they are invalid. If they become invalid later, the previous ones stay in use, and this is
    logged."""

    def __init__(self, authority: Path, certificate: Path | None = None, key: Path | None = None) -> None:
        if (certificate is None) != (key is None):
            raise SettingError("a certificate and its key must be given together")
        self._authority, self._certificate, self._key = authority, certificate, key
        self._files = [path for path in (authority, certificate, key) if path is not None]
        self._file_version = file_version(*self._files)
        self._contexts = self._load_contexts()
        self.version = 0
        """Changes whenever new files are loaded."""
        self._expiries: tuple[int, dict[str, datetime]] = -1, {}

    # --- Contexts for connections ---

    def server(self, *, require_certificates: bool) -> ssl.SSLContext:
        """A context for a server. Clients without a certificate are refused if `require_certificates`."""
        self.refresh()
        assert self._certificate is not None, "a server has a certificate"
        return self._contexts.server[require_certificates]

    def client(self) -> ssl.SSLContext:
        """A context for a client, which checks the name of the server."""
        self.refresh()
        return self._contexts.client

    def pem(self) -> Pem:
        """The contents of the files, for gRPC."""
        self.refresh()
        return self._contexts.pem

    def reloading_server(self, *, require_certificates: bool) -> ssl.SSLContext:
        """Like `server`, for an HTTP/1.1 server that gets only one context: each connection still uses the current
        certificates."""
        verify_mode = ssl.CERT_REQUIRED if require_certificates else ssl.CERT_OPTIONAL
        first = self._server_context(verify_mode, _HTTP1)
        latest = {self.version: first}

        def follow(connection: ssl.SSLObject, name: str | None, first: ssl.SSLContext) -> None:
            self.refresh()
            if self.version not in latest:
                latest.clear()
                latest[self.version] = self._server_context(verify_mode, _HTTP1)
            connection.context = latest[self.version]

        first.sni_callback = follow
        return first

    # --- Changes of the files ---

    def refresh(self) -> None:
        """Load the files again if one has changed."""
        version = file_version(*self._files)
        if version == self._file_version:
            return
        self._file_version = version
        try:
            self._contexts = self._load_contexts()
            self.version += 1
            logger.info("reloaded the certificates: %s", ", ".join(map(str, self._files)))
            if warning := self.warning():
                logger.warning("%s", warning)
        except SettingError as error:  # For example, while only one of the files has been replaced.
            logger.warning("the new certificates are invalid, and the old ones remain in use: %s", error)

    def expiries(self) -> dict[str, datetime]:
        """When the certificate in use expires ("server"), and the first of those that vouch for it ("authority")."""
        if self._expiries[0] != self.version:
            self._expiries = self.version, _expiries_in(self._contexts.pem)
        return self._expiries[1]

    def lacks_name(self, name: str) -> bool:
        """Whether our certificate is known not to be valid for this name."""
        from cryptography import x509  # Slow to import.

        try:
            own = x509.load_pem_x509_certificate(self._contexts.pem.certificate or b"")
            names = own.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        except x509.ExtensionNotFound:
            return True
        except ValueError:  # OpenSSL accepts more.
            return False
        return name not in names.get_values_for_type(x509.DNSName)

    def samples(self) -> list[tuple[str, dict[str, str], float]]:
        """The expiry times as metrics."""
        self.refresh()
        expiries = self.expiries().items()
        return [
            ("certificate_expiry_timestamp_seconds", {"certificate": kind}, at.timestamp()) for kind, at in expiries
        ]

    def warning(self, now: datetime | None = None) -> str:
        """A message if our certificate or its authority expires soon or has expired; otherwise empty."""
        if not (expiries := self.expiries()):
            return ""
        kind = min(expiries, key=expiries.__getitem__)
        left = expiries[kind] - (now or datetime.now(UTC))
        if left > WARN_BEFORE:
            return ""
        when = "has ended" if left < timedelta() else f"ends in {left.days} days" if left.days else "ends today"
        if expiries[kind] < expiries["server"] - timedelta(days=1):
            return f"the authority of the certificate in {self._certificate} {when}: change it; no restart is needed"
        return f"the certificate in {self._certificate} {when}: replace it together with its key; no restart is needed"

    # --- Loading ---

    def _load_contexts(self) -> _Contexts:
        client = self._load_into(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        if self._certificate is None or self._key is None:
            return _Contexts(client, {}, Pem(_read(self._authority), None, None))
        server = {True: self._server_context(ssl.CERT_REQUIRED), False: self._server_context(ssl.CERT_OPTIONAL)}
        return _Contexts(
            client, server, Pem(_read(self._authority), _read(self._certificate), as_utf8(read_secret(self._key)))
        )

    def _server_context(self, verify_mode: ssl.VerifyMode, protocol: str = _HTTP2) -> ssl.SSLContext:
        context = self._load_into(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER))
        context.verify_mode = verify_mode
        # No session resumption: the client must present its certificate again, since that may have expired or be
        # distrusted.
        context.num_tickets = 0
        context.options |= ssl.OP_NO_TICKET | ssl.OP_NO_RENEGOTIATION
        context.set_alpn_protocols([protocol])
        return context

    def _load_into(self, context: ssl.SSLContext) -> ssl.SSLContext:
        context.minimum_version = ssl.TLSVersion.TLSv1_2
        for path in filter(None, (self._authority, self._certificate, self._key)):
            _refuse_utf16(path)
        _with_setting_error(self._authority, lambda: context.load_verify_locations(self._authority))
        if self._certificate is not None and self._key is not None:
            read_secret(self._key)  # Checks that other users cannot read it.
            files = self._certificate, self._key, _no_password
            _with_setting_error(self._key, lambda: context.load_cert_chain(*files))
        return context


def handshake_problem(error: Exception) -> str:
    """Why a TLS handshake has failed; never empty. asyncio reports a closed connection without any text."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the certificate of the other side is not trusted: {getattr(error, 'verify_message', error)}"
    if isinstance(error, ConnectionResetError | BrokenPipeError | ssl.SSLEOFError):
        return "the other side closed the connection; it may be a port check, or may not trust our certificate"
    return _HANDSHAKE_PROBLEMS.get(getattr(error, "reason", "")) or str(error) or type(error).__name__


def server_ids_of(connection: Any) -> frozenset[str]:
    """The DNS names in the SAN of the peer's certificate, which has been verified."""
    certificate: dict[str, Any] = (connection and connection.getpeercert()) or {}
    return frozenset(name for kind, name in certificate.get("subjectAltName", ()) if kind == "DNS")


def _expiries_in(pem: Pem) -> dict[str, datetime]:
    """See `Tls.expiries`. Other authorities in the files do not count, nor does one that was renewed."""
    from cryptography import x509  # Slow to import.
    from cryptography.exceptions import InvalidSignature, UnsupportedAlgorithm

    def certificates_in(data: bytes) -> list[x509.Certificate]:
        try:
            return x509.load_pem_x509_certificates(data)
        except ValueError:  # OpenSSL accepts more.
            return []

    def has_signed(issuer: x509.Certificate, certificate: x509.Certificate) -> bool:
        with suppress(ValueError, TypeError, InvalidSignature, UnsupportedAlgorithm):
            certificate.verify_directly_issued_by(issuer)
            return True
        return False

    own = certificates_in(pem.certificate or b"")
    chain, others = own[:1], own[1:] + certificates_in(pem.authority)
    while chain and chain[-1].issuer != chain[-1].subject:
        issuers = [one for one in others if one not in chain and has_signed(one, chain[-1])]
        if not issuers:
            break
        chain.append(max(issuers, key=lambda one: one.not_valid_after_utc))
    parts = {"server": chain[:1], "authority": chain[1:]}
    return {kind: min(one.not_valid_after_utc for one in part) for kind, part in parts.items() if part}


def _read(path: Path) -> bytes:
    return _with_setting_error(path, lambda: as_utf8(path.read_bytes()))


def _refuse_utf16(path: Path) -> None:
    """Raise `SettingError` for a file written by `openssl … > FILE` in PowerShell, in which OpenSSL finds nothing."""
    with suppress(OSError), path.open("rb") as file:
        if file.read(2) in UTF16_MARKS:
            raise SettingError(f"{path} is in UTF-16, as PowerShell writes it: save it in UTF-8")


def _with_setting_error(path: Path, act: Callable[[], T]) -> T:
    """Run `act`, and convert its errors to a `SettingError` about the file `path`."""
    try:
        return act()
    except (ssl.SSLError, ValueError) as error:
        what = (
            "are not a certificate and its key"
            if "KEY" in str(error)
            else ("does not contain a certificate in PEM format")
        )
        raise SettingError(f"{path} {what}: {getattr(error, 'reason', None) or error}") from None
    except OSError as error:
        raise SettingError(f"{path} cannot be read: {error.strerror or error}") from None


def _no_password() -> str:
    """Prevents OpenSSL from asking for a password on the terminal."""
    return ""
