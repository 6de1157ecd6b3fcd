"""Explains why gRPC does not get in: from the error of a call, or from a trial with a server's own certificate.

Our ports use OpenSSL, but a gRPC client has a TLS library of its own, which refuses some certificates that OpenSSL
accepts. Servers find each other over gRPC, whatever their transport. So a server tries its certificate with that
library, too, instead of keeping a list of the differences.
"""

import re
import socket
import ssl
from contextlib import suppress
from functools import partial
from typing import Final

import grpc
from grpc import StatusCode

from tfraft.adapters.network import keep_after_fork, use_grpc
from tfraft.adapters.network.absence import NOT_YOUR_PORT, error_at
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.security.tls import Pem
from tfraft.core.causes import read_refusal
from tfraft.errors import Cause, NotLetIn, RoleMissing, with_remedy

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


def refusal_in(
    error: grpc.aio.AioRpcError, address: str, credentials: Credentials, server_id: str = ""
) -> NotLetIn | None:
    """Why the server at `address` refuses the call, or why it is not trusted; None for all other errors.

    `server_id` is the server that a node has called, if it knows that."""
    details = error.details() or ""
    not_let_in = partial(error_at, NotLetIn, address)
    if error.code() in _REFUSALS:
        kind = RoleMissing if read_refusal(details).cause is Cause.ROLE_MISSING else NotLetIn
        return error_at(kind, address, f"it refuses: {details}")
    if error.code() is StatusCode.UNAUTHENTICATED:
        if details.startswith(NOT_YOUR_PORT):  # No login would help.
            return not_let_in(details)
        if credentials.server_id and credentials.tls is not None:
            return not_let_in(f"it refuses this server: {details}")
        remedy = "check the password, and the file of users on that server" if credentials.login else "--user NAME"
        return not_let_in(f"it requires authentication: {details}", remedy)
    if problem := _verification_problem(details):
        return not_let_in(f"its certificate is not trusted: {problem}", _remedy_for(problem))
    if "Hostname Verification Check failed" in details:
        if server_id and credentials.tls is not None:
            requirement = credentials.tls.requirement_for(server_id)
            return not_let_in(f"its certificate does not name it as a server: {requirement}")
        return not_let_in("its certificate is not valid for this address")
    return None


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
            problem = _verification_problem(details)
            return with_remedy(problem, _remedy_for(problem)) if problem else details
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
    """Why gRPC could not verify a certificate; empty if it has another error."""
    match = re.search(r"(?:CERTIFICATE_VERIFY_FAILED|X\.509 certificate routines:\w+:\w+): ([^:]*)", details)
    return match[1] if match else ""


def _remedy_for(problem: str) -> str:
    return next((remedy for part, remedy in _REMEDIES.items() if part in problem), "")
