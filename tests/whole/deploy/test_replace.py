"""docs/replace.md as printed, on a cluster with TLS behind HAProxy, in a network namespace."""

import re
import shutil

import pytest

from tests.project.docs.blocks import BLOCKS, PAGES, changed, the_block
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import eventually
from tests.whole.deploy.containers import needs_namespaces
from tests.whole.deploy.findings import wait_until_nothing_is_found
from tests.whole.programs.proxy import printed_configuration, serve_line
from tests.whole.programs.test_as_printed import PASSWORD, PUSH, needs_haproxy, network_in

pytestmark = [pytest.mark.slow, pytest.mark.process, needs_namespaces, needs_haproxy]

PAGE = "docs/replace.md"
LOG_IN, CERTIFY, SERVE, STATUS, REMOVE, CHECK = (one.text for one in BLOCKS if one.page == PAGE)
EDIT_BACKEND, RESTART_PROXY = the_block("docs/reference/queues.md", "cp haproxy.cfg").text.splitlines()
URL = the_block("docs/queues.md", "rediss://").text.strip().replace("PASSWORD", PASSWORD)
ADD_ADMIN = "umask 077; cat > ada.password; tf-raft user add ada --role admin < ada.password"


class Operator:
    """Runs the cluster of docs/queues.md with its proxy, and follows the steps of the page."""

    def __init__(self, network, folder):
        self._network = network
        self._folder = folder
        self.type(the_block("docs/queues.md", "$ tf-raft cert").typed().line)
        self.type(ADD_ADMIN)
        (folder / "haproxy.cfg").write_text(printed_configuration(tls=True))
        lines = {f"n{number}": serve_line(number, tls=True) for number in (1, 2, 3)}
        self.servers = {name: network.start(line.replace("--disconnect-on-outage", "")) for name, line in lines.items()}
        self._proxy = network.start("haproxy -f haproxy.cfg")
        eventually(lambda: "can lose 1 node" in self._run(STATUS).stdout, "a cluster of three")
        self.store_a_job()

    def type(self, commands):
        done = self._run(commands)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def start_new_server(self, changes):
        """Steps 2 to 5. Its machine is a directory with only the files that the page names."""
        self.type(changed(CERTIFY, changes))
        machine = self._folder / "machine"
        (machine / "certs").mkdir(parents=True)
        (sentence,) = re.findall(r"to the new machine:\*\* (.*?`)\. ", PAGES[PAGE])
        for name in re.findall("`(.*?)`", sentence):
            shutil.copy(self._folder / name, machine / name)
        self.servers["n4"] = self._network.start(f"env --chdir=machine {changed(SERVE, changes)}")
        eventually(lambda: re.search(r"n4\t(follower|leader)\t.*\tok", self._run(STATUS).stdout), "n4 to vote")

    def change_backend(self):
        self.type(EDIT_BACKEND)
        self._restart_proxy()

    def kill(self, server):
        self.servers[server].kill()
        self.servers[server].wait()

    def store_a_job(self):
        eventually(lambda: self._network.run("python", "-c", PUSH, URL).stdout == "True\n", "a job to be stored")

    def check(self):
        """The last step. Then the cluster must outlast n1, and clients of the proxy must accept n4."""
        (verdict,) = re.findall("must end with `(.*?)`", PAGES[PAGE])
        eventually(lambda: self._run(CHECK).returncode == 0, "status and doctor to find nothing")
        assert verdict in self.type(CHECK)
        wait_until_nothing_is_found(lambda: self._run("tf-raft doctor"))
        self.kill("n1")
        self.type("sed -i '/server n2 /d' haproxy.cfg")
        self._restart_proxy()
        self.store_a_job()

    def _restart_proxy(self):
        old = self._proxy
        self._proxy = self._network.start(RESTART_PROXY.replace("PID", str(old.pid)))
        old.wait(DEADLINE_S)

    def _run(self, commands):
        return self._network.run("sh", "-ec", LOG_IN + commands, typed=f"{PASSWORD}\n")


@pytest.fixture
def operator(tmp_path):
    with network_in(tmp_path) as network:
        assert network.run("ip", "address", "add", "10.0.0.4/32", "dev", "lo").returncode == 0
        yield Operator(network, tmp_path)


@pytest.mark.parametrize("is_lost", [False, True])
def test_server_is_replaced_as_printed(operator, is_lost):
    if is_lost:
        operator.kill("n3")
    operator.start_new_server({})
    operator.change_backend()
    operator.type(REMOVE)
    operator.servers["n3"].wait(DEADLINE_S)
    operator.check()


def test_server_is_replaced_at_the_same_address(operator):
    operator.kill("n3")
    operator.type(REMOVE)
    operator.start_new_server({"10.0.0.4": "10.0.0.3"})
    operator.check()
