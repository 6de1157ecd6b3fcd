"""Decides which servers a certificate names. A server needs no password, so this is all that protects its access.

"Signed by our authority" is not enough: a company's authority also signs for web servers and for people. A certificate
names the server n1 only if

* its SAN has the DNS name `n1`, or `n1.DOMAIN` if the servers have a `tls_domain`. A wildcard or a common name does not
  count. An id has no dot, so `blog.corp.example` names no server.
* it may be used for `serverAuth`, and so may all its issuers. A handshake checks that only for the side that listens.

The library of gRPC does not show a client the certificate of the server that it calls. It gets the `name_of` that
server, and compares for itself. Unlike us, it also accepts a wildcard, and a common name if there is no DNS name.
"""

import ssl
from typing import Any

from tfraft.adapters.security.certificate_checks import allows_server_use
from tfraft.adapters.security.server_domain import name_of


def servers_named_by(connection: ssl.SSLObject, domain: str) -> frozenset[str]:
    """The ids under which the other side of a connection may act as a server, after a successful handshake."""
    certificate: dict[str, Any] = connection.getpeercert() or {}
    # A resumed session has no chain, but our servers never resume one.
    chain = connection.get_verified_chain()
    if not chain:
        return frozenset()
    for depth, link in enumerate(chain):
        if not allows_server_use(link, is_issuer=depth > 0):
            return frozenset()
    names = {name.lower() for kind, name in certificate.get("subjectAltName", ()) if kind == "DNS"}
    first_labels = {name.partition(".")[0] for name in names} - {"*"}
    return frozenset(label for label in first_labels if name_of(label, domain) in names)
