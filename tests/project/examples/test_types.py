"""All examples pass mypy --strict and pyright, and both find a wrong use of a replicated object."""

import os
import re
import subprocess
import sys

import pytest

from tests.support.programs import needs_program
from tests.support.project import ROOT

pytestmark = pytest.mark.process

EXAMPLES = ROOT / "examples"
MISTAKES = """
from ledger import Ledger

async def use(ledger: Ledger) -> None:
    right: int = await ledger.once("p1").transfer("ada", "bob", 10) + ledger.balance.blocking(account="ada")
    await ledger.transfer("ada", "bob", "10")
    ledger.once(right).transfer.blocking("ada")
    text: str = await ledger.balance("ada")
    ledger.missing()

import tfraft

def name_of(client: tfraft.Client) -> str | None:
    return client.get("name")

async def strings(decodes: bool) -> str:
    with tfraft.connect("host:1", decode_responses=True, timeout_s=1) as client, client.pipeline() as pipeline:
        queued: list[str] = pipeline.lrange("a", 0, 1).result + list(client.with_timeout(1).scan_iter())
        wrong: bytes | None = client.get(name_of(client) or "")
    raw: dict[bytes, bytes] = tfraft.connect("host:1").hgetall("a")
    also_wrong: str | None = tfraft.connect("host:1").get("a")
    either: str | None = tfraft.connect("host:1", decode_responses=decodes).get("a")
    awaited: tfraft.AsyncClient[str] = await tfraft.aconnect("host:1", decode_responses=True)
    return (await awaited.hgetall("a"))["name"]

async def in_a_test(cluster: tfraft.MemoryCluster, decodes: bool) -> None:
    text: str | None = await cluster.as_client(decode_responses=True).get("a")
    raw: bytes | None = await cluster.as_client().get(text or "")
    not_raw: bytes | None = await cluster.as_client(decode_responses=True).get(raw or "")
    name_of(cluster.blocking().as_client(decode_responses=decodes))
    text = cluster.blocking().as_client(decode_responses=True).get("a")
    text = cluster.blocking().as_client().get("a")
    await cluster.client.execute(["SET", b"a", 1])
"""


def checked(checker, tmp_path):
    """The lines with errors. Each folder is a program, whose files import each other by their names."""
    (tmp_path / "mistakes.py").write_text(MISTAKES)
    files = sorted(EXAMPLES.rglob("*.py"))
    path = os.pathsep.join(dict.fromkeys(str(file.parent) for file in files))
    environ = {**os.environ, "MYPYPATH": path, "PYTHONPATH": path, "PYRIGHT_PYTHON_IGNORE_WARNINGS": "1"}
    command = [sys.executable, "-m", *checker, *files, tmp_path / "mistakes.py"]
    done = subprocess.run(command, capture_output=True, text=True, cwd=ROOT, env=environ)
    errors = re.findall(r"(\w+\.py):(\d+).*error: (.*)", done.stdout)
    assert errors, done.stdout + done.stderr
    return [int(line) if name == "mistakes.py" else f"{name}:{line}: {text}" for name, line, text in errors]


def test_mypy_accepts_the_examples_and_rejects_mistakes(tmp_path):
    assert checked(["mypy", "--strict"], tmp_path) == [6, 7, 8, 9, 19, 21, 29, 32]


@needs_program("node")
def test_pyright_accepts_the_examples_and_rejects_mistakes(tmp_path):
    pytest.importorskip("pyright")
    assert checked(["pyright", "--pythonpath", sys.executable], tmp_path) == [6, 7, 8, 9, 19, 21, 29, 32]
