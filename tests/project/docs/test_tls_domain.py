"""`tls_domain` on real servers: the steps to adopt it in docs/reference/access.md, and servers with the wrong one."""

import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import tfraft
from tests.support import people
from tests.support.certificates import DAYS, authority, write
from tests.support.company_authority import issue, issue_authority
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process

DOMAIN = "raft.corp.example"
WITH_DOMAIN = f"--tls-domain={DOMAIN}"
SERVERS = ("n1", "n2", "n3")


class CompanySite(Site):
    def __init__(self, path, transport="tcp"):
        super().__init__(path)
        self.transport = transport
        self.running = {}
        (path / "ca.crt").write_bytes(authority().pair.certificate)
        people.users_file(path / "users.toml", {"ada": people.ROLES["ada"]})
        (path / "password").touch(0o600)
        (path / "password").write_text(people.password_of("ada"))
        self.environ |= {"TFRAFT_TLS_CA": str(path / "ca.crt")}

    def certify(self, server_id, *names):
        write(self.path, server_id, authority().server(names[0], [*names[1:], "127.0.0.1"], DAYS))

    def start(self, server_id, *options, founders=SERVERS):
        files = [f"--tls-cert={self.path}/{server_id}.crt", f"--tls-key={self.path}/{server_id}.key"]
        files += [f"--users={self.path}/users.toml", f"--transport={self.transport}"]
        way_in = "--founders" if server_id in founders else "--join"
        self.running[server_id] = self.serve(server_id, way_in, self.addresses(founders), *files, *options)
        return self.running[server_id]

    def restart(self, server_id, *options):
        self.running[server_id].end()
        return self.start(server_id, *options)

    def addresses(self, servers=SERVERS):
        return ",".join(map(self.address, servers))

    def wait_for(self, command, text):
        def output():
            login = "--user=ada", f"--password-file={self.path}/password"
            return " ".join(self.run(command, "--connect", self.addresses(), *login).stdout.split())

        return eventually(lambda: text in (said := output()) and said, f"{command} to say {text}")

    def client(self):
        login = {"user": "ada", "password": people.password_of("ada"), "tls_ca": str(self.path / "ca.crt")}
        return tfraft.connect(self.addresses(), timeout_s=DEADLINE_S, **login)

    def found_without_domain(self):
        for name in SERVERS:
            self.certify(name, name)
            self.start(name)
        self.wait_for("status", "can lose 1")


def count_until(is_done, site):
    counts = []
    with site.client() as client:
        while not is_done.wait(0.01):
            counts.append(client.incr("writes"))
    return counts


@pytest.mark.parametrize("transport", ["tcp", "grpc"])
def test_running_cluster_adopts_a_domain_without_a_failed_write_and_then_refuses_another_program(transport, tmp_path):
    is_done = threading.Event()
    with CompanySite(tmp_path, transport) as site, ThreadPoolExecutor() as pool:
        site.found_without_domain()
        writer = pool.submit(count_until, is_done, site)
        try:
            for name in SERVERS:
                site.certify(name, name, f"{name}.{DOMAIN}")
            for name in SERVERS:
                site.restart(name, WITH_DOMAIN)
                site.wait_for("status", "can lose 1")
            for name in SERVERS:
                site.certify(name, f"{name}.{DOMAIN}")
            site.restart("n1", WITH_DOMAIN)
            site.wait_for("status", "healthy")
        finally:
            is_done.set()
        counts = writer.result()
        assert counts == list(range(1, len(counts) + 1))
        site.certify("wiki", "wiki")
        wiki = site.start("wiki")
        eventually(lambda: wiki.says(f"the DNS name wiki.{DOMAIN} in its SAN"), "the refusal")


def test_cluster_changes_to_the_authority_of_a_company_only_after_it_has_adopted_a_domain(tmp_path):
    company = issue_authority("company")
    ours = authority().pair.certificate
    with CompanySite(tmp_path) as site:
        site.found_without_domain()
        (tmp_path / "ca.crt").write_bytes(ours + company.pem)
        site.wait_for("doctor", "set tls_domain and users")
        (tmp_path / "ca.crt").write_bytes(ours)
        for name in SERVERS:
            site.certify(name, name, f"{name}.{DOMAIN}")
        for name in SERVERS:
            site.restart(name, WITH_DOMAIN)
            site.wait_for("status", "can lose 1")
        (tmp_path / "ca.crt").write_bytes(ours + company.pem)
        for name in SERVERS:
            own = issue(name, company, names=[f"{name}.{DOMAIN}", "127.0.0.1"])
            (tmp_path / f"{name}.crt").write_bytes(own.pem)
            (tmp_path / f"{name}.key").write_bytes(own.key_pem)
        (tmp_path / "ca.crt").write_bytes(company.pem)
        site.wait_for("status", "can lose 1")
        with site.client() as client:
            assert client.incr("writes") == 1


def test_ready_finds_a_server_that_has_refused_another_authority(tmp_path):
    with CompanySite(tmp_path) as site:
        site.certify("n1", "n1")
        site.environ |= {"TFRAFT_HTTP_LISTEN": site.address("http")}
        site.start("n1", founders=("n1",)).wait_until_it_leads()
        (tmp_path / "ca.crt").write_bytes(authority().pair.certificate + issue_authority("company").pem)
        files = {"TLS_CERT": "n1.crt", "TLS_KEY": "n1.key", "USERS": "users.toml", "DATA_DIR": "n1"}
        site.environ |= {"TFRAFT_ID": "n1"} | {f"TFRAFT_{key}": str(tmp_path / file) for key, file in files.items()}
        eventually(lambda: site.run("ready").returncode == 0, "n1 to be ready")


def test_embedded_node_with_the_authority_of_a_company_needs_a_domain(tmp_path):
    with CompanySite(tmp_path) as site:
        site.certify("n1", "n1")
        (tmp_path / "ca.crt").write_bytes(issue_authority("company").pem)
        files = {"tls_ca": "ca.crt", "tls_cert": "n1.crt", "tls_key": "n1.key"}
        settings = {key: str(tmp_path / file) for key, file in files.items()}
        with pytest.raises(tfraft.SettingError, match="set tls_domain and users"):
            tfraft.EmbeddedNode("n1", {"n1": site.address("n1")}, data=site.data("n1"), **settings).start()


def test_server_with_another_domain_than_its_peers_says_so(tmp_path):
    with CompanySite(tmp_path, "grpc") as site:
        site.found_without_domain()
        site.certify("n3", "n3", f"n3.{DOMAIN}")
        server = site.restart("n3", WITH_DOMAIN)
        eventually(lambda: server.says(f"n1.{DOMAIN} in its SAN (tls_domain is {DOMAIN})"), "the warning")
        assert "firewall" not in site.wait_for("doctor", f"lacks the name n1.{DOMAIN}, which n3 expects")


def test_founder_gives_the_reason_why_another_one_refuses_it(tmp_path):
    with CompanySite(tmp_path) as site:
        site.certify("n1", f"n1.{DOMAIN}")
        site.certify("n2", "n2")
        with_domain = site.start("n1", WITH_DOMAIN, founders=("n1", "n2"))
        without = site.start("n2", founders=("n1", "n2"))
        eventually(lambda: with_domain.says("(tls_domain is not set)"), "the reason of n2")
        eventually(lambda: without.says(f"(tls_domain is {DOMAIN})"), "the reason of n1")
        assert [line["msg"] for line in with_domain.lines if "counts as a server" in line["msg"]] == [
            f"every certificate from tls_ca with serverAuth and a name ID.{DOMAIN} counts as a server"
        ]


def test_ready_finds_a_server_whose_certificate_has_only_the_long_name(tmp_path):
    with CompanySite(tmp_path) as site:
        site.certify("n1", f"n1.{DOMAIN}")
        site.environ |= {"TFRAFT_TLS_DOMAIN": DOMAIN, "TFRAFT_HTTP_LISTEN": site.address("http")}
        site.start("n1", founders=("n1",))
        files = {"TLS_CERT": "n1.crt", "TLS_KEY": "n1.key", "USERS": "users.toml", "DATA_DIR": "n1"}
        site.environ |= {"TFRAFT_ID": "n1"} | {f"TFRAFT_{key}": str(tmp_path / file) for key, file in files.items()}
        eventually(lambda: site.run("ready").returncode == 0, "n1 to be ready")
