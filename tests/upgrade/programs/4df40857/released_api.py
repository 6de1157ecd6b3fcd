"""What 4df40857 adds to the Python API, the command line, the routes and the metrics, as its users use it. Run it with the
Python that has tf-raft: each later release must pass. It looks at names, results and exceptions, never at the words of a message."""

import json
import logging
import runpy
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace
from urllib.request import ProxyHandler, build_opener

from bank import Bank

import tfraft as tf

HERE = Path(__file__).resolve().parent
earlier = SimpleNamespace(**runpy.run_path(str(HERE.parent / "d5fd09ed" / "released_api.py")))
raises, WAIT = earlier.raises, earlier.WAIT
INTERFACE = json.loads((HERE / "interface.json").read_text())
STATUS_FIELDS = {"objects", "setup_problems", "shared_settings", "why_not_ready", "unreached_s", "uptime_s"}


@dataclass
class OldAccount:
    credits: int = 0
    bonus: int = 0


class OldBank(tf.Replicated, name="Bank"):
    accounts: dict[str, OldAccount]
    limit: int = 0

    @tf.command
    def fill(self) -> None:
        self.accounts["ada"], self.limit = OldAccount(60, 5), 500


class Failing(OldBank, name="Bank", schema=2):
    def migrate(self, old: tf.OldData) -> None:
        raise ValueError("on purpose")


class New(tf.Replicated):
    count: int = 0


def run(*words):
    return subprocess.run(
        [sys.executable, "-m", "tfraft", *words], cwd=HERE, capture_output=True, text=True, timeout=120
    )


def names():
    """The Python names and the options of interface.json exist."""
    earlier.names(HERE / "interface.json")
    for command, options in INTERFACE["command line"].items():
        shown = run(*command.split()[1:], "--help")
        assert shown.returncode == 0 and all(option in shown.stdout for option in options if option.startswith("--")), (
            command
        )
    assert tf.NodeState.STARTING != tf.NodeState.REFUSED
    configuration = tf.Configuration.of(["a", "b", "c"], learners=["d"])
    assert configuration.is_voter("a", 0) and not configuration.is_voter("d", 0)
    assert configuration.quorum_value({"a": 1, "b": 2, "c": 3}) == 2


def markers():
    old = OldBank.in_memory()
    old.fill.blocking()
    shown = Bank.in_memory(upgrade_from=old).show.blocking()
    assert "balance=60, visits=0" in shown and shown.endswith("500"), shown


def check_class(address, *classes, options=()):
    ran = run("check-class", *classes, *options, "--json", "--connect", address)
    return ran.returncode, [
        (one["verdict"], {field["name"]: field["verdict"] for field in one["fields"]})
        for one in json.loads(ran.stdout)["value"]["classes"]
    ]


def deploy(home):
    """`check-class` before a deploy, and the status, its route and the metrics during one."""
    address, http = (f"127.0.0.1:{port}" for port in earlier.free_ports(2))

    def get(path):
        return build_opener(ProxyHandler({})).open(f"http://{http}{path}", timeout=WAIT).read().decode()

    def reports(condition, exit_code):
        end = time.monotonic() + WAIT
        while f'condition="{condition}"' not in "".join(
            line for line in get("/metrics").splitlines() if line.endswith((" 1", " 1.0"))
        ):
            assert time.monotonic() < end, condition
            time.sleep(0.2)
        status = json.loads(get("/v1/nodes/n1"))["status"]
        assert [(one["name"], one["condition"]) for one in status["objects"]] == [("Bank", condition)], status
        assert run("status", "--connect", address).returncode == exit_code, condition

    with OldBank.node("n1", f"n1={address}", data=home, **earlier.CALM) as old:
        old.fill.blocking()
        with tf.connect(f"n1={address}", timeout_s=WAIT) as client:
            assert client.exists("tf-raft:object:Bank")
        here = "released_api.py"
        assert check_class(address, f"{here}:OldBank", f"{here}:New", options=["--allow-new"]) == (
            0,
            [("safe", {"accounts": "safe", "limit": "safe"}), ("safe", {})],
        )
        assert check_class(address, f"{here}:New") == (5, [("no data", {})])
        assert check_class(address, "bank:Bank") == (6, [("drops data", {"accounts": "drops data", "ceiling": "safe"})])
        code, classes = check_class(address, "bank:RenamedField", f"{here}:Failing")
        assert (code, [verdict for verdict, _ in classes]) == (7, ["needs a migration", "fails"])
    with Failing.node("n1", f"n1={address}", data=home, http_listen=http, **earlier.CALM) as failing:
        reports("pending", 75)
        with raises(ValueError):
            failing.fill.blocking()
        reports("failed", 7)
        assert "migration-failed" in run("doctor", "--json", "--connect", address).stdout
        metrics = get("/metrics")
        assert all(f"# TYPE tfraft_{name} {kind}" in metrics for name, kind in INTERFACE["metrics"].items()), metrics
        assert (
            json.loads(get("/openapi.json"))["components"]["schemas"]["NodeStatus"]["properties"].keys()
            >= STATUS_FIELDS
        )


if __name__ == "__main__":
    logging.getLogger("tfraft").setLevel(logging.CRITICAL)
    with TemporaryDirectory() as name:
        names(), markers(), deploy(Path(name))
    print("tf-raft", tf.__version__, "keeps what 4df40857 has promised")
