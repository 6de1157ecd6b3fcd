"""Runs a module of tf-raft in a process of its own, inside bubblewrap if that works on this machine.

In the sandbox there are only Python, its libraries and tf-raft without the solutions, all read-only, and a small
temporary folder. For nodes in other languages, it also has /usr. It has no network, and sees no other process.
"""

import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Sequence
from contextlib import suppress
from importlib import import_module
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from typing import Final

import msgspec

from tfraft.record import record

_PACKAGES: Final = (Path(__file__).parents[2], Path(msgspec.__file__).parent)
_NOBODY: Final = 65534
_PROBE_S: Final = 60.0
_LEAVES_ROOT: Final = "TFRAFT_SANDBOX_LEAVES_ROOT"
_AS_USER: Final = ("--unshare-all", "--cap-drop", "ALL")
_AS_ROOT: Final = (
    *("--unshare-ipc", "--unshare-pid", "--unshare-net", "--unshare-uts", "--setenv", _LEAVES_ROOT, "1"),
    *("--cap-drop", "ALL", "--cap-add", "CAP_SETUID", "--cap-add", "CAP_SETGID"),
)


@record
class Confinement:
    """How a process is started: the command before Python's arguments. `lack` is the reason if there is no sandbox."""

    command: Sequence[str] = (sys.executable,)
    lack: str = ""


class ConfinedProcesses:
    """The processes that several threads run. `stop` ends them all."""

    def __init__(self) -> None:
        self._running: set[int] = set()
        self._is_stopped = False

    def run(self, how: Confinement, module: str, given: bytes, timeout_s: float) -> tuple[int | None, bytes]:
        """Run a module with this input. Returns its exit code, or None after the timeout, and its output."""
        # With a fixed hash seed, sets of names have the same order in each process.
        environ = {"PYTHONHASHSEED": "0", "PYTHONUTF8": "1", "PYTHONPATH": os.environ.get("PYTHONPATH", "")}
        environ["PATH"] = os.environ.get("PATH", os.defpath)
        environ["MALLOC_ARENA_MAX"] = "1"  # Or each thread reserves 64 MB of the memory limit.
        with TemporaryFile() as stdin, TemporaryFile() as stdout, TemporaryDirectory(ignore_cleanup_errors=True) as cwd:
            stdin.write(given)
            stdin.seek(0)
            process = subprocess.Popen(
                [*how.command, "-P", "-m", module],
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


def best_confinement(programs: Sequence[str] | None = None) -> Confinement:
    """Bubblewrap, if tf-raft can run in it. With `programs`, it also has these files and all of /usr."""
    bwrap = shutil.which("bwrap")
    if bwrap is None:
        return Confinement(lack="bubblewrap (bwrap) is not installed")
    reason = ""
    users = (_AS_ROOT, _AS_USER) if os.geteuid() == 0 else (_AS_USER,)
    sizes = ("--size", str(2**24 if programs is None else 2**29)), ()  # Bubblewrap before 0.7 has no --size.
    # Java and Go find their own files through /proc, which many containers do not allow to mount.
    extras = [[]] if programs is None else [[*_tools(programs), "--proc", "/proc"], _tools(programs)]
    for user, size, extra in product(users, sizes, extras):
        how = Confinement((bwrap, *user, *_options(size, extra)))
        try:
            code, output = ConfinedProcesses().run(how, "tfraft.course.classroom.sandbox", b"", _PROBE_S)
        except OSError as error:
            code, output = None, str(error).encode()
        if code == 0:
            return how
        reason = output.decode(errors="replace").strip().rpartition("\n")[2]
    return Confinement(lack=f"bubblewrap does not work here ({reason})")


def leave_root() -> None:
    """If root has started the sandbox, switch to the user `nobody`: the process limit does not apply to root."""
    if _LEAVES_ROOT in os.environ:
        os.chmod(".", 0o777)
        os.setgroups([])
        os.setgid(_NOBODY)
        os.setuid(_NOBODY)


def _tools(programs: Sequence[str]) -> list[str]:
    """The options that show the compilers and interpreters of this machine."""
    paths, links = ["/usr", "/bin", "/etc/alternatives", *map(str, Path("/etc").glob("java*"))], []
    for program in dict.fromkeys(programs):
        real, is_shown = Path(program).resolve(), program.startswith(("/usr/", "/bin/"))
        home = real.parent.parent
        if (home / "lib/modules").is_file() or (home / "pkg/tool").is_dir():  # A JDK or Go, which needs its folder.
            paths += [] if home.is_relative_to("/usr") else [str(home)]
            if not is_shown and not Path(program).is_relative_to(home):
                links += ["--dir", os.path.dirname(program), "--symlink", str(real), program]
        elif not is_shown:
            paths.append(program)
    return [word for path in paths for word in ("--dir", os.path.dirname(path), "--ro-bind-try", path, path)] + links


def _options(size: Sequence[str], extra: Sequence[str]) -> list[str]:
    python = os.path.realpath(sys.executable)
    libraries = (f"{prefix}/{name}" for prefix in ("", "/usr", sys.base_prefix) for name in ("lib", "lib64"))
    options = ["--die-with-parent", "--new-session", *size, "--tmpfs", "/tmp", *extra]
    for path in dict.fromkeys((*libraries, "/etc/ld.so.cache", python)):
        options += ["--dir", os.path.dirname(path), "--ro-bind-try", path, path]  # Or only root may enter the folder.
    for package in _PACKAGES:
        options += ["--dir", "/packages", "--ro-bind", str(package), f"/packages/{package.name}"]
    for hidden in ("/packages/tfraft/course/files", str(_PACKAGES[0])):  # It may be installed among the libraries.
        options += ["--tmpfs", hidden, "--remount-ro", hidden]
    for device in ("/dev/null", "/dev/urandom"):
        options += ["--dir", "/dev", "--dev-bind", device, device]
    return [*options, "--remount-ro", "/", "--chdir", "/tmp", "--setenv", "PYTHONPATH", "/packages", python, "-S"]


if __name__ == "__main__":  # The test of `best_confinement`.
    leave_root()
    import_module("statistics")
