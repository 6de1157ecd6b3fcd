"""The pods of deploy/kubernetes.yaml form one cluster, and remain one."""

import json
import os
import re
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from functools import partial
from pathlib import Path

import pytest

from tests.project.docs.blocks import PAGES, the_block
from tests.support.server_processes import eventually
from tests.whole.deploy.containers import USER, Container, Machine, needs_namespaces
from tests.whole.deploy.findings import wait_until_nothing_is_found
from tests.whole.deploy.manifests import Kubernetes

pytestmark = [pytest.mark.slow, pytest.mark.process, needs_namespaces]

FIRST = the_block("docs/deploy.md", "$ tf-raft cert n1 n2 n3").text
BACKUP = the_block("docs/deploy.md", "$ kubectl exec -it tf-raft-0 -- tf-raft backup").text
UPDATE = the_block("docs/deploy.md", "$ kubectl apply").text
RESTORE = the_block("docs/deploy.md", "$ tf-raft restore --check").text
REPLACING = the_block("docs/reference/deploy.md", "$ kubectl exec -it tf-raft-1").text
RENEWAL = the_block("docs/reference/deploy.md", "$ cp ca.key certs/ca.key && tf-raft cert n1").text
GROWING = the_block("docs/reference/deploy.md", "$ cp ca.key certs/ca.key && tf-raft cert n4").text
SHRINKING = the_block("docs/reference/deploy.md", "$ kubectl exec -it tf-raft-0").text
PASSWORD = "a secret"
SHOW_CERTIFICATE = "import ssl; print(ssl.get_server_certificate(('127.0.0.1', 6379)), end='')"


class Pods:
    """The running pods by name, as managed by a StatefulSet."""

    def __init__(self, directory: Path, kubernetes: Kubernetes, machine: Machine) -> None:
        self.directory = directory
        self.kubernetes = kubernetes
        self._machine = machine
        self._running: dict[str, Container] = {}
        self._retained = []

    def __getitem__(self, name: str) -> Container:
        return self._running[name]

    def start(self, name: str) -> None:
        """Start or restart this pod at a new address."""
        spec = self.kubernetes.pod(name)
        password = spec.volumes["/tmp"] / "password"
        password.write_text(PASSWORD)
        password.chmod(0o600)
        os.chown(password, USER, USER)
        self._running[name] = self._machine.start(spec)

    def probe(self, name: str, kind: str) -> bool:
        """The result of this probe for the kubelet."""
        asked = self.kubernetes.container[kind]["httpGet"]
        (port,) = (one["containerPort"] for one in self.kubernetes.container["ports"] if one["name"] == asked["port"])
        address = self._machine.address_of(self[name].spec.name)
        host = f"[{address}]" if ":" in address else address
        url = f"{asked['scheme'].lower()}://{host}:{port}{asked['path']}"
        return self[name].run("curl", "--silent", "--fail", "--insecure", url).returncode == 0

    def tf_raft(self, name: str, *args: str, script: str = "") -> subprocess.CompletedProcess[str]:
        """Run a command in a pod, with a password file. Documented commands have none, and use `exec`."""
        return self[name].run("tf-raft", *args, "--password-file", "/tmp/password", script=script)

    def exec(self, *arguments: str) -> int:
        """The exit code of `kubectl exec`. Only with `-it` is there a terminal, at which the password is typed."""
        match arguments:
            case ("-it", name, "--", *command):
                return self[name].run_at_a_terminal(*command, password=PASSWORD)
            case (name, "--", *command):
                return self[name].run(*command).returncode
            case _:
                raise AssertionError(f"kubectl exec {arguments} is not imitated")

    def kubectl(self, *words: str) -> None:
        """Do what these arguments of kubectl ask for."""
        match words:
            case ("scale", "statefulset/tf-raft", "--replicas=0"):
                assert [self._running.pop(name).end() for name in self.kubernetes.pods()] == [0, 0, 0]
            case ("scale", "statefulset/tf-raft", "--replicas=3"):
                for name in self._running.keys() - self.kubernetes.pods():
                    self._running.pop(name).end()
                for name in self.kubernetes.pods():
                    if name not in self._running:
                        self.start(name)
            case ("patch", "pv", "-p", patch, "$(kubectl", "get", "pvc", *claims, "--ignore-not-found", "-o", _):
                assert json.loads(patch) == {"spec": {"persistentVolumeReclaimPolicy": "Retain"}}
                self._retained = claims
            case ("delete", "pvc", *claims, "--ignore-not-found"):
                assert claims == self._retained
                for claim in claims:
                    self.kubernetes.claim(claim).rename(self.directory / f"released-{claim}")
            case ("delete", "pvc", *claims):
                for claim in claims:
                    shutil.rmtree(self.kubernetes.claim(claim))
            case ("delete", "pod", name):
                self._running.pop(name).end(signal.SIGKILL)
            case ("apply", "-f", "deploy/kubernetes-restore.yaml"):
                spec = self.kubernetes.restore_pod()
                self._running[spec.name] = self._machine.start(spec)
            case ("wait", pod, "--for=condition=Ready", _):
                eventually(lambda: self[pod.removeprefix("pod/")].run("true").returncode == 0, f"{pod} to run")
            case ("cp", source, target):
                os.chown(shutil.copy(self._file(source), self._file(target)), USER, USER)
            case ("exec", *arguments):
                assert self.exec(*arguments) == 0
            case _:
                raise AssertionError(f"kubectl {words} is not imitated")

    def _file(self, argument: str) -> Path:
        pod, is_inside, name = argument.partition(":/tmp/")
        return self[pod].spec.volumes["/tmp"] / name if is_inside else self.directory / argument

    def are_healthy(self, *servers: str) -> bool:
        """Whether the cluster consists of exactly these servers, without problems."""
        rows = re.findall(r'"node": "(n\d)"[^}]*"health": "ok', self.tf_raft("tf-raft-1", "status", "--json").stdout)
        return sorted(rows) == sorted(servers)

    def wait_until_all_is_well(self, *servers):
        eventually(lambda: self.are_healthy(*servers), f"a healthy cluster of {servers}")
        wait_until_nothing_is_found(lambda: self.tf_raft("tf-raft-1", "doctor"))


def prepared(commands: str, directory: Path) -> None:
    """Run the commands of a block in the documentation, except those for Kubernetes."""
    environ = {**os.environ, "PATH": f"{Path(sys.executable).parent}{os.pathsep}{os.environ['PATH']}"}
    for line in re.findall(r"^\$ (?!kubectl)(.*)$", commands, re.MULTILINE):
        done = subprocess.run(["sh", "-ec", line], cwd=directory, env=environ, input=f"{PASSWORD}\n", text=True)
        assert done.returncode == 0


def put_secret(commands: str, directory: Path) -> Path:
    """The files that `kubectl create secret` provides to the pods, readable by the group as in the volume."""
    (command,) = (line for line in commands.splitlines() if "create secret" in line)
    secret = directory / "secret"
    secret.mkdir(exist_ok=True)  # Running pods see changes of these files.
    for source in (
        directory / word.partition("=")[2] for word in shlex.split(command) if word.startswith("--from-file=")
    ):
        for path in source.iterdir() if source.is_dir() else [source]:
            shutil.copy(path, secret)
    for path in secret.iterdir():
        os.chown(path, 0, USER)
        path.chmod(0o440)
    return secret


@pytest.fixture
def pods(tmp_path: Path) -> Iterator[Pods]:
    """All pods, once they are ready; the preparations follow the documentation."""
    prepared(FIRST, tmp_path)
    secret = put_secret(FIRST, tmp_path)
    assert "ca.key" not in os.listdir(secret)
    with Machine(tmp_path) as machine:
        pods = Pods(tmp_path, Kubernetes(tmp_path, secret), machine)
        for name in pods.kubernetes.pods():
            pods.start(name)
        for name in pods.kubernetes.pods():
            eventually(partial(pods.probe, name, "readinessProbe"), f"{name} to be ready")
            assert pods.probe(name, "livenessProbe")
        eventually(lambda: pods.are_healthy("n1", "n2", "n3"), "all to vote")
        yield pods


def test_pods_restart_with_their_data_at_new_addresses(pods: Pods) -> None:
    done = pods.tf_raft("tf-raft-2", "prompt", script="SET a 1\nGET a\n")
    assert (done.stdout, done.returncode) == ("OK\n1\n", 0), done.stderr
    for name in pods.kubernetes.pods():
        assert pods[name].end() == 0
        pods.start(name)
        eventually(partial(pods.probe, name, "readinessProbe"), f"{name} to be ready")
    pods.wait_until_all_is_well("n1", "n2", "n3")
    assert pods.tf_raft("tf-raft-0", "prompt", script="GET a\n").stdout == "1\n"


def test_pod_that_lost_its_volume_is_replaced_as_documented(pods: Pods) -> None:
    """It has lost its votes, so it must not return under its id, nor create a second cluster."""
    assert pods["tf-raft-0"].end(signal.SIGKILL) == -signal.SIGKILL
    shutil.rmtree(pods["tf-raft-0"].spec.volumes["/var/lib/tf-raft"])
    pods.start("tf-raft-0")
    assert pods["tf-raft-0"].exit_code() == 2
    assert "n1 is already a member" in pods["tf-raft-0"].log

    follow(REPLACING.splitlines()[0], pods)
    prepared(REPLACING, pods.directory)
    put_secret(REPLACING, pods.directory)
    servers = pods.kubernetes.servers
    servers["tf-raft-0.toml"] = servers["tf-raft-0.toml"].replace("n1", "n4")
    pods.start("tf-raft-0")
    pods.wait_until_all_is_well("n2", "n3", "n4")


def test_certificates_are_renewed_as_documented(pods: Pods) -> None:
    def presented() -> list[str]:
        return [pods[name].run("python", "-c", SHOW_CERTIFICATE).stdout for name in pods.kubernetes.pods()]

    old = presented()
    prepared(RENEWAL, pods.directory)
    secret = put_secret(RENEWAL, pods.directory)
    assert "ca.key" not in os.listdir(secret)
    new = [(secret / f"{server}.crt").read_text() for server in ("n1", "n2", "n3")]
    assert not set(old) & set(new)
    eventually(lambda: presented() == new, "all to present their new certificates")
    (check,) = re.findall(r"`kubectl exec (.* doctor)`", PAGES["docs/reference/deploy.md"])
    eventually(lambda: pods.exec(*check.split()) == 0, "the doctor to find nothing")


def try_to_restart(name: str, pods: Pods) -> bool:
    """Run the documented line that restarts a pod. Returns whether it has deleted the pod."""
    line = UPDATE.splitlines()[1].replace("tf-raft-2", name)
    test, deletion = line.removeprefix("$ kubectl exec ").split(" && kubectl ")
    if pods.exec(*shlex.split(test)) != 0:
        return False
    pods.kubectl(*shlex.split(deletion))
    pods.start(name)
    return True


def test_pods_are_updated_as_documented(pods: Pods) -> None:
    for name in ("tf-raft-2", "tf-raft-1", "tf-raft-0"):
        eventually(partial(try_to_restart, name, pods), f"{name} to be deleted")
    pods.wait_until_all_is_well("n1", "n2", "n3")


def test_update_deletes_no_pod_while_another_is_down(pods: Pods) -> None:
    assert pods["tf-raft-1"].end() == 0
    assert not try_to_restart("tf-raft-2", pods)


def test_update_of_the_pods_uses_the_test_for_a_restart() -> None:
    assert the_block("docs/operations.md", "tf-raft status --can-lose").text.strip() in UPDATE


def follow(commands: str, pods: Pods) -> None:
    """Run all commands of a block in the documentation."""
    for line in commands.replace(" && ", "\n$ ").splitlines():
        if found := re.search(r"kubectl ([^)]*)", line):
            pods.kubectl(*shlex.split(found[1]))
        else:
            prepared(line, pods.directory)


def test_backup_is_restored_as_documented(pods: Pods) -> None:
    assert pods.tf_raft("tf-raft-0", "prompt", script="SET a saved\n").stdout == "OK\n"
    follow(BACKUP, pods)
    (dated,) = pods.directory.glob("[0-9]*.backup")
    dated.rename(pods.directory / "monday.backup")
    assert pods.tf_raft("tf-raft-0", "prompt", script="SET a later\n").stdout == "OK\n"
    follow(RESTORE, pods)
    pods.wait_until_all_is_well("n1", "n2", "n3")
    assert pods.tf_raft("tf-raft-2", "prompt", script="GET a\n").stdout == "saved\n"


def test_cluster_that_has_grown_and_shrunk_as_documented_can_lose_a_pod(pods):
    prepared(GROWING, pods.directory)
    put_secret(GROWING, pods.directory)
    servers = pods.kubernetes.servers
    for name, server in {"tf-raft-3": "n4", "tf-raft-4": "n5"}.items():
        servers[f"{name}.toml"] = servers["tf-raft-0.toml"].replace("n1", server)
        pods.start(name)
    pods.wait_until_all_is_well("n1", "n2", "n3", "n4", "n5")

    follow(SHRINKING, pods)
    pods.wait_until_all_is_well("n1", "n2", "n3")
    pods.kubectl("delete", "pod", "tf-raft-2")
    eventually(lambda: pods.tf_raft("tf-raft-0", "prompt", script="SET a 1\n").stdout == "OK\n", "a write")


def test_pods_with_only_ipv6_are_ready_with_the_documented_variables(tmp_path):
    prepared(FIRST, tmp_path)
    kubernetes = Kubernetes(tmp_path, put_secret(FIRST, tmp_path))
    variables = re.findall(r'`(TFRAFT_\w+)` with [a-z ]*`"(\[::]:\d+)"`', PAGES["docs/reference/deploy.md"])
    kubernetes.container["env"] += [{"name": name, "value": value} for name, value in variables]
    with Machine(tmp_path, is_ipv6=True) as machine:
        pods = Pods(tmp_path, kubernetes, machine)
        for name in kubernetes.pods():
            pods.start(name)
        for name in kubernetes.pods():
            eventually(partial(pods.probe, name, "readinessProbe"), f"{name} to be ready")
        pods.wait_until_all_is_well("n1", "n2", "n3")
        show_certificate = SHOW_CERTIFICATE.replace("127.0.0.1", "tf-raft-1.tf-raft")
        assert pods["tf-raft-0"].run("python", "-c", show_certificate).returncode == 0
