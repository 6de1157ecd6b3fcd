"""What tf-raft 0.3.0 adds to the Python API and the command line, as its users use it. Run it with the Python that has
tf-raft: each later release must pass. It looks at names, results and exceptions, never at the words of a message."""

import asyncio
import json
import logging
import re
import runpy
import subprocess
import sys
import time
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

from depot import Queue

import tfraft as tf

HERE = Path(__file__).resolve().parent
earlier = SimpleNamespace(**runpy.run_path(str(HERE.parent / "d5fd09ed" / "released_api.py")))
raises, WAIT = earlier.raises, earlier.WAIT


class NextQueue(tf.Replicated, name="Queue", schema=2):
    waiting: list[str]

    def migrate(self, old: tf.OldData) -> None:
        self.waiting = [*old.take("jobs", dict[int, str]).values()]

    @tf.query
    def show(self) -> list[str]:
        return self.waiting


def run(*words, typed=""):
    return subprocess.run(
        [sys.executable, "-m", "tfraft", *words], input=typed, capture_output=True, text=True, timeout=120
    )


def names():
    """The Python names and the options of interface.json exist."""
    interface = json.loads((HERE / "interface.json").read_text())
    for name in interface["python"]["tfraft"]:
        owner, _, member = name.partition(".")
        assert hasattr(tf, owner) and (not member or member in dir(getattr(tf, owner))), f"{name} is gone"
    for command, options in interface["command line"].items():
        shown = re.findall(r"--[\w-]+", run(*command.split()[1:], "--help").stdout)
        assert {option.replace("--no-", "--") for option in options} <= {*shown}, (command, options)


def in_memory():
    queue = Queue.in_memory(once_ttl_s=0.01)
    queue.once("key").put.blocking("a"), time.sleep(0.05), queue.once("key").put.blocking("b")
    assert NextQueue.in_memory(upgrade_from=queue).show.blocking() == ["a", "b"]


def one_node(home):
    address = f"127.0.0.1:{[*earlier.free_ports(1)][0]}"
    with tf.EmbeddedNode(
        "n1", {"n1": address}, data=home, objects=[Queue], once_ttl_s=600, disconnect_on_outage=True, **earlier.CALM
    ) as node:
        with node.connect() as client:  # The end of this block closes nothing.
            holders = client.observe_holders("web/")
        assert next(holders) == {}
        with client.watch(prefix="tf-raft:lock:") as changes, client.lock("web/1", ttl_s=WAIT, value="here") as lease:
            assert next(holders) == client.holders("web/") == {b"web/1": tf.LockOwner(lease.token, b"here")}
            assert changes.get(WAIT).kind == "changed" and Queue.using(node).with_lease(lease).put.blocking("a") == 1
        with raises(tf.LeaseLost):
            Queue.using(node).with_lease(lease).put.blocking("late")
        with tf.connect(address, timeout_s=WAIT, once_ttl_s=600) as own:
            own.borrowed().close()
            assert own.incr("n", once="key") == 1 and 0 < own.ttl("tf-raft:once:key") <= 600
        assert (
            run("lock", "job", "--connect", address, "--timeout", "60", "--at-least", "600", "--", "true").returncode
            == 0
        )
        assert client.lock("job").owner() is not None


def prompt():
    options = "--objects", f"{HERE}/depot.py:Queue", "--resp-port", "off", "--dashboard", "off", "--timeout", "60"
    assert run("start", *options, typed="CALL Queue.put a\nCALL Queue.put b copies=2\n").stdout.split() == ["1", "2"]


async def local_cluster():
    async with tf.MemoryCluster(3, objects=[Queue]) as cluster:
        client = cluster.as_client().with_timeout(WAIT)
        queue = Queue.using(client)
        *numbers, error = await asyncio.gather(*map(queue.put, ["a", "b", "c", ""]), return_exceptions=True)
        assert (
            sorted(numbers) == [1, 2, 3] and type(error) is ValueError and len(await Queue.using(cluster).show()) == 3
        )
        async with client.lock("web/1", ttl_s=WAIT) as lease:
            assert await queue.with_lease(lease).put("d") == 4
            assert [*await client.holders("web/")] == [*await anext(client.observe_holders("web/"))] == [b"web/1"]


if __name__ == "__main__":
    logging.getLogger("tfraft").setLevel(logging.ERROR)
    with TemporaryDirectory() as folder:
        names(), in_memory(), one_node(folder), prompt(), asyncio.run(local_cluster())
    print("tf-raft", tf.__version__, "keeps what 0.3.0 has promised")
