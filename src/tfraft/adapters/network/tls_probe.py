"""Finds out why a server accepts connections, but ends them before it answers.

The errors of gRPC do not distinguish a refused certificate from a process that has just ended, or from a proxy without
a server behind it. So the probe connects again, with and without TLS. It sends no login.
"""

import asyncio
import ssl
from typing import Any, Final

from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.wrong_port import probe
from tfraft.adapters.security.tls import Tls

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


async def tls_problem(address: str, credentials: Credentials) -> str:
    """The TLS problem that prevents a connection to `address`, with the remedy in parentheses.

    Empty if there is no such problem, or if the probe fails."""
    try:
        async with asyncio.timeout(TIMEOUT_S):
            if credentials.tls is not None:
                return await _problem_with_tls(address, credentials.tls, credentials.tls_arguments(address))
            return "it requires TLS   (--tls-ca FILE)" if await _uses_tls(address) else ""
    except OSError, ValueError:  # A timeout is an OSError as well.
        return ""


async def _problem_with_tls(address: str, tls: Tls, arguments: dict[str, Any]) -> str:
    try:
        if await _gets_answer(address, arguments):
            return ""
    except ssl.SSLCertVerificationError as error:
        return _describe_untrusted(error, arguments["server_hostname"])
    if await _uses_tls(address):
        return _why_we_are_refused(tls)
    if await _gets_answer(address, {}):
        return "it does not use TLS   (start it with --tls-ca, --tls-cert and --tls-key, or connect without --tls-ca)"
    return ""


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


def _describe_untrusted(error: ssl.SSLCertVerificationError, host: str) -> str:
    if error.verify_code in _WRONG_HOST:
        return f"its certificate is not valid for {host}   (create one with tf-raft cert ID --host {host})"
    remedy = _REMEDIES.get(error.verify_code, _OTHER_AUTHORITY)
    return f"its certificate is not trusted: {error.verify_message}   ({remedy})"


def _why_we_are_refused(tls: Tls) -> str:
    """A server ends the connection without a reason if it lacks or distrusts the certificate of a client."""
    if tls.pem().certificate is None:
        return "it closed the connection: it may require a client certificate   (--tls-cert FILE --tls-key FILE)"
    return "it refuses our certificate   (check that ours has not expired, and that its tls_ca contains our authority)"
