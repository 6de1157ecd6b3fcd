"""Nodes whose class is edited while they run."""

import os
import subprocess
import sys
from contextlib import contextmanager

import pytest

from tests.embedded.test_node import Bank, Nodes, raft_of
from tests.objects.reloading import new_tally, reload_in_place
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.support.systems import needs_linux
from tfraft import Consistency, SettingError, command
from tfraft.adapters.state.lock import LOCK_NAME

pytestmark = pytest.mark.slow


@pytest.fixture
def nodes(tmp_path):
    with Site(tmp_path) as site, Nodes(site) as nodes:
        yield nodes


def with_bonus():
    class Tally(new_tally()):
        @command
        def add(self, amount: int) -> int:
            return super().add.blocking(amount + 100)

    return Tally


def test_a_node_replaces_those_of_its_process_that_have_an_earlier_class(nodes):
    first = new_tally()
    first.using(nodes.start(objects=[first])).add.blocking(1)
    nodes.start(objects=[first])
    edited = with_bonus()
    assert edited.using(nodes.start(objects=[edited])).add.blocking(1) == 102


def test_a_second_node_with_the_same_class_stands_by(nodes):
    cls = new_tally()
    first = nodes.start(objects=[cls])
    cls.using(nodes.start(objects=[cls])).add.blocking(1)
    assert first.is_running


def test_a_node_does_not_replace_one_that_also_serves_another_class(nodes):
    nodes.start(objects=[new_tally(), Bank])
    with pytest.raises(SettingError, match="add Bank to objects=, or stop it first"):
        nodes.start(objects=[with_bonus()])


CHILD = """
import logging, multiprocessing, sys
import uvicorn
from edited import Edited

def start(config=None):
    logging.basicConfig(level="INFO")
    with Edited.node("n1", {"n1": sys.argv[1]}, data=sys.argv[2]):
        pass

if options := sys.argv[3:]:  # Become the process that uvicorn starts.
    config = uvicorn.Config("app:app", reload="reload" in options)
    process = multiprocessing.get_context("spawn").Process(target=start, kwargs={"config": config})
    multiprocessing.process._current_process = process
    process.run()
else:
    start()
"""


@pytest.mark.parametrize(
    ("variables", "options", "outcome"),
    [
        pytest.param({"WERKZEUG_RUN_MAIN": "true"}, [], "SettingError: n1 runs in the parent process", id="flask"),
        pytest.param({"RUN_MAIN": "true"}, [], "SettingError: n1 runs in the parent process", id="django"),
        pytest.param({}, ["reload"], "SettingError: n1 runs in the parent process", id="reloader of uvicorn"),
        pytest.param({}, ["workers"], "stands by", id="worker of uvicorn"),
        pytest.param({"RUN_MAIN": "true"}, ["workers"], "stands by", id="worker of a reloader's child"),
        pytest.param({}, [], "stands by", id="another child"),
    ],
)
def test_only_the_child_of_a_reloader_raises_although_its_class_is_newer(nodes, tmp_path, variables, options, outcome):
    nodes.start(objects=[new_tally()])
    os.utime(nodes.site.data("n1") / LOCK_NAME, (1, 1))
    (tmp_path / "edited.py").write_text("from tfraft import Replicated\nclass Edited(Replicated): pass")
    words = [sys.executable, "-c", CHILD, nodes.members(1)["n1"], nodes.site.data("n1"), *options]
    child = subprocess.run(words, capture_output=True, text=True, env=os.environ | variables, cwd=tmp_path)
    assert outcome in child.stderr


IMPORTING_CHILD = """
import asyncio, multiprocessing, sys
import uvicorn
from tfraft import EmbeddedNode, Replicated

class Edited(Replicated): pass

process = multiprocessing.current_process()
process.name = "SpawnProcess-1"
with EmbeddedNode("n1", {"n1": sys.argv[1]}, data=sys.argv[2], objects=[Edited]) as node:
    process._kwargs = {"config": uvicorn.Config("app:app", reload=True)}
    node._thread._thread.join(60)
    %s
"""


@pytest.mark.parametrize("call", ["node.connect()", "asyncio.run(node.aconnect())"])
def test_calls_raise_if_the_reloader_shows_only_after_the_start(nodes, call):
    nodes.start(objects=[new_tally()])
    words = [sys.executable, "-c", IMPORTING_CHILD % call, nodes.members(1)["n1"], nodes.site.data("n1")]
    assert "SettingError: n1 runs in the parent process" in subprocess.run(words, capture_output=True, text=True).stderr


@contextmanager
def locked_by_another_process(lock):
    lock.parent.mkdir(parents=True, exist_ok=True)
    program = "import fcntl, sys; file = open(sys.argv[1], 'w'); fcntl.flock(file, fcntl.LOCK_EX); print(); input()"
    words = [sys.executable, "-uc", program, lock]
    with subprocess.Popen(words, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as holder:
        holder.stdout.readline()
        yield
        holder.communicate(b"\n")


@needs_linux("only Linux has containers")
def test_a_holder_with_the_number_of_the_parent_in_another_container_is_no_reloader(nodes, monkeypatch):
    monkeypatch.setenv("RUN_MAIN", "true")
    lock = nodes.site.data("n1") / LOCK_NAME
    with locked_by_another_process(lock):
        lock.write_text(f"{os.getppid()}\n")
        assert not nodes.start(objects=[new_tally()]).is_running


def test_the_other_servers_answer_for_a_leader_whose_class_was_reloaded(nodes):
    classes = {name: new_tally() for name in nodes.members(3)}
    three = [
        nodes.start(name, 3, objects=[cls], priority=int(name == "n1"), timeout_s=DEADLINE_S)
        for name, cls in classes.items()
    ]
    eventually(lambda: three[0].is_leader and len(raft_of(three[0]).configuration.ids) == 3, "voters")
    tally = new_tally().using(three[0])
    tally.add.blocking(5)
    reload_in_place(classes["n1"])
    assert tally.add.blocking(1) == 6
    anywhere = new_tally().using(three[0].connect().reading(Consistency.FOLLOWER))
    assert [anywhere.read.blocking() for _ in range(6)] == [6] * 6
