"""A field of a message and a metric are added as the manual says, in a copy of the project."""

import json
import os
import re
import shutil
import subprocess

import pytest

from tests.support.contributing import apply, copied_project, diffs, lend_environment, section
from tests.support.project import SOURCE
from tests.support.server_processes import CALM, Site, eventually
from tests.whole.upgrade.releases import CHANGED_MESSAGES

pytestmark = [
    pytest.mark.process,
    pytest.mark.slow,
    pytest.mark.timeout(900),
    pytest.mark.skipif(bool(CHANGED_MESSAGES), reason="the recipe starts from the released messages"),
]

OTHER_TESTS_OF_MESSAGES = (
    "tests/properties/test_wire.py tests/adapters/network/test_service.py tests/whole/upgrade/test_upgrade.py "
    "tests/trace tests/project/docs/test_tutorial.py"
)
"""The part of `make test` that depends on the fields, apart from what the recipe runs. All of it would take minutes."""


def shell(project, script):
    """Run commands in the copy, and return their output. Make installs nothing, and pytest uses one process."""
    environ = {name: value for name, value in os.environ.items() if not name.startswith(("TFRAFT_", "PYTEST_", "MAKE"))}
    environ |= {"PYTHONPATH": str(project / "src"), "MAKEFLAGS": "WORKERS=0"}
    environ.pop("ARGS", None)
    done = subprocess.run(["sh", "-ec", script], cwd=project, env=environ, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def project_after(heading, directory):
    """A copy of the project with the diffs below `heading`."""
    project = copied_project(directory)
    lend_environment(project)
    for name, block in diffs(heading):
        apply(block, project / name)
    return project


@pytest.fixture(scope="module")
def project(tmp_path_factory):
    """The project with the new field."""
    changed = project_after("Changing Raft", tmp_path_factory.mktemp("project"))
    shell(changed, "make proto")
    return changed


def start(source, network, tmp_path):
    """Write a key in a cluster that runs the code in `source`, with the trace in `tmp_path`."""
    options = ("--trace", str(tmp_path / "trace"), "--dashboard", "off", "--resp-port", "off")
    with Site(tmp_path) as site:
        return site.run("start", network, *options, script="SET a 1\n", source=source)


def test_tests_pass_after_the_recipe(project):
    shell(project, re.search(r"```sh\n(.*?)```", section("Changing Raft"), re.DOTALL)[1])
    shell(project, f"make test {OTHER_TESTS_OF_MESSAGES} ARGS=\"-m 'not process and not slow and not campaign'\"")


@pytest.mark.parametrize("network", ["memory", "tcp", "rpc"])
def test_new_field_reaches_the_followers_and_the_trace(project, network, tmp_path):
    done = start(project / "src", network, tmp_path)
    assert done.stdout.split() == ["OK"], done.stderr
    _, *steps = map(json.loads, (tmp_path / "trace").read_text().splitlines())
    received = [step["message"] for step in steps if "message" in step and step["message"]["to"] == step.get("node")]
    assert any("leader_last_index" in message["fields"] for message in received)


def test_new_field_arrives_in_a_call_of_raft_proto(project):
    script = (
        "from tfraft.adapters.network import raft_pb2; from tfraft.adapters.network.wire import protobuf; "
        "print(protobuf.read_append_entries(raft_pb2.AppendEntries(leader_last_index=7)).leader_last_index)"
    )
    assert shell(project, f".venv/bin/python -c '{script}'") == "7\n"


@pytest.mark.parametrize("changed", ["n1", "n2"])
def test_changed_and_unchanged_servers_refuse_each_others_entries(project, changed, tmp_path):
    sources = {changed: project / "src"}
    with Site(tmp_path) as site:
        leader = site.found("n1", CALM, source=sources.get("n1"))
        leader.wait_until_it_leads()
        follower = site.serve("n2", "--join", site.address("n1"), CALM, source=sources.get("n2"))
        eventually(lambda: follower.says("connection rejected"), "n2 to refuse a message")


@pytest.mark.parametrize("network", ["memory", "tcp", "rpc"])
def test_field_of_another_type_is_an_error_on_each_network(network, tmp_path):
    package = shutil.copytree(SOURCE, tmp_path / "src" / "tfraft")
    name, block = next(diffs("Changing Raft"))
    apply(block.replace("leader_last_index: int", "leader_last_index: int | None"), tmp_path / name)
    done = start(package.parent, network, tmp_path)
    assert done.returncode != 0
    assert "AppendEntries.leader_last_index has the type int | None, but a field of a message must be" in done.stderr


def test_new_metric_passes_the_tests_and_is_in_the_reference(tmp_path):
    project = project_after("Adding a metric", tmp_path)
    shell(project, "\n".join(re.findall(r"`(make [^`]+)`", section("Adding a metric"))))
    assert "| `tfraft_candidacies_total` | counter |" in (project / "docs" / "reference" / "metrics.md").read_text()
