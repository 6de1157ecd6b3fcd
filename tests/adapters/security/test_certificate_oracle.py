"""Certificates of many shapes, from an authority that also signs for other programs.

For each shape, we compare a server's check of its own files, real handshakes over TCP and gRPC, and the access that the
holder gets at each port of a real server. `Shape` says independently who should get in."""

import asyncio
import random
import socket
import ssl
import time
from contextlib import ExitStack, closing, suppress
from dataclasses import dataclass, replace
from http.client import HTTPException, HTTPSConnection

import pytest
from cryptography import x509

from tests.adapters.network.tcp_lab import OK, hello
from tests.support import people
from tests.support.company_authority import issue, issue_authority
from tests.support.recorder import DEADLINE_S, Recorder
from tests.support.server_processes import Site, eventually
from tests.support.systems import TAKES_SECONDS
from tfraft import EmbeddedNode
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.adapters.network.grpc import server as grpc
from tfraft.adapters.network.grpc.admin_client import AdminClient
from tfraft.adapters.network.tcp import server as tcp
from tfraft.adapters.network.wrong_port import first_answer
from tfraft.adapters.security.server_domain import OWN_AUTHORITY
from tfraft.client.sending.session import NO_EFFECT
from tfraft.core.requests import AnswerStatus, ClientQuery
from tfraft.errors import Unavailable
from tfraft.server.access import Guards
from tfraft.server.config.settings import ServeSettings

pytestmark = TAKES_SECONDS

DOMAIN = "raft.corp.example"
HOST = "127.0.0.1"
BOTH = ("server", "client")
VALID, EXPIRED, NOT_YET_VALID = (-1, 365), (-400, -1), (1, 400)
ROOT = issue_authority(OWN_AUTHORITY)
"""With another name, the shapes without a domain would be refused before any comparison."""
TRUSTED = {
    "root": ROOT,
    "expired copy": issue_authority(OWN_AUTHORITY, key=ROOT.key, days=EXPIRED),
    "future copy": issue_authority(OWN_AUTHORITY, key=ROOT.key, days=NOT_YET_VALID),
    "stranger": issue_authority("stranger"),
}
NETSCAPE_TYPE = x509.ObjectIdentifier("2.16.840.1.113730.1.1")
INTERMEDIATES = {
    "plain": {},
    "for clients": {"uses": ("client",)},
    "for corp.example": {"permits": ["corp.example"]},
    "for a network": {"permits": ["127.0.0.0/8"]},
    "nsCertType for clients": {"more": [x509.UnrecognizedExtension(NETSCAPE_TYPE, b"\x03\x02\x07\x80")]},
    "expired": {"days": EXPIRED},
    "secp256k1": {"key": "secp256k1"},
}
EXTENSIONS = {
    "nsCertType for clients": lambda _: x509.UnrecognizedExtension(NETSCAPE_TYPE, b"\x03\x02\x07\x80"),
    "nsCertType for both": lambda _: x509.UnrecognizedExtension(NETSCAPE_TYPE, b"\x03\x02\x06\xc0"),
    "number of the issuer": lambda issuer: x509.AuthorityKeyIdentifier(
        None, [x509.DirectoryName(issuer.issuer)], issuer.serial_number
    ),
}


@dataclass(frozen=True)
class Shape:
    """The files of a program that claims to be the server `claim`, in a cluster with this `domain`."""

    domain: str = ""
    claim: str = "n2"
    names: tuple = ("n2", HOST)
    common_name: str = "some program"
    uses: tuple = BOTH
    days: tuple = VALID
    key: str = "P-256"
    signer: str = "root"
    intermediate: str = ""
    tls_ca: tuple = ("root",)
    extension: str = ""

    @property
    def is_entitled(self):
        """Whether the authority has meant this certificate for that server."""
        name = f"{self.claim}.{self.domain}" if self.domain else self.claim
        dns_names = [one.lower() for one in self.names if one != HOST]
        is_permitted = self.intermediate != "for corp.example" or all(
            one.endswith(".corp.example") for one in dns_names
        )
        is_valid = self.signer == "root" and self.days == VALID and self.intermediate != "expired" and is_permitted
        has_both_uses = self.uses in ((), BOTH) and self.intermediate != "for clients"
        has_both_uses &= self.extension != "nsCertType for clients"
        return is_valid and has_both_uses and "." not in self.claim and name in dns_names

    def write(self, directory):
        """Write the files. Returns the settings of a server that uses them."""
        issuer, chain = TRUSTED[self.signer], b""
        if self.intermediate:
            issuer = issue_authority("intermediate", issuer, **INTERMEDIATES[self.intermediate])
            chain = issuer.pem
        options = {"names": self.names, "uses": self.uses, "days": self.days, "key": self.key}
        extensions = [EXTENSIONS[self.extension](issuer.certificate)] if self.extension else []
        own = issue(self.common_name, issuer, extensions=extensions, **options)
        authorities = b"".join(TRUSTED[name].pem for name in self.tls_ca)
        directory.mkdir(exist_ok=True)
        settings = {"users": str(people.users_file(directory / "users.toml", {}))}
        for setting, data in {"tls_ca": authorities, "tls_cert": own.pem + chain, "tls_key": own.key_pem}.items():
            (directory / setting).touch(0o600)
            (directory / setting).write_bytes(data)
            settings[setting] = str(directory / setting)
        return {**settings, "tls_domain": self.domain} if self.domain else settings

    def guards(self, directory):
        return Guards.of(ServeSettings(self.claim, "data", **self.write(directory)))


def proper(server_id, domain):
    return Shape(domain, server_id, (f"{server_id}.{domain}" if domain else server_id, HOST))


NAME_VARIATIONS = [
    *({"names": (name, HOST)} for name in ("n2", "N2", "n3", f"n2.{DOMAIN}", f"N2.{DOMAIN.upper()}", f"*.{DOMAIN}")),
    *({"names": (name, HOST)} for name in ("n2.corp.example", f"n2.more.{DOMAIN}", f"n2.{DOMAIN}.example")),
    *({"names": (name, HOST), "claim": name} for name in ("blog.corp.example", f"n2.{DOMAIN}", "wiki")),
    *({"names": names, "common_name": name} for names in ((), (HOST,)) for name in ("n2", f"n2.{DOMAIN}")),
    {"names": ("n2", f"n2.{DOMAIN}")},
    {"names": (HOST,), "claim": HOST},
    {"intermediate": "for corp.example"},
]
VARIATIONS = [
    *NAME_VARIATIONS,
    *({"uses": uses} for uses in ((), ("client",), ("server",))),
    *({"days": days} for days in (EXPIRED, NOT_YET_VALID)),
    *({"key": key} for key in ("P-384", "P-521", "Ed25519", "RSA")),
    {"signer": "stranger"},
    *({"extension": extension} for extension in EXTENSIONS),
    *({"intermediate": kind} for kind in INTERMEDIATES if kind != "for corp.example"),
    *({"tls_ca": order} for copy in ("expired copy", "future copy") for order in ((copy, "root"), ("root", copy))),
]


def shapes():
    """Each variation of a proper certificate, and some random pairs of variations."""
    rng = random.Random(1)
    pairs = [(rng.choice(["", DOMAIN]), rng.choice(VARIATIONS) | rng.choice(VARIATIONS)) for _ in range(10)]
    cases = [*(("", change) for change in VARIATIONS), *((DOMAIN, change) for change in NAME_VARIATIONS), *pairs]
    cases.append((DOMAIN, {"names": (f"*.{DOMAIN}",), "signer": "stranger"}))
    return [pytest.param(replace(proper("n2", domain), **change), id=f"{domain} {change}") for domain, change in cases]


@pytest.fixture(scope="module")
def server_with(tmp_path_factory):
    """A function that returns the site of a real server n1 with users, and with this domain."""
    sites = {}
    with ExitStack() as stack:

        def start(domain):
            if domain not in sites:
                site = sites[domain] = stack.enter_context(Site(tmp_path_factory.mktemp("n1")))
                settings = proper("n1", domain).write(site.path)
                ports = {"resp_listen": site.address("redis"), "http_listen": site.address("http")}
                node = EmbeddedNode("n1", {"n1": site.address("n1")}, data=site.data("n1"), **ports, **settings)
                stack.enter_context(node)
                eventually(lambda: node.is_leader, "n1 to lead")
            return sites[domain]

        yield start


async def is_answered(network, credentials, server_id, address):
    if credentials.server_id:
        peer = network.connector("", credentials.server_id, credentials)(server_id, address)
    else:
        peer = network.connect(server_id, address, credentials)
    try:
        return (await peer.request(ClientQuery(NO_EFFECT), DEADLINE_S)).status is AnswerStatus.OK
    finally:
        await peer.close()


async def gets_status(credentials, address):
    admin = AdminClient(address, credentials, DEADLINE_S)
    try:
        return bool(await admin.status(DEADLINE_S))
    except Unavailable:
        return False
    finally:
        await admin.close()


async def reads_over_redis(credentials, address):
    with suppress(OSError):
        return await first_answer(address, b"GET a\r\n", credentials.tls_arguments(address), DEADLINE_S) == b"$-1\r\n"
    return False


def reads_over_http(context, address):
    with suppress(OSError, HTTPException), closing(HTTPSConnection(address, context=context)) as connection:
        connection.request("GET", "/metrics")
        return connection.getresponse().status == 200
    return False


async def ways_in(credentials, site):
    """The ways in which these credentials get into n1 without a password."""
    address = site.address("n1")
    as_client = Credentials(credentials.tls)
    results = {
        "tcp": await is_answered(tcp, credentials, "n1", address),
        "grpc": await is_answered(grpc, credentials, "n1", address),
        "admin": await gets_status(credentials, address),
        "tcp client": await is_answered(tcp, as_client, "n1", address),
        "grpc client": await is_answered(grpc, as_client, "n1", address),
        "redis": await reads_over_redis(as_client, site.address("redis")),
        "http": await asyncio.to_thread(reads_over_http, credentials.tls.client(), site.address("http")),
    }
    return {way for way, gets_in in results.items() if gets_in}


async def networks_that_send(sender, guards):
    """The networks over which the server with the credentials `sender` sends a request to one with these `guards`."""
    server_id = guards.credentials.server_id
    networks = set()
    for name, network in {"tcp": tcp, "grpc": grpc}.items():
        handler = Recorder(answer=lambda _: OK)
        server = tcp.TcpServer(server_id=server_id, guard=guards.servers)
        await server.start(handler)
        try:
            await is_answered(network, sender, server_id, server.address)
        finally:
            await server.stop()
        if handler.requests:
            networks.add(name)
    return networks


@pytest.mark.parametrize("shape", shapes())
async def test_own_check_handshakes_and_access_agree(shape, server_with, tmp_path):
    guards = shape.guards(tmp_path / "program")
    peer = replace(proper("n1", shape.domain), tls_ca=shape.tls_ca).guards(tmp_path / "peer")
    passes_check = not guards.servers.tls.why_unusable()
    ways = await ways_in(guards.credentials, server_with(shape.domain))
    networks = await networks_that_send(peer.credentials, guards)

    assert ways <= ({"tcp", "grpc", "admin"} if shape.is_entitled else set())
    assert ("tcp" in ways) == shape.is_entitled
    assert passes_check == (ways == {"tcp", "grpc", "admin"} and networks == {"tcp", "grpc"})
    if not is_for_the_called_server(shape):
        assert networks <= ({"grpc"} if is_accepted_only_by_grpc(shape) else set())


def is_for_the_called_server(shape):
    """A caller does not mind whether the certificate could also be used to call."""
    return replace(shape, uses=BOTH if shape.uses == ("server",) else shape.uses).is_entitled


def is_accepted_only_by_grpc(shape):
    """The limit in SECURITY.md: the certificate is valid, except for the form of its name or its `nsCertType`.

    An id with a dot is never called, since such a server cannot join."""
    name = proper(shape.claim, shape.domain).names[0]
    dns_names = [one.lower() for one in shape.names if one != HOST]
    # The common name counts only if there is no DNS name.
    shown_names = {*shape.names, *(dns_names or [shape.common_name])}
    has_name = name in shown_names or f"*.{shape.domain}" in shown_names
    called = proper("n2", shape.domain)
    return has_name and is_for_the_called_server(replace(shape, claim="n2", names=called.names, extension=""))


@pytest.mark.parametrize(
    "fault",
    [{"signer": "stranger"}, {"days": EXPIRED}, {"uses": ("client",)}, {"intermediate": "expired"}, {"names": ("n3",)}],
    ids=str,
)
@pytest.mark.parametrize(
    "change",
    [
        {"names": (), "common_name": f"n2.{DOMAIN}"},
        {"names": (f"*.{DOMAIN}",)},
        {"extension": "nsCertType for clients"},
    ],
    ids=str,
)
def test_oracle_excuses_grpc_only_for_a_certificate_without_another_fault(change, fault):
    shape = replace(proper("n2", DOMAIN), **change)
    assert (is_accepted_only_by_grpc(shape), is_accepted_only_by_grpc(replace(shape, **fault))) == (True, False)


@pytest.mark.parametrize("tls_ca", [("root",), ("expired copy", "root"), ("root", "expired copy")], ids=str)
@pytest.mark.parametrize(
    "change",
    [
        {},
        {"days": EXPIRED},
        {"intermediate": "plain"},
        {"intermediate": "expired"},
        {"extension": "number of the issuer"},
    ],
    ids=str,
)
async def test_reported_expiry_is_past_exactly_if_connections_fail(tls_ca, change, tmp_path):
    guards = Shape(tls_ca=tls_ca, **change).guards(tmp_path / "n2")
    peer = replace(proper("n1", ""), tls_ca=tls_ca).guards(tmp_path / "n1")
    expiries = [value for name, _, value in guards.servers.tls.samples() if "expiry" in name]
    networks = await networks_that_send(peer.credentials, guards)
    assert (min(expiries) > time.time()) == (networks == {"tcp", "grpc"})


@pytest.mark.parametrize(
    ("change", "cause"),
    [
        ({"names": ("n3", HOST)}, "not valid for the id n2"),
        ({"names": (HOST,), "common_name": "n2"}, "the DNS name n2 in its SAN"),
        ({"names": ("n2",)}, "not valid for the host 127.0.0.1"),
        ({"signer": "stranger"}, "unable to get local issuer"),
        ({"days": EXPIRED}, "has expired"),
        ({"uses": ("client",)}, "serverAuth and clientAuth"),
        ({"key": "P-521"}, "use RSA, P-256 or P-384"),
        ({"intermediate": "for a network"}, "cannot check an IP address against name constraints"),
        ({"intermediate": "secp256k1"}, "unable to decode issuer public key"),
        ({"tls_ca": ("expired copy", "root")}, "delete an old copy of its authority from tls_ca"),
    ],
    ids=str,
)
def test_renewal_that_others_would_refuse_is_not_loaded_and_has_its_cause_named(change, cause, tmp_path):
    tls = Shape().guards(tmp_path).servers.tls
    before = tls.pem()
    Shape(**change).write(tmp_path)
    tls.reload()
    assert tls.pem() == before
    assert cause in tls.refusal


@pytest.mark.parametrize(("uses", "is_server"), [(BOTH, True), (("client",), False)])
async def test_certificate_that_only_openssl_can_read_is_judged_like_any_other(uses, is_server, server_with, tmp_path):
    shape = Shape(uses=uses)
    settings = shape.write(tmp_path)
    own = issue("n2", ROOT, names=shape.names, uses=uses)
    (tmp_path / "tls_key").write_bytes(own.key_pem)
    (tmp_path / "tls_cert").write_text(ssl.DER_cert_to_PEM_cert(with_encoded_default(own.certificate)))
    credentials = Guards.of(ServeSettings("n2", "data", **settings)).credentials
    assert await is_answered(tcp, credentials, "n1", server_with("").address("n1")) == is_server


def test_client_that_resumes_a_session_gets_in_as_a_client(server_with, tmp_path):
    context = Shape().guards(tmp_path).servers.tls.client()
    context.maximum_version = ssl.TLSVersion.TLSv1_2
    host, port = server_with("").address("n1").split(":")
    with (
        context.wrap_socket(socket.create_connection((host, port), DEADLINE_S), server_hostname=host) as first,
        socket.create_connection((host, port), DEADLINE_S) as plain,
        context.wrap_socket(plain, server_hostname=host, session=first.session) as resumed,
    ):
        resumed.sendall(hello())
        assert (resumed.session_reused, b"requires a user and a password" in resumed.recv(200)) == (True, True)


def with_encoded_default(certificate):
    """The certificate with an explicit `critical FALSE` in an extension, which DER forbids, signed again."""
    old = bytes.fromhex("0603551d0e04160414")  # The subject key identifier has 20 bytes.
    start = certificate.tbs_certificate_bytes.index(old)
    body = bytearray(certificate.tbs_certificate_bytes)
    body[start : start + len(old) + 3] = bytes.fromhex("0603551d0e01010004130411")  # Three bytes shorter.
    signature = b"\0" + ROOT.key.sign(bytes(body), certificate.signature_algorithm_parameters)
    ecdsa_with_sha256 = bytes.fromhex("300a06082a8648ce3d040302")
    content = body + ecdsa_with_sha256 + bytes([3, len(signature)]) + signature
    return b"\x30\x82" + len(content).to_bytes(2) + content
