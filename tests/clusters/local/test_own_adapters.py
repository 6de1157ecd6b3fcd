"""A user's own adapters in a MemoryCluster."""

import asyncio
import shutil
import threading
from itertools import count

import pytest

from tests.support.cluster_lab import leader_after, leader_of, others
from tfraft import (
    CorruptState,
    FileSnapshotStore,
    MemoryCluster,
    MemoryDisk,
    MemoryNetwork,
    MemoryServer,
    MemoryStateManager,
    Saved,
    SettingError,
    StorageFailed,
    TcpCluster,
    open_cluster,
)
from tfraft.cli.commands.start import checked_network
from tfraft.clusters.local import own_state
from tfraft.clusters.local.fork import Fork


class Queues:
    """A network whose addresses are not the ids of the nodes, and differ between clusters."""

    numbers = count()

    def __init__(self):
        self.network = MemoryNetwork()

    def server(self, address):
        server = MemoryServer()
        self.network.add(address or f"queue {next(self.numbers)}", server)
        return server

    def connect(self, server_id, address):
        return self.network.connect(server_id, address)


class Disks:
    """Keeps the state of each directory for as long as this object lives."""

    def __init__(self, manager=MemoryStateManager):
        self.manager = manager
        self.disks = {}

    def create(self, directory):
        return self.manager(self.disks.setdefault(directory, MemoryDisk()))


class WithSnapshots(Disks):
    def create_snapshots(self, directory):
        return FileSnapshotStore(directory)


def disks_with(**methods):
    return Disks(type("Mine", (MemoryStateManager,), methods))


async def write_once(data, state, **settings):
    async with MemoryCluster(1, data=data, state=state, **settings) as cluster:
        await cluster.set("a", "1")


async def start(**adapters):
    async with MemoryCluster(1, **adapters):
        pass


@pytest.mark.ci
async def test_cluster_continues_with_its_data_at_new_addresses(tmp_path):
    disks = Disks()
    async with MemoryCluster(3, data=tmp_path, network=Queues, state=disks) as cluster:
        await cluster.set("a", "1")
        leader, term = leader_of(cluster)
        await cluster.kill_node(leader)
        await leader_after(cluster, term)
        await cluster.start_node(leader)
        await cluster.add()
    async with MemoryCluster(data=tmp_path, network=Queues, state=disks) as cluster:
        assert (await cluster.get("a"), len(cluster.members)) == (b"1", 4)


@pytest.mark.ci
async def test_fork_has_the_data_and_leaves_the_adapters_alone():
    async with MemoryCluster(3, network=Queues, state=Disks, slow_motion=True) as cluster:
        await cluster.set("a", "1")
        async with Fork(cluster, cluster.moment()) as fork:
            await fork.set_pace(1)
            assert await fork.get("a") == b"1"
            await fork.set("a", "2")
        assert await cluster.get("a") == b"1"


@pytest.mark.ci
async def test_paused_node_takes_no_step_until_it_resumes():
    async with MemoryCluster(3, network=Queues, slow_motion=True) as cluster:
        await cluster.set("a", "1")
        paused = others(cluster)[0]
        steps = []
        cluster.watch(steps.append)
        await cluster.pause_node(paused)
        steps.clear()
        for number in range(10):
            await cluster.set("a", str(number))
        assert {step.node for step in steps} - {None} == {"n1", "n2", "n3"} - {paused}
        await cluster.resume_node(paused)
        await cluster.set("a", "last")
        assert paused in {step.node for step in steps}


async def test_own_snapshot_store_restores_the_data(tmp_path):
    disks = WithSnapshots()
    async with MemoryCluster(1, data=tmp_path, state=disks) as cluster:
        await cluster.set("a", "1")
        await cluster.take_snapshot("n1")
    assert {path.parent.name for path in tmp_path.rglob("*.snapshot")} == {"snapshots"}
    async with MemoryCluster(data=tmp_path, state=disks) as cluster:
        assert await cluster.get("a") == b"1"


async def test_restart_needs_the_state_adapter_again(tmp_path):
    await write_once(tmp_path, Disks)
    with pytest.raises(SettingError, match="written by your own state adapter: name it again"):
        await start(data=tmp_path)


async def test_adapter_that_finds_nothing_after_a_save_is_refused_with_advice_on_the_adapter(tmp_path):
    await write_once(tmp_path, Disks)
    with pytest.raises(CorruptState, match=r"^MemoryStateManager.load finds no state .* First check your adapter"):
        await start(data=tmp_path, state=Disks)


async def test_node_whose_directory_is_gone_does_not_start(tmp_path):
    await write_once(tmp_path, Disks)
    shutil.rmtree(tmp_path / "n1")
    with pytest.raises(CorruptState, match="the state of n1 is lost"):
        await start(data=tmp_path, state=Disks)


async def test_fresh_forgets_that_an_adapter_has_saved(tmp_path):
    await write_once(tmp_path, Disks)
    async with MemoryCluster(1, data=tmp_path, state=Disks, fresh=True) as cluster:
        assert await cluster.get("a") is None


def fail(*arguments):
    raise ValueError("oops")


class FailsAtOnce(Disks):
    __init__ = fail


class SameAddress(Queues):
    def server(self, address):
        server = MemoryServer()
        server.set_address("here")
        return server


@pytest.mark.parametrize(
    ("adapters", "message"),
    [
        ({"state": MemoryStateManager}, r"cannot create state adapters: it lacks create\(self, directory\)"),
        ({"network": Disks}, r"it lacks server\(self, address\) and connect"),
        ({"state": FailsAtOnce}, r"FailsAtOnce\(\) raises ValueError: oops \(test_own_adapters.py, line \d+\)"),
        ({"state": disks_with(__init__=fail)}, "Disks.create raises ValueError: oops"),
        ({"state": disks_with(load=fail)}, "Mine.load raises ValueError: oops"),
        ({"state": disks_with(load=lambda self: {})}, "Mine.load must return a Saved or None"),
        ({"state": disks_with(load=lambda self: Saved(entries=[]))}, "and Entries.of"),
        ({"state": disks_with(trim=None)}, "Mine.trim must be a function"),
        ({"network": type("Net", (Queues,), {"server": fail})}, "Net.server raises ValueError: oops"),
        ({"network": type("Net", (Queues,), {"connect": lambda *_: None})}, "the result of Net.connect"),
    ],
)
async def test_mistake_in_an_adapter_is_named_at_the_start(adapters, message):
    with pytest.raises(SettingError, match=message):
        await start(**adapters)


async def test_network_must_choose_a_different_address_for_each_node():
    with pytest.raises(SettingError, match='must choose a free address, not "here"'):
        await MemoryCluster(2, network=SameAddress).start()


def call_back_on_a_thread(self, save, on_saved):
    threading.Thread(target=on_saved, args=(None,)).start()


@pytest.mark.parametrize(
    ("save", "message"),
    [
        (fail, "Mine.save raises ValueError: oops"),
        (lambda self, save, on_saved: on_saved(True), "Mine.save must pass None or a StorageFailed"),
        (call_back_on_a_thread, "Mine.save must call its callback on the event loop"),
    ],
)
async def test_mistake_in_save_is_a_failed_write(save, message):
    with pytest.raises(StorageFailed, match=message):
        await start(state=disks_with(save=save))


async def test_first_save_without_a_callback_does_not_hang(monkeypatch):
    monkeypatch.setattr(own_state, "FIRST_SAVE_S", 0)
    with pytest.raises(StorageFailed, match=r"Mine\.save has not called its callback"):
        await asyncio.wait_for(start(state=disks_with(save=lambda *_: None)), 60)


@pytest.mark.parametrize("make", [lambda: TcpCluster(state=Disks), lambda: open_cluster("rpc", network=Queues)])
def test_clusters_of_processes_refuse_own_adapters(make):
    with pytest.raises(SettingError, match="need all nodes in this process"):
        make()


@pytest.mark.parametrize("address", ["127.0.0.1:7001", "localhost:7001", "[::1]:7001", "redis://host", ":7001"])
def test_start_does_not_take_an_address_for_an_adapter(address):
    with pytest.raises(SettingError, match="is not a network"):
        checked_network(address, None)
