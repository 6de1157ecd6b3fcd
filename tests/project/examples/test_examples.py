"""The examples run as they stand, and print what they promise."""

import runpy
import subprocess
import sys

import pytest

import tfraft
from tests.support.project import ROOT

EXAMPLES = sorted((ROOT / "examples").glob("*.py"))

PRINTED = {
    "backup.py": ["the state through entry", "m1 is the first server of the new cluster"],
    "node_assembly.py": [
        "AddServer NODE0: OK",
        "AddServer NODE1: OK",
        "b'hello world'",
        "NODE.json NODE0.json NODE1.json",
    ],
    "client_async.py": ["apples: b'1'", "pears: b'4'", "colours: [b'green', b'red']"],
    "durable_account.py": ["durable_account.py serve n1"],
    "election_times.py": ["WAN, one server failed: ", "WAN, two servers failed: "],
    "first_program.py": ["b'hello world'"],
    "safe_retries.py": ["jobs: 1000", "orders: 1", "orders: 1"],
    "client_sync.py": [
        "b'hello world' {b'name': b'Ada', b'born': b'1815'}",
        "visits: 100",
        "before: b'100' now: b'0'",
        "before: b'100' now: b'0'",
    ],
    "memory_cluster.py": [
        "leads term 1",
        "is killed",
        "greeting: b'hello world'",
        "site: b'https://a.b/c'",
        "red: True",
    ],
    "locks.py": [
        "lost: False",
        "report: done",
        "value='10.0.0.5:8000')",
        "leader: None lost: True",
        "now: ['10.0.0.5:8000']",
        "first: ['web/instance-1']",
        "then: []",
    ],
    "own_state_machine.py": ["100 → 100", "-30 → 70", "-80 → not covered", "balance: 70"],
    "tcp_cluster.py": ["n3 listens at", "killed: True", "greeting: b'hello world'", "greeting, another day: b'hello"],
    "redis_py.py": ["b'hello world' {b'name': b'Ada', b'born': b'1815'}", "[1, 2]", "[3, 4]", "[5, 6]"],
    "watch.py": [
        "reset",
        "expired flags:sale {'flags:search': 'on'}",
        "[('flags:search', 'off'), ('flags:chat', 'on')]",
    ],
}
PROCESSES = (
    "backup.py",
    "client_async.py",
    "client_sync.py",
    "locks.py",
    "tcp_cluster.py",
    "redis_py.py",
    "safe_retries.py",
    "watch.py",
)


def test_the_state_machine_of_the_example_comes_back_from_its_snapshot() -> None:
    """What `tfraft.StateMachine` promises, and a run of the example does not need."""
    account = runpy.run_path(str(ROOT / "examples" / "own_state_machine.py"))["Account"]
    one, other = account(), account()
    assert isinstance(one, tfraft.StateMachine)
    one.apply(b"70")
    pieces = list(one.snapshot())
    one.apply(b"1")
    other.restore(iter(pieces))
    assert (other.query(b""), one.query(b"")) == (b"70", b"71")


def test_every_example_is_tried_here() -> None:
    assert [path.name for path in EXAMPLES] == sorted(PRINTED)


@pytest.mark.ci
@pytest.mark.parametrize(
    "name", [pytest.param(name, marks=pytest.mark.process if name in PROCESSES else ()) for name in PRINTED]
)
def test_an_example_runs_and_prints_what_it_promises(name: str) -> None:
    if name == "redis_py.py":
        pytest.importorskip("redis")
    done = subprocess.run([sys.executable, ROOT / "examples" / name], capture_output=True, text=True, timeout=100)
    assert (done.returncode, done.stderr) == (0, "")
    position = 0
    for text in PRINTED[name]:
        assert text in done.stdout[position:], done.stdout
        position = done.stdout.index(text, position)
