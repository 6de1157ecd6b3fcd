"""A log that each save rewrites is kept short, but only if that can lose nothing."""

import asyncio
import copy
import pickle

import pytest

from tests.support.cluster_lab import BOTH_KINDS, make, run, until
from tests.support.systems import TAKES_SECONDS
from tfraft import (
    AsyncClient,
    ClusterClient,
    FileSnapshotStore,
    LocalStateManager,
    MemoryNetwork,
    MemoryServer,
    MemorySnapshotStore,
    NodeSettings,
    RaftConfig,
    RaftNode,
    Store,
    WalStateManager,
)
from tfraft.node.short_log import limits_for, with_short_log

pytestmark = TAKES_SECONDS

MEGABYTE = b"x" * (1 << 20)


class OwnStore(Store):
    """It may have state that the snapshots of `Store` lack."""


def test_only_limits_that_the_user_has_not_set_are_lowered():
    chosen = (RaftConfig(keep_entries=700), NodeSettings(snapshot_log_bytes=9 << 20, max_sessions=7))
    assert with_short_log(*chosen) == (
        RaftConfig(keep_entries=700, keep_bytes=1 << 20),
        NodeSettings(snapshot_log_entries=500, snapshot_log_bytes=9 << 20, max_sessions=7),
    )


def test_limit_that_the_user_has_set_to_the_usual_number_stays():
    config, settings = with_short_log(RaftConfig(keep_entries=5_000), NodeSettings(snapshot_log_entries=100_000))
    assert (config.keep_entries, settings.snapshot_log_entries) == (5_000, 100_000)


@pytest.mark.parametrize("copied", [copy.copy, copy.deepcopy, lambda limits: pickle.loads(pickle.dumps(limits))])  # noqa: S301
@pytest.mark.parametrize(
    "chosen",
    [(RaftConfig(), NodeSettings()), (RaftConfig(keep_entries=5_000), NodeSettings(snapshot_log_entries=100_000))],
)
def test_copy_of_the_settings_gets_the_same_limits(copied, chosen):
    assert with_short_log(*map(copied, chosen)) == with_short_log(*chosen)


@pytest.mark.parametrize("case", ["wal", "snapshots in memory", "own machine"])
def test_other_nodes_keep_the_usual_limits(case, tmp_path):
    state = WalStateManager("a", tmp_path) if case == "wal" else LocalStateManager("a", tmp_path)
    snapshots = MemorySnapshotStore() if case == "snapshots in memory" else FileSnapshotStore(tmp_path, "a")
    machine = OwnStore() if case == "own machine" else Store()
    assert limits_for(state, snapshots, machine, RaftConfig(), NodeSettings()) == (RaftConfig(), NodeSettings())


@pytest.mark.parametrize(("folder", "name", "entries"), [("data", "", 100_000), ("data", "a", 500), ("a", "", 500)])
def test_log_is_shortened_only_if_the_snapshots_or_their_directory_are_named(tmp_path, folder, name, entries):
    state = LocalStateManager("a", tmp_path / folder)
    snapshots = FileSnapshotStore(tmp_path / folder, name)
    _, settings = limits_for(state, snapshots, Store(), RaftConfig(), NodeSettings(), "a")
    assert settings.snapshot_log_entries == entries


@BOTH_KINDS
async def test_cluster_shortens_its_json_log(kind, tmp_path):
    async with make(kind, 1, tmp_path, "json") as cluster:
        for _ in range(6):
            await cluster.set("k", MEGABYTE)
        await until(lambda: asyncio.sleep(0, (tmp_path / "n1.json").stat().st_size < 4 << 20))


def test_node_without_snapshots_keeps_its_long_log_and_warns_once(tmp_path, caplog):
    async def main():
        network = MemoryNetwork()
        server = MemoryServer()
        network.add("a", server)
        node = await RaftNode.create("a", server, LocalStateManager("a", tmp_path), network.connect, leader=True)
        async with node, AsyncClient(ClusterClient(network.connect, {"a": "a"})) as client:
            await client.set("k", MEGABYTE * 8)
            await client.set("k", "v")
            assert node.log(1, 1)

    run(main())
    assert caplog.text.count("a rewrites its whole JSON log") == 1


@pytest.mark.parametrize("is_shared", [False, True])
def test_node_takes_no_early_snapshot_once_another_shares_its_unnamed_files(tmp_path, is_shared):
    async def main():
        network = MemoryNetwork()
        server = MemoryServer()
        network.add("a", server)
        state = LocalStateManager("a", tmp_path)
        snapshots = FileSnapshotStore(tmp_path)
        node = await RaftNode.create("a", server, state, network.connect, snapshots=snapshots, leader=True)
        other = LocalStateManager("b", tmp_path if is_shared else tmp_path / "b")
        other.load()
        other.close()
        async with node, AsyncClient(ClusterClient(network.connect, {"a": "a"})) as client:
            await client.set("k", MEGABYTE * 5)
            return node._compaction.taker.is_busy or node.raft.state.snapshots.latest is not None

    assert run(main()) != is_shared
