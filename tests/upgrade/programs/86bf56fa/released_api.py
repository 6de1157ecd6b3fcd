"""What 86bf56fa adds to the Python API and the command line, as its users use it. Run it with the Python that has tf-raft:
each later release must pass. It looks at names, results and exceptions, never at the words of a message."""

import asyncio
import json
import logging
import subprocess
import sys
from importlib import import_module
from pathlib import Path
from tempfile import TemporaryDirectory

import tfraft as tf

INTERFACE = json.loads(Path(__file__).resolve().with_name("interface.json").read_text())
PYTHON = [sys.executable, "-m"]
TYPED = {
    '{"name":"Ada"}': '{"name":"Ada"}',
    "O'Brien": "O'Brien",
    r"C:\Users\tom": r"C:\Users\tom",
    'a:"b c"': "a:b c",
    "'[1, 2]'": "[1, 2]",
}


def answers(*arguments, lines=()):
    done = subprocess.run(
        [*PYTHON, "tfraft", *arguments, "--json"], input="\n".join(lines), capture_output=True, text=True, timeout=300
    )
    return [json.loads(line) for line in done.stdout.splitlines()]


def typed_values_and_notes(home):
    lines = [line for typed in TYPED for line in (f"SET k {typed}", "GET k")] + ["DEL k # old", "SADD s [1, 2]"]
    ports = ["--resp-port", "off", "--python-port", "off", "--dashboard", "off"]
    *plain, noted, refused = answers(
        "start",
        "memory",
        "1",
        "--allow-small",
        "--data",
        home / "typed",
        "--state",
        "wal",
        "--timeout",
        "60",
        *ports,
        lines=lines,
    )
    assert [answer["value"] for answer in plain[1::2]] == list(TYPED.values())
    assert noted["value"] == 1 and isinstance(noted["notes"], list) and isinstance(noted["notes"][0], str)
    assert not refused["ok"]
    log = answers("log", "verify", "--data-dir", home / "typed")[0]["value"]["n1"]
    assert (log["last_usable_entry"]["index"], log["last_usable_entry"]["term"]) == (
        log["last_index"],
        log["current_term"],
    )


async def assembled(directory, writes, settings=None):
    """The counter after these writes, and whether the JSON log was compacted."""
    network, server = tf.MemoryNetwork(), tf.MemoryServer()
    network.add("a", server)
    peers, state = tf.peer_factory("MEMORY", network), tf.LocalStateManager("a", directory)
    node = await tf.RaftNode.create(
        "a", server, state, peers, leader=True, snapshots=tf.FileSnapshotStore(directory, "a"), settings=settings
    )
    async with node, tf.AsyncClient(tf.ClusterClient(peers, {"a": "a"})) as client:
        counts = [await client.with_timeout(60).incr("n") for _ in range(writes)]
        return counts[-1], node.status().first_index > 1


def short_log(home):
    assert asyncio.run(assembled(home / "short", 700)) == (700, True)
    assert asyncio.run(assembled(home / "short", 1)) == (701, True)
    assert asyncio.run(assembled(home / "long", 600, tf.NodeSettings(snapshot_log_entries=100_000))) == (600, False)


def module_paths():
    """Pickles and `files=` use these."""
    found = {}
    for module, name in INTERFACE["modules in tfraft.adapters.state"].items():
        value = getattr(import_module(f"tfraft.adapters.state.{module}"), name)
        assert found.setdefault(name, value) is value


def safety():
    if not Path("tests", "conftest.py").exists():
        print("not in a checkout: the search for harm is skipped")
        return
    subprocess.run(
        [*PYTHON, "tests.safety", *INTERFACE["python -m tests.safety"]],
        stdout=subprocess.DEVNULL,
        timeout=300,
        check=True,
    )


if __name__ == "__main__":
    logging.getLogger("tfraft").setLevel(logging.CRITICAL)
    with TemporaryDirectory() as name:
        typed_values_and_notes(Path(name)), short_log(Path(name)), module_paths(), safety()
    print("tf-raft", tf.__version__, "keeps what 86bf56fa has promised")
