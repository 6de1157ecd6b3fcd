"""What 9c916b74 adds to the Python API and the command line, as its users use it. Run it with the Python that has
tf-raft: each later release must pass. It looks at names, results and exceptions, never at the words of a message."""

import asyncio
import json
import logging
import runpy
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

from fleet import Journal

import tfraft as tf

HERE = Path(__file__).resolve().parent
earlier = SimpleNamespace(**runpy.run_path(str(HERE.parent / "d5fd09ed" / "released_api.py")))
raises, WAIT = earlier.raises, earlier.WAIT

CONTRACTS = """
from fleet import Journal
from tfraft import FileSnapshotStore, TcpServer, WalStateManager, peer_factory
from tfraft.testing.contracts import NetworkContract, SnapshotStoreContract, StateMachineContract, StateManagerContract

class TestState(StateManagerContract):
    def create(self, directory): return WalStateManager("n1", directory)

class TestSnapshots(SnapshotStoreContract):
    def create(self, directory): return FileSnapshotStore(directory)

class TestNetwork(NetworkContract):
    def server(self, address): return TcpServer("127.0.0.1", int(address.rpartition(":")[2] or 0))
    def connect(self, server_id, address): return peer_factory("TCP")(server_id, address)

class Lines(Journal):
    def query(self, query): return repr(self.lines).encode()

class TestMachine(StateMachineContract):
    commands, queries = [b"a", b"b"], [b""]
    def create(self): return Lines()

class TestForgetful(TestMachine):
    def create(self): return type("Forgetful", (Lines,), {"restore": lambda self, pieces: None})()
"""


def run(*words, typed="", **options):
    return subprocess.run(
        [sys.executable, "-m", *words], input=typed, capture_output=True, text=True, timeout=200, **options
    )


def names():
    """The Python names and the options of interface.json exist."""
    earlier.names(HERE / "interface.json")
    for command, options in json.loads((HERE / "interface.json").read_text())["command line"].items():
        shown = run("tfraft", *command.split()[1:], "--help")
        assert shown.returncode == 0 and all(option in shown.stdout for option in options if option.startswith("--")), (
            command
        )


def contracts(home):
    """Our adapters pass them, and a state machine that forgets its snapshot does not."""
    (home / "test_own.py").write_text(f"import sys; sys.path.append({str(HERE)!r})" + CONTRACTS)
    ended = run("pytest", "-q", "-rA", "--tb=no", "-p", "no:cacheprovider", "test_own.py", cwd=home).stdout
    passed, failed = (
        {line.split("::")[1] for line in ended.splitlines() if line.startswith(words)}
        for words in ("PASSED", ("FAILED", "ERROR"))
    )
    assert passed >= {"TestState", "TestSnapshots", "TestNetwork", "TestMachine"} and failed == {"TestForgetful"}, (
        ended[-2000:]
    )


async def own_machine(home):
    members = {name: f"127.0.0.1:{port}" for name, port in zip(("n1", "n2"), earlier.free_ports(2))}
    options = {"settings": tf.NodeSettings(snapshot_log_entries=1000), "config": tf.RaftConfig(election_timeout_s=1.5)}
    with raises(tf.SettingError):
        await tf.start_node("n3", members, home / "n3", Journal())
    with raises(tf.SettingError):
        await tf.RaftNode.create("n1", tf.MemoryServer(), tf.MemoryStateManager(), "MEMORY", leader=True)
    async with (
        await tf.start_node("n1", {"n1": members["n1"]}, home / "n1", Journal(), **options),
        await tf.start_node("n2", members, home / "n2", Journal(), join=True, **options) as second,
        tf.ClusterClient(tf.peer_factory("TCP"), members) as client,
    ):
        assert await client.apply(b"a", WAIT) == b"1"
        with raises(tf.ExecutionFailed):
            await client.apply(b"no result", WAIT)
        assert (await client.ask(tf.AddServer("n2", members["n2"]), timeout_s=WAIT)).status is tf.AnswerStatus.OK
        assert await client.apply(b"b", WAIT) == b"3" and len(second.status().voters) == 2


def encoding():
    entries = tf.Entries.of(tf.Entry(1, tf.EntryKind.COMMAND, b"a"))
    assert tf.from_bytes(tf.to_bytes(entries)) == entries and tf.crc32c(b"56789", tf.crc32c(b"1234")) == 0xE3069283
    with raises(tf.MalformedMessage):
        tf.from_bytes(b"")


def client_and_objects(home):
    from fleet import Garage, OldGarage

    old = OldGarage.in_memory()
    old.fill.blocking()
    assert "Van(seats=9)" in Garage.in_memory(upgrade_from=old).show.blocking()
    address = f"127.0.0.1:{[*earlier.free_ports(1)][0]}"
    with tf.EmbeddedNode("n1", {"n1": address}, data=home / "one", migration_time_limit_s=100, **earlier.CALM) as node:
        client = node.connect()
        pipeline = client.pipeline()
        for item in "abc":
            with pipeline:
                pipeline.rpush("list", item)
        assert client.lrange("list", 0, -1) == [b"a", b"b", b"c"]
        with raises(RuntimeError):
            client.transact(lambda transaction: bool(transaction.exists("list")))
        assert tf.Unavailable("").can_retry is False


def passwords(home):
    for verb, typed in (
        ("add ada --role admin", "first"),
        ("add-password ada", "second"),
        ("remove-password ada --new", ""),
    ):
        assert run("tfraft", "user", *verb.split(), "--users", str(home / "users.toml"), typed=typed).returncode == 0, (
            verb
        )


if __name__ == "__main__":
    logging.getLogger("tfraft").setLevel(logging.CRITICAL)
    with TemporaryDirectory() as name:
        folder = Path(name)
        (
            names(),
            encoding(),
            client_and_objects(folder),
            asyncio.run(own_machine(folder)),
            passwords(folder),
            contracts(folder),
        )
    print("tf-raft", tf.__version__, "keeps what 9c916b74 has promised")
