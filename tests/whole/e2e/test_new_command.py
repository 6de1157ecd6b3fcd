"""A command that is added as the recipe says, to a copy of the package, works wherever users send commands."""

import os
import re

import pytest
import redis

from tests.support.contributing import changed_package
from tests.whole.e2e.terminal import Terminal

pytestmark = [pytest.mark.process, pytest.mark.slow]


@pytest.fixture(scope="module")
def terminal(tmp_path_factory):
    """`tf-raft start` of the changed package."""
    source = changed_package(tmp_path_factory.mktemp("source"), "Adding a command", files=1)
    environ = {name: value for name, value in os.environ.items() if not name.startswith("TFRAFT_")}
    environ |= {"PYTHONPATH": str(source), "XDG_STATE_HOME": str(source), "TERM": "xterm-256color"}
    with Terminal("memory", environ=environ) as started:
        started.ready()
        yield started


@pytest.fixture
def client(terminal):
    port = re.search(r"redis-cli -p (\d+)", "\n".join(terminal.ready()))[1]
    with redis.Redis("127.0.0.1", int(port), protocol=2) as connected:
        yield connected


def test_new_command_works_at_the_prompt(terminal):
    assert [terminal.ask(f"SETMAX typed {number}")[-1] for number in (7, 3)] == ["(integer) 7"] * 2


def test_new_command_has_help_at_the_prompt(terminal):
    assert terminal.ask("HELP SETMAX")[:3] == [
        "SETMAX key number",
        "Set a counter to a number if that is higher. Returns the new value.",
        "Example: SETMAX best 7",
    ]


def test_new_command_works_for_redis_clients(client):
    assert [client.execute_command("SETMAX", "sent", number) for number in (7, 3, 9)] == [7, 7, 9]


def test_new_command_returns_the_errors_that_it_raises(client):
    with pytest.raises(redis.ResponseError, match="value is not an integer"):
        client.execute_command("SETMAX", "sent", "seven")


def test_new_command_works_in_a_transaction(client):
    assert client.pipeline().execute_command("SETMAX", "queued", 7).get("queued").execute() == [7, b"7"]


def test_new_command_works_in_a_script(client):
    assert client.eval("return redis.call('SETMAX', KEYS[1], 7)", 1, "called") == 7


def test_new_command_is_described_by_command(client):
    described = client.command()["setmax"]
    assert (described["arity"], described["flags"]) == (3, ["write", "denyoom", "fast"])
    assert client.command_getkeys("SETMAX", "best", "7") == ["best"]
