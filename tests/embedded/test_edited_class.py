"""Nodes whose class is edited while they run."""

import logging
import os
import sys
from types import ModuleType

import pytest

from tests.embedded.test_node import Nodes, raft_of
from tests.objects.reloading import new_tally, reload_in_place
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tfraft import Consistency, Replicated
from tfraft.adapters.state.lock import LOCK_NAME

pytestmark = pytest.mark.slow


@pytest.fixture
def nodes(tmp_path):
    with Site(tmp_path) as site, Nodes(site) as nodes:
        yield nodes


def class_in(file, monkeypatch):
    """A class in a module with this file; with None, as in a notebook."""
    module = ModuleType("edited")
    module.__file__ = file and str(file)
    monkeypatch.setitem(sys.modules, "edited", module)
    return type("Edited", (Replicated,), {"__module__": "edited"})


def is_warned_on_start(nodes, cls, caplog):
    nodes.start(objects=[cls])
    warnings = [record.getMessage() for record in caplog.records if record.levelno == logging.WARNING]
    return any(text.startswith("n1 is already running") for text in warnings)


@pytest.mark.parametrize(
    ("holder", "edited_after_s", "is_warned"),
    [
        pytest.param(os.getpid, 1, True, id="streamlit"),
        pytest.param(os.getppid, 1, True, id="reloader"),
        pytest.param(os.getpid, -1, False, id="module imported twice"),
        pytest.param(os.getppid, -1, False, id="worker of uvicorn.run"),
        pytest.param(lambda: os.getpid() + os.getppid(), 1, False, id="worker after a graceful restart"),
        pytest.param(str, 1, False, id="unknown holder"),
    ],
)
def test_a_second_node_warns_only_if_its_process_or_parent_runs_a_class_that_was_edited(
    nodes, tmp_path, monkeypatch, caplog, holder, edited_after_s, is_warned
):
    file = tmp_path / "edited.py"
    file.touch()
    cls = class_in(file, monkeypatch)
    nodes.start(objects=[cls])
    lock = nodes.site.data("n1") / LOCK_NAME
    lock.write_text(f"{holder()}\n")
    edited_at_s = lock.stat().st_mtime + edited_after_s
    os.utime(file, (edited_at_s, edited_at_s))
    assert is_warned_on_start(nodes, cls, caplog) == is_warned


def test_a_second_node_warns_if_another_module_was_edited(nodes, tmp_path, monkeypatch, caplog):
    nodes.start(objects=[new_tally()])
    helper = tmp_path / "edited.py"
    helper.touch()
    class_in(helper, monkeypatch)
    edited_at_s = (nodes.site.data("n1") / LOCK_NAME).stat().st_mtime + 1
    os.utime(helper, (edited_at_s, edited_at_s))
    assert is_warned_on_start(nodes, new_tally(), caplog)


def test_a_second_node_warns_if_its_class_has_no_file(nodes, monkeypatch, caplog):
    nodes.start(objects=[class_in(None, monkeypatch)])
    assert is_warned_on_start(nodes, class_in(None, monkeypatch), caplog)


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
