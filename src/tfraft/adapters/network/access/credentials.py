"""What a client or node uses to identify itself to servers, and to verify them."""

import ssl
from pathlib import Path
from typing import Any, Final, Self

from tfraft.adapters.network.wire.identity import Claim
from tfraft.adapters.security.login import Login
from tfraft.adapters.security.server_names import servers_named_by
from tfraft.adapters.security.tls import Tls
from tfraft.core.configuration import ServerId
from tfraft.errors import SettingError
from tfraft.support.record import record

LOGIN_KEY: Final = "authorization"
"""The gRPC metadata key of the login."""


@record
class Credentials:
    """With `tls` all connections are encrypted, and present its certificate, if any. A client may have the `login` of a
    user; a node has its `server_id`, which its certificate must contain."""

    tls: Tls | None = None
    login: Login | None = None
    server_id: ServerId = ""

    @classmethod
    def of(
        cls,
        user: str | None = None,
        password: str | bytes = b"",
        tls_ca: str | None = None,
        tls_cert: str | None = None,
        tls_key: str | None = None,
    ) -> Self:
        """The credentials of a client; the last three arguments are file names. Raises `SettingError`."""
        if tls_ca is None and (tls_cert or tls_key):
            raise SettingError(
                "a client certificate needs the certificate authority of the servers, too: tls_ca is missing"
            )
        certificate = None if tls_cert is None else Path(tls_cert)
        key = None if tls_key is None else Path(tls_key)
        secret = password.encode() if isinstance(password, str) else password
        tls = None if tls_ca is None else Tls(Path(tls_ca), certificate, key)
        return cls(tls, None if user is None else Login(user, secret))

    def metadata(self, claim: Claim | None = None) -> tuple[tuple[str, str | bytes], ...]:
        """The metadata for a gRPC call: the login, if any, and `claim`.

        A node that passes no `claim` sends one with only its server id."""
        if claim is None and self.server_id:
            claim = Claim("", self.server_id, "")
        metadata = () if claim is None else claim.as_metadata()
        if self.login is not None:
            metadata += ((LOGIN_KEY, self.login.header()),)
        return metadata

    def tls_arguments(self, address: str, server_id: ServerId = "") -> dict[str, Any]:
        """The TLS arguments for an asyncio connection to `address`, where `server_id` should be, if known."""
        if self.tls is None:
            return {}
        return {"ssl": self.tls.client(), "server_hostname": self.expected_name(server_id, address)}

    def expected_name(self, server_id: ServerId, address: str) -> str:
        """The name that the server's certificate must contain.

        A node expects the name of its peer, so that the peer may change its address. A client expects the host name
        that it connects to."""
        if self.tls is not None and self.server_id and server_id:
            return self.tls.name_of(server_id)
        host, _, _ = address.rpartition(":")
        return host.strip("[]")

    def why_not_server(self, server_id: ServerId, connection: ssl.SSLObject) -> str:
        """Why a node must not send to `server_id` over this connection; empty if it may, and for a client.

        The handshake has compared the `expected_name`, but also accepts a wildcard or a common name."""
        if self.tls is None or not (self.server_id and server_id):
            return ""
        is_named = server_id in servers_named_by(connection, self.tls.domain)
        return "" if is_named else self.tls.requirement_for(server_id)


NO_CREDENTIALS: Final = Credentials()
