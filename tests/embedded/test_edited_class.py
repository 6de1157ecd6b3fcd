"""Nodes whose class is edited while they run."""

import logging
import os
import subprocess
import sys
from contextlib import contextmanager
from types import ModuleType
from zipfile import ZipFile

import pytest

from tests.embedded.test_node import Nodes, raft_of
from tests.objects.reloading import new_tally, reload_in_place
from tests.support.recorder import DEADLINE_S
from tests.support.server_processes import Site, eventually
from tests.support.systems import needs_linux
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
        pytest.param(os.getpid, -1, False, id="module imported twice"),
        pytest.param(lambda: os.getpid() + os.getppid(), 1, False, id="worker after a graceful restart"),
        pytest.param(str, 1, False, id="unknown holder"),
    ],
)
def test_a_second_node_warns_only_if_its_process_runs_a_class_that_was_edited(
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


CHILD = """
import logging, sys
sys.path.insert(0, sys.argv[1])
from edited import Edited
logging.basicConfig(level="INFO")
with Edited.node("n1", {"n1": sys.argv[2]}, data=sys.argv[3]):
    pass
"""
EDITED = "from tfraft import Replicated\nclass Edited(Replicated): pass"


def is_child_warned(nodes, folder):
    """Whether a child process that imports its class from `folder` warns, while this process runs the node."""
    words = [sys.executable, "-c", CHILD, folder, nodes.members(1)["n1"], nodes.site.data("n1")]
    log = subprocess.run(words, capture_output=True, text=True, check=True).stderr
    assert "n1 is already running" in log or "stands by" in log
    return "n1 is already running" in log


@pytest.mark.parametrize(
    ("edited_after_s", "is_warned"),
    [pytest.param(1, True, id="reloader"), pytest.param(-1, False, id="worker of uvicorn.run")],
)
def test_a_child_warns_only_if_its_parent_runs_a_class_that_was_edited(nodes, tmp_path, edited_after_s, is_warned):
    nodes.start(objects=[new_tally()])
    file = tmp_path / "edited.py"
    file.write_text(EDITED)
    edited_at_s = (nodes.site.data("n1") / LOCK_NAME).stat().st_mtime + edited_after_s
    os.utime(file, (edited_at_s, edited_at_s))
    assert is_child_warned(nodes, tmp_path) == is_warned


def test_the_worker_of_a_zip_app_does_not_warn(nodes, tmp_path):
    with ZipFile(tmp_path / "app.pyz", "w") as app:
        app.writestr("edited.py", EDITED)
    nodes.start(objects=[new_tally()])
    assert not is_child_warned(nodes, tmp_path / "app.pyz")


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
@pytest.mark.parametrize("number", [os.getpid, os.getppid])
def test_a_holder_with_the_same_number_in_another_container_causes_no_warning(nodes, caplog, number):
    lock = nodes.site.data("n1") / LOCK_NAME
    with locked_by_another_process(lock):
        lock.write_text(f"{number()}\n")
        os.utime(lock, (1, 1))  # All files of the new container are newer.
        assert not is_warned_on_start(nodes, new_tally(), caplog)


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
