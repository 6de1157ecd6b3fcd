"""Every kind of source is cut at random places. Each import gives what Redis loads, or changes nothing."""

import gzip
import re
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager, suppress
from itertools import count
from pathlib import Path
from random import Random
from selectors import EVENT_READ, DefaultSelector
from threading import Event

import pytest

from tests.tools.import_export.redis_files import files_in, joined, redis_with, resp, state_of, write_files

pytestmark = [pytest.mark.process, pytest.mark.usefixtures("loader")]

TYPED = b"".join(b"MULTI\nRPUSH jobs job-%d\nINCRBY count 1000\nEXEC\nSET last 'job %d'\n" % (n, n) for n in range(5))
with_cuts = pytest.mark.parametrize(
    "cuts", [4, pytest.param(40, marks=[pytest.mark.campaign, pytest.mark.timeout(1800)])]
)


@pytest.fixture(scope="module")
def written(tmp_path_factory):
    """The directories of a Redis whose base is an RDB file, and of one whose base has commands."""
    directories = tmp_path_factory.mktemp("rdb"), tmp_path_factory.mktemp("commands")
    write_files(directories[0])
    write_files(directories[1], "--aof-use-rdb-preamble", "no")
    return directories


@pytest.fixture
def source(written):
    with redis_with({"dump.rdb": (written[0] / "dump.rdb").read_bytes()}) as server:
        yield server


@pytest.fixture
def outcome(move, cluster, target):
    """Runs an import into a cluster with one key. Returns the state afterwards, or None if it was refused."""

    def run(importing):
        cluster.execute("FLUSHALL")
        cluster.set("kept", 1)
        if code := importing():
            assert (code in (3, 7), cluster.keys("*")) == (True, [b"kept"]), move.err
            return None
        target.run("FLUSHALL")
        assert move("export", target.url) == 0
        return target.state()

    return run


def places(data, cuts, seed):
    """The whole length, and random places: half of them between two commands or lines, where a cut shows least."""
    rng = Random(seed)
    starts = [found.start() for found in re.finditer(rb"(?<=\r\n)\*[0-9]+\r\n|(?<=[^\r]\n)", data)] or [0]
    return [len(data), *(rng.choice(starts) if number % 2 else rng.randrange(len(data)) for number in range(cuts))]


def loaded(files):
    with redis_with(files) as oracle:
        return state_of(oracle)


@with_cuts
@pytest.mark.parametrize("kind", ["export", "export.gz", "dump.rdb"])
def test_a_source_with_a_checksum_is_imported_whole_or_not_at_all(move, outcome, source, kind, cuts):
    assert (move("import", source.url), move("export", "export"), source.call("SAVE")) == (0, 0, b"OK")
    export, rdb = Path("export").read_bytes(), Path(source.call("CONFIG", "GET", "dir")[1].decode(), "dump.rdb")
    data = {"export": export, "export.gz": gzip.compress(export), "dump.rdb": rdb.read_bytes()}[kind]
    for size in places(data, cuts, kind):
        is_whole = size == len(data) or data[size:] == b"\r\n"
        found = outcome(lambda size=size: move.import_pipe(data[:size], "--flush"))
        assert found == (source.state() if is_whole else None), size


@with_cuts
@pytest.mark.parametrize("kind", ["typed", "RESP", "export without marks"])
def test_a_cut_pipe_of_commands_gives_what_redis_executes(move, outcome, source, kind, cuts):
    assert (move("import", source.url), move("export", "export")) == (0, 0)
    export = Path("export").read_bytes().partition(b"format 1\r\n")[2].rpartition(b"*2\r\n")[0]
    data = {"typed": TYPED, "RESP": resp(*TYPED.decode().replace("job ", "").splitlines())}.get(kind, export)
    for size in places(data, cuts, kind):
        found = outcome(lambda size=size: move.import_pipe(data[:size], "--flush"))
        assert found is not None or size < len(data)
        if found is not None:
            source.run("FLUSHALL")
            with socket.create_connection(("127.0.0.1", source.port), timeout=300) as client:
                client.sendall(data[:size])
                client.shutdown(socket.SHUT_WR)
                with client.makefile("rb") as replies:
                    replies.read()
            assert found == source.state(), size


@with_cuts
@pytest.mark.parametrize("name", ["appendonly.aof", "copy"])
@pytest.mark.parametrize("base", [0, 1], ids=["RDB preamble", "commands"])
def test_a_cut_append_only_file_gives_what_redis_loads(move, outcome, written, base, name, cuts):
    data = joined(written[base] / "appendonlydir")
    for size in places(data, cuts, f"{base} {name}"):
        Path(name).write_bytes(data[:size])
        found = outcome(lambda: move("import", name, "--flush"))
        assert found is not None or size < len(data)
        assert found is None or found == loaded({"appendonly.aof": data[:size]}), size


@with_cuts
@pytest.mark.parametrize("part", ["base", "incr", "manifest"])
def test_a_directory_with_a_cut_file_gives_what_redis_loads(move, outcome, written, part, cuts):
    files = files_in(written[0] / "appendonlydir")
    [cut] = (name for name in files if part in name)
    Path("appendonlydir").mkdir()
    for size in places(files[cut], cuts, part):
        given = files | {cut: files[cut][:size]}
        for name, data in given.items():
            Path(name).write_bytes(data)
        found = outcome(lambda: move("import", "appendonlydir", "--flush"))
        assert found is not None or given != files
        assert found is None or found == loaded(given if part == "incr" else files), size


@contextmanager
def relay(port, limit_bytes):
    """A port in front of a Redis, whose first connection ends after this many bytes of replies. Also yields the number
    of bytes that it has passed on."""
    passed, is_done = [0], Event()

    def forward(client, is_first):
        with socket.create_connection(("127.0.0.1", port)) as server, DefaultSelector() as selector:
            selector.register(client, EVENT_READ, server)
            selector.register(server, EVENT_READ, client)
            while ready := selector.select(300):
                key = ready[0][0]
                is_limited = is_first and key.fileobj is server
                if not (data := key.fileobj.recv(min(65536, limit_bytes - passed[0]) if is_limited else 65536)):
                    return
                key.data.sendall(data)
                passed[0] += len(data) * is_limited

    def serve():
        for number in count():
            with listener.accept()[0] as client, suppress(ConnectionError):
                if is_done.is_set():
                    return
                forward(client, number == 0)

    with socket.create_server(("127.0.0.1", 0)) as listener, ThreadPoolExecutor(1) as thread:
        listener.settimeout(300)
        serving = thread.submit(serve)
        try:
            yield f"redis://127.0.0.1:{listener.getsockname()[1]}", passed
        finally:
            is_done.set()
            socket.create_connection(listener.getsockname()).close()
            serving.result()


@with_cuts
def test_a_redis_whose_connection_is_cut_is_imported_whole_or_not_at_all(move, outcome, source, cuts):
    with relay(source.port, 10**9) as (url, passed):
        assert outcome(lambda: move("import", url, "--flush")) == source.state()
    for limit_bytes in Random(cuts).sample(range(passed[0]), 2 * cuts):
        with relay(source.port, limit_bytes) as (url, _):
            assert outcome(lambda url=url: move("import", url, "--flush")) in (None, source.state()), limit_bytes
