"""A local cluster without `async with`: its start, its end, and its picture."""

import asyncio

import pytest

from tests.support.cluster_lab import QuickCluster
from tests.support.recorder import run_virtually
from tests.support.systems import takes_long
from tfraft import Dashboard, MemoryCluster, SettingError, TransferLeadership, Unavailable
from tfraft.errors import ClientClosed


async def lock(cluster):
    async with cluster.as_client().lock("a"):
        pass


async def pipeline(cluster):
    async with cluster.as_client().pipeline() as commands:
        commands.set("a", 1)


OPERATIONS = {
    "add": lambda cluster: cluster.add(),
    "ask": lambda cluster: cluster.ask(TransferLeadership("n1")),
    "blpop": lambda cluster: cluster.blpop(["list"]),
    "change": lambda cluster: cluster.change(["n1"]),
    "get": lambda cluster: cluster.get("a"),
    "heal": lambda cluster: cluster.heal(),
    "kill_node": lambda cluster: cluster.kill_node("n1"),
    "lock": lock,
    "log": lambda cluster: cluster.log("n1"),
    "partition": lambda cluster: cluster.partition([["n1"]]),
    "picture": lambda cluster: cluster.picture(),
    "pipeline": pipeline,
    "set": lambda cluster: cluster.set("a", 1),
    "sets": lambda cluster: asyncio.gather(*(cluster.set(key, 1) for key in "abc")),
    "take_snapshot": lambda cluster: cluster.take_snapshot("n1"),
    "wait_for_leader": lambda cluster: cluster.wait_for_leader(),
}
COMMANDS = ["blpop", "get", "lock", "pipeline", "set", "sets"]


@pytest.mark.parametrize("name", OPERATIONS)
def test_operation_says_that_the_cluster_has_not_been_started(name, caplog):
    async def main():
        with pytest.raises(SettingError, match="the cluster has not been started"):
            await asyncio.wait_for(OPERATIONS[name](MemoryCluster(1)), 11)
        await asyncio.sleep(15)  # Virtual time, in which no background task may fail.

    run_virtually(main())
    assert caplog.messages == []


def test_cluster_that_is_not_started_in_time_is_unavailable():
    with pytest.raises(Unavailable):
        run_virtually(MemoryCluster(1).set("a", 1))


@pytest.mark.parametrize("name", [*COMMANDS, "ask"])
@pytest.mark.virtual_time
async def test_request_waits_for_another_task_to_start_the_cluster(name):
    cluster = MemoryCluster(1)
    request = asyncio.ensure_future(OPERATIONS[name](cluster))
    await asyncio.wait([request], timeout=2)
    async with cluster:
        await cluster.rpush("list", 1)
        await request


@pytest.mark.parametrize("name", OPERATIONS)
@pytest.mark.virtual_time
async def test_operation_says_at_once_that_the_cluster_has_been_stopped(name):
    async with MemoryCluster(1) as cluster:
        pass
    with pytest.raises((SettingError, ClientClosed), match="the cluster has been stopped"):
        await asyncio.wait_for(OPERATIONS[name](cluster), 0.01)


@takes_long
@pytest.mark.parametrize("name", OPERATIONS)
@pytest.mark.virtual_time
async def test_operation_of_a_stopped_cluster_can_be_cancelled(name):
    async with MemoryCluster(1) as cluster:
        pass
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            await OPERATIONS[name](cluster)


@pytest.mark.parametrize("name", COMMANDS)
@pytest.mark.virtual_time
async def test_command_of_a_stopped_cluster_raises_client_closed(name):
    async with MemoryCluster(1) as cluster:
        pass
    with pytest.raises(ClientClosed):
        await OPERATIONS[name](cluster)


@pytest.mark.virtual_time
async def test_nodes_of_a_stopped_cluster_have_no_status():
    async with MemoryCluster(1) as cluster:
        pass
    assert await cluster.status("n1") is None


@pytest.mark.virtual_time
async def test_start_and_stop_can_be_repeated():
    cluster = MemoryCluster(1)
    await cluster.stop()
    assert repr(cluster) == "<MemoryCluster: not started>"
    await asyncio.gather(cluster.start(), cluster.start())
    assert repr(cluster) == "<MemoryCluster: n1, n1 leads term 1>"
    await asyncio.gather(cluster.stop(), cluster.stop())
    assert repr(cluster) == "<MemoryCluster: stopped>"


@pytest.mark.virtual_time
async def test_wait_for_leader_ignores_a_leader_that_is_cut_off():
    async with MemoryCluster(3) as cluster:
        old = await cluster.wait_for_leader()
        await cluster.partition([[old]])
        assert await cluster.wait_for_leader() != old


@pytest.mark.virtual_time
async def test_wait_for_leader_says_why_there_is_none():
    async with MemoryCluster(2) as cluster:
        await cluster.kill_node("n1")
        with pytest.raises(Unavailable, match="n1 not running"):
            await cluster.wait_for_leader(1)


@pytest.mark.virtual_time
async def test_picture_separates_the_sides_of_a_partition():
    async with MemoryCluster(3) as cluster:
        await cluster.partition([["n2"]])
        lines = str(await cluster.picture()).splitlines()
        assert [line.strip("-").split()[0] for line in lines[1:-1]] == ["n1", "n3", "partition", "n2"]


@pytest.mark.virtual_time
async def test_picture_shows_the_last_log_of_a_killed_node_as_text():
    async with MemoryCluster(1) as cluster:
        await cluster.set("a", "<script>")
        await cluster.kill_node("n1")
        assert "SET a &lt;script&gt;" in cluster._repr_html_()


async def test_picture_links_to_a_dashboard_while_that_runs():
    async with QuickCluster(1) as cluster:
        dashboard = await Dashboard(cluster, "127.0.0.1:0").start()
        await dashboard.start()
        assert cluster._repr_html_().count(f'href="{dashboard.url}"') == 1
        await dashboard.stop()
        await dashboard.stop()
        assert "href" not in cluster._repr_html_()


async def test_picture_on_jupyterhub_also_links_to_the_dashboard_through_the_proxy(monkeypatch):
    monkeypatch.setenv("JUPYTERHUB_SERVICE_PREFIX", "/user/ada/")
    async with QuickCluster(1) as cluster, Dashboard(cluster, "127.0.0.1:0") as dashboard:
        port = dashboard.url.rpartition(":")[2]
        assert f'href="/user/ada/proxy/{port}/"' in cluster._repr_html_()


@pytest.mark.virtual_time
async def test_status_prints_briefly():
    async with MemoryCluster(1) as cluster:
        assert len(repr(await cluster.status("n1"))) < 150
