"""Finds out why a server accepts connections, but ends them before it answers.

The errors of gRPC do not distinguish a refused certificate from a process that has just ended, or from a proxy without
a server behind it. So the probe connects again, with and without TLS. It sends no login.
"""

import asyncio
import ssl
from contextlib import suppress
from typing import Any, Final

from tfraft.adapters.network.absence import error_at
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.wrong_port import probe
from tfraft.adapters.security.tls import Tls
from tfraft.errors import NotLetIn

TIMEOUT_S: Final = 2.0

_WRONG_HOST: Final = (62, 64)
"""The codes of OpenSSL for a name, and for an IP address, that a certificate lacks."""
_REMEDIES: Final = {
    9: "correct the clocks of both machines",
    10: "renew it, for example with tf-raft cert",
    26: "it was made for a client: create one for a server with tf-raft cert ID --host HOST",
}
"""The advice for each of OpenSSL's error codes: 9 is not valid yet, 10 is expired, 26 is made for another purpose."""
_OTHER_AUTHORITY: Final = "give the server a certificate of your authority, or pass its authority with --tls-ca FILE"


async def tls_problem(address: str, credentials: Credentials) -> NotLetIn | None:
    """The TLS problem that prevents a connection to `address`. None if there is none, or if the probe fails."""
    with suppress(OSError, ValueError):  # A timeout is an OSError as well.
        async with asyncio.timeout(TIMEOUT_S):
            if credentials.tls is not None:
                return await _problem_with_tls(address, credentials.tls, credentials.tls_arguments(address))
            if await _uses_tls(address):
                return error_at(NotLetIn, address, "it requires TLS", remedy="--tls-ca FILE")
    return None


async def _problem_with_tls(address: str, tls: Tls, arguments: dict[str, Any]) -> NotLetIn | None:
    try:
        if await _gets_answer(address, arguments):
            return None
    except ssl.SSLCertVerificationError as error:
        return _why_untrusted(address, error, arguments["server_hostname"])
    if await _uses_tls(address):
        return _why_we_are_refused(address, tls)
    if await _gets_answer(address, {}):
        remedy = "start it with --tls-ca, --tls-cert and --tls-key, or connect without --tls-ca"
        return error_at(NotLetIn, address, "it does not use TLS", remedy)
    return None


async def _gets_answer(address: str, arguments: dict[str, Any]) -> bool:
    """Whether the server answers, rather than ending the connection. Raises SSLCertVerificationError."""
    try:
        return bool(await probe(address, arguments, TIMEOUT_S))
    except ssl.SSLCertVerificationError:
        raise
    except ssl.SSLError, ConnectionResetError, ConnectionAbortedError, BrokenPipeError:
        return False


async def _uses_tls(address: str) -> bool:
    """Whether the server presents a certificate. No authority is trusted here, so the handshake ends at that point."""
    try:
        await _gets_answer(address, {"ssl": ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), "server_hostname": "localhost"})
    except ssl.SSLCertVerificationError:
        return True
    return False


def _why_untrusted(address: str, error: ssl.SSLCertVerificationError, host: str) -> NotLetIn:
    if error.verify_code in _WRONG_HOST:
        remedy = f"create one with tf-raft cert ID --host {host}"
        return error_at(NotLetIn, address, f"its certificate is not valid for {host}", remedy)
    remedy = _REMEDIES.get(error.verify_code, _OTHER_AUTHORITY)
    return error_at(NotLetIn, address, f"its certificate is not trusted: {error.verify_message}", remedy)


def _why_we_are_refused(address: str, tls: Tls) -> NotLetIn:
    """A server ends the connection without a reason if it lacks or distrusts the certificate of a client."""
    if tls.pem().certificate is None:
        remedy = "--tls-cert FILE --tls-key FILE"
        return error_at(NotLetIn, address, "it closed the connection: it may require a client certificate", remedy)
    remedy = "check that ours has not expired, and that its tls_ca contains our authority"
    return error_at(NotLetIn, address, "it refuses our certificate", remedy)
