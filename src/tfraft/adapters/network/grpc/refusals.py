"""Explains why gRPC does not get in: from the error of a call, or from a trial with a server's own certificate.

Our ports use OpenSSL, but a gRPC client has a TLS library of its own, which refuses some certificates that OpenSSL
accepts. Servers find each other over gRPC, whatever their transport. So a server tries its certificate with that
library, too, instead of keeping a list of the differences.
"""

import re
import socket
import ssl
from contextlib import suppress
from typing import Final

import grpc
from grpc import StatusCode

from tfraft.adapters.network import keep_after_fork, use_grpc
from tfraft.adapters.network.absence import NOT_YOUR_PORT
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.security.tls import Pem

_TRIAL_TIMEOUT_S: Final = 2.0
_REFUSALS: Final = (StatusCode.PERMISSION_DENIED, StatusCode.RESOURCE_EXHAUSTED)
_REMEDIES: Final = {
    "expired": "renew it, for example with tf-raft cert; or delete an old copy of its authority from tls_ca",
    "not yet valid": "correct the clocks, or delete a copy of its authority that is not valid yet from tls_ca",
    "name constraint type": "use only host names: gRPC cannot check an IP address against name constraints",
    "local issuer": "--tls-ca FILE",
    "self signed": "--tls-ca FILE",
    "first certificate": "--tls-ca FILE",
}
"""The advice for a certificate that gRPC cannot verify, by a part of its reason."""


def refusal_reason(error: grpc.aio.AioRpcError, credentials: Credentials, server_id: str = "") -> str:
    """Why the server refuses the call, or why it is not trusted; empty for all other errors.

    `server_id` is the server that a node has called, if it knows that."""
    details = error.details() or ""
    if error.code() in _REFUSALS:
        return f"it refuses: {details}"
    if error.code() is StatusCode.UNAUTHENTICATED:
        if details.startswith(NOT_YOUR_PORT):  # No login would help.
            return details
        if credentials.server_id and credentials.tls is not None:
            return f"it refuses this server: {details}"
        advice = "check the password, and the file of users on that server" if credentials.login else "--user NAME"
        return f"it requires authentication: {details}   ({advice})"
    if problem := _verification_problem(details):
        return f"its certificate is not trusted: {problem}"
    if "Hostname Verification Check failed" in details:
        if server_id and credentials.tls is not None:
            return f"its certificate does not name it as a server: {credentials.tls.requirement_for(server_id)}"
        return "its certificate is not valid for this address"
    return ""


def why_grpc_refuses(pem: Pem, context: ssl.SSLContext, name: str) -> str:
    """Why a gRPC client with the files `pem` cannot connect under `name` to a server with this `context`.

    Empty if it can, or if the trial itself fails. The trial uses a loopback port, and blocks for about 10 ms."""
    use_grpc()
    credentials = grpc.ssl_channel_credentials(pem.authority, pem.key, pem.certificate)
    options = [("grpc.ssl_target_name_override", name), ("grpc.enable_http_proxy", 0)]
    with (
        suppress(OSError),
        socket.create_server(("127.0.0.1", 0)) as listener,
        grpc.secure_channel(f"ipv4:127.0.0.1:{listener.getsockname()[1]}", credentials, options) as channel,
    ):
        keep_after_fork(channel)
        method: grpc.UnaryUnaryMultiCallable[bytes, bytes] = channel.unary_unary("/trial")
        call = method.future(b"", _TRIAL_TIMEOUT_S)
        if not _gets_data(listener, context) and call.code() is StatusCode.UNAVAILABLE:
            details = call.details() or ""
            return _verification_problem(details) or details
    return ""


def _gets_data(listener: socket.socket, context: ssl.SSLContext) -> bool:
    """Whether the next client completes a handshake, and sends something. Raises TimeoutError."""
    listener.settimeout(_TRIAL_TIMEOUT_S)
    sock, _ = listener.accept()
    sock.settimeout(_TRIAL_TIMEOUT_S)
    with sock, suppress(ssl.SSLError, ConnectionError), context.wrap_socket(sock, server_side=True) as connection:
        return bool(connection.recv(1))
    return False


def _verification_problem(details: str) -> str:
    """Why gRPC could not verify a certificate, with the remedy if we know one; empty if it has another error."""
    match = re.search(r"(?:CERTIFICATE_VERIFY_FAILED|X\.509 certificate routines:\w+:\w+): ([^:]*)", details)
    if match is None:
        return ""
    for part, remedy in _REMEDIES.items():
        if part in match[1]:
            return f"{match[1]}   ({remedy})"
    return match[1]
