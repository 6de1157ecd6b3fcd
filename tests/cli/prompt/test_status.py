"""STATUS and LOG: their output about nodes, the cluster and a log."""

import time
from collections.abc import Callable
from dataclasses import replace
from itertools import count

import pytest

from tests.cli.transcript import Shell, lines
from tests.support.cluster_lab import make, run
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.cli.prompt.verbs.log import describe
from tfraft.clusters.cluster import NodeState
from tfraft.node.reporting.status import LogEntry, NodeStatus, ObjectStatus, PeerStatus
from tfraft.store import codec
from tfraft.support.batch_format import join_commands


def change_status(shell: Shell, monkeypatch: pytest.MonkeyPatch, change: Callable[[NodeStatus], NodeStatus]) -> None:
    """Apply `change` to the status of each node from now on."""
    status = shell.cluster.status

    async def changed(server_id: str) -> NodeStatus | None:
        found = await status(server_id)
        assert found is not None
        return change(found)

    monkeypatch.setattr(shell.cluster, "status", changed)


def test_status_shows_every_node_and_one_sentence_on_the_cluster(shell: Shell) -> None:
    assert lines(shell.type("SET a 1", "STATUS")) == [
        "node role term log commit applied match health",
        "n1 ★ leader 1 2 2 2 2 ok",
        "n2 follower 1 2 2 2 2 ok, last contact 12 ms ago",
        "n3 follower 1 2 2 2 2 ok, last contact 12 ms ago",
        "healthy · quorum 2 of 3 · can lose 1 node · 0 leader changes in the last 10 min",
    ]


def test_status_shows_the_redis_addresses_of_the_nodes(shell: Shell) -> None:
    """For loopback addresses it shows only the port."""
    shell.cluster.redis = {"n1": "127.0.0.1:7379", "n3": "n3:7381"}
    assert lines(shell.type("STOP n2", "STOP n3", "STATUS"))[-5:-1] == [
        "node role term log commit applied match redis health",
        "n1 follower 1 1 1 1 – 7379 no leader",
        "n2 – – – – – – – stopped",
        "n3 – – – – – – n3:7381 stopped",
    ]


def test_status_shows_nodes_that_do_not_answer(shell: Shell) -> None:
    shell.cluster.silent = {"n3"}
    assert lines(shell.type("STOP n2", "STATUS"))[1:] == [
        "n1 ★ leader 1 1 1 1 1 ok",
        "n2 – – – – – – stopped",
        "n3 – – – – – – does not answer",
        "degraded · quorum 2 of 3 · can lose 0 nodes · 0 leader changes in the last 10 min",
    ]
    assert lines(shell.type("KILL n3", "STATUS"))[2:] == [
        "n2 – – – – – – stopped",
        "n3 – – – – – – killed",
        "no quorum · 1 of 3 voters connected, 2 needed · can lose 0 nodes",
    ]


@pytest.mark.parametrize(
    ("heard_s", "health"),
    [(None, "no contact yet"), (2.34, "no contact for 2.3 s"), (0.9, "ok, last contact 900 ms ago")],
)
def test_status_shows_the_last_contact_with_each_follower(shell: Shell, heard_s: float | None, health: str) -> None:
    shell.cluster.heard_s = heard_s
    assert lines(shell.type("STATUS"))[2].endswith(health)


def test_status_shows_that_there_is_no_leader(shell: Shell) -> None:
    shell.type("PARTITION n1 | n2 | n3")
    shown = lines(shell.type("STATUS"))
    assert [line.endswith("– no leader") for line in shown[1:4]] == [True, True, True]
    assert shown[4].startswith("no quorum · 1 of 3 voters connected")
    shell.cluster.groups = []
    assert lines(shell.type("STATUS"))[4].startswith("no leader · quorum 2 of 3")


def test_status_shows_a_node_that_has_no_vote(shell: Shell) -> None:
    shell.cluster.states["n4"] = NodeState.RUNNING
    assert lines(shell.type("STATUS"))[4].startswith("n4 follower 1 1 1 1 – not a member")


def test_status_shows_how_far_a_follower_is_behind(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    def ahead(found: NodeStatus) -> NodeStatus:
        return replace(found, last_index=found.last_index + 3) if found.server_id == "n1" else found

    change_status(shell, monkeypatch, ahead)
    assert lines(shell.type("STATUS"))[2].endswith("3 entries behind")


def test_status_does_not_count_entries_that_are_on_their_way(shell, monkeypatch):
    """In each answer, the leader has three new entries, and the followers have those of the answer before."""
    indexes = count(3, 3)

    def busy(found):
        index = next(indexes) if found.peers else found.last_index
        peers = [replace(peer, match_index=index - 3) for peer in found.peers]
        return replace(found, last_index=index, peers=peers, election_timeout_s=1.0)

    change_status(shell, monkeypatch, busy)
    assert lines(shell.type("STATUS"))[2].endswith("ok, last contact 12 ms ago")


@pytest.mark.parametrize(("trouble", "shown"), [("is_behind", "1 entry behind"), ("catching_up", "at entry 0 of 1")])
def test_status_shows_a_follower_that_has_all_entries_but_lags_in_applying_them(shell, monkeypatch, trouble, shown):
    change_status(shell, monkeypatch, lambda found: replace(found, last_applied=0, **{trouble: True}))
    assert shown in " ".join(shell.type("STATUS").split())


def test_status_waits_until_the_leader_has_connected_to_a_restarted_node(shell, monkeypatch):
    first_answers = {
        "n1": {"peers": [PeerStatus("n2", 1, 2, 0, 0.0), PeerStatus("n3", 1, 2, 0, 5.0)]},
        "n3": {"leader_id": None},
    }
    change_status(shell, monkeypatch, lambda found: replace(found, **first_answers.pop(found.server_id, {})))
    assert lines(shell.type("STATUS"))[3].endswith("ok, last contact 12 ms ago")


def test_status_trusts_the_answer_of_a_remote_server_more_than_the_last_survey(shell, monkeypatch):
    cluster = shell.cluster
    members = [*cluster.members[:2], replace(cluster.members[2], state=NodeState.FAILED)]
    monkeypatch.setattr(cluster, "info", replace(cluster.info, is_ours=False))
    monkeypatch.setattr(type(cluster), "members", members)
    assert lines(shell.type("STATUS"))[-1].startswith("healthy")


def test_status_shows_how_much_of_a_snapshot_has_arrived(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    """§5.1: a node that lags far behind has no other sign of life during that time."""

    def sending(found: NodeStatus) -> NodeStatus:
        peers = [replace(peer, snapshot_sent=750_000, snapshot_bytes=3_000_000) for peer in found.peers]
        return replace(found, peers=peers)

    change_status(shell, monkeypatch, sending)
    assert "receiving a snapshot: 25 % of 3,000,000 bytes" in " ".join(shell.type("STATUS").split())


def test_status_counts_leader_changes(shell: Shell) -> None:
    assert "1 leader change in the last 10 min" in shell.type("STOP n1", "STATUS")
    assert "2 leader changes in the last 10 min" in shell.type("START n1", "STOP n2", "STATUS")


def test_status_omits_leader_changes_without_ten_minutes_of_events(shell: Shell) -> None:
    """For example with a cluster that was started earlier, for which 0 would be wrong."""
    shell.context.watcher = EventWatcher(since_s=time.time())
    assert "leader change" not in shell.type("STATUS")


# --- LOG ---


def test_log_shows_the_entries_of_the_leader_as_typed_commands(shell: Shell) -> None:
    shell.type('set a "two words"', "HSET h f:v", "ADD")
    assert lines(shell.type("LOG")) == [
        "index term what committed on",
        "1 1 (no-op) yes n1 n2 n3 n4",
        '2 1 SET a "two words" yes n1 n2 n3 n4',
        "3 1 HSET h f v yes n1 n2 n3 n4",
        "4 1 (configuration: n1 n2 n3 n4) yes n1 n2 n3 n4",
        "n1, leader of term 1: 4 entries, committed through 4",
    ]


def test_log_shows_which_configuration_is_joint():
    async def main():
        async with make("memory", 3) as cluster:
            shell = Shell(cluster)
            await shell.answer("CHANGE n1,n4,n5")
            return await shell.answer("LOG")

    assert run(main()).count("joint") == 1


@pytest.mark.parametrize(
    ("line", "indexes"),
    [
        ("LOG 2..3", [2, 3]),
        ("LOG n2 2..3", [2, 3]),
        ("LOG 2..3 N2", [2, 3]),
        ("LOG n2 4..", [4, 5]),
        ("LOG ..2", [1, 2]),
        ("LOG 3", [3]),
        ("LOG 9..", []),
        ("LOG 0..1", [1]),
    ],
)
def test_log_accepts_a_node_and_a_range(shell: Shell, line: str, indexes: list[int]) -> None:
    shell.type(*(f"SET key{number} {number}" for number in range(4)))
    shown = lines(shell.type(line))[1:-1]
    assert [int(entry.split()[0]) for entry in shown] == indexes


@pytest.mark.ci
def test_a_long_log_is_shown_in_parts_from_its_end(shell: Shell) -> None:
    shell.type(*(f"SET key{number} {number}" for number in range(599)))
    assert lines(shell.type("LOG"))[1].startswith("581 1 SET key579")
    shown = lines(shell.type("LOG 1.."))
    assert len(shown) == 502
    assert shown[-1].endswith("; for more: LOG n1 501..")


def test_log_says_which_entries_a_snapshot_has_replaced(shell, monkeypatch):
    async def compacted(node, status=shell.cluster.status):
        return replace(await status(node), first_index=2)

    shell.type("SET a 1", "SET a 2")
    monkeypatch.setattr(shell.cluster, "status", compacted)
    assert shell.type("LOG 1").endswith("a snapshot has replaced those before 2")


def test_a_long_value_is_truncated_in_the_log(shell: Shell) -> None:
    shell.type("SET a " + "x" * 100_000)
    assert len(shell.type("LOG")) < 1_000


def test_log_shows_uncommitted_entries(shell: Shell, monkeypatch: pytest.MonkeyPatch) -> None:
    def behind(found: NodeStatus) -> NodeStatus:
        return replace(found, commit_index=1, peers=[PeerStatus("n2", 2, 3, 0, 0.0), PeerStatus("n3", 1, 2, 0, 0.0)])

    change_status(shell, monkeypatch, behind)
    shown = lines(shell.type("SET a 1", "LOG"))
    assert shown[1:] == [
        "1 1 (no-op) yes n1 n2 n3",
        "2 1 SET a 1 no n1 n2",
        "n1, leader of term 1: 2 entries, committed through 1",
    ]


def test_log_shows_the_commands_of_a_batch_in_one_entry(shell: Shell) -> None:
    commands = [codec.encode([b"SET", b"a", b"1"]), codec.encode([b"GET", b"a b"])]
    shell.cluster.entries.append(LogEntry(2, 1, "command", join_commands(commands)))
    assert lines(shell.type("LOG 2"))[1].startswith('2 1 SET a 1 · GET "a b"')


def test_log_marks_an_entry_that_is_not_a_command(shell: Shell) -> None:
    shell.cluster.entries.append(LogEntry(2, 1, "command", b"\xff"))
    assert lines(shell.type("LOG 2"))[1].startswith("2 1 (the bytes are not a command")


@pytest.mark.parametrize("line", ["LOG n1 n2", "LOG 1.. 2..", "LOG 1 2"])
def test_log_accepts_only_one_node_and_one_range(shell: Shell, line: str) -> None:
    assert shell.type(line) == "(error) LOG takes one node and one range: LOG n1 5..  or  LOG 3..8"


def test_log_without_a_leader_requires_the_name_of_a_node(shell: Shell) -> None:
    shell.type("STOP n2", "STOP n3")
    assert shell.type("LOG") == "(error) there is no known leader. Name a node: LOG n1"
    assert shell.type("LOG n2") == "(error) n2 is not running or does not answer, so its log cannot be shown"


@pytest.mark.parametrize(
    ("condition", "row", "summary"),
    [
        ("failed", "migration of Shop failed", "migration of Shop failed on n1"),
        ("migrating", "migration of Shop running", "migration of Shop running on n1"),
        ("refused", "class Shop refused", "class Shop refused on n1"),
        ("unknown", "class Shop not checked yet", "class Shop not checked yet on n1"),
        ("pending", "migration of Shop pending", "migration of Shop pending on n1"),
        ("outdated", "ok, class Shop outdated", "healthy"),
    ],
)
def test_status_is_not_ok_while_a_deploy_must_stop_or_wait(shell, monkeypatch, condition, row, summary):
    def with_shop(status):
        return replace(status, objects=[ObjectStatus("Shop", condition if status.server_id == "n1" else "ready")])

    change_status(shell, monkeypatch, with_shop)
    shown = lines(shell.type("STATUS"))
    assert f"n1 ★ leader 1 1 1 1 1 {row} n2 follower" in " ".join(shown)
    assert shown[-1].partition(" · ")[0] == summary


def test_log_explains_an_empty_command():
    assert describe(LogEntry(4, 1, "command", b"")) == "(log time advances)"


def test_status_claims_no_lag_for_a_node_that_a_new_leader_has_not_reached(shell, monkeypatch):
    def change(status):
        if status.role != "leader":
            return status
        return replace(status, current_term=2, peers=[replace(peer, match_index=0) for peer in status.peers])

    change_status(shell, monkeypatch, change)
    assert lines(shell.type("STATUS"))[2].endswith(" 0 no contact yet")


def test_status_shows_a_node_whose_add_was_not_completed(shell, monkeypatch):
    def change(status):
        if status.server_id == "n3":
            return replace(status, voters={}, catching_up=True, last_applied=0)
        peers = [peer for peer in status.peers if peer.server_id != "n3"]
        return replace(status, voters={"n1": "n1", "n2": "n2"}, peers=peers)

    change_status(shell, monkeypatch, change)
    assert lines(shell.type("STATUS"))[3].endswith("not a member")
