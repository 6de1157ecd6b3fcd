"""The change of authority in docs/reference/access.md, as printed, and with a server that is left out of a step."""

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

import tfraft
from tests.project.docs.blocks import PAGES, the_block
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually

pytestmark = pytest.mark.process

PAGE = "docs/reference/access.md"
SERVERS = ("n1", "n2", "n3")
EVERYONE = (*SERVERS, "ada")
STEPS = [re.findall(r"`(\S+)` over `(\w+)`", line) for line in re.findall(r"^\d\. Copy .*", PAGES[PAGE], re.MULTILINE)]
OLD_FILES = [("certs/ca.crt", "tls_ca"), ("certs/NAME.crt", "tls_cert"), ("certs/NAME.key", "tls_key")]


class SecureSite(Site):
    """Three servers and the client ada, each with its own copy of the files."""

    def shell(self, script):
        environ = {**self.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
        subprocess.run(["bash", "-c", script], cwd=self.path, env=environ, timeout=DEADLINE_S, check=True)

    def files(self, name):
        return {setting: str(self.path / f"{name}.{setting}") for _, setting in OLD_FILES}

    def options(self, name):
        return [f"--{setting.replace('_', '-')}={file}" for setting, file in self.files(name).items()]

    def copy(self, step, names):
        for name in names:
            for source, setting in step:
                shutil.copy(self.path / source.replace("NAME", name), self.files(name)[setting])

    def addresses(self):
        return ",".join(map(self.address, SERVERS))

    def ask(self, command):
        return " ".join(self.run(command, "--connect", self.addresses(), *self.options("ada")).stdout.split())

    def wait_for(self, command, text):
        return eventually(lambda: re.fullmatch(f".*{text}.*", self.ask(command)), f"{command} to say {text}")[0]

    def count(self):
        with tfraft.connect(self.addresses(), timeout_s=DEADLINE_S, **self.files("ada")) as client:
            return client.incr("writes")


@pytest.fixture
def site(tmp_path):
    with SecureSite(tmp_path) as site:
        site.shell("tf-raft cert n1 n2 n3 && tf-raft cert --client ada")
        site.copy(OLD_FILES, EVERYONE)
        founders = ",".join(map(site.address, SERVERS))
        for name in SERVERS:
            site.serve(name, "--founders", founders, *site.options(name))
            site.shell(the_block(PAGE, "tf-raft cert").typed({"n1": name, "10.0.0.1": "127.0.0.1"}).line)
        site.wait_for("status", "healthy . quorum 2 of 3")
        yield site


def test_cluster_is_healthy_and_has_all_writes_after_each_step(site):
    counts = []
    for step in STEPS:
        site.copy(step, EVERYONE)
        site.wait_for("status", "healthy . quorum 2 of 3")
        counts.append(site.count())
    assert counts == [1, 2, 3]


@pytest.mark.parametrize(
    ("missed", "cause"),
    [(0, "They trust different"), (1, "They trust different"), (2, "n3 differs in tls_ca")],
)
def test_doctor_leads_back_a_server_that_was_left_out(site, missed, cause):
    site.copy(STEPS[0], ["ada"])
    for number, step in enumerate(STEPS[: missed + 2]):
        site.copy(step, SERVERS[:2] if number == missed else SERVERS)
        site.ask("status")  # The servers load their files.
    if missed > 0:
        site.copy(STEPS[1], ["ada"])
    assert not re.search("network|firewall", site.wait_for("doctor", cause))
    for step in STEPS[1:]:
        site.copy(step, EVERYONE)
    site.wait_for("status", "healthy . quorum 2 of 3")


def test_doctor_names_the_old_certificate_of_a_restarted_server(site):
    site.servers[2].end()
    for step in STEPS:
        site.copy(step, SERVERS[:2])
    site.copy(STEPS[2], ["n3"])
    site.copy(STEPS[0] + STEPS[1], ["ada"])
    site.serve("n3", *site.options("n3"))
    assert not re.search("network|firewall", site.wait_for("doctor", "Replace the certificate of n3"))
