"""The prompt, the toolbar, the grey hint, and the first and last lines of a session."""

import asyncio

import pytest
from prompt_toolkit.formatted_text import fragment_list_to_text

from tests.cli.fake_cluster import FakeCluster
from tests.cli.transcript import Shell
from tfraft.cli.prompt import banner, style
from tfraft.cli.prompt.completion import missing_arguments
from tfraft.cli.prompt.event_watcher import EventWatcher
from tfraft.clusters.cluster import ClusterInfo, Member, NodeState
from tfraft.node.reporting.status import Event, EventKind
from tfraft.trace.step import InjectedFault, Network

USAGES = {
    "SET": "SET key value",
    "HSET": "HSET hash field value [field value …]",
    "LOG": "LOG [node] [first..last]",
    "STATUS": "STATUS",
}


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("", ""),
        ("  ", ""),
        ("SE", ""),
        ("SET", " key value"),
        ("set ", "key value"),
        ("SET k", " value"),
        ("SET k ", "value"),
        ('SET "two words" ', "value"),
        ("SET k v", ""),
        ("SET k v ", ""),
        ('SET k "v', ""),
        ("HSET h f v ", "[field value …]"),
        ("LOG ", "[node] [first..last]"),
        ("LOG n1 ", "[first..last]"),
        ("STATUS", ""),
        ("WHAT ", ""),
    ],
)
def test_the_hint_shows_the_remaining_arguments(typed: str, hint: str) -> None:
    assert missing_arguments(typed, USAGES) == hint


def test_the_prompt_shows_the_leader_and_the_term(shell: Shell) -> None:
    assert fragment_list_to_text(style.message(shell.context)) == "n1★ t1> "
    shell.type("KILL n1")
    assert fragment_list_to_text(style.message(shell.context)) == "n2★ t2> "
    shell.type("KILL n2")
    assert fragment_list_to_text(style.message(shell.context)) == "no leader> "


def test_the_toolbar_shows_the_role_of_every_node(shell: Shell) -> None:
    assert fragment_list_to_text(style.toolbar(shell.context)) == "n1 ★ leader · n2 · n3"
    shell.cluster.emit("n3", EventKind.FOLLOWER, "n3 follows n1")
    shell.type("STOP n2", "PARTITION n1 | n3")
    assert fragment_list_to_text(style.toolbar(shell.context)) == (
        "n1 leader · n2 stopped · n3 follower · network partitioned: HEAL repairs it"
    )


@pytest.mark.parametrize(
    ("network", "shown"),
    [
        (Network(injected=[InjectedFault("slow", ("n2",), 0.005)]), "SLOW n2"),
        (Network(injected=[InjectedFault("slow-link", ("n1", "n2"), 0.005)]), "SLOW n1 n2"),
        (Network(injected=[InjectedFault("slow-disk", ("n2",), 0.005)]), "SLOWDISK n2"),
        (Network(cuts=[("n1", "n2")]), "cut n1 → n2"),
        (Network([["n3"]], injected=[InjectedFault("lose", ("n2",), 0.1)]), "network partitioned, LOSE n2"),
    ],
)
def test_the_toolbar_names_the_faults(shell, monkeypatch, network, shown):
    monkeypatch.setattr(FakeCluster, "network", network)
    assert fragment_list_to_text(style.toolbar(shell.context)) == f"n1 ★ leader · n2 · n3 · {shown}: HEAL repairs it"


def test_the_toolbar_marks_an_isolated_leader_as_an_old_one(shell: Shell) -> None:
    shell.type("PARTITION n1 | n2 n3")
    assert fragment_list_to_text(style.toolbar(shell.context)).startswith("n1 old leader · n2 ★ leader")


def members(*addresses: str) -> list[Member]:
    """Running nodes at these addresses."""
    return [Member(f"n{number}", address, NodeState.RUNNING) for number, address in enumerate(addresses, start=1)]


def test_the_first_line_describes_the_cluster() -> None:
    memory, rpc = ClusterInfo("memory", None), ClusterInfo("RPC", "./demo")
    assert banner.what_runs(memory, members("", "", "")).endswith(" — 3 nodes in this process, memory network")
    ports = members("127.0.0.1:50051", "127.0.0.1:50052", "127.0.0.1:50053")
    assert banner.what_runs(rpc, ports).endswith(" — 3 processes, gRPC on 127.0.0.1:50051–50053")
    assert banner.what_runs(ClusterInfo("TCP", None), ports).endswith(" — 3 processes, TCP on 127.0.0.1:50051–50053")


@pytest.mark.parametrize(
    ("found", "told"),
    [
        (["127.0.0.1:50051"], "127.0.0.1:50051"),
        (["127.0.0.1:50051", "127.0.0.1:50061"], "127.0.0.1:50051, 50061"),
        (["127.0.0.1:1", "127.0.0.2:2"], "127.0.0.1:1, 127.0.0.2:2"),
    ],
)
def test_ports_that_are_not_consecutive_are_listed(found: list[str], told: str) -> None:
    assert banner.addresses(members(*found)) == told


def test_start_through_make_advises_a_command_of_make(monkeypatch):
    monkeypatch.setenv("STARTED_BY_MAKE", "1")
    assert 'make start ARGS="--data DIR"' in banner.data_line(ClusterInfo("memory", None))
    assert "make start ARGS=" in banner.data_line(ClusterInfo("memory", "./demo"))


def test_start_and_exit_show_whether_data_is_stored() -> None:
    volatile, kept = ClusterInfo("memory", None), ClusterInfo("memory", "./demo")
    assert banner.data_line(volatile) == "data       deleted at the end (--data DIR keeps it)"
    assert banner.data_line(kept) == "data       ./demo (next time:  tf-raft start --data ./demo )"
    assert banner.data_line(kept, ["a.py:A"]).endswith("--data ./demo --objects a.py:A )")
    assert banner.farewell(volatile, 3, 0.0414) == "3 nodes stopped in 41 ms. Data was not kept. Bye."
    assert banner.farewell(kept, 1, 0.0414) == "1 node stopped in 41 ms. Data is stored in ./demo. Bye."


@pytest.mark.parametrize(("votes", "ending"), [(("n1", "n2"), " (votes n1 n2)"), ((), "")])
def test_the_first_lines_show_the_election(votes, ending):
    leader = Event(1000.212, "n2", EventKind.LEADER, 1, "n2 leads", votes=votes)
    told = "n1 n2 started · n2 became leader of term 1 after 212 ms" + ending
    assert banner.who_leads(members("", ""), leader, 1000.0) == told


def test_the_first_lines_of_a_large_cluster_fit_80_columns():
    leader = Event(1000.869, "n3", EventKind.LEADER, 1, "n3 leads", votes=("n1", "n2", "n3"))
    assert banner.who_leads(members("", "", "", "", ""), leader, 1000.0).splitlines() == [
        "n1 n2 n3 n4 n5 started",
        "n3 became leader of term 1 after 869 ms (votes n1 n2 n3)",
    ]


def test_the_first_lines_show_that_there_is_no_leader_yet() -> None:
    assert banner.who_leads(members(""), None, 0) == "n1 started · no leader yet: STATUS shows the state of each node"


def test_an_event_follower_receives_events_until_it_stops() -> None:
    watcher = EventWatcher()
    seen: list[Event] = []
    event = Event(1.0, "n1", EventKind.LEADER, 1, "n1 leads")
    stop = watcher.follow(seen.append)
    watcher.on_event(event)
    stop()
    watcher.on_event(event)
    assert seen == [event]
    assert watcher.last_leader is event


def test_known_keys_are_kept_if_the_cluster_does_not_answer(
    cluster: FakeCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("tfraft.cli.prompt.known_keys._TIMEOUT_S", 0.01)
    shell = Shell(cluster)
    cluster.holding = {"execute"}

    async def ask() -> list[bytes]:
        shell.session.keys.add([b"b", b"a"])
        shell.session.keys.refresh()
        await asyncio.wait(asyncio.all_tasks() - {asyncio.current_task()})
        return list(shell.session.keys)

    assert asyncio.run(ask()) == [b"a", b"b"]


@pytest.mark.parametrize("reply", [b":2001\r\n", b"+OK\r\n"])
def test_keys_are_not_requested_if_there_are_too_many(shell: Shell, reply: bytes) -> None:
    async def ask() -> list[bytes]:
        shell.session.keys.refresh()
        await asyncio.wait(asyncio.all_tasks() - {asyncio.current_task()})
        return list(shell.session.keys)

    shell.cluster.replies = [reply]
    assert asyncio.run(ask()) == []
    assert shell.cluster.executed == [[b"DBSIZE"]]


def test_the_oldest_known_keys_are_dropped_at_the_limit(shell: Shell) -> None:
    keys = [b"%04d" % number for number in range(2_001)]
    shell.session.keys.add(keys)
    assert list(shell.session.keys) == keys[1:]
