"""Makes Python on Linux resemble Python on macOS, in each process that has this folder in PYTHONPATH.

It hides what macOS lacks, and imitates the differences in behaviour that tf-raft depends on. Compiled libraries still
see Linux, and so does psutil, which has its own code for macOS.
"""

import ctypes
import errno
import fcntl
import os
import resource
import select
import socket
import sys
import time
import weakref

sys.imitated_system = "macOS"

# --- Names ---

socket.TCP_KEEPALIVE = socket.TCP_KEEPIDLE
MISSING = {
    os: "fdatasync posix_fallocate posix_fadvise sched_getaffinity sched_setaffinity pipe2 eventfd memfd_create "
    "pidfd_open waitid getrandom splice copy_file_range O_TMPFILE O_PATH O_DIRECT O_NOATIME",
    socket: "TCP_KEEPIDLE TCP_USER_TIMEOUT TCP_QUICKACK TCP_CORK SOCK_NONBLOCK SOCK_CLOEXEC SO_PEERCRED",
    fcntl: "F_GETPIPE_SZ F_SETPIPE_SZ",
    resource: "prlimit RUSAGE_THREAD",
    select: "epoll",
    time: "CLOCK_BOOTTIME",
}
for module, names in MISSING.items():
    for name in names.split():
        vars(module).pop(name, None)
os.process_cpu_count = os.cpu_count  # On Linux, it calls sched_getaffinity.


def failure(number):
    return OSError(number, os.strerror(number))


def function_outside_glibc(library, name, find=ctypes.CDLL.__getitem__):
    if name in ("malloc_trim", "mallinfo2", "mallopt"):
        raise AttributeError(name)
    return find(library, name)


ctypes.CDLL.__getitem__ = function_outside_glibc

# --- Files ---


def refuse_linux_path(path):
    """macOS has no /dev/shm either, but the temporary files of the tests may be there."""
    if isinstance(path, str | bytes | os.PathLike):
        text = f"{os.fsdecode(path)}/"
        if text.startswith(("/proc/", "/sys/", "/dev/full/")) and not is_called_by_psutil():
            raise failure(errno.ENOENT)


def is_called_by_psutil():
    frame = sys._getframe()
    while frame and not frame.f_globals.get("__name__", "").startswith("psutil"):
        frame = frame.f_back
    return frame is not None


def without_linux_paths(function):
    def checked(path, *args, **options):
        refuse_linux_path(path)
        return function(path, *args, **options)

    for functions in (os.supports_dir_fd, os.supports_fd, os.supports_follow_symlinks):
        if function in functions:
            functions.add(checked)
    return checked


os.stat, os.readlink = without_linux_paths(os.stat), without_linux_paths(os.readlink)


def control(file, command, *args, call=fcntl.fcntl):
    return os.fsync(file) if command == fcntl.F_FULLFSYNC else call(file, command, *args)


fcntl.F_FULLFSYNC, fcntl.fcntl = 51, control

# --- 256 open files, no hard limit, and yet at most 10,240 ---

get_limit, set_limit = resource.getrlimit, resource.setrlimit
HARD = get_limit(resource.RLIMIT_NOFILE)[1]


def getrlimit(kind):
    soft, hard = get_limit(kind)
    return soft, resource.RLIM_INFINITY if kind == resource.RLIMIT_NOFILE else hard


def setrlimit(kind, limits):
    if kind == resource.RLIMIT_NOFILE and not 0 <= limits[0] <= 10_240:
        raise ValueError("current limit exceeds maximum limit")
    set_limit(kind, (limits[0], HARD) if kind == resource.RLIMIT_NOFILE else limits)


resource.getrlimit, resource.setrlimit = getrlimit, setrlimit
setrlimit(resource.RLIMIT_NOFILE, (256, HARD))

# --- Sockets ---

CLAIMS = {}
"""Linux shares a port until a socket listens. Until then, an abstract name keeps other sockets from binding it."""


def bind(sock, address, call=socket.socket.bind):
    """There are no abstract names, 127.0.0.1 is the only loopback address, and a bound port cannot be bound again."""
    if isinstance(address, tuple) and address[0].startswith("127.") and address[0] not in ("127.0.0.1", "127.1"):
        raise failure(errno.EADDRNOTAVAIL)
    if not isinstance(address, tuple) and os.fsdecode(address).startswith("\0"):
        raise failure(errno.ENOENT)
    if not isinstance(address, tuple) and len(os.fsencode(address)) >= 104:
        raise OSError("AF_UNIX path too long")
    call(sock, address)
    if isinstance(address, tuple) and sock.type == socket.SOCK_STREAM:
        claim = socket.socket(socket.AF_UNIX)
        CLAIMS[id(sock)] = weakref.finalize(sock, claim.close)
        try:
            call(claim, f"\0bound on macOS: {sock.getsockname()}")
        except OSError:
            if address[1] != 0:  # A port that the system has chosen is free, even if an outdated claim is left.
                raise


def ending_the_claim(method):
    def call(sock, *args):
        result = method(sock, *args)
        CLAIMS.pop(id(sock), lambda: None)()
        return result

    return call


socket.socket.bind = bind
for name in ("listen", "close", "detach"):
    setattr(socket.socket, name, ending_the_claim(getattr(socket.socket, name)))


def audit(event, args):
    if event in ("open", "os.listdir", "os.scandir"):
        refuse_linux_path(args[0])


sys.addaudithook(audit)
