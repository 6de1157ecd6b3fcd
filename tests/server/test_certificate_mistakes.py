"""Mistakes with certificates are named."""

import subprocess
import sys

import pytest

from tests.support.certificates import DAYS, authority, write
from tests.support.server_processes import Site, eventually
from tfraft import EmbeddedNode
from tfraft.embedded.node_thread import settings_of

pytestmark = pytest.mark.process


def tf_raft(*arguments, cwd):
    command = [sys.executable, "-m", "tfraft", *arguments]
    return subprocess.run(command, cwd=cwd, capture_output=True, text=True, timeout=60)


@pytest.fixture
def node_with_the_certificate_of_n1(tmp_path):
    tf_raft("cert", "n1", cwd=tmp_path)
    files = {"tls_ca": "ca.crt", "tls_cert": "n1.crt", "tls_key": "n1.key"}
    tls = {name: str(tmp_path / "certs" / file) for name, file in files.items()}
    with Site(tmp_path) as site:
        yield lambda name: (EmbeddedNode(name, {name: site.address(name)}, data=site.data(name), **tls), site)


def test_a_server_warns_of_a_certificate_for_another_id(node_with_the_certificate_of_n1, caplog):
    with node_with_the_certificate_of_n1("m1")[0]:
        eventually(lambda: "not valid for the id m1" in caplog.text, "the warning")


def test_founder_names_the_advertised_host_that_its_certificate_lacks(tmp_path):
    write(tmp_path, "n1", authority().server("n1", ["localhost"], DAYS))
    files = [f"--tls-ca={tmp_path}/n1-ca.crt", f"--tls-cert={tmp_path}/n1.crt", f"--tls-key={tmp_path}/n1.key"]
    with Site(tmp_path) as site:
        server = site.serve("n1", "--founders", f"{site.address('n1')},{site.address('n2')}", *files)
        eventually(lambda: server.says("n1.crt is not valid for the host 127.0.0.1"), "the warning")


def test_status_without_a_required_client_certificate_names_the_options(node_with_the_certificate_of_n1, tmp_path):
    node, site = node_with_the_certificate_of_n1("n1")
    with node:
        done = tf_raft("status", "--connect", site.address("n1"), "--tls-ca", "certs/ca.crt", cwd=tmp_path)
    assert "it may require a client certificate   (--tls-cert FILE --tls-key FILE)" in done.stderr


def test_ready_without_any_settings_says_where_they_come_from(tmp_path):
    assert "give its --config FILE, or its TFRAFT_ variables" in tf_raft("ready", cwd=tmp_path).stderr


def test_ready_with_only_a_part_of_the_settings_asks_for_the_variables_of_the_server(tmp_path):
    (tmp_path / "n1.toml").write_text('id = "n1"\ndata_dir = "data"\nlisten = "10.0.0.1:7001"')
    assert "if the server has TFRAFT_ variables" in tf_raft("ready", "--config", "n1.toml", cwd=tmp_path).stderr


def test_cert_warns_of_a_host_that_a_renewal_drops(tmp_path):
    tf_raft("cert", "n1", "--host", "queue.example,10.0.0.1", cwd=tmp_path)
    assert "no longer valid for queue.example" in tf_raft("cert", "n1", "--host", "10.0.0.1", cwd=tmp_path).stderr


def test_embedded_node_keeps_its_files_when_the_working_directory_changes(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    settings = settings_of("n1", {"n1": "127.0.0.1:7001"}, "data", {"users": "users.toml"})
    assert settings.users == str(tmp_path / "users.toml")
