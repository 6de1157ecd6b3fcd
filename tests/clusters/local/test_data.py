"""The data of a local cluster: storing, refusing and replacing it, and what happens after the loss of a state."""

import json
import re
import shutil
from pathlib import Path

import pytest

from tests.support.cluster_lab import BOTH_KINDS, caught_up, make, run
from tests.support.systems import TAKES_SECONDS
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.clusters.local.processes import TcpCluster
from tfraft.core.requests import AnswerStatus
from tfraft.errors import CorruptState, DataError, DataLocked, SettingError

pytestmark = TAKES_SECONDS


def lose_state(data: Path, server_id: str) -> None:
    """Delete the state of this server."""
    if (data / server_id).is_dir():
        shutil.rmtree(data / server_id)
    else:
        (data / f"{server_id}.json").unlink()


async def with_one_value(kind: str, data: Path, state: str | None = None) -> None:
    """Store the key k with the value v in a cluster of three nodes in `data`."""
    async with make(kind, data=data, state=state) as cluster:
        await cluster.set("k", "v")
        await caught_up(cluster)


@BOTH_KINDS
def test_json_state_file_contains_commands_as_text(kind: str, tmp_path: Path) -> None:
    run(with_one_value(kind, tmp_path, "json"))
    state = json.loads((tmp_path / "n1.json").read_text())
    commands = [entry["json"]["command"] for entry in state["log"] if entry["kind"] == "command"]
    assert commands == [["SET", "k", "v"]]


@BOTH_KINDS
def test_default_state_is_json_in_one_process_and_a_write_ahead_log_in_several(kind: str, tmp_path: Path) -> None:
    """JSON is readable, and the write-ahead log is fast. The data directory records the choice."""
    run(with_one_value(kind, tmp_path))
    state = {"memory": "json", "tcp": "wal"}[kind]
    assert f'state = "{state}"' in (tmp_path / "cluster.toml").read_text()
    assert (tmp_path / "n1").is_dir() is (state == "wal")
    assert (tmp_path / "n1.json").is_file() is (state == "json")


@BOTH_KINDS
async def test_second_cluster_in_a_data_directory_is_refused_and_the_first_continues(kind: str, tmp_path: Path) -> None:
    async with make(kind, data=tmp_path) as cluster:
        with pytest.raises(DataLocked, match="is in use by"):
            async with make(kind, data=tmp_path):
                pass
        await cluster.set("k", "v")


@BOTH_KINDS
def test_damaged_state_is_refused_and_left_unchanged(kind: str, tmp_path: Path) -> None:
    run(with_one_value(kind, tmp_path, "json"))
    good = (tmp_path / "n2.json").read_bytes()
    damaged = good.replace(b'"SET","k","v"', b'"SET","k","x"')
    (tmp_path / "n2.json").write_bytes(damaged)

    async def refused() -> None:
        with pytest.raises(CorruptState, match=r"n2\.json is damaged: the checksum at line \d+"):
            async with make(kind, data=tmp_path):
                pass

    run(refused())
    assert (tmp_path / "n2.json").read_bytes() == damaged
    (tmp_path / "n2.json").write_bytes(good)

    async def accepted() -> None:
        async with make(kind, data=tmp_path) as cluster:
            assert await cluster.get("k") == b"v"

    run(accepted())


@BOTH_KINDS
def test_node_that_lost_its_state_does_not_start_until_it_is_replaced(kind: str, tmp_path: Path) -> None:
    """A server that forgot its vote could vote twice in a term (§3.8). The others have a quorum without it."""
    run(with_one_value(kind, tmp_path))
    lose_state(tmp_path, "n2")

    async def main() -> None:
        async with make(kind, data=tmp_path) as cluster:
            assert [member.state for member in cluster.members] == [
                NodeState.RUNNING,
                NodeState.FAILED,
                NodeState.RUNNING,
            ]
            assert any("n2 is not started: the state of n2 is lost" in remark for remark in cluster.info.remarks)
            assert await cluster.get("k") == b"v"
            with pytest.raises(CorruptState, match="the state of n2 is lost"):
                await cluster.start_node("n2")
            assert (await cluster.remove("n2")).status is AnswerStatus.OK
            server_id, answer = await cluster.add()
            assert (server_id, answer.status) == ("n4", AnswerStatus.OK)
        async with make(kind, data=tmp_path) as cluster:
            assert [member.server_id for member in cluster.members] == ["n1", "n3", "n4"]
            assert {member.state for member in cluster.members} == {NodeState.RUNNING}
            assert await cluster.get("k") == b"v"

    run(main())


def test_cluster_does_not_start_if_most_nodes_lost_their_state(tmp_path: Path) -> None:
    run(with_one_value("memory", tmp_path))
    (tmp_path / "n1.json").unlink()
    (tmp_path / "n2.json").unlink()

    async def main() -> None:
        with pytest.raises(CorruptState, match=r"the state of n1 is lost.*; the state of n2 is lost.*Too few nodes"):
            async with make("memory", data=tmp_path):
                pass

    run(main())
    assert not (tmp_path / "n1.json").exists()


def test_cluster_that_failed_to_start_releases_its_data_directory(tmp_path: Path) -> None:
    run(with_one_value("memory", tmp_path))
    good = (tmp_path / "n3.json").read_bytes()
    (tmp_path / "n3.json").write_bytes(b"{}")

    async def main() -> None:
        for _ in range(2):
            with pytest.raises(CorruptState):
                async with make("memory", data=tmp_path):
                    pass
        (tmp_path / "n3.json").write_bytes(good)
        async with make("memory", data=tmp_path) as cluster:
            assert await cluster.get("k") == b"v"

    run(main())


def test_settings_that_contradict_the_data_directory_are_refused(tmp_path: Path) -> None:
    run(with_one_value("memory", tmp_path))

    async def main() -> None:
        with pytest.raises(SettingError, match="contains a cluster of 3 nodes, not 5"):
            async with MemoryCluster(5, data=tmp_path):
                pass
        with pytest.raises(SettingError, match="contains a memory cluster, not a tcp"):
            async with TcpCluster(data=tmp_path):
                pass
        with pytest.raises(SettingError, match="json"):
            async with MemoryCluster(data=tmp_path, state="memory"):
                pass
        async with MemoryCluster(3, data=tmp_path) as cluster:
            assert await cluster.get("k") == b"v"

    run(main())


def test_fresh_cluster_reports_the_removed_files_and_uses_the_new_settings(tmp_path: Path) -> None:
    run(with_one_value("memory", tmp_path))

    async def main() -> None:
        async with MemoryCluster(5, data=tmp_path, fresh=True) as cluster:
            assert any("n1.json" in remark and str(tmp_path) in remark for remark in cluster.info.remarks)
            assert len(cluster.members) == 5
            assert await cluster.get("k") is None

    run(main())


def test_directory_with_foreign_files_is_not_changed(tmp_path: Path) -> None:
    (tmp_path / "thesis.txt").write_text("years of work")

    async def main() -> None:
        for fresh in (False, True):
            with pytest.raises(DataError, match="choose an empty or a new directory"):
                async with MemoryCluster(data=tmp_path, fresh=fresh):
                    pass

    run(main())
    assert [path.name for path in tmp_path.iterdir()] == ["thesis.txt"]


async def test_data_directory_with_state_in_memory_stores_only_the_nodes(tmp_path: Path) -> None:
    async with MemoryCluster(5, data=tmp_path, state="memory") as cluster:
        await cluster.set("k", "v")
        assert cluster.info.data_dir is None
        assert any("only stores the nodes" in remark for remark in cluster.info.remarks)
    async with MemoryCluster(data=tmp_path) as cluster:
        assert len(cluster.members) == 5
        assert await cluster.get("k") is None


async def test_json_state_without_a_directory_lasts_as_long_as_the_cluster() -> None:
    async with MemoryCluster(state="json") as cluster:
        assert cluster.info.data_dir is None
        await cluster.set("k", "v")
        for server_id in ("n1", "n2", "n3"):
            await cluster.kill_node(server_id)
        for server_id in ("n1", "n2", "n3"):
            await cluster.start_node(server_id)
        assert await cluster.get("k") == b"v"


@pytest.mark.parametrize(
    ("settings", "fault"),
    [
        ({"nodes": 0}, "1 to 15 nodes"),
        ({"nodes": 16}, "1 to 15 nodes"),
        ({"state": "disk"}, "Choose memory, json or wal"),
        ({"fresh": True}, "no data_dir is given"),
    ],
)
@pytest.mark.parametrize("kind", [MemoryCluster, TcpCluster])
def test_invalid_settings_are_refused_by_the_constructor(
    kind: type[MemoryCluster] | type[TcpCluster], settings: dict[str, object], fault: str
) -> None:
    with pytest.raises(SettingError, match=fault):
        kind(**settings)  # type: ignore[arg-type]


def test_others_start_without_a_node_whose_file_is_empty(tmp_path):
    run(with_one_value("memory", tmp_path))
    (tmp_path / "n2.json").write_bytes(b"")

    async def main():
        async with make("memory", data=tmp_path) as cluster:
            assert any("n2.json is empty" in remark for remark in cluster.info.remarks)
            assert (await cluster.remove("n2")).status is AnswerStatus.OK

    run(main())


@pytest.mark.parametrize(("state", "file"), [("json", "n2.json"), ("wal", "n2/0000000001.wal")])
def test_advice_of_a_refused_start_leads_to_a_running_cluster(tmp_path, state, file):
    async def count_a_start():
        async with make("memory", 3, tmp_path, state) as cluster:
            return await cluster.incr("starts")

    run(count_a_start())
    with (tmp_path / file).open("r+b") as damaged:
        damaged.write(b"x" * 60)
    with pytest.raises(CorruptState) as error:
        run(count_a_start())
    named = re.search("without n2 once you have moved (.*) elsewhere", str(error.value))[1]
    Path(named).rename(tmp_path / "moved")
    assert run(count_a_start()) == 2
