"""Containers without images: they run what a manifest specifies, with the files of this machine and the volumes.

Each has its own network interface, host name, root directory and user. This needs root and Linux, and leaves nothing
behind.
"""

import os
import signal
import subprocess
import sys
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from types import TracebackType
from typing import IO, Self

import pexpect
import pytest

from tests.support.programs import needs_program
from tests.support.project import ROOT
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually

IS_ROOT = hasattr(os, "geteuid") and os.geteuid() == 0
needs_namespaces = (
    needs_program("ip", "nsenter", "setpriv") if IS_ROOT else pytest.mark.skip(reason="only root has containers")
)

USER = 10001
VISIBLE = (ROOT, Path(sys.prefix), Path(sys.base_prefix))
"""The program and its Python, which are visible in each container at the same paths."""

# The read-only files of this machine; changes by the container are kept in memory, and dropped at the end.
ENTER = """
set -e
mount -t tmpfs tmpfs "$LAB" && mkdir "$LAB/upper" "$LAB/work" "$LAB/root" && root="$LAB/root"
mount -t overlay overlay -o "lowerdir=/,upperdir=$LAB/upper,workdir=$LAB/work" "$root"
while [ "$1" != -- ]; do mkdir -p "$root$2" && mount --bind "$1" "$root$2" && shift 2; done
shift
for path in $VISIBLE; do
    mkdir -p "$root$path" && mount --bind "$path" "$root$path"
    while path=$(dirname "$path"); [ "$path" != / ]; do chmod o+x "$root$path"; done
done
mount --rbind /dev "$root/dev" && mount --rbind /proc "$root/proc"
mount --bind "$HOSTS" "$root/etc/hosts"
mount -o remount,ro "$root"
exec chroot "$root" setpriv --reuid=$USER --regid=$USER --clear-groups --inh-caps=-all --bounding-set=-all \
    --no-new-privs env -i "$@"
"""


@dataclass(frozen=True)
class Spec:
    """The specification of a container in a manifest. `volumes` maps paths in the container to directories here."""

    name: str
    command: Sequence[str]
    environ: Mapping[str, str]
    volumes: Mapping[str, Path] = field(default_factory=dict)
    working_dir: str = "/"


class Container:
    """A running container; `log` is its output."""

    def __init__(self, spec: Spec, process: subprocess.Popen[bytes], log: Path) -> None:
        self.spec = spec
        self._process = process
        self._log = log

    @property
    def log(self) -> str:
        return self._log.read_text("utf-8")

    def run(
        self, *command: str, script: str = "", stdout: IO[bytes] | int = subprocess.PIPE
    ) -> subprocess.CompletedProcess[str]:
        """Run a command inside, as `docker exec` and `kubectl exec` do."""
        return subprocess.run(
            self._inside(command),
            input=script,
            stdout=stdout,
            stderr=subprocess.PIPE,
            text=True,
            timeout=DEADLINE_S,
            cwd="/",
            start_new_session=True,  # Without the terminal of pytest.
        )

    def run_at_a_terminal(self, *command: str, password: str) -> int:
        """Run a command inside, as `kubectl exec -it` does, and type the password. Returns the exit code."""
        program, *args = self._inside(command)
        with pexpect.spawn(program, args, cwd="/", encoding="utf-8", timeout=DEADLINE_S) as terminal:
            terminal.expect("password of admin: ")
            terminal.sendline(password)
            print(terminal.read())
            return terminal.wait()

    def _inside(self, command: Sequence[str]) -> list[str]:
        enter = ["nsenter", f"--target={self._process.pid}", "--mount", "--net", "--root"]
        user = ["setpriv", f"--reuid={USER}", f"--regid={USER}", "--clear-groups"]
        return [*enter, *user, "env", "-i", *_place(self.spec), *command]

    def end(self, number: int = signal.SIGTERM) -> int:
        """Send a signal, and wait for the exit code."""
        self._process.send_signal(number)
        return self.exit_code()

    def exit_code(self) -> int:
        """Wait until the container ends, and return its exit code."""
        return self._process.wait(DEADLINE_S)


class Machine:
    """Runs containers in one network, where each is reachable by its names; all are stopped at the end of the block."""

    def __init__(self, directory: Path, *, is_ipv6: bool = False) -> None:
        self._directory = directory
        self._is_ipv6 = is_ipv6
        self._switch = f"tfraft-{os.getpid()}"
        self._names: dict[str, str] = {}
        self._namespaces: list[str] = []
        self._processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        self._add_namespace(self._switch)
        _ip("-n", self._switch, "link", "add", "switch", "up", "type", "bridge")
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, traceback: TracebackType | None
    ) -> None:
        for process in self._processes:
            process.kill()
            process.wait()
        for namespace in self._namespaces:
            _ip("netns", "delete", namespace)

    def address_of(self, name: str) -> str:
        return self._names[name]

    def start(self, spec: Spec, stdin: IO[bytes] | int = subprocess.DEVNULL, *, has_names: bool = True) -> Container:
        """Start a container at a new address, to which its name refers from now on.

        Without `has_names` it cannot resolve the names of containers, like the host of Docker."""
        number = len(self._namespaces)
        namespace, lab = f"{self._switch}-{number}", self._directory / f"container-{number}"
        lab.mkdir()
        self._names[spec.name] = f"fd99::{number}" if self._is_ipv6 else f"10.99.0.{number}"
        self._connect(namespace, number, self._names[spec.name])
        hosts = self._directory / "hosts"
        with hosts.open("w") as file:  # All containers share this file, so that they notice changes.
            file.write("127.0.0.1 localhost\n::1 localhost\n" if self._is_ipv6 else "127.0.0.1 localhost\n")
            file.writelines(f"{address} {name}\n" for name, address in self._names.items())
        if not has_names:
            hosts = self._directory / "no-hosts"
            hosts.touch()
        environ = {"LAB": str(lab), "HOSTS": str(hosts), "USER": str(USER), "VISIBLE": " ".join(map(str, {*VISIBLE}))}
        mounts = [word for place, here in spec.volumes.items() for word in (str(here), place)]
        inside = ["sh", "-c", ENTER, "sh", *mounts, "--", *_place(spec)]
        log = self._directory / f"{spec.name}-{number}.log"
        with log.open("wb") as output:
            process = subprocess.Popen(
                ["ip", "netns", "exec", namespace, *inside, *spec.command],
                env={**os.environ, **environ},
                stdin=stdin,
                stdout=output,
                stderr=output,
            )
        self._processes.append(process)
        # Until then it has the root directory of this machine, and so would a command that enters it.
        eventually(lambda: _has_left(process), f"{spec.name} to be inside")
        return Container(spec, process, log)

    def _connect(self, namespace: str, number: int, address: str) -> None:
        self._add_namespace(namespace)
        _ip("-n", namespace, "link", "add", "eth0", "type", "veth", "peer", f"port{number}", "netns", self._switch)
        _ip("-n", self._switch, "link", "set", f"port{number}", "master", "switch", "up")
        subnet = [f"{address}/64", "nodad"] if self._is_ipv6 else [f"{address}/24"]
        _ip("-n", namespace, "address", "add", *subnet, "dev", "eth0")
        _ip("-n", namespace, "link", "set", "eth0", "up")

    def _add_namespace(self, namespace: str) -> None:
        _ip("netns", "add", namespace)
        self._namespaces.append(namespace)
        _ip("-n", namespace, "link", "set", "lo", "up")


def _has_left(process: subprocess.Popen[bytes]) -> bool:
    """Whether `process` has another root directory than this machine, or has ended."""
    try:
        return Path(f"/proc/{process.pid}/root").readlink() != Path("/")
    except FileNotFoundError:
        return True


def _place(spec: Spec) -> list[str]:
    """The working directory and the variables of commands in the container, as arguments of `env`."""
    variables = {"PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin", **spec.environ}
    return [f"--chdir={spec.working_dir}", *(f"{name}={value}" for name, value in variables.items())]


def _ip(*words: str) -> None:
    subprocess.run(["ip", *words], check=True, capture_output=True)
