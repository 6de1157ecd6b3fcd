"""Nodes whose class is edited while they run."""

import os
import subprocess
import sys
from contextlib import contextmanager
from zipfile import ZipFile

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
import logging, sys
sys.path.insert(0, sys.argv[1])
from edited import Edited
logging.basicConfig(level="INFO")
with Edited.node("n1", {"n1": sys.argv[2]}, data=sys.argv[3]):
    pass
"""
EDITED = "from tfraft import Replicated\nclass Edited(Replicated): pass"


def log_of_child(nodes, folder, **variables):
    """What a child process that imports its class from `folder` prints, while this process runs the node."""
    words = [sys.executable, "-c", CHILD, folder, nodes.members(1)["n1"], nodes.site.data("n1")]
    return subprocess.run(words, capture_output=True, text=True, env=os.environ | variables).stderr


def outcome_of_child(nodes, folder, **variables):
    log = log_of_child(nodes, folder, **variables)
    if "SettingError: n1 runs in the parent process" in log:
        return "raises"
    assert "stands by" in log
    return "warns" if "n1 runs in the parent process" in log else "stands by"


@pytest.mark.parametrize(
    ("edited", "variables", "outcome"),
    [
        pytest.param("", {"WERKZEUG_RUN_MAIN": "true"}, "raises", id="flask"),
        pytest.param("", {"RUN_MAIN": "true"}, "raises", id="django"),
        pytest.param("edited.py", {}, "raises", id="another reloader"),
        pytest.param("helper.py", {}, "warns", id="another module"),
        pytest.param("", {}, "stands by", id="worker of uvicorn.run"),
    ],
)
def test_a_child_raises_if_its_parent_would_run_old_methods(nodes, tmp_path, edited, variables, outcome):
    nodes.start(objects=[new_tally()])
    locked_at_s = (nodes.site.data("n1") / LOCK_NAME).stat().st_mtime
    for name, text in ("edited.py", f"import helper\n{EDITED}"), ("helper.py", ""):
        (tmp_path / name).write_text(text)
        edited_at_s = locked_at_s + (0.001 if name == edited else -1)
        os.utime(tmp_path / name, (edited_at_s, edited_at_s))
    assert outcome_of_child(nodes, tmp_path, **variables) == outcome


def test_the_worker_of_a_zip_app_stands_by(nodes, tmp_path):
    with ZipFile(tmp_path / "app.pyz", "w") as app:
        app.writestr("edited.py", EDITED)
    nodes.start(objects=[new_tally()])
    assert outcome_of_child(nodes, tmp_path / "app.pyz") == "stands by"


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
def test_a_holder_with_the_number_of_the_parent_in_another_container_is_no_reloader(nodes):
    lock = nodes.site.data("n1") / LOCK_NAME
    with locked_by_another_process(lock):
        lock.write_text(f"{os.getppid()}\n")
        os.utime(lock, (1, 1))  # All files of the new container are newer.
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
