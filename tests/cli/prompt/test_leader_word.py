"""The word `leader` names a node in every verb."""

import re
from dataclasses import replace

import pytest

from tests.cli.fake_cluster import FakeCluster
from tests.cli.transcript import Shell
from tfraft.cli.prompt.verbs.table import VERBS
from tfraft.clusters.cluster import NodeState

EXAMPLES = [re.sub(r"n\d", "{}", verb.example, count=1) for verb in VERBS.values() if verb.takes_nodes]


def output_without_times(line):
    return re.sub(r"[ +\d.]+ ms", "", Shell(FakeCluster()).type(line))


@pytest.mark.parametrize("line", [*EXAMPLES, "PARTITION n2|n3,{}", "SLOW n2 {} 5", "CHANGE n1,n2,{}"])
def test_word_has_the_effect_of_the_leaders_id(line):
    assert output_without_times(line.format("Leader")) == output_without_times(line.format("n1"))


def test_each_line_finds_the_leader_again(shell):
    assert shell.type("kill leader", "kill LEADER").startswith("n2 killed.")


@pytest.mark.parametrize("server_id", ["leader", "Leader"])
def test_node_with_that_id_comes_before_the_leader(shell, server_id):
    assert shell.type(f"ADD {server_id}", "KILL leader").startswith(f"{server_id} killed.")


@pytest.mark.parametrize("line", ["KILL leader", "CHANGE leader,n2"])
def test_word_is_refused_without_a_leader(shell, line):
    shell.type("STOP n2", "STOP n3")
    assert shell.type(line) == "(error) there is no leader at the moment. Name one of the nodes: n1 n2 n3"


def test_verb_acts_on_the_confirmed_node_even_after_an_election():
    shell = Shell(FakeCluster(data_dir="./demo"))

    async def confirm(question):
        shell.cluster.leader = ("n2", 2)
        return question.startswith("KILL n1:")

    shell.context.confirm = confirm
    shell.type("KILL leader")
    assert list(shell.cluster.states.values()) == [NodeState.KILLED, NodeState.RUNNING, NodeState.RUNNING]


def test_help_of_a_verb_for_nodes_mentions_the_word(shell):
    assert "write leader" in shell.type("HELP SLOW")


@pytest.mark.parametrize("stopped", [[], ["STOP n1", "STOP n3"]], ids=["stale leader", "no leader"])
@pytest.mark.parametrize("line", EXAMPLES)
def test_word_is_refused_if_any_node_reports_that_id_as_removed(shell, line, stopped):
    real_status = shell.cluster.status

    async def status(server_id):
        found = await real_status(server_id)
        return replace(found, removed=["Leader"]) if server_id == "n2" else found

    shell.cluster.status = status
    assert shell.type(*stopped, line.format("leader")).startswith("(error) the node with the id leader was removed.")
