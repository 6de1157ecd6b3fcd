"""Access control for the ports of a server, created from its settings."""

import asyncio
import logging
import ssl
from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from typing import Final, Self

from tfraft.adapters.network.access.credentials import NO_CREDENTIALS, Credentials
from tfraft.adapters.network.access.guard import NO_GUARD, Guard
from tfraft.adapters.network.wire.names import host_of
from tfraft.adapters.security.tls import Pem, Tls
from tfraft.adapters.security.users import Users
from tfraft.errors import with_remedy
from tfraft.server.config.settings import ServeSettings
from tfraft.support.record import record
from tfraft.support.system.local_accounts import can_tell_accounts_apart

logger = logging.getLogger(__name__)

EXPIRY_CHECK_INTERVAL_S: Final = 60.0
"""How often to check whether our certificate expires soon. Some certificates last only for hours."""
EXPIRY_WARNING_INTERVAL_S: Final = 12 * 3600.0


@record
class Guards:
    """The access rules for the ports of a server.

    `servers` guards the port for other servers and the HTTP port; `redis` guards the port for Redis clients. This
    server presents `credentials` when it connects to other servers."""

    servers: Guard = NO_GUARD
    redis: Guard = NO_GUARD
    credentials: Credentials = NO_CREDENTIALS

    @classmethod
    def of(cls, settings: ServeSettings) -> Self:
        """The guards for these settings. Raises `SettingError` if one of the files cannot be used."""
        tls = None
        if settings.tls_ca and settings.tls_cert and settings.tls_key:
            files = Path(settings.tls_ca), Path(settings.tls_cert), Path(settings.tls_key)
            tls = Tls(*files, _names_of(settings), settings.tls_domain or "", _try_with_grpc)
        users = None if settings.users is None else Users(Path(settings.users))
        guard = Guard(tls, users, settings.client_certificates, settings.insecure)
        redis = guard if settings.resp_tls else replace(guard, tls=None)
        return cls(guard, redis, Credentials(tls, server_id=settings.id))

    def http_context(self) -> Callable[[], ssl.SSLContext] | None:
        """A function that returns the current TLS context for HTTP; None without TLS.

        The context accepts clients without a certificate, because health probes have none. `HttpGuard` refuses all
        other requests of such clients."""
        tls = self.servers.tls
        return None if tls is None else tls.http_server

    def reload(self) -> None:
        """Read the users and certificates again."""
        if self.servers.tls is not None:
            self.servers.tls.reload()
        if self.servers.users is not None:
            self.servers.users.reload()

    def log_certificate_rules(self, host: str) -> None:
        """Log who counts as a server, and why others would refuse the certificate of this one at its `host`."""
        tls = self.servers.tls
        if tls is None:
            return
        server_id = self.credentials.server_id
        names = f"a name ID.{tls.domain}" if tls.domain else "a name without a dot"
        logger.info("every certificate from tls_ca with serverAuth and %s counts as a server", names)
        if reason := tls.why_unusable():
            logger.warning("other servers refuse this one, because %s", reason)
        elif reason := tls.why_refused_at(host):
            text = f"{reason}, so clients and joining servers refuse this one there"
            logger.warning("%s", with_remedy(text, f"tf-raft cert {server_id} --host {host}"))

    async def warn(self) -> None:
        """Log warnings about expiring certificates and insecure settings, as long as the server runs."""
        has_only_users = self.servers.users is not None and self.servers.tls is None
        if has_only_users and (self.servers.insecure or not can_tell_accounts_apart()):
            risk = "anyone who can connect to the port for servers can act as a server"
            text = f"there are users, but no certificates: {risk}"
            logger.warning("%s", with_remedy(text, "--tls-cert, --tls-key, --tls-ca"))
        while self.servers.tls is not None:
            self.servers.tls.refresh()
            if warning := self.servers.tls.warning():
                logger.warning("%s", warning)
            await asyncio.sleep(EXPIRY_WARNING_INTERVAL_S if warning else EXPIRY_CHECK_INTERVAL_S)


def _try_with_grpc(pem: Pem, context: ssl.SSLContext, name: str) -> str:
    from tfraft.adapters.network.grpc.refusals import why_grpc_refuses  # Slow, and `tf-raft ready` does not need it.

    return why_grpc_refuses(pem, context, name)


def _names_of(settings: ServeSettings) -> list[str]:
    """The names under which others connect to this server, starting with its id."""
    hosts = [host_of(address) for address in (settings.address, settings.resp_advertise) if address]
    return [settings.id, *hosts]


NO_GUARDS: Final = Guards()
