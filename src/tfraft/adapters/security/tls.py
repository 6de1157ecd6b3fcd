"""Creates TLS contexts from three files: our certificate, our key, and the certificate of the trusted authority.

    tls = Tls(Path("ca.crt"), Path("n1.crt"), Path("n1.key"))

Replaced files are used from the next connection on. The SAN (subject alternative name) of a server's certificate
contains the name of the server (see `server_names.py`), and the addresses that clients connect to.
"""

import logging
import ssl
import time
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Final

from tfraft.adapters.security.certificate_checks import (
    Expiry,
    authorities_digest,
    expiries_of,
    has_key_for_grpc,
    names_in,
    trial_handshake,
    trusts_only_own_authorities,
)
from tfraft.adapters.security.reloading import Reloading
from tfraft.adapters.security.secret_files import read_secret, unreadable_file_error
from tfraft.adapters.security.server_domain import name_of
from tfraft.adapters.security.server_names import servers_named_by
from tfraft.errors import SettingError
from tfraft.support.record import record
from tfraft.support.user_text import UTF16_MARKS, as_utf8

logger = logging.getLogger(__name__)

TRIAL_INTERVAL_S: Final = 5.0
"""How long the result of a trial handshake is cached. Even with the same files, it changes when a certificate
expires."""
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
"""Explanations of failed handshakes, by OpenSSL's name for the error."""
_NO_PAIR: Final = "are not a certificate and its key in PEM format"
_PAIR_PROBLEMS: Final = {
    "EE_KEY_TOO_SMALL": "have a key that is too short",
    "CA_KEY_TOO_SMALL": "have an authority whose key is too short",
    "CA_MD_TOO_WEAK": "have a signature that is too weak, such as one with SHA-1",
}
"""Explanations of why a certificate and its key cannot be loaded, by OpenSSL's name for the error."""


@record
class Pem:
    """The contents of the three files, in PEM format."""

    authority: bytes
    certificate: bytes | None
    key: bytes | None


@record
class _Contexts:
    """The contexts made from one version of the files, and the contents of these files.

    `server` is keyed by whether clients need a certificate. If we have no certificate, `server` is empty and
    `http_server` is None."""

    client: ssl.SSLContext
    server: dict[bool, ssl.SSLContext]
    http_server: ssl.SSLContext | None
    pem: Pem


class Tls:
    """The TLS contexts for the current contents of these files. A client may have no certificate and key.

    A server passes its `names`: its id, followed by the hosts at which clients reach it. It also passes the
    `domain` of all servers, and the function that tries its certificate with gRPC. Only with an authority from
    `tf-raft cert` may the domain be empty.

    Raises `SettingError` if the files are invalid. If they become invalid later, or a new certificate lacks one of the
    names, the previous contents stay in use, and an error is logged."""

    def __init__(
        self,
        authority: Path,
        certificate: Path | None = None,
        key: Path | None = None,
        names: Sequence[str] = (),
        domain: str = "",
        why_grpc_refuses: Callable[[Pem, ssl.SSLContext, str], str] = lambda pem, context, name: "",
    ) -> None:
        if (certificate is None) != (key is None):
            raise SettingError("a certificate and its key must be given together")
        self._authority = authority
        self._certificate = certificate
        self._key = key
        self.domain = domain.lower()
        self._server_id = names[0] if names else ""
        self._names = [self.name_of(names[0]), *names[1:]] if names else []
        self._why_grpc_refuses = why_grpc_refuses
        self._accepted_by_grpc: Pem | None = None
        paths = [path for path in (authority, certificate, key) if path is not None]
        self.earlier_hosts: list[list[str]] = []
        """The `hosts` of the certificates that were in use before, without repetitions."""
        self._files = Reloading("certificates", paths, self._load_contexts)
        self._trial_result = ""
        self._next_trial_at_s = 0.0

    @property
    def version(self) -> int:
        """Changes whenever new files are loaded."""
        return self._files.version

    @property
    def refusal(self) -> str:
        """Why the files were refused when they were last read; empty if they are in use."""
        return self._files.refusal

    @property
    def _contexts(self) -> _Contexts:
        return self._files.value

    # --- Who is a server ---

    def name_of(self, server_id: str) -> str:
        """The name that the certificate of this server must have."""
        return name_of(server_id, self.domain)

    def requirement_for(self, server_id: str) -> str:
        """What the certificate of this server must have, and why, for a message."""
        setting = f"tls_domain is {self.domain}" if self.domain else "tls_domain is not set"
        return f"it needs serverAuth, and the DNS name {self.name_of(server_id)} in its SAN ({setting})"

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

    def http_server(self) -> ssl.SSLContext:
        """Like `server`, for HTTP/1.1. Clients need no certificate for the handshake."""
        self.refresh()
        assert self._contexts.http_server is not None, "a server has a certificate"
        return self._contexts.http_server

    # --- Changes of the files ---

    def refresh(self) -> None:
        """Load the files again if one has changed."""
        if self._files.refresh():
            self._after_loading()

    def reload(self) -> None:
        """Load the files again in any case."""
        if self._files.reload():
            self._after_loading()

    def _after_loading(self) -> None:
        self._next_trial_at_s = 0.0
        if warning := self.warning():
            logger.warning("%s", warning)

    # --- The certificates in use ---

    def expiries(self) -> dict[str, Expiry]:
        """The expiry of the certificate in use ("server"), and the earliest of its issuers ("authority")."""
        pem = self._contexts.pem
        return expiries_of(pem.certificate or b"", pem.authority)

    def why_unusable(self) -> str:
        """Why a server that trusts the same authorities would refuse our certificate; empty if it would not."""
        if self._names and time.monotonic() >= self._next_trial_at_s:
            self._next_trial_at_s = time.monotonic() + TRIAL_INTERVAL_S
            self._trial_result = self._why_refused(self._contexts, self._names[0])
        return self._trial_result

    def why_refused_at(self, host: str) -> str:
        """Why a client that connects to `host` would refuse our certificate; empty if it would not."""
        return self._why_refused(self._contexts, host)

    def hosts(self) -> list[str]:
        """The names and addresses in our certificate."""
        return names_in(self._contexts.pem.certificate or b"")

    def authorities_digest(self) -> str:
        """A digest of the authorities that we trust."""
        return authorities_digest(self._contexts.client)

    def samples(self) -> list[tuple[str, dict[str, str], float]]:
        """The expiry times as metrics."""
        self.refresh()
        samples = []
        for kind, expiry in self.expiries().items():
            samples.append(("certificate_expiry_timestamp_seconds", {"certificate": kind}, expiry.at.timestamp()))
            samples.append(("certificate_warning_timestamp_seconds", {"certificate": kind}, expiry.warn_at.timestamp()))
        return samples

    def warning(self, now: datetime | None = None) -> str:
        """A message if our certificate or its authority expires soon or has expired; otherwise empty."""
        now = now or datetime.now(UTC)
        ends = {kind: expiry.at for kind, expiry in self.expiries().items() if now >= expiry.warn_at}
        if not ends:
            return ""
        time_left = min(ends.values()) - now
        if time_left < timedelta():
            when = "has ended"
        elif time_left.days:
            when = f"ends in {time_left.days} days"
        else:
            when = "ends today"
        if "server" not in ends or min(ends.values()) < ends["server"] - timedelta(days=1):
            return (
                f"the authority of the certificate in {self._certificate} {when}: change it, or, if it has been "
                "renewed, delete its old copy from tls_ca and tls_cert; no restart is needed"
            )
        return f"the certificate in {self._certificate} {when}: replace it together with its key; no restart is needed"

    # --- Loading ---

    def _load_contexts(self, previous: _Contexts | None) -> _Contexts:
        client = self._load_into(ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT))
        if self._certificate is None or self._key is None:
            return _Contexts(client, {}, None, Pem(_read(self._authority), None, None))
        if self._names and not self.domain and not trusts_only_own_authorities(client):
            raise SettingError(
                f"{self._authority} has an authority that tf-raft cert did not make, so other programs with its "
                "certificates could act as servers: set tls_domain and users, and restart",
                remedy="docs/reference/access.md#adopt-a-domain",
            )
        server = {required: self._server_context(required, _HTTP2) for required in (True, False)}
        http_server = self._server_context(False, _HTTP1)
        pem = Pem(_read(self._authority), _read(self._certificate), as_utf8(read_secret(self._key)))
        contexts = _Contexts(client, server, http_server, pem)
        if previous is not None:
            self._refuse_lost_names(previous, contexts)
            hosts = names_in(previous.pem.certificate or b"")
            if hosts not in self.earlier_hosts:
                self.earlier_hosts.append(hosts)
        return contexts

    def _refuse_lost_names(self, previous: _Contexts, new: _Contexts) -> None:
        """Raise `SettingError` if a connection that works with the previous files would fail with the new ones."""
        for name in self._names:
            reason = self._why_refused(new, name)
            if reason and not self._why_refused(previous, name):
                raise SettingError(reason)

    def _why_refused(self, contexts: _Contexts, name: str) -> str:
        """Why a connection to this server under `name` would fail; empty if it would work."""
        if not has_key_for_grpc(contexts.pem.certificate or b""):
            return f"the key of {self._certificate} has a type that gRPC refuses: use RSA, P-256 or P-384"
        is_id = name == self._names[0]
        try:
            # Servers connect to each other under their ids, and then present their own certificates, too.
            connection = trial_handshake(contexts.client, contexts.server[is_id], name)
        except (ssl.SSLError, ValueError) as error:
            return self._explain_failed_trial(error, name)
        if not is_id:
            return ""
        if self._server_id not in servers_named_by(connection, self.domain):
            return self._explain_missing_id()
        return self._try_with_grpc(contexts)

    def _explain_failed_trial(self, error: Exception, name: str) -> str:
        reason = getattr(error, "verify_message", str(error)).rstrip(".")
        if "mismatch" in reason and name == self._names[0]:
            return self._explain_missing_id()
        if "mismatch" in reason:
            return f"{self._certificate} is not valid for the host {name}"
        if "PURPOSE" in reason.upper() or "UNSUPPORTED_CERTIFICATE" in reason:
            return f"{self._certificate} does not allow both uses that a server needs: serverAuth and clientAuth"
        return f"{self._certificate} cannot be verified with {self._authority}: {reason}"

    def _explain_missing_id(self) -> str:
        return f"{self._certificate} is not valid for the id {self._server_id}: {self.requirement_for(self._server_id)}"

    def _try_with_grpc(self, contexts: _Contexts) -> str:
        """Why gRPC refuses these files. The trial blocks, so a success is repeated only after an expiry."""
        has_expired = any(expiry.at <= datetime.now(UTC) for expiry in self.expiries().values())
        if contexts.pem == self._accepted_by_grpc and not has_expired:
            return ""
        if reason := self._why_grpc_refuses(contexts.pem, contexts.server[True], self._names[0]):
            return f"gRPC cannot verify {self._certificate} with {self._authority}: {reason}"
        self._accepted_by_grpc = contexts.pem
        return ""

    def _server_context(self, require_certificates: bool, protocol: str) -> ssl.SSLContext:
        context = self._load_into(ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER))
        context.verify_mode = ssl.CERT_REQUIRED if require_certificates else ssl.CERT_OPTIONAL
        # No session tickets: the client should present its certificate again, since that may have expired or be
        # distrusted. TLS 1.2 can still resume a session by its id, but only until the files change.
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
            _load_pair(context, self._certificate, self._key)
        return context


def handshake_problem(error: Exception) -> str:
    """Why a TLS handshake has failed; never empty. asyncio reports a closed connection without any text."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return f"the certificate of the other side is not trusted: {getattr(error, 'verify_message', error)}"
    if isinstance(error, ConnectionResetError | BrokenPipeError | ssl.SSLEOFError):
        return "the other side closed the connection; it may be a port check, or may not trust our certificate"
    return _HANDSHAKE_PROBLEMS.get(getattr(error, "reason", "")) or str(error) or type(error).__name__


def _read(path: Path) -> bytes:
    return _with_setting_error(path, lambda: as_utf8(path.read_bytes()))


def _refuse_utf16(path: Path) -> None:
    """Raise `SettingError` for a file written by `openssl … > FILE` in PowerShell, in which OpenSSL finds nothing."""
    with suppress(OSError), path.open("rb") as file:
        if file.read(2) in UTF16_MARKS:
            raise SettingError(f"{path} is in UTF-16, as PowerShell writes it: save it in UTF-8")


def _with_setting_error[T](path: Path, act: Callable[[], T]) -> T:
    """Run `act`, and convert its errors to a `SettingError` about the file `path`."""
    try:
        return act()
    except (ssl.SSLError, ValueError) as error:
        reason = getattr(error, "reason", None) or error
        raise SettingError(f"{path} does not contain a certificate in PEM format: {reason}") from None
    except OSError as error:
        raise unreadable_file_error(path, error) from None


def _load_pair(context: ssl.SSLContext, certificate: Path, key: Path) -> None:
    """Load a certificate and its key into `context`.

    Raises `SettingError`, which names both files, because OpenSSL does not say which of them is wrong."""

    def refuse_passphrase() -> str:
        raise SettingError(f"{key} is protected by a passphrase: remove that with openssl pkey")

    _read(certificate)  # Gives a more precise error if this file cannot be read.
    try:
        context.load_cert_chain(certificate, key, refuse_passphrase)
    except OSError as error:
        reason = getattr(error, "reason", None) or ""
        raise SettingError(
            f"{certificate} and {key} {_PAIR_PROBLEMS.get(reason, _NO_PAIR)}: {reason or error}"
        ) from None
