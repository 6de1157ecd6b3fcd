"""What 365390aa adds to the Python API, the command line, the status and the metrics, as its users use it. Run it with the
Python that has tf-raft: each later release must pass. It looks at names, results and exceptions, never at the words of a message."""

import asyncio
import json
import logging
import runpy
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from unittest import mock
from urllib.request import ProxyHandler, build_opener

import tfraft as tf

HERE = Path(__file__).resolve().parent
earlier = SimpleNamespace(**runpy.run_path(str(HERE.parent / "d5fd09ed" / "released_api.py")))
raises, WAIT = earlier.raises, earlier.WAIT
PROGRAM = [sys.executable, "-m", "tfraft"]


class Shop(tf.Replicated):
    prices: dict[str, int]

    @tf.command
    def fill(self) -> None:
        self.prices.update(tea=3, cake=4)


class WithoutCake(Shop, name="Shop", schema=2):
    def migrate(self, old: tf.OldData) -> None:
        del self.prices["cake"]


def free_addresses(count):
    return [f"127.0.0.1:{port}" for port in earlier.free_ports(count)]


def get(url):
    return build_opener(ProxyHandler({})).open(url, timeout=WAIT).read().decode()


def names():
    earlier.names(HERE / "interface.json")
    assert tf.Client[str] and tf.AsyncClient[bytes] and issubclass(tf.BlockingCluster, tf.Client)
    shop = mock.create_autospec(Shop, instance=True)
    asyncio.run(shop.fill())
    shop.fill.assert_awaited_once()


def blocking():
    with (
        tf.MemoryCluster(3, objects=[Shop]).blocking() as cluster,
        tf.Dashboard(cluster, *free_addresses(1)).blocking() as dashboard,
    ):
        assert isinstance(dashboard, tf.BlockingDashboard) and get(dashboard.url)
        with cluster.as_client().with_timeout(WAIT) as client:
            assert client.ping() and client.pfadd("a", 1, 2) and client.pfmerge("b", "a") and client.pfcount("b") == 2
            assert client.zadd("z", {"m": 1}) and list(client.zscan_iter("z")) == [(b"m", 1.0)]
        Shop.using(cluster.with_timeout(WAIT)).fill.blocking()
        leader = cluster.wait_for_leader(WAIT)
        cluster.partition([[leader]])
        assert cluster.wait_for_leader(WAIT) != leader
        cluster.heal()
        cluster.kill_node(leader)
        assert cluster.status(leader) is None and leader in str(cluster.picture()) and leader in cluster._repr_html_()
        cluster.start_node(leader)
        assert cluster.log(leader)
    cluster.stop()
    with raises(tf.ClientClosed):
        cluster.get("a")
    with raises(tf.SettingError):
        cluster.start()


async def line_by_line():
    with raises(tf.SettingError):
        await tf.MemoryCluster(3).as_client().with_timeout(0.1).get("a")
    cluster = await tf.MemoryCluster(3).start()
    dashboard = await tf.Dashboard(cluster, *free_addresses(1)).start()
    assert await cluster.start() is cluster and await cluster.wait_for_leader(WAIT) in str(await cluster.picture())
    await dashboard.stop()
    await cluster.stop()
    network, server = tf.MemoryNetwork(), tf.MemoryServer()
    network.add("a", server)
    async with await tf.RaftNode.create(
        "a", server, tf.MemoryStateManager(), tf.peer_factory("MEMORY", network), True
    ) as founder:
        assert founder.status().role == "leader"


def python_port():
    address, page = free_addresses(2)
    options = [
        "--python-port",
        address.rpartition(":")[2],
        "--resp-port",
        "off",
        "--timeout",
        "60",
        "--dashboard",
        page,
    ]
    with subprocess.Popen(
        [*PROGRAM, "start", *options], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL
    ) as prompt:
        with tf.connect(address, timeout_s=WAIT) as client:
            assert client.set("a", "b") and get(f"http://{page}/learn/")
        assert prompt.communicate(b"GET a\n", WAIT)[0].split() == [b"b"]


def server(home):
    address, http = free_addresses(2)
    with Shop.node("n1", f"n1={address}", data=home, http_listen=http, **earlier.CALM) as shop:
        shop.fill.blocking()
        for exit_code, options in (6, []), (0, ["--allow-loss", "prices"]):
            words = ["check-class", "released_api.py:WithoutCake", "--json", "--connect", address, *options]
            ran = subprocess.run([*PROGRAM, *words], cwd=HERE, capture_output=True, timeout=120)
            changes = [
                (one["path"], one["outcome"], one["count"])
                for one in json.loads(ran.stdout)["value"]["classes"][0]["changes"]
            ]
            assert ran.returncode == exit_code and ("prices", "lost", 1) in changes, ran
        assert "# TYPE tfraft_failovers_total counter" in get(f"http://{http}/metrics")
        fields = json.loads(get(f"http://{http}/openapi.json"))["components"]["schemas"]["NodeStatus"]["properties"]
        assert {"redis_address", "earlier_certificate_hosts"} <= fields.keys()


if __name__ == "__main__":
    logging.getLogger("tfraft").setLevel(logging.CRITICAL)
    with TemporaryDirectory() as name:
        names(), blocking(), asyncio.run(line_by_line()), python_port(), server(Path(name))
    print("tf-raft", tf.__version__, "keeps what 365390aa has promised")
