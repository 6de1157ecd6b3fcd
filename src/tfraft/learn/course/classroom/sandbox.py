"""Runs a module of tf-raft in a process of its own, inside bubblewrap if that works on this machine.

In the sandbox there are only Python, its libraries and tf-raft without the solutions, all read-only, and a small
temporary folder. For nodes in other languages, it also has /usr and their toolchains. It has no network, and sees no
other process.
"""

import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from importlib import import_module
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Final

import msgspec
import webencodings

from tfraft.learn.course.classroom.toolchains import Toolchain, search_path
from tfraft.support.record import record

_PACKAGES: Final = (Path(__file__).parents[3], Path(msgspec.__file__).parent, Path(webencodings.__file__).parent)
_NOBODY: Final = 65534
"""The user id and group id of `nobody`."""
_TRIAL_TIMEOUT_S: Final = 60.0
_LEAVES_ROOT: Final = "TFRAFT_SANDBOX_LEAVES_ROOT"
"""The environment variable that tells the sandboxed process to give up root (see `leave_root`)."""
_AS_USER: Final = ("--unshare-all", "--cap-drop", "ALL")
_AS_ROOT: Final = (
    "--unshare-ipc", "--unshare-pid", "--unshare-net", "--unshare-uts",
    "--setenv", _LEAVES_ROOT, "1",
    "--cap-drop", "ALL",
    "--cap-add", "CAP_SETUID",
    "--cap-add", "CAP_SETGID",
)  # fmt: skip
GO_CACHE: Final = "TFRAFT_SANDBOX_GO_CACHE"
"""The environment variable that names the folder with the compiled Go packages."""
_INSTALL: Final = "Grade on Linux, and install it: sudo apt install bubblewrap"
_APPARMOR_ERROR: Final = re.compile(r"setting up uid map|RTM_NEWADDR")
_ALLOW_IN_APPARMOR: Final = (
    "AppArmor forbids it, as on Ubuntu 24.04. Allow it until the next boot: "
    "sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0"
)
_ALLOW_NAMESPACES: Final = (
    "It needs user namespaces. Grade outside of a container, or allow them: sudo sysctl user.max_user_namespaces=10000"
)


@record
class Confinement:
    """How a process is started: the command before Python's arguments, and its PATH.

    If there is no sandbox, `lack` is the reason and `remedy` says how to get one."""

    command: Sequence[str] = (sys.executable,)
    lack: str = ""
    remedy: str = ""
    path: str = os.defpath
    go_cache: str = ""

    def with_go_cache(self, folder: Path, *, is_writable: bool) -> Confinement:
        """A copy of this confinement that can access a folder for Go's build cache."""
        if self.lack:
            return replace(self, go_cache=str(folder))
        bwrap, *options = self.command
        mount = "--bind" if is_writable else "--ro-bind"
        return replace(self, command=(bwrap, mount, str(folder), "/go-cache", *options), go_cache="/go-cache")


class ConfinedProcesses:
    """The processes that several threads run. `stop` ends them all."""

    def __init__(self) -> None:
        self._running: set[int] = set()
        self._is_stopped = False

    def run(
        self, confinement: Confinement, module: str, input_data: bytes, timeout_s: float
    ) -> tuple[int | None, bytes]:
        """Run a module with this input. Returns its exit code, or None after the timeout, and its output."""
        # With a fixed hash seed, sets of names have the same order in each process.
        environ = {"PYTHONHASHSEED": "0", "PYTHONUTF8": "1", "PYTHONPATH": os.environ.get("PYTHONPATH", "")}
        environ["PATH"] = confinement.path
        environ[GO_CACHE] = confinement.go_cache
        environ["MALLOC_ARENA_MAX"] = "1"  # Otherwise each thread reserves 64 MB of the memory limit.
        with TemporaryFile() as stdin, TemporaryFile() as stdout, TemporaryDirectory(ignore_cleanup_errors=True) as cwd:
            stdin.write(input_data)
            stdin.seek(0)
            process = subprocess.Popen(
                [*confinement.command, "-P", "-m", module],
                stdin=stdin,
                stdout=stdout,
                stderr=stdout,
                cwd=cwd,
                env=environ,
                start_new_session=True,
            )
            self._running.add(process.pid)
            try:
                code = process.wait(0 if self._is_stopped else timeout_s)
            except subprocess.TimeoutExpired:
                code = None
            finally:
                _kill_group(process.pid)
                self._running.discard(process.pid)
                process.wait()
            stdout.seek(0)
            return code, stdout.read()

    def stop(self) -> None:
        """End all processes, and those that are still to start."""
        self._is_stopped = True
        for process_id in list(self._running):
            _kill_group(process_id)


def _kill_group(process_id: int) -> None:
    with suppress(ProcessLookupError, PermissionError):
        os.killpg(process_id, signal.SIGKILL)


def best_confinement(tools: Sequence[Toolchain] | None = None) -> Confinement:
    """A bubblewrap sandbox if tf-raft can run in one on this machine, or else no sandbox.

    With `tools`, the sandbox also contains these toolchains and all of /usr."""
    path = search_path(tools or ())
    bwrap = shutil.which("bwrap")
    if bwrap is None:
        return Confinement(lack="bubblewrap (bwrap) is not installed", remedy=_INSTALL, path=path)
    reason = ""
    users = (_AS_ROOT, _AS_USER) if os.geteuid() == 0 else (_AS_USER,)
    tmp_bytes = 2**24 if tools is None else 2**29
    sizes = [["--size", str(tmp_bytes)], []]  # Bubblewrap before 0.7 has no --size.
    # Java and Go find their own files through /proc, which many containers do not allow to mount.
    extras = [[]] if tools is None else [[*_mounts(tools), "--proc", "/proc"], _mounts(tools)]
    for user, size, extra in product(users, sizes, extras):
        confinement = Confinement((bwrap, *user, *_options(size, extra)), path=path)
        try:
            code, output = ConfinedProcesses().run(
                confinement, "tfraft.learn.course.classroom.sandbox", b"", _TRIAL_TIMEOUT_S
            )
        except OSError as error:
            code = None
            output = str(error).encode()
        if code == 0:
            return confinement
        reason = output.decode(errors="replace").strip().rpartition("\n")[2]
    remedy = _ALLOW_IN_APPARMOR if _APPARMOR_ERROR.search(reason) else _ALLOW_NAMESPACES
    return Confinement(lack=f"bubblewrap does not work here ({reason})", remedy=remedy, path=path)


def leave_root() -> None:
    """If root has started the sandbox, switch to the user `nobody`: the process limit does not apply to root."""
    if _LEAVES_ROOT in os.environ:
        os.chmod(".", 0o777)
        os.setgroups([])
        os.setgid(_NOBODY)
        os.setuid(_NOBODY)


def _mounts(tools: Sequence[Toolchain]) -> list[str]:
    """The options that make the compilers and interpreters of this machine visible in the sandbox."""
    paths = ["/usr", "/bin", "/etc/alternatives", *map(str, Path("/etc").glob("java*"))]
    parts = {part for tool in tools for part in tool.parts}
    paths += sorted(str(part) for part in parts if parts.isdisjoint(part.parents))
    options = [word for path in paths for word in ("--dir", os.path.dirname(path), "--ro-bind-try", path, path)]
    links = {name: tool.program.resolve() for tool in tools for name in (tool.found, tool.program)}
    for name, target in links.items():
        if not any(name.is_relative_to(path) for path in paths):
            options += ["--dir", str(name.parent), "--symlink", str(target), str(name)]
    return options


def _options(size: Sequence[str], extra: Sequence[str]) -> list[str]:
    python = os.path.realpath(sys.executable)
    installation = os.path.realpath(sys.base_prefix)  # The real program looks there, and not behind a link.
    libraries = (f"{prefix}/{name}" for prefix in ("", "/usr", installation) for name in ("lib", "lib64"))
    options = ["--die-with-parent", "--new-session", *size, "--tmpfs", "/tmp", *extra]
    # Without --dir, only root could enter the parent folder of a mount.
    for path in dict.fromkeys((*libraries, "/etc/ld.so.cache", python)):
        options += ["--dir", os.path.dirname(path), "--ro-bind-try", path, path]
    for package in _PACKAGES:
        options += ["--dir", "/packages", "--ro-bind", str(package), f"/packages/{package.name}"]
    # Hide the solutions, and also tf-raft's original folder, which may be inside a mounted library folder.
    for hidden in ("/packages/tfraft/learn/course/files", os.path.realpath(_PACKAGES[0])):
        options += ["--tmpfs", hidden, "--remount-ro", hidden]
    for device in ("/dev/null", "/dev/urandom"):
        options += ["--dir", "/dev", "--dev-bind", device, device]
    return [*options, "--remount-ro", "/", "--chdir", "/tmp", "--setenv", "PYTHONPATH", "/packages", python, "-S"]


if __name__ == "__main__":  # `best_confinement` runs this to find out whether a sandbox works.
    leave_root()
    import_module("statistics")
