"""The services of deploy/compose.yaml: they create certificates and a password, then form a cluster."""

from pathlib import Path

import pytest

from tests.deploy.containers import Machine, needs_namespaces
from tests.deploy.manifests import Compose, Image
from tests.support.server_processes import eventually

PROBE = """
import ssl, urllib.request
trust = ssl.create_default_context(cafile="/etc/tf-raft/ca.crt")
urllib.request.urlopen("https://n1:7070/livez", context=trust, timeout=20)
"""
"""One service connects to another by its name."""


@pytest.mark.slow
@pytest.mark.process
@needs_namespaces
def test_three_services_form_a_healthy_cluster_that_works_from_each_of_them(tmp_path: Path) -> None:
    compose, healthcheck = Compose(tmp_path), Image().healthcheck
    with Machine(tmp_path) as machine:
        for _ in range(2):  # `up` runs it each time; the second run changes nothing.
            assert machine.start(compose.service("secrets")).exit_code() == 0
        first, *others = [machine.start(compose.service(name)) for name in ("n1", "n2")]
        assert first.run(*healthcheck).returncode == 3
        nodes = [first, *others, machine.start(compose.service("n3"))]
        eventually(lambda: all(node.run(*healthcheck).returncode == 0 for node in nodes), "all to be healthy")
        done = nodes[1].run("tf-raft", "prompt", script="SET a 1\nGET a\n")
        assert (done.stdout, done.returncode) == ("OK\n1\n", 0), done.stderr
        assert nodes[2].run("tf-raft", "status").returncode == 0
        assert nodes[1].run("python", "-c", PROBE).returncode == 0
        assert [node.end() for node in nodes] == [0, 0, 0]
