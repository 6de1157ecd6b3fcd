"""The HTTP API from the point of view of a browser: the status of the cluster, operations on it, and errors."""

import asyncio
import json
import sys
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager
from dataclasses import replace
from typing import Any

import pytest

from tests.clusters.local.test_own_machine_and_store import Tickets
from tests.support.cluster_lab import QuickCluster, leader_of, others, run, until
from tests.support.systems import TAKES_SECONDS
from tests.tools.dashboard.browser import Browser
from tfraft.clusters.cluster import ClusterInfo
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.core.config import IN_PROCESS
from tfraft.errors import SettingError
from tfraft.tools.dashboard.guard import TOKEN_HEADER
from tfraft.tools.dashboard.page_server import Dashboard

pytestmark = TAKES_SECONDS


@asynccontextmanager
async def client_of(cluster: MemoryCluster) -> AsyncIterator[Browser]:
    async with Dashboard(cluster, "127.0.0.1:0") as dashboard, cluster:
        yield Browser(dashboard.url)


CALM = replace(IN_PROCESS, election_timeout_s=0.5)
"""Long enough that a busy machine causes no election."""


def story(scenario: Callable[[MemoryCluster, Browser], Awaitable[None]]) -> None:
    async def main() -> None:
        cluster = QuickCluster(3, config=CALM)
        async with client_of(cluster) as browser:
            await scenario(cluster, browser)

    run(main())


def test_status_contains_the_cluster_and_each_node() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        document = (await browser.get("/v1/status")).document
        leader, term = leader_of(cluster)
        assert document["cluster"]["leader"] == leader
        assert document["cluster"]["term"] >= term
        assert document["cluster"]["quorum"] == {"have": 3, "need": 2, "of": 3, "holds": True, "can_lose": 1}
        assert [node["id"] for node in document["nodes"]] == ["n1", "n2", "n3"]
        assert (await browser.get("/v1/nodes/n1")).document["status"]["server_id"] == "n1"

    story(scenario)


def test_doctor_reports_problems() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        assert (await browser.get("/v1/doctor")).document == {"is_well": True, "diagnoses": []}
        await cluster.kill_node(others(cluster)[0])
        document = (await browser.get("/v1/doctor")).document
        assert not document["is_well"]
        assert {one["name"] for one in document["diagnoses"]} >= {"down", "no-spare"}

    story(scenario)


def test_command_is_executed_and_appears_in_the_log() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        assert (await browser.post("/v1/commands", {"command": ["SET", "a", "two words"]})).document["reply"] == "OK"
        assert (await browser.post("/v1/commands", {"command": ["GET", "a"]})).document["reply"] == "two words"
        leader, _ = leader_of(cluster)
        entries = (await browser.get(f"/v1/nodes/{leader}/log?from=1&limit=50")).document["entries"]
        assert 'SET a "two words"' in [entry["text"] for entry in entries]

    story(scenario)


def test_command_may_be_a_line():
    async def scenario(cluster, browser):
        await browser.post("/v1/commands", {"command": 'HSET u name:"Ada L"'})
        assert await cluster.hgetall("u") == {b"name": b"Ada L"}

    story(scenario)


def test_list_of_words_is_not_read_as_a_line():
    async def scenario(cluster, browser):
        await browser.post("/v1/commands", {"command": ["SET", "#k", '"v"']})
        assert await cluster.get("#k") == b'"v"'

    story(scenario)


@pytest.mark.parametrize("line", ["DEL # old", "DEL" + " old" * 1024], ids=["ambiguous", "too long"])
def test_unreadable_line_is_refused_with_the_type_that_the_page_knows(line):
    async def scenario(cluster, browser):
        answer = await browser.post("/v1/commands", {"command": line})
        assert (answer.status, answer.document["type"]) == (400, "urn:tf-raft:the-line-cannot-be-read")

    story(scenario)


@pytest.mark.parametrize("path", ["/v1/commands", "/v1/nodes/n1:execute"])
async def test_command_does_not_reach_an_own_state_machine(path):
    cluster = MemoryCluster(1, machine=Tickets)
    async with client_of(cluster) as browser:
        answer = await browser.post(path, {"command": "SET a 1"})
        assert "runs Tickets instead of the key-value store" in answer.document["detail"]
        assert cluster.machine_of("n1").received == []


async def text_at(browser, cluster, index):
    leader = await cluster.wait_for_leader()
    return (await browser.get(f"/v1/nodes/{leader}/log?from={index}&limit=1")).document["entries"][0]["text"]


def test_reply_names_the_entry_of_each_concurrent_write():
    async def scenario(cluster, browser):
        answers = await asyncio.gather(*[browser.post("/v1/commands", {"command": ["INCR", key]}) for key in "abc"])
        texts = [await text_at(browser, cluster, answer.document["index"]) for answer in answers]
        assert texts == ["INCR a", "INCR b", "INCR c"]

    story(scenario)


def test_reply_to_a_read_names_no_entry():
    async def scenario(cluster, browser):
        assert (await browser.post("/v1/commands", {"command": ["GET", "a"]})).document["index"] == 0

    story(scenario)


def test_reply_to_a_repeated_write_names_the_entry_that_has_executed_it():
    async def scenario(cluster, browser):
        await cluster.execute(["SET", "a", "1"])  # This opens a session.
        leader, _ = leader_of(cluster)
        followers = others(cluster)
        index = (await cluster.status(leader)).last_index + 1
        for follower in followers:
            await cluster.cut(follower, leader)
        document = (await browser.post("/v1/commands", {"command": ["INCR", "a"]})).document
        assert (document["reply"], document["index"]) == (2, index)

    story(scenario)


def test_nodes_can_be_killed_and_started_and_the_network_partitioned_and_healed() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        leader, _ = leader_of(cluster)
        assert (await browser.post(f"/v1/nodes/{leader}:kill")).document == {"text": f"{leader} killed"}
        nodes = (await browser.get("/v1/status")).document["nodes"]
        assert {node["id"]: node["state"] for node in nodes}[leader] == "killed"
        assert (await browser.post(f"/v1/nodes/{leader}:kill")).status == 409
        assert (await browser.post(f"/v1/nodes/{leader}:restart")).status == 200
        assert (await browser.post("/v1/network:partition", {"groups": [["n1"], ["n2", "n3"]]})).status == 200
        assert (await browser.post("/v1/network:cut", {"from": "n2", "to": "n3"})).status == 200
        assert (await browser.post("/v1/network:slow-link", {"from": "n3", "to": "n2", "ms": 5})).document == {
            "text": "each message between n3 and n2 is delayed by 5 ms"
        }
        assert (await browser.post("/v1/network:lose", {"node": "n1", "share": 0.2})).document == {
            "text": "20 % of the messages to and from n1 are lost"
        }
        assert (await browser.post("/v1/disk:slow", {"node": "n3", "ms": 5})).document == {
            "text": "each save of n3 is delayed by 5 ms"
        }
        document = (await browser.get("/v1/status")).document["cluster"]
        assert document["network"] == {
            "groups": [["n1"], ["n2", "n3"]],
            "cuts": [["n2", "n3"]],
            "delays_ms": {},
            "losses": {"n1": 0.2},
            "disk_delays_ms": {"n3": 5.0},
            "slow_links": [["n2", "n3", 5.0]],
            "injected": [
                {"name": "lose", "nodes": ["n1"], "amount": 0.2},
                {"name": "slow-disk", "nodes": ["n3"], "amount": 0.005},
                {"name": "slow-link", "nodes": ["n2", "n3"], "amount": 0.005},
            ],
        }
        assert document["quorum"]["have"] == 1
        assert (await browser.post("/v1/network:heal")).status == 200
        assert (await browser.get("/v1/status")).document["cluster"]["network"]["groups"] == []

    story(scenario)


def test_members_are_added_and_removed_and_leadership_is_transferred() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        assert (await browser.post("/v1/nodes")).document["text"].startswith("n4 added")
        successor = others(cluster)[0]
        assert (await browser.post("/v1/leader:transfer", {"to": successor})).status == 200
        await until(lambda: asyncio.sleep(0, cluster.leader and cluster.leader[0] == successor))
        assert (await browser.delete("/v1/nodes/n4")).document == {"text": "n4 removed"}

    story(scenario)


def test_stale_read_is_answered_without_a_quorum() -> None:
    """§6.4: the request specifies the maximum staleness."""

    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        await cluster.set("a", "1")
        for name in others(cluster):
            await cluster.kill_node(name)
        stale = {"command": ["GET", "a"], "consistency": "stale", "max_staleness_s": 60}
        assert (await browser.post("/v1/commands", stale)).document["reply"] == "1"
        for wrong in ({"consistency": "stale"}, {"max_staleness_s": 1}, {"consistency": "rash"}):
            assert (await browser.post("/v1/commands", {"command": ["GET", "a"], **wrong})).status == 400

    story(scenario)


def test_address_change_of_a_node_is_replicated() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        assert (await browser.post("/v1/nodes", {"id": "n4", "learner": True})).status == 200
        heard = await browser.post("/v1/nodes/n4:update", {"address": "elsewhere"})
        assert heard.document == {"text": "n4 now has the address elsewhere"}
        status = await cluster.status(leader_of(cluster)[0])
        assert status is not None
        assert status.learners == {"n4": "elsewhere"}

    story(scenario)


def test_request_that_changes_nothing_says_so():
    async def scenario(cluster, browser):
        leader = await cluster.wait_for_leader()
        for path, body, text in [
            ("/v1/leader:transfer", {"to": leader}, f"{leader} is already the leader"),
            ("/v1/nodes", {"id": "n1"}, "n1 is already a member"),
            ("/v1/voters", {"voters": ["n1", "n2", "n3"]}, "these are already the voters"),
            ("/v1/nodes/n1:update", {"address": "n1"}, "n1 already has the address n1"),
            ("/v1/network:partition", {"groups": [["n1", "n2", "n3"]]}, "all nodes are on the same side"),
        ]:
            assert (await browser.post(path, body)).document == {"text": text}

    story(scenario)


def test_answer_to_a_partition_names_the_side_of_the_unlisted_nodes():
    async def scenario(cluster, browser):
        heard = await browser.post("/v1/network:partition", {"groups": [["n1", "n2"]]})
        assert heard.document == {"text": "n1,n2 and n3 can no longer reach each other"}

    story(scenario)


def test_blocking_pop_returns_null_at_once() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        heard = await browser.post("/v1/commands", {"command": ["BLPOP", "none", "0"]})
        assert (heard.status, heard.document["reply"]) == (200, None)

    story(scenario)


def test_errors_contain_the_reason_and_a_remedy() -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        wrong = [
            (await browser.get("/v1/nodes/n9"), 404, "the nodes are n1 n2 n3"),
            (await browser.get("/v1/nix"), 404, "Not Found"),
            (await browser.get("/v1/nodes/n1/log?from=x"), 400, "from must be an integer"),
            (await browser.post("/v1/commands", {"command": []}), 400, "length >= 1"),
            (await browser.post("/v1/commands", b"{"), 400, "truncated"),
            (await browser.post("/v1/commands", {"command": ["FLY"]}), 422, "FLY"),
            (await browser.post("/v1/commands", b" " * (1024 * 1024 + 1)), 413, "1,048,576"),
            (await browser.post("/v1/nodes/n9:update", {"address": "x"}), 404, "the nodes are n1 n2 n3"),
            (await browser.post("/v1/nodes/n1:update", {"address": "n2"}), 409, "n2 is already the address of n2"),
            (await browser.post("/v1/nodes/n1:update", {}), 400, "`address`"),
            (await browser.post("/v1/network:slow", {"node": "n1", "ms": -1}), 400, ">= 0"),
        ]
        for heard, status, text in wrong:
            assert heard.headers["content-type"] == "application/problem+json"
            assert (heard.status, heard.document["status"]) == (status, status)
            assert text in heard.document["detail"]

    story(scenario)


@pytest.mark.parametrize(
    ("method", "path", "status", "allowed"),
    [
        ("DELETE", "/v1/status", 405, "GET, HEAD"),
        ("GET", "/v1/commands", 405, "POST"),
        ("POST", "/", 405, "GET, HEAD"),
        ("OPTIONS", "/v1/commands", 204, "POST"),
        ("OPTIONS", "/", 204, "GET, HEAD"),
    ],
)
def test_unsupported_method_is_refused_with_the_allowed_ones(method, path, status, allowed):
    async def scenario(cluster, browser):
        await browser.post("/")  # From here on the client has the token.
        heard = await asyncio.to_thread(browser._ask, method, path, None, {TOKEN_HEADER: browser._token})
        assert (heard.status, heard.headers["allow"]) == (status, allowed)

    story(scenario)


@pytest.mark.parametrize("request_line", ["GET /readyz", "GET /livez", "OPTIONS /", "GET /v1/status"])
def test_request_without_a_host_header_is_answered(request_line):
    """For example a health check of HAProxy with its default settings."""

    async def scenario(cluster, browser):
        reader, writer = await asyncio.open_connection(*browser._address.split(":"))
        writer.write(f"{request_line} HTTP/1.0\r\n\r\n".encode())
        answer = await reader.read()
        writer.close()
        assert int(answer.split()[1]) not in (403, 421)

    story(scenario)


async def test_status_shows_whether_slow_motion_is_available() -> None:
    for can, answer in ((False, 409), (True, 200)):
        async with client_of(QuickCluster(1, slow_motion=can)) as browser:
            assert (await browser.get("/v1/status")).document["cluster"]["has_slow_motion"] is can
            assert (await browser.post("/v1/time:pace", {"rate": 0.5})).status == answer


def test_faults_are_refused_for_an_independent_cluster(monkeypatch: pytest.MonkeyPatch) -> None:
    async def scenario(cluster: MemoryCluster, browser: Browser) -> None:
        info = ClusterInfo("remote", None, is_ours=False)
        monkeypatch.setattr(MemoryCluster, "info", info)
        heard = await browser.post("/v1/nodes/n1:kill")
        assert (heard.status, heard.document["title"]) == (403, "this cluster runs by itself")

    story(scenario)


async def test_event_stream_continues_after_a_reconnect() -> None:
    async def read(url: str, last: str = "") -> list[tuple[str, dict[str, Any]]]:
        """The first events of the stream, with their ids."""
        host, port = url.removeprefix("http://").split(":")
        reader, writer = await asyncio.open_connection(host, int(port))
        writer.write(f"GET /v1/events HTTP/1.1\r\nHost: {host}\r\nLast-Event-ID: {last}\r\n\r\n".encode())
        text = ""
        while text.count("\n\n") < 12:
            text += (await reader.read(65536)).decode()
        writer.close()
        events = [dict(line.split(": ", 1) for line in part.split("\n") if ": " in line) for part in text.split("\n\n")]
        return [(one.get("id", one.get("event", "")), json.loads(one["data"])) for one in events[:-1] if "data" in one]

    cluster = QuickCluster(3)
    async with Dashboard(cluster, "127.0.0.1:0") as dashboard, cluster:
        (name, header), *events = await read(dashboard.url)
        assert (name, header["trace"], header["servers"]) == ("header", "tf-raft", ["n1", "n2", "n3"])
        last, _ = events[-1]
        run_id, number = last.split("-")
        further = await read(dashboard.url, last)
        assert further[0][0] == f"{run_id}-{int(number) + 1}"
        assert (await read(dashboard.url, f"7-{number}"))[0][0] == "header"


@pytest.mark.ci
def test_server_modules_are_loaded_with_the_first_request() -> None:
    """Without visitors, the dashboard does not delay the start."""
    program = (
        "import asyncio, sys\n"
        "from tfraft.clusters.local.memory import MemoryCluster\n"
        "from tfraft.tools.dashboard.page_server import Dashboard\n"
        "async def main():\n"
        "    cluster = MemoryCluster(3)\n"
        "    async with Dashboard(cluster), cluster:\n"
        "        print([name for name in ('starlette', 'uvicorn', 'anyio') if name in sys.modules])\n"
        "asyncio.run(main())\n"
    )

    async def main() -> bytes:
        process = await asyncio.create_subprocess_exec(sys.executable, "-c", program, stdout=asyncio.subprocess.PIPE)
        return (await process.communicate())[0]

    assert run(main()) == b"[]\n"


async def test_port_in_use_is_replaced_unless_it_was_requested() -> None:
    async with Dashboard(QuickCluster(3), "127.0.0.1:0") as first:
        with pytest.raises(SettingError, match="is in use"):
            await Dashboard(QuickCluster(3), first.url.removeprefix("http://")).__aenter__()
    async with Dashboard(QuickCluster(3)) as one, Dashboard(QuickCluster(3)) as other:
        assert one.url != other.url
