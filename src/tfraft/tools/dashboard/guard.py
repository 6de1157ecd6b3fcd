"""Access control for HTTP: programs and our own page are permitted, other web pages in the same browser are not.

Every change requires a token, which is part of our page. A foreign page cannot read the token, because our responses do
not allow other origins to read them. Nor can it pretend to be ours by pointing its own host name to this server (DNS
rebinding), because a name in the Host header must be known. IP addresses are safe: they cannot be redirected.

If the node has users or certificates, its own access control applies as well: browsers log in with user name and
password. The rank of a user decides what is permitted (see `adapters/security/rank.py`). Health checks can present
neither a password nor a certificate. So the TLS handshake accepts clients without one. If the node requires a
certificate, this guard allows such clients only the health checks. A response that is still open when its user loses
access is aborted.

Without users or certificates, other accounts of this machine get only the health checks and the metrics.
"""

import hmac
import re
from collections.abc import Collection, Iterable
from ipaddress import ip_address
from typing import Final

from starlette.datastructures import Headers, MutableHeaders
from starlette.responses import PlainTextResponse, Response
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from tfraft.adapters.network.access.access_watch import AccessEnded, while_admitted
from tfraft.adapters.network.access.guard import FULL_ACCESS, NO_GUARD, OTHER_ACCOUNT, AccessGrant
from tfraft.adapters.network.access.guard import Guard as NodeGuard
from tfraft.adapters.security.permissions import why_forbidden
from tfraft.adapters.security.rank import Rank
from tfraft.errors import Refused
from tfraft.server.config.addresses import is_loopback
from tfraft.tools.dashboard.problems import RequestRefused
from tfraft.tools.dashboard.responses import problem_response
from tfraft.tools.dashboard.unknown_host import OF_BROWSERS, PROXY_HINT, UnknownHost

TOKEN_HEADER: Final = "X-Tfraft-Token"
ROLE_HEADER: Final = "X-Tfraft-Role"
"""A header in each response, so that the page offers only permitted actions."""
_PROBES: Final = ("/livez", "/readyz")
"""For supervisors and load balancers: any host name is accepted, and no password or certificate is needed."""
HAS_CERTIFICATE: Final = "has_certificate"
"""A key in the state of a request: whether the TLS handshake has verified a certificate of the client."""
IS_OTHER_ACCOUNT: Final = "is_other_account"
"""A key in the state of a request: whether its account must get nothing without a password."""
_API: Final = "/v1/"
_PATHS_FOR_READERS: Final = re.compile(r"/v1/(status|doctor|nodes/[^/]+)")
"""The paths of the API that the rank READ may get. All other paths can return data written by clients."""
_BACKUP_PATH: Final = "/v1/backup"
"""This request changes nothing, but makes a server write its whole state. So foreign pages must not trigger it."""
_SAFE_METHODS: Final = ("GET", "HEAD", "OPTIONS")
_HOST: Final = re.compile(r"(?:\[(?P<v6>[0-9a-fA-F:.]+)\]|(?P<name>[^:/?#\[\]]+))(?::[0-9]{1,5})?")

_HEADERS: Final = {
    "Content-Security-Policy": (
        "default-src 'self'; style-src 'self' 'unsafe-inline'; img-src 'self' data:; "
        "frame-ancestors 'none'; base-uri 'none'; form-action 'none'"
    ),
    "X-Frame-Options": "DENY",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Resource-Policy": "same-origin",
}


class _OtherAccount(RequestRefused):
    """The request comes from another account of this machine."""

    def __init__(self) -> None:
        super().__init__(403, "this account is not allowed", OTHER_ACCOUNT)

    def response(self, accept: str) -> Response:
        """Plain text if `accept` is the Accept header of a browser. Otherwise the problem as JSON."""
        if accept.startswith(OF_BROWSERS):
            return PlainTextResponse(f"tf-raft: {self}\n", self.problem.status)
        return problem_response(self)


class HttpGuard:
    """Wraps `app`. Requests need a local host name or one of `hosts`; changes need the `token`.

    `node_guard` authenticates the client and determines its rank."""

    def __init__(self, app: ASGIApp, token: str, hosts: Iterable[str], node_guard: NodeGuard = NO_GUARD) -> None:
        self._app = app
        self._token = token
        self._node_guard = node_guard
        self._hosts: Collection[str] = {host.lower() for host in hosts}

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self._app(scope, receive, send)
            return

        extra_headers = {**_HEADERS}
        admission = FULL_ACCESS
        has_started = False

        async def send_with_headers(message: Message) -> None:
            nonlocal has_started
            if message["type"] == "http.response.start":
                has_started = True
                MutableHeaders(scope=message).update(extra_headers)
            await send(message)

        headers = Headers(scope=scope)
        try:
            path = scope["path"].removeprefix(scope.get("root_path", ""))
            required = minimum_rank(scope["method"], path)
            if required is not Rank.UNAUTHENTICATED:
                self._check_account(scope, path)
                self._check_certificate(scope)
                self._check(scope["method"], path, headers)
                if self._node_guard.is_needed:
                    admission = await self._log_in(scope, headers, required)
                    extra_headers[ROLE_HEADER] = admission.rank.name.lower()
        except (UnknownHost, _OtherAccount) as refusal:
            response = refusal.response(headers.get("accept", ""))
            await response(scope, receive, send_with_headers)
            return
        except RequestRefused as refusal:
            response = problem_response(refusal)
            await response(scope, receive, send_with_headers)
            return
        try:
            async with while_admitted(self._node_guard, admission):
                await self._app(scope, receive, send_with_headers)
        except AccessEnded as error:
            # The web server closes the connection if a response is incomplete.
            if not has_started:
                response = problem_response(error)
                await response(scope, receive, send_with_headers)

    def _check_account(self, scope: Scope, path: str) -> None:
        """Raise `_OtherAccount` if the account of the client keeps it out. Prometheus has an account of its own."""
        if scope.get("state", {}).get(IS_OTHER_ACCOUNT) and not self._node_guard.is_needed and path != "/metrics":
            raise _OtherAccount

    def _check_certificate(self, scope: Scope) -> None:
        """Raise `RequestRefused` if the node requires a certificate, and the client has none."""
        if self._node_guard.tls is not None and self._node_guard.require_certificates and not has_certificate(scope):
            hint = "create one with: tf-raft cert --client NAME"
            raise RequestRefused(403, "a certificate is required", "this server requires a client certificate", hint)

    def _check(self, method: str, path: str, headers: Headers) -> None:
        """Raise `RequestRefused` if the request is not permitted."""
        # Browsers always send a Host; the health checks of HAProxy do not.
        host = headers.get("host", "localhost")
        if not (self._is_ours(host) or _is_address(host)):
            raise UnknownHost(_host_in(host))
        if method in _SAFE_METHODS:
            # Browsers set this header for links and images in other pages, and pages cannot change it.
            if path.startswith(_BACKUP_PATH) and headers.get("sec-fetch-site") in ("cross-site", "same-site"):
                raise RequestRefused(
                    403, "cross-origin requests are not allowed", "a page of another origin cannot send requests"
                )
            return
        origin = headers.get("origin")
        origin_host = (origin or "").partition("://")[2]
        if origin is not None and origin_host != host and not self._is_ours(origin_host):
            raise RequestRefused(
                403,
                "cross-origin requests are not allowed",
                "a page of another origin cannot change anything",
                PROXY_HINT,
            )
        if not hmac.compare_digest(headers.get(TOKEN_HEADER, "").encode(), self._token.encode()):
            hint = f"send {TOKEN_HEADER}; the page at / contains it: <meta name=tfraft-token>"
            raise RequestRefused(403, "the token is missing", "changes need the token of this run", hint)

    async def _log_in(self, scope: Scope, headers: Headers, required: Rank) -> AccessGrant:
        """The user and the rank of the client. Raises `RequestRefused` if it is unknown or below `required`."""
        host, _ = scope["client"] or ("", 0)
        try:
            admission = await self._node_guard.admit_http(host, headers.get("authorization", ""))
        except Refused as error:
            raise RequestRefused(
                401, "authentication is required", str(error), "log in with a user and a password"
            ) from None
        if why := why_forbidden(admission.rank, required):
            raise RequestRefused(403, "this user may not do that", why)
        return admission

    def _is_ours(self, authority: str) -> bool:
        """Whether the host is a loopback address or a known name."""
        host = _host_in(authority)
        return bool(host) and (is_loopback(host) or host in self._hosts)


def has_certificate(scope: Scope) -> bool:
    """Whether the client of this request has presented a valid certificate."""
    return bool(scope.get("state", {}).get(HAS_CERTIFICATE))


def minimum_rank(method: str, path: str) -> Rank:
    """The minimum rank for this request.

    Paths open to lower ranks than admin are listed explicitly, because a route also matches some similar paths: a
    trailing line feed is ignored. A path that is not listed exactly therefore needs the rank ADMIN."""
    if method not in _SAFE_METHODS:
        return Rank.WRITE if path == "/v1/commands" else Rank.ADMIN
    if path in _PROBES:
        return Rank.UNAUTHENTICATED
    return Rank.ADMIN if path.startswith(_API) and not _PATHS_FOR_READERS.fullmatch(path) else Rank.READ


def _host_in(authority: str) -> str:
    """The host in `host:port`; empty if invalid."""
    match = _HOST.fullmatch(authority)
    return (match["v6"] or match["name"]).lower() if match else ""


def _is_address(authority: str) -> bool:
    """Whether the host is an IP address, not a name that could point anywhere."""
    try:
        return bool(ip_address(_host_in(authority)))
    except ValueError:
        return False
