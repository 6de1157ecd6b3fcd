"""The services of deploy/compose.yaml: they create certificates and a password, then form a cluster."""

import re
import shlex
import subprocess
import sys
from dataclasses import replace
from functools import partial
from pathlib import Path

import pytest
import yaml

from tests.project.docs.blocks import PAGES, the_block
from tests.support.server_processes import eventually
from tests.whole.deploy.containers import Container, Machine, Spec, needs_namespaces
from tests.whole.deploy.findings import wait_until_nothing_is_found
from tests.whole.deploy.manifests import DEPLOY, Compose, Image

PROBE = """
import ssl, urllib.request
trust = ssl.create_default_context(cafile="/etc/tf-raft/ca.crt")
urllib.request.urlopen("https://n1:7070/livez", context=trust, timeout=20)
"""
"""One service connects to another by its name."""
SENTINEL = """
import pathlib, redis
password = pathlib.Path("/etc/tf-raft/admin.password").read_text("utf-8").strip()
access = {"username": "admin", "password": password, "ssl": True, "ssl_ca_certs": "/etc/tf-raft/ca.crt"}
sentinel = redis.Sentinel([("n1", 6379)], sentinel_kwargs=access)
print(sorted([sentinel.discover_master("mymaster"), *sentinel.discover_slaves("mymaster")]))
"""
PUBLISH_PORTS = """
import asyncio, functools, sys

async def copy(reader, writer):
    while data := await reader.read(65536):
        writer.write(data)
    writer.close()

async def forward(target, reader, writer):
    target_reader, target_writer = await asyncio.open_connection(*target)
    await asyncio.gather(copy(reader, target_writer), copy(target_reader, writer))

async def main():
    for mapping in sys.argv[1:]:
        host, port, *target = mapping.split(":")
        await asyncio.start_server(functools.partial(forward, target), host, port)
    print("published", flush=True)
    await asyncio.Event().wait()

asyncio.run(main())
"""
"""Imitates the published ports of Docker. Each argument is HOST:PORT:CONTAINER:PORT."""
COMPOSE = "docker compose -f deploy/compose.yaml"
SERVICES = yaml.safe_load((DEPLOY / "compose.yaml").read_text("utf-8"))["services"]
SERVERS = [SERVICES[name] for name in ("n1", "n2", "n3")]


def wait_until_healthy(container: Container) -> None:
    """Wait for one successful health check, as Docker does for each container."""
    eventually(lambda: container.run(*Image().healthcheck).returncode == 0, f"{container.spec.name} to be healthy")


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
        for node in nodes:
            wait_until_healthy(node)
        done = nodes[1].run("tf-raft", "prompt", script="SET a 1\nGET a\n")
        assert (done.stdout, done.returncode) == ("OK\n1\n", 0), done.stderr

        def wait_for_a_healthy_status() -> None:
            eventually(lambda: nodes[2].run("tf-raft", "status").returncode == 0, "all to check the password in time")

        wait_for_a_healthy_status()
        assert nodes[1].run("python", "-c", PROBE).returncode == 0
        mapped = [port.split(":") for service in SERVICES.values() for port in service.get("ports", ())]
        redis = [(host, int(outside)) for host, outside, inside in mapped if inside == "6379"]
        eventually(lambda: nodes[1].run("python", "-c", SENTINEL).stdout == f"{redis}\n", "the mapped ports")
        certificate = partial(nodes[0].run, "cat", "/etc/tf-raft/n1.crt")
        before = certificate().stdout
        assert machine.start(compose.service("renew")).exit_code() == 0
        assert certificate().stdout != before
        wait_for_a_healthy_status()
        wait_until_nothing_is_found(partial(nodes[0].run, "tf-raft", "doctor"))
        assert [node.end() for node in nodes] == [0, 0, 0]


class Project:
    """Imitates the commands of docker that docs/deploy.md uses for a backup and a restore."""

    def __init__(self, directory: Path, machine: Machine) -> None:
        self._directory, self._machine, self._compose = directory, machine, Compose(directory)
        self.running: dict[str, Container] = {}

    def follow(self, commands: str) -> None:
        for line in commands.replace(" && ", "\n").splitlines():
            if line.startswith("for "):
                self.follow(subprocess.check_output(["sh", "-c", line.replace("; do ", "; do echo ")], text=True))
                continue
            self._run(*shlex.split(line.removeprefix("(umask 077; ").removesuffix(")").replace(COMPOSE, "compose")))

    def _run(self, *words: str) -> None:
        match words:
            case ("compose", "up", "--wait"):
                assert self._machine.start(self._compose.service("secrets")).exit_code() == 0
                self.running = {name: self._machine.start(self._compose.service(name)) for name in ("n1", "n2", "n3")}
                for node in self.running.values():
                    wait_until_healthy(node)
            case ("compose", "down"):
                assert [node.end() for node in self.running.values()] == [0, 0, 0]
            case ("compose", "exec", "-T", name, *command, ">", file):
                with (self._directory / file).open("wb") as output:
                    assert self.running[name].run(*command, stdout=output).returncode == 0
            case ("compose", "run", "--rm", "-T", name, "<", file):
                with (self._directory / file).open("rb") as source:
                    assert self._machine.start(self._compose.service(name), source).exit_code() == 0
            case ("compose", "run", "--rm", "--entrypoint", program, name, *args):
                spec = replace(self._compose.service(name), command=[program, *args])
                assert self._machine.start(spec).exit_code() == 0
            case ("mv", old, new):
                subprocess.run(
                    ["sh", "-c", f'mv "{old}" "{new}"'], cwd=self._directory, check=True
                )  # It may have a date.
            case ("tf-raft", *args):
                subprocess.run([sys.executable, "-m", "tfraft", *args], cwd=self._directory, check=True)
            case _:
                raise AssertionError(f"{words} is not imitated")


@pytest.mark.slow
@pytest.mark.process
@needs_namespaces
def test_backup_is_restored_as_documented(tmp_path: Path) -> None:
    with Machine(tmp_path) as machine:
        project = Project(tmp_path, machine)
        project.follow(f"{COMPOSE} up --wait")
        assert project.running["n1"].run("tf-raft", "prompt", script="SET a saved\n").stdout == "OK\n"
        project.follow(the_block("docs/deploy.md", "(umask 077; docker").text)
        assert project.running["n1"].run("tf-raft", "prompt", script="SET a later\n").stdout == "OK\n"
        (dated,) = tmp_path.rglob("????-??-??-??????.backup")
        project.follow(the_block("docs/deploy.md", "tf-raft restore --check").text.replace("monday.backup", dated.name))
        assert project.running["n3"].run("tf-raft", "prompt", script="GET a\n").stdout == "saved\n"
        assert sorted(path.name for path in tmp_path.glob("volumes/*/old-*/n?")) == ["n1", "n2", "n3"]
        wait_until_nothing_is_found(partial(project.running["n1"].run, "tf-raft", "doctor"))


def start_host(directory, machine):
    """The machine of Docker, with the published ports and the files of the secrets in its working directory."""
    mappings = []
    for server in SERVERS:
        address = machine.address_of(server["environment"]["TFRAFT_ID"])
        for port in server["ports"]:
            outside, _, inside = port.rpartition(":")
            mappings.append(f"{outside}:{address}:{inside}")
    volumes = {"/own": Compose(directory).volume("secrets")}
    spec = Spec("host", ["python", "-c", PUBLISH_PORTS, *mappings], {}, volumes, "/own")
    host = machine.start(spec, has_names=False)
    eventually(lambda: "published" in host.log, "the ports to be published")
    return host


@pytest.mark.slow
@pytest.mark.process
@needs_namespaces
def test_host_connects_as_documented_whichever_server_leads(tmp_path):
    commands = the_block("docs/deploy.md", "export TFRAFT_CONNECT=127").text
    (call,) = re.findall(r"`(tfraft\.connect.*?)`", PAGES["docs/deploy.md"])
    call = call.replace("…", "open('admin.password').read().strip()")
    program = f"import tfraft\nwith {call} as client: print(client.incr('calls'))"
    with Machine(tmp_path) as machine:
        project = Project(tmp_path, machine)
        project.follow(f"{COMPOSE} up --wait")
        host = start_host(tmp_path, machine)
        for calls, leader in enumerate(("n2", "n3"), start=1):
            transfer = partial(project.running["n1"].run, "tf-raft", "transfer", leader)
            eventually(lambda transfer=transfer: transfer().returncode == 0, f"{leader} to lead")
            eventually(lambda: "healthy · quorum 2 of 3" in host.run("sh", "-c", commands).stdout, "a healthy status")
            done = host.run("python", "-c", program)
            assert done.stdout == f"{calls}\n", done.stderr


def test_each_server_waits_for_the_only_service_that_builds_its_image():
    """The image is in no registry, and several builds of one tag at the same time can fail."""
    for server in SERVERS:
        with_same_image = [name for name, service in SERVICES.items() if service["image"] == server["image"]]
        (builder,) = [name for name in with_same_image if "build" in SERVICES[name]]
        assert builder in server["depends_on"]


@pytest.mark.parametrize(
    ("variable", "users"),
    [
        ("TFRAFT_LISTEN", "the Python client"),
        ("TFRAFT_RESP_LISTEN", "Redis clients"),
        ("TFRAFT_HTTP_LISTEN", "the dashboard"),
    ],
)
def test_documented_ports_lead_to_the_port_that_the_image_listens_on(variable, users):
    """The tests with containers map no ports, so they would not notice a wrong one."""
    first, last = re.search(rf"\| (\d+) to (\d+) \| {users}", PAGES["docs/reference/deploy.md"]).groups()
    inside = Image().environ[variable].rpartition(":")[2]
    documented = [f"127.0.0.1:{outside}:{inside}" for outside in range(int(first), int(last) + 1)]
    mapped = [port for server in SERVERS for port in server["ports"] if port.endswith(f":{inside}")]
    assert mapped == documented


def test_each_server_has_a_memory_limit_of_its_own(tmp_path):
    limits = [Compose(tmp_path).service(name).environ["TFRAFT_MAX_MEMORY_BYTES"] for name in ("n1", "n2", "n3")]
    assert limits == [str(512 * 2**20)] * 3
