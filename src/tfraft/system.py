"""What differs between Linux, macOS and Windows. Servers need one of the first two; the client and the course do not.

Wherever possible, this module asks for a feature instead of the name of the system. Every system can import it, and so
can web browsers, which is why `fcntl`, `resource` and `psutil` are imported where they are used.
"""

import errno
import os
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache, partial
from typing import Final, NamedTuple

from tfraft.errors import SettingError

HAS_PROCESSES: Final = sys.platform != "emscripten"
"""False in web browsers, which have neither the sizes of a process nor the clocks of a system."""

# --- Our own processes ---

_GRPC_VARIABLES: Final = {
    # By default it writes to stderr when a connection ends abnormally.
    "GRPC_VERBOSITY": "NONE",
    # By default it restarts its threads in every forked child, even in one that only executes another program.
    "GRPC_ENABLE_FORK_SUPPORT": "0",
    # By default it resolves names itself, from DNS and /etc/hosts. The system supports more, such as pi1.local (mDNS).
    "GRPC_DNS_RESOLVER": "native",
}
_added_variables: Final[set[str]] = set()
_is_own_process = False


def claim_process() -> None:
    """Declare that this process runs only tf-raft, and configure gRPC for it. Values set by the user are kept.

    Call it before gRPC is imported, and never from the library: there, the process belongs to the user's program."""
    global _is_own_process
    _is_own_process = True
    for name, value in _GRPC_VARIABLES.items():
        if name not in os.environ:
            os.environ[name] = value
            _added_variables.add(name)


def is_own_process() -> bool:
    """Whether settings of the whole process, such as its limits, are ours to change."""
    return _is_own_process


def environment_for_others() -> dict[str, str]:
    """The environment without what `claim_process` has added."""
    return {name: value for name, value in os.environ.items() if name not in _added_variables}


# --- Windows ---

IS_WINDOWS: Final = not hasattr(signal, "SIGHUP")
ENDING_SIGNALS: Final = (signal.SIGINT, signal.SIGTERM, *(() if IS_WINDOWS else (signal.SIGHUP,)))
LOCK_WAIT_S: Final = 0.1 if IS_WINDOWS else -1
"""The timeout for waiting for a `threading.Lock` in a loop. On Windows, Ctrl-C does not interrupt such a wait."""


def kill_descendants(pid: int) -> None:
    """Kill a process that has started a session of its own, and all that it has started, as far as that is possible."""
    with suppress(OSError):
        if IS_WINDOWS:
            subprocess.run(["taskkill", "/F", "/T", "/PID", str(pid)], capture_output=True)
        else:
            os.killpg(pid, signal.SIGKILL)


def require_unix(what: str) -> None:
    """Raise SettingError on Windows, with a sentence about `what`."""
    if IS_WINDOWS:
        raise SettingError(f"{what} needs Linux or macOS: on Windows, run it in WSL (`wsl --install` sets that up)")


def use_utf8_output() -> None:
    """Write UTF-8 to the standard streams on Windows. Its pipes and files, and so Git Bash and the windows of editors,
    would get a code page without characters such as ✓."""
    for stream in (sys.stdout, sys.stderr) if IS_WINDOWS else ():
        if reconfigure := getattr(stream, "reconfigure", None):
            reconfigure(encoding="utf-8", errors="backslashreplace")


# --- Time ---


def processor_clock() -> Callable[[], float]:
    """A clock for the processor time of the calling thread, which other threads can read."""
    if not hasattr(time, "pthread_getcpuclockid"):  # macOS only has one for the whole process.
        return time.process_time
    return partial(time.clock_gettime, time.pthread_getcpuclockid(threading.get_ident()))


_CLOCK: Final = getattr(time, "CLOCK_BOOTTIME", getattr(time, "CLOCK_MONOTONIC", None)) if HAS_PROCESSES else None
elapsed_s: Final = time.monotonic if _CLOCK is None else partial(time.clock_gettime, _CLOCK)
"""A clock that also runs while the machine sleeps. `time.monotonic` stops then, except on Windows."""

# --- Files ---

_NO_FULL_SYNC: Final = ("ENOTSUP", "EOPNOTSUPP", "ENOTTY", "ENODEV", "EINVAL", "EBADF")
"""How network file systems, devices and pipes refuse F_FULLFSYNC. After other errors, data may be lost."""


def sync(file: int) -> None:
    """Make a file or a directory durable. On macOS, `fsync` would leave the data in the cache of the drive."""
    import fcntl

    if hasattr(fcntl, "F_FULLFSYNC"):
        try:
            fcntl.fcntl(file, fcntl.F_FULLFSYNC)
            return
        except OSError as error:
            if errno.errorcode.get(error.errno or 0) not in _NO_FULL_SYNC:
                raise
    os.fsync(file)


def sync_data(file: int) -> None:
    """Like `sync`, for a file whose size has not changed."""
    if hasattr(os, "fdatasync") and sys.platform != "darwin":
        os.fdatasync(file)
    else:
        sync(file)


def allocate(file: int, offset: int, count: int) -> bool:
    """Add `count` bytes that read as zeros, without writing them. False if the system cannot do that, as macOS."""
    if not hasattr(os, "posix_fallocate"):
        return False
    try:
        os.posix_fallocate(file, offset, count)
    except OSError as error:
        if error.errno not in (errno.EINVAL, errno.EOPNOTSUPP, errno.ENOSYS):
            raise
        return False
    return True


def lock(file: int) -> None:
    """Lock a file until it is closed. Raises BlockingIOError if it is locked already."""
    import fcntl

    fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)


def open_descriptors() -> list[int]:
    """The file descriptors of this process, and one that is closed again."""
    try:
        return [*map(int, os.listdir("/proc/self/fd"))]
    except FileNotFoundError:
        return [*map(int, os.listdir("/dev/fd"))]


_FILES_WITHOUT_HARD_LIMIT: Final = (61_440, 24_576, 10_240)
"""macOS reports no hard limit, but refuses more than `kern.maxfilesperproc`, whose default is at least the last."""


def raise_file_limit() -> None:
    """Allow this process as many open files as possible. The default is 1,024 on Linux and 256 on macOS."""
    import resource

    soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    for wanted in _FILES_WITHOUT_HARD_LIMIT if hard == resource.RLIM_INFINITY else (hard, *_FILES_WITHOUT_HARD_LIMIT):
        if soft == resource.RLIM_INFINITY or wanted <= soft:
            return
        with suppress(ValueError, OSError):
            resource.setrlimit(resource.RLIMIT_NOFILE, (wanted, hard))
            return


# --- Memory ---


class MemorySizes(NamedTuple):
    """The bytes of a process: its address space, what is resident of it, and what of that belongs to files."""

    mapped: int
    resident: int
    shared: int


def memory_sizes() -> MemorySizes:
    """The sizes of this process. A leader with a memory limit asks before each script, so Linux gets a shortcut."""
    try:
        file = os.open("/proc/self/statm", os.O_RDONLY)
    except FileNotFoundError:
        import psutil

        sizes = psutil.Process().memory_info()
        return MemorySizes(sizes.vms, sizes.rss, 0)
    try:
        mapped, resident, shared, _ = os.read(file, 256).split(None, 3)
    finally:
        os.close(file)
    page_bytes = os.sysconf("SC_PAGE_SIZE")
    return MemorySizes(int(mapped) * page_bytes, int(resident) * page_bytes, int(shared) * page_bytes)


def peak_memory_bytes() -> int:
    """The most memory that this process has had. macOS counts it in bytes, Linux in KiB."""
    import resource

    return resource.getrusage(resource.RUSAGE_SELF).ru_maxrss * (1 if sys.platform == "darwin" else 1024)


# --- Sockets ---


@cache
def has_abstract_sockets() -> bool:
    """Whether Unix sockets can have names that are not files, as on Linux."""
    try:
        with socket.socket(socket.AF_UNIX) as probe:
            probe.bind(f"\0tf-raft probe {os.urandom(8).hex()}")
    except OSError:
        return False
    return True


def hold_port(host: str, port: int = 0) -> tuple[socket.socket, int]:
    """A socket that keeps the system from giving a TCP port to others, and that port; 0 selects a free one.

    The socket is bound but never listens, so a server can still listen there. macOS does not allow that: there the
    socket is closed already, and the port is only known to be free. Raises OSError if it is in use."""
    holder = _bound(host, port)
    port = holder.getsockname()[1]
    try:
        _bound(host, port).close()
    except OSError:
        holder.close()
    return holder, port


def _bound(host: str, port: int) -> socket.socket:
    sock = socket.socket()
    try:
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        sock.bind((host, port))
    except OSError:
        sock.close()
        raise
    return sock


def user_of(port: int) -> str:
    """The process that listens on this TCP port, as `pid 4242 (python)`; empty if we cannot find out."""
    import psutil

    with suppress(psutil.Error, OSError):
        try:
            sockets = [(one.pid, one.status, one.laddr) for one in psutil.net_connections("tcp")]
        except psutil.AccessDenied:  # On macOS, only root may list them all.
            processes = psutil.process_iter(["net_connections"], ad_value=())
            sockets = [(each.pid, one.status, one.laddr) for each in processes for one in each.info["net_connections"]]
        for pid, status, address in sockets:
            if pid and status == psutil.CONN_LISTEN and address and address[1] == port:
                return f"pid {pid} ({psutil.Process(pid).name()})"
    return ""


def limit_unacknowledged_time(sock: socket.socket, unacknowledged_ms: int) -> None:
    """Set TCP_USER_TIMEOUT, or turn it off while the other machine answers, but its process does not read."""
    if sys.platform == "linux" and hasattr(socket, "TCP_USER_TIMEOUT"):
        with suppress(OSError):
            _, _, retransmissions, open_probes, backoff = sock.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 5)
            is_window_full = backoff and not retransmissions and open_probes <= 2
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, 0 if is_window_full else unacknowledged_ms)


def unacknowledged_bytes(sock: socket.socket) -> int:
    """The bytes that the system has yet to deliver on this connection; 0 if it does not say."""
    if sys.platform == "linux":
        import fcntl
        import termios

        with suppress(OSError, ValueError):  # The socket has just been closed.
            return int.from_bytes(fcntl.ioctl(sock.fileno(), termios.TIOCOUTQ, bytes(4)), sys.byteorder)
    return 0


def set_keepalive(sock: socket.socket, idle_s: int, interval_s: int, probes: int, unacknowledged_ms: int) -> None:
    """Enable TCP keepalive with as many of these settings as the system has. Only Linux has the last."""
    # macOS refuses all options once the other side has reset the connection, which the next read then reports.
    with suppress(OSError):
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for name, value in (
            ("TCP_KEEPIDLE", idle_s),
            ("TCP_KEEPALIVE", idle_s),  # Its name on macOS.
            ("TCP_KEEPINTVL", interval_s),
            ("TCP_KEEPCNT", probes),
            ("TCP_USER_TIMEOUT", unacknowledged_ms),
        ):
            if hasattr(socket, name):
                sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), value)
