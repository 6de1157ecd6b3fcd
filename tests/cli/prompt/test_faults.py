"""The verbs that inject faults into nodes and links, and remove them: their effect on the cluster, and their output."""

from collections.abc import Callable

import pytest

from tests.cli.transcript import Shell
from tfraft.cli.prompt.session import Result
from tfraft.clusters.cluster import NodeState
from tfraft.node.reporting.status import EventKind


def before_a_kill(shell: Shell, monkeypatch: pytest.MonkeyPatch, do: Callable[[], None]) -> None:
    """Call `happen` after KILL was typed and before its node is killed."""
    kill = shell.cluster.kill_node

    async def kill_late(server_id: str) -> None:
        do()
        await kill(server_id)

    monkeypatch.setattr(shell.cluster, "kill_node", kill_late)


def test_kill_shows_the_remaining_quorum(shell: Shell) -> None:
    assert shell.type("KILL n2") == "n2 killed. 2 of 3 left: still a quorum."
    assert shell.type("STOP n3") == "n3 stopped. 1 of 3 left, but a quorum needs 2: writes and reads will wait."
    assert shell.cluster.states["n2"] is NodeState.KILLED
    assert shell.cluster.states["n3"] is NodeState.STOPPED


def test_killing_the_leader_shows_the_election(shell: Shell) -> None:
    shown = shell.type("kill N1").splitlines()
    assert shown[0] == "n1 killed. 2 of 3 left: still a quorum."
    assert [line.split(" ms ")[1].split() for line in shown[1:]] == [
        ["n2", "election", "timeout", "→", "candidate", "why:", "§3.4"],
        ["n2", "leader", "of", "term", "2", "why:", "§3.6.2"],
    ]


def test_events_of_a_deposed_leader_do_not_end_the_wait_for_a_new_one(
    shell: Shell, monkeypatch: pytest.MonkeyPatch
) -> None:
    before_a_kill(shell, monkeypatch, lambda: shell.cluster.emit("n3", EventKind.LEADER, "n3 leader of term 1"))
    shown = shell.type("KILL n1")
    assert "n3 leader of term 1" in shown
    assert "n2 leader of term 2" in shown


def test_waiting_for_an_election_has_a_timeout(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tfraft.cli.prompt.verbs.election_progress.LEADER_TIMEOUT_S", 0.01)
    monkeypatch.setattr(shell.cluster, "emit", lambda *args: None)
    assert shell.type("KILL n1").splitlines() == [
        "n1 killed. 2 of 3 left: still a quorum.",
        "no leader after 0.01 s: STATUS shows the state of each node",
    ]


def test_stopping_a_learner_does_not_change_the_quorum(shell: Shell) -> None:
    shell.cluster.states["n4"] = NodeState.RUNNING
    assert shell.type("STOP n4") == "n4 stopped. It had no vote, so the quorum is the same."


def test_start_waits_until_the_node_has_caught_up(shell: Shell) -> None:
    shell.type("STOP n3", "SET a 1")
    shown = shell.type("START n3")
    assert shown.startswith("n3 started from its saved state: all 2 entries after ")
    assert shown.endswith(" ms. 3 of 3 left: still a quorum.")


def test_restart_shows_the_old_and_the_new_term(shell: Shell) -> None:
    shown = shell.type("RESTART n1")
    assert "n1 restarted from its saved state: term 1 → 2, all 2 entries after " in shown


def test_restart_starts_a_node_that_was_stopped(shell: Shell) -> None:
    shell.type("KILL n2")
    assert shell.type("RESTART n2").startswith("n2 restarted from its saved state: all 1 entries after ")


def test_waiting_for_a_node_to_catch_up_has_a_timeout(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tfraft.cli.prompt.verbs.nodes._CATCH_UP_TIMEOUT_S", 0.01)
    shell.type("STOP n3")
    shell.cluster.silent = {"n3"}
    assert shell.type("START n3") == (
        "n3 started from its saved state, but has not caught up yet. 3 of 3 left: still a quorum."
    )


def test_start_without_a_quorum_does_not_wait(shell: Shell) -> None:
    shell.type("STOP n1", "STOP n2", "STOP n3")
    assert shell.type("START n3") == (
        "n3 started from its saved state. 1 of 3 left, but a quorum needs 2: writes and reads will wait."
    )
    shown = shell.type("START n2")
    assert "n2 leader of term 3" in shown
    assert shown.endswith("2 of 3 left: still a quorum.")


def test_a_disk_failure_is_shown_during_an_election(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tfraft.cli.prompt.verbs.election_progress.LEADER_TIMEOUT_S", 0.01)
    failed = EventKind.STORAGE_FAILED, "n2 stops: no space left", "§3.8"
    before_a_kill(shell, monkeypatch, lambda: shell.cluster.emit("n2", *failed))
    assert "n2 stops: no space left" in shell.type("KILL n1")


# --- PARTITION, HEAL, SLOW, LOSE, SLOWDISK ---


def test_partition_shows_the_side_with_a_quorum(shell: Shell) -> None:
    shown = shell.type("PARTITION n1 | n2,n3").splitlines()
    assert shown[0] == "n1 and n2,n3 can no longer reach each other. n2 n3 still form a quorum (2 of 3)."
    assert "n2 leader of term 2" in shown[-1]
    assert shell.cluster.groups == [{"n1"}, {"n2", "n3"}]


@pytest.mark.parametrize(
    ("line", "groups"),
    [
        ("PARTITION n3", [{"n3"}]),
        ("PARTITION n1,n2|n3", [{"n1", "n2"}, {"n3"}]),
        ("PARTITION n1 n2 | n3", [{"n1", "n2"}, {"n3"}]),
        ("PARTITION n1, n2 | n3", [{"n1", "n2"}, {"n3"}]),
        ("partition N1 | n2 | n3", [{"n1"}, {"n2"}, {"n3"}]),
    ],
)
def test_partition_takes_groups_in_any_spelling(shell: Shell, line: str, groups: list[set[str]]) -> None:
    shell.type(line)
    assert shell.results == [Result.OK]
    assert shell.cluster.groups == groups


def test_a_partition_without_a_quorum_shows_that_writes_wait(shell: Shell) -> None:
    shell.type("KILL n2")
    assert shell.type("PARTITION n1 | n3") == (
        "n1 and n3 can no longer reach each other. No side has a quorum: writes and reads will wait."
    )
    assert (
        shell.type("HEAL").splitlines()[0]
        == "all faults removed: no partitions, delays, lost messages or slow disks. 2 of 3 left: still a quorum."
    )
    assert shell.cluster.groups == []


def test_slow_delays_a_node_in_milliseconds(shell: Shell) -> None:
    assert "each message to and from n2 is now delayed by 150 ms" in shell.type("SLOW n2 150")
    assert shell.cluster.injected == {("slow", "n2"): 0.15}
    assert shell.type("SLOW n2 0") == "messages to and from n2 are no longer delayed."


def test_slow_delays_a_link_if_two_nodes_are_named(shell: Shell) -> None:
    told = "each message between n1 and n2 is now delayed by 150 ms. HEAL ends it."
    assert shell.type("SLOW n1 n2 150") == told
    assert shell.cluster.injected == {("slow-link", "n1", "n2"): 0.15}
    assert shell.type("SLOW n1 n2 0") == "messages between n1 and n2 are no longer delayed."


@pytest.mark.parametrize("percent", ["20", "20%"])
def test_lose_takes_the_percentage_of_the_messages_that_are_lost(shell: Shell, percent: str) -> None:
    assert "20 % of the messages to and from n2 are now lost" in shell.type(f"LOSE n2 {percent}")
    assert shell.cluster.injected == {("lose", "n2"): 0.2}
    assert shell.type("LOSE n2 0") == "messages to and from n2 are no longer lost."


def test_slowdisk_delays_the_saves_of_a_node_in_milliseconds(shell: Shell) -> None:
    assert "each save of n1 is now delayed by 300 ms" in shell.type("SLOWDISK n1 300")
    assert shell.cluster.injected == {("slow-disk", "n1"): 0.3}
    assert shell.type("SLOWDISK n1 0") == "the disk of n1 is no longer delayed."
