"""A cluster of one server and two Redis servers for all tests of a file, empty at the start of each."""

import os
from concurrent.futures import ThreadPoolExecutor

import pytest

import tfraft
from tests.support.recorder import DEADLINE_S
from tests.support.redis_servers import real_redis, redis_program
from tests.support.server_processes import Site, eventually
from tfraft.cli.app import run


class Moving:
    """Runs `tf-raft import` and `export` in this process."""

    def __init__(self, address, capfd):
        self.address, self._capfd = address, capfd
        self.out = self.err = ""

    def __call__(self, *args):
        code = run([*map(str, args), "--connect", self.address])
        self.out, self.err = self._capfd.readouterr()
        return code

    def import_pipe(self, data, *args):
        def write():
            with open(writing, "wb") as file:
                file.write(data)

        reading, writing = os.pipe()
        with ThreadPoolExecutor(1) as thread, open(reading, "rb"):
            thread.submit(write)
            return self("import", f"/dev/fd/{reading}", *args)


@pytest.fixture(scope="module")
def address(tmp_path_factory):
    with Site(tmp_path_factory.mktemp("cluster")) as site:
        site.found("n1", "--resp-listen", site.address("redis"))
        eventually(lambda: site.leader("n1") == "n1", "n1 to lead")
        yield site.address("n1"), site.address("redis")


@pytest.fixture
def cluster(address):
    with tfraft.connect(address[0], timeout_s=DEADLINE_S) as client:
        client.execute("FLUSHALL")
        client.execute("FUNCTION", "FLUSH")
        yield client


@pytest.fixture
def move(address, cluster, capfd, monkeypatch, tmp_path):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))
    monkeypatch.delenv("REDISCLI_AUTH", raising=False)
    monkeypatch.chdir(tmp_path)
    return Moving(address[0], capfd)


@pytest.fixture
def loader(monkeypatch):
    """Lets the redis-server of the tests load the files of a Redis."""
    monkeypatch.setenv("TFRAFT_REDIS_SERVER", redis_program())


@pytest.fixture
def source():
    with real_redis() as server:
        yield server


@pytest.fixture
def target():
    with real_redis() as server:
        yield server
