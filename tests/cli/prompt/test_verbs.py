"""What all verbs have in common, and HELP and VERBOSE."""

import asyncio
import re

import pytest

from tests.cli.fake_cluster import FakeCluster
from tests.cli.transcript import Shell
from tests.support.systems import takes_long
from tfraft.cli.prompt.session import Result
from tfraft.clusters.cluster import NodeState
from tfraft.store import COMMANDS


@pytest.mark.parametrize(
    ("line", "told"),
    [
        ("PARTITION n1 | n1", "n1 cannot be on two sides of a partition: PARTITION n1,n2 | n3"),
        ("PARTITION n1 |", "each side of a partition needs a node: PARTITION n1,n2 | n3"),
        ("PARTITION |", "each side of a partition needs a node: PARTITION n1,n2 | n3"),
        ("PARTITION n1 n2 n3", "each side of a partition needs a node: PARTITION n1,n2 | n3"),
        ("PARTITION n1 | n9", "there is no node n9. The nodes are n1 n2 n3."),
        ("KILL laeder", "there is no node laeder. The nodes are n1 n2 n3. Did you mean leader?"),
        ("KILL \x1b[2J", r"there is no node \x1b[2J. The nodes are n1 n2 n3."),
        ("STOP n10", "there is no node n10. The nodes are n1 n2 n3. Did you mean n1?"),
        ("SLOW n1 fast", "SLOW needs a delay in milliseconds from 0 to 60000, not fast: SLOW n2 200"),
        ("SLOW n1 -1", "SLOW needs a delay in milliseconds from 0 to 60000, not -1: SLOW n2 200"),
        ("SLOW n1 nan", "SLOW needs a delay in milliseconds from 0 to 60000, not nan: SLOW n2 200"),
        ("LOSE n1 101", "LOSE needs a percentage from 0 to 100, not 101: LOSE n2 20"),
        ("SLOWDISK n1 fast", "SLOWDISK needs a delay in milliseconds from 0 to 60000, not fast: SLOWDISK n1 300"),
        ("START n1", "n1 runs already"),
        ("VERBOSE maybe", "VERBOSE needs on or off: VERBOSE on"),
        ("HELP GETT", "unknown command GETT. Did you mean HELP GET?"),
        ("HELP fualts", "unknown command fualts. Did you mean HELP faults?"),
    ],
)
def test_an_impossible_verb_is_refused_with_the_reason_and_changes_nothing(shell: Shell, line: str, told: str) -> None:
    assert shell.type(line) == f"(error) {told}"
    assert shell.results == [Result.FAILED]
    assert set(shell.cluster.states.values()) == {NodeState.RUNNING}
    assert shell.cluster.groups == []


def listed_by(shell, line):
    """The commands in the table that this line shows."""
    return [row.split()[0] for row in shell.type(line).splitlines()[1:] if re.match(r" \S", row)]


def test_help_fits_on_a_screen_of_80_by_24_between_two_prompts(shell, monkeypatch):
    monkeypatch.setenv("COLUMNS", "80")
    lines = shell.type("HELP").splitlines()
    assert len(lines) <= 22
    assert max(map(len, lines)) < 80


def test_help_begins_with_the_nine_commands_of_the_original_and_the_experiments(shell):
    listed = listed_by(shell, "HELP")
    assert listed[:9] == ["SET", "GET", "DEL", "HSET", "HGET", "HDEL", "SSET", "SHAS", "SDEL"]
    assert {"STATUS", "KILL", "PARTITION", "HEAL", "WHY", "EXIT"} <= set(listed[9:]) <= set(shell.context.verbs)


def test_each_command_is_in_exactly_one_of_the_topics_that_help_names(shell):
    *topics, _ = " ".join(shell.type("HELP").partition("More commands: HELP")[2].split()).split(", ")
    listed = [name for topic in topics for name in listed_by(shell, f"HELP {topic}")]
    names = [*(command.name for command in COMMANDS.values()), *shell.context.verbs]
    assert sorted(listed) == sorted(name.split()[0] for name in names)


@pytest.mark.parametrize("topic", ["Sorted Sets", "sorted set", "@sorted-set", "zset"])
def test_a_topic_can_be_written_in_several_ways(shell, topic):
    assert "ZADD" in listed_by(shell, f"HELP {topic}")


@takes_long
def test_help_all_lists_every_command_with_its_usage(shell: Shell) -> None:
    shown = shell.type("HELP all")
    for usage in ("SET key value", "HSET hash field value", "STATUS", "PARTITION node,… | node,…", "EXIT", "8,388,608"):
        assert usage in shown


@pytest.mark.parametrize(
    ("name", "told"),
    [
        ("set", "SET key value [NX | XX"),
        ("GET", "after a majority has confirmed its leadership (§6.4)"),
        ("kill", "asks for confirmation if data is stored"),
        ("CALL", "It is a command of the prompt"),
        ("locks", "tf-raft lock"),
        ("objects", "Did you mean HELP CALL?"),
        ("sorted sets", "ZADD zset score member "),
    ],
)
def test_help_shows_details_of_one_command(shell: Shell, name: str, told: str) -> None:
    assert told in shell.type(f"HELP {name}")


def test_verbs_ask_for_confirmation_only_if_data_is_stored() -> None:
    asked: list[str] = []

    async def no(question: str) -> bool:
        asked.append(question)
        return False

    kept = Shell(FakeCluster(data_dir="./demo"))
    kept.context.confirm = no
    assert kept.type("KILL n2") == "KILL was cancelled."
    assert asked == ["KILL n2: this changes a cluster with stored data. Continue?"]
    assert kept.type("STOP n3") == "n3 stopped. 2 of 3 left: still a quorum."
    volatile = Shell(FakeCluster())
    volatile.context.confirm = no
    assert volatile.type("KILL n2") == "n2 killed. 2 of 3 left: still a quorum."
    assert len(asked) == 1


def test_verbose_shows_events_once(shell: Shell) -> None:
    """While events are shown immediately, a verb does not repeat them."""
    assert shell.type("VERBOSE on") == "showing what each node does, and why."
    assert shell.context.verbose
    assert shell.type("KILL n1") == "n1 killed. 2 of 3 left: still a quorum."
    assert shell.type("verbose OFF") == "no longer showing events."


def test_a_verb_without_an_answer_times_out(cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    async def never(server_id: str) -> None:
        await asyncio.get_running_loop().create_future()

    monkeypatch.setattr("tfraft.cli.prompt.session._VERB_GRACE_S", 0.0)
    monkeypatch.setattr(cluster, "stop_node", never)
    assert Shell(cluster, timeout_s=0.01).type("STOP n1") == (
        "(error) UNKNOWN outcome: no answer in 0.01 s. STOP may still take effect: see STATUS."
    )
