"""Machines with their own addresses, as network namespaces. The test itself runs on one of them, like an operator."""

import faulthandler
import os
import subprocess
from contextlib import ExitStack, contextmanager, suppress

from tests.support.server_processes import eventually

OPERATOR = "10.0.0.9"


class Machines:
    """Machines in 10.0.0.0/24, which is connected to nothing else. `stack` removes them and their processes."""

    def __init__(self, stack):
        self._stack = stack
        self._switch = f"tfraft-site-{os.getpid()}"
        self._namespaces = {}
        self._add_namespace(self._switch)
        _ip("-n", self._switch, "link", "add", "switch", "up", "type", "bridge")
        stack.enter_context(_inside(self._namespace_of(OPERATOR)))

    def start(self, host, command, **options):
        """Start a process on the machine with this address, which is created if necessary."""
        # Not `ip netns exec`, whose mount namespace would keep the disks of other tests mounted.
        enter = ["nsenter", f"--net=/run/netns/{self._namespace_of(host)}"]
        process = subprocess.Popen([*enter, *command], **options)
        self._stack.callback(process.wait)
        self._stack.callback(process.kill)
        return process

    def _namespace_of(self, host):
        if host not in self._namespaces:
            number = host.rpartition(".")[2]
            namespace = self._namespaces[host] = f"{self._switch}-{number}"
            self._add_namespace(namespace)
            _ip("-n", namespace, "link", "add", "eth0", "type", "veth", "peer", f"port{number}", "netns", self._switch)
            _ip("-n", self._switch, "link", "set", f"port{number}", "master", "switch", "up")
            _ip("-n", namespace, "address", "add", f"{host}/24", "dev", "eth0")
            _ip("-n", namespace, "link", "set", "eth0", "up")
        return self._namespaces[host]

    def _add_namespace(self, namespace):
        _ip("netns", "add", namespace)
        self._stack.callback(_ip, "netns", "delete", namespace)
        _ip("-n", namespace, "link", "set", "lo", "up")


@contextmanager
def machines():
    with ExitStack() as stack:
        yield Machines(stack)


@contextmanager
def _inside(namespace):
    """Move this thread, with the sockets and processes that it creates, into a network namespace.

    Threads that start meanwhile stay there. Those of gRPC live on, and all later tests of this process would find
    their connections refused. So run tf-raft only in other processes."""
    with open("/proc/thread-self/ns/net", "rb") as before, open(f"/run/netns/{namespace}", "rb") as wanted:
        _enter(wanted)
        try:
            yield
        finally:
            _enter(before)
        faulthandler.cancel_dump_traceback_later()  # pytest starts such a thread for each test.
        eventually(lambda: not _threads_in(wanted), "the end of the threads that the test has started in the namespace")


def _threads_in(namespace_file):
    namespace = f"net:[{os.fstat(namespace_file.fileno()).st_ino}]"
    threads = []
    for thread in os.listdir("/proc/self/task"):
        with suppress(OSError):  # The thread has ended.
            if os.readlink(f"/proc/self/task/{thread}/ns/net") == namespace:
                threads.append(thread)
    return threads


def _enter(namespace_file):
    os.setns(namespace_file, os.CLONE_NEWNET)


def _ip(*words):
    subprocess.run(["ip", *words], check=True, capture_output=True)
