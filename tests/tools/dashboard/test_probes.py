"""With every security setting, probes need no credentials and reveal nothing, and all else stays protected."""

import signal
import ssl
from contextlib import closing, contextmanager
from functools import partial
from http.client import HTTPConnection, HTTPSConnection

import pytest

from tests.support.people import password_of, users_file
from tests.support.programs import needs_program
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.whole.programs.proxy import running_proxy
from tfraft.adapters.security.login import Login
from tfraft.tools.dashboard.operations import OPERATIONS, PAGE, PREFIX, RESOURCES

pytestmark = [pytest.mark.slow, pytest.mark.process]

SETTINGS = ["users", "tls", "tls users", "tls users client-certificates"]
PROBES = ("/livez", "/readyz")
KUBELET = {"User-Agent": "kube-probe/1.34", "Accept": "*/*", "Connection": "close"}
"""It connects to an IP address, verifies no certificate and sends none: pkg/probe/http in kubernetes/kubernetes."""
LOGIN = {"Authorization": Login("ada", password_of("ada").encode()).header()}


class Secured:
    """A server n1 with these security settings."""

    def __init__(self, site, settings):
        self.site, self.settings = site, settings.split()
        self.tls = "tls" in self.settings
        self.needs_certificate = self.tls and ("users" not in self.settings or "client-certificates" in self.settings)
        self.http, self.redis = site.address("HTTP"), site.address("Redis")
        users_file(site.path / "users.toml")
        if self.tls:
            site.run("cert", "n1", "n2", f"--dir={site.path}")
            site.run("cert", "--client", "ada", f"--dir={site.path}")
        self.serve("n1", "--http-listen", self.http, "--resp-listen", self.redis).wait_until_it_leads()
        eventually(lambda: self.ask("/readyz")[0] == 200, "n1 to be ready")

    def serve(self, name, *options):
        path = self.site.path
        known = {
            "tls": [f"--tls-ca={path}/ca.crt", f"--tls-cert={path}/{name}.crt", f"--tls-key={path}/{name}.key"],
            "users": [f"--users={path}/users.toml"],
            "client-certificates": ["--client-certificates"],
        }
        start = self.site.found if name == "n1" else self.site.serve
        return start(name, *options, *(option for one in self.settings for option in known[one]))

    def ask(self, path, method="GET", headers=KUBELET, certificate=None):
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        context.set_alpn_protocols(["h2", "http/1.1"])
        if certificate and self.tls:
            context.load_cert_chain(*(self.site.path / f"{certificate}.{kind}" for kind in ("crt", "key")))
        kind = partial(HTTPSConnection, context=context) if self.tls else HTTPConnection
        with closing(kind(self.http, timeout=DEADLINE_S)) as connection:
            connection.request(method, path, headers=headers)
            answer = connection.getresponse()
            return answer.status, answer.read()


@contextmanager
def running(path, settings):
    with Site(path) as site:
        yield Secured(site, settings)


@pytest.fixture(scope="module", params=SETTINGS)
def server(request, tmp_path_factory):
    with running(tmp_path_factory.mktemp("probes"), request.param) as secured:
        yield secured


def test_probes_of_kubernetes_succeed(server):
    assert [server.ask(path) for path in PROBES] == [(200, b"ok\n")] * 2


@needs_program("haproxy")
def test_health_check_of_haproxy_succeeds(server, tmp_path):
    with running_proxy(tmp_path, [(server.redis, server.http)] * 3, tls=server.tls, log_checks=True):
        eventually(lambda: "n1 succeeded" in (tmp_path / "haproxy.log").read_text(), "a successful check")


def test_every_other_request_without_credentials_is_refused(server):
    requests = [(PREFIX + one.path.replace("{id}", "n1"), one.method) for one in OPERATIONS]
    requests += [(one.path, "GET") for one in (*RESOURCES, PAGE) if one.path not in PROBES]
    requests += [("/readyz", "POST"), ("/readyz/", "GET"), ("/app.js", "GET"), ("/", "OPTIONS"), ("/", "HEAD")]
    assert server.ask("/metrics", headers=LOGIN, certificate="ada")[0] == 200, "it must not admit later connections"
    assert {server.ask(*request)[0] for request in requests} <= {401, 403}


def test_password_suffices_only_if_no_certificate_is_required(server):
    assert server.ask("/metrics", headers=LOGIN)[0] == (403 if server.needs_certificate else 200)


def test_certificate_suffices_only_without_users(server):
    assert server.ask("/metrics", certificate="ada")[0] == (401 if "users" in server.settings else 200)


def test_certificate_of_another_authority_is_refused(tmp_path):
    with running(tmp_path, "tls") as server:
        server.site.run("cert", "--client", "ada", f"--dir={tmp_path}/other")
        with pytest.raises((ssl.SSLError, ConnectionError)):
            server.ask("/metrics", certificate="other/ada")


@pytest.mark.parametrize("settings", ["users", "tls"])
def test_only_a_client_with_a_certificate_learns_why_a_node_is_not_ready(settings, tmp_path):
    with running(tmp_path, settings) as server:
        second = server.serve("n2", "--join", server.site.address("n1"))
        eventually(lambda: second.says("n2 is now a voter"), "n2 to vote")
        second.end(signal.SIGKILL)
        eventually(lambda: server.ask("/readyz")[0] == 503, "n1 to lose its majority")
        assert server.ask("/readyz") == (503, b"not ready\n")
        assert server.ask("/readyz", certificate="ada")[1] == (b"n1 has no leader\n" if server.tls else b"not ready\n")


def test_probes_ignore_the_number_of_workers_that_is_meant_for_another_web_server(tmp_path, monkeypatch):
    monkeypatch.setenv("WEB_CONCURRENCY", "")
    with running(tmp_path, "") as server:
        assert server.site.environ["WEB_CONCURRENCY"] == ""
        assert server.ask("/readyz")[0] == 200
