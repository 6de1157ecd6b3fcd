"""A flipped bit on the disk of a node: the others restore the lost data, or the node reports the reason why not."""

from dataclasses import replace
from pathlib import Path

import pytest

from tests.support.cluster_lab import others, run, until
from tests.support.recorder import eventually
from tests.whole.process.accounts import (
    accounts,
    acknowledged,
    detail_of,
    equal,
    failed,
    failures,
    killed,
    leader_now,
    settled,
    state_of,
    under_load,
)
from tfraft.adapters.state.wal.segments_on_disk import METADATA_NAME, REPAIR_NAME
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.local.processes import TcpCluster
from tfraft.core.config import RaftConfig
from tfraft.core.configuration import ServerId
from tfraft.core.requests import AnswerStatus
from tfraft.errors import FOR_LOCAL_CLUSTERS, CorruptState
from tfraft.node.reporting.status import Event, EventKind
from tfraft.node.settings import NodeSettings

pytestmark = pytest.mark.process

CONFIG = RaftConfig(keep_entries=10)
SETTINGS = NodeSettings(snapshot_log_entries=100)


def log_of(directory: Path) -> Path:
    """The last segment that has a record."""
    return max(path for path in directory.glob("*.wal") if path.read_bytes()[64:96].strip(b"\0"))


def snapshot_of(directory: Path) -> Path:
    """The latest snapshot; a killed node may have left the previous one as well."""
    return max(directory.glob("*.snapshot"))


def flip(path: Path, offset: int) -> None:
    """Flip a bit of this byte. A negative offset counts from the last byte that is not zero."""
    data = bytearray(path.read_bytes())
    data[offset if offset >= 0 else len(data.rstrip(b"\0")) + offset] ^= 0x04
    path.write_bytes(data)


def in_log(directory: Path, offset: int) -> Path:
    flip(log_of(directory), offset)
    return log_of(directory)


def in_metadata(directory: Path, offset: int) -> Path:
    flip(directory / METADATA_NAME, offset)
    return directory / METADATA_NAME


def in_snapshot(directory: Path, offset: int) -> Path:
    flip(snapshot_of(directory), offset)
    return snapshot_of(directory)


PLACES = {
    "the preamble of a segment": (in_log, 30),
    "the header of a record": (in_log, 64 + 9),
    "the body of a record": (in_log, 64 + 32 + 30),
    "the end of the log": (in_log, -1),
    "the metadata": (in_metadata, 60),
    "the header of a snapshot": (in_snapshot, 40),
    "the data of a snapshot": (in_snapshot, -40),
}


def texts_of(events: list[Event], kind: EventKind, server_id: ServerId) -> list[str]:
    """The texts of all events of this kind from this node."""
    return [event.text for event in events if (event.kind, event.server_id) == (kind, server_id)]


async def repaired(cluster: TcpCluster, events: list[Event], server_id: ServerId, times: int = 1) -> None:
    """Wait until this node has reported its repair this number of times, and check that its status agrees."""
    await eventually(lambda: len(texts_of(events, EventKind.REPAIRED, server_id)) == times)
    status = await cluster.status(server_id)
    assert status is not None
    assert not status.repairing


@pytest.mark.slow
async def test_follower_with_a_flipped_bit_in_any_file_is_repaired(tmp_path: Path) -> None:
    """§3.8, §5.1: the others restore the acknowledged data before it votes again."""
    events: list[Event] = []
    make = TcpCluster(3, data=tmp_path, config=CONFIG, settings=SETTINGS)
    async with make as cluster, accounts(cluster, 4) as writers:
        cluster.observe(events.append)
        follower = others(cluster)[0]
        directory = tmp_path / follower
        async with under_load(writers):
            for times, (damage, offset) in enumerate(PLACES.values(), 1):
                await acknowledged(writers, 200)
                await killed(cluster, follower)
                damaged = damage(directory, offset)
                await cluster.start_node(follower)
                await repaired(cluster, events, follower, times)
                text = texts_of(events, EventKind.DAMAGED, follower)[-1]
                assert text.startswith(f"{follower} does not vote until it has recovered the damaged data")
                assert str(damaged) in text
                assert (directory / f"damaged-{times}" / damaged.name).exists()
        assert failures(writers) == []
        await settled(cluster, writers)
        # It can vote: there is a quorum only with it.
        leader, _ = await leader_now(cluster)
        gone = next(name for name in cluster.pids if name not in (follower, leader))
        await killed(cluster, gone)
        await cluster.set("k", "v")


async def test_damaged_follower_does_not_vote_before_it_is_repaired(tmp_path: Path) -> None:
    """§3.8: it may have voted already in the term of the candidate."""
    events: list[Event] = []
    # Without PreVote, each attempt is a vote request in a new term.
    config = replace(CONFIG, pre_vote=False)
    async with TcpCluster(3, data=tmp_path, config=config, settings=SETTINGS) as cluster:
        for number in range(50):
            await cluster.set(f"k{number}", "v")
        await equal(cluster)
        sound, term = await leader_now(cluster)
        damaged, gone = others(cluster)
        await killed(cluster, damaged, gone)
        in_log(tmp_path / damaged, 64 + 32 + 30)
        await eventually(lambda: cluster.leader is None)
        cluster.observe(events.append)
        await cluster.start_node(damaged)
        await eventually(lambda: len(texts_of(events, EventKind.REFUSED_VOTE, damaged)) >= 4)
        status = await cluster.status(damaged)
        assert status is not None
        assert (status.repairing, status.voted_for, status.last_index) == (True, None, 0)
        assert not texts_of(events, EventKind.CANDIDATE, damaged)
        why = f"{damaged} refuses {sound}: it has no vote until its disk is repaired"
        assert set(texts_of(events, EventKind.REFUSED_VOTE, damaged)) == {why}
        assert not [event for event in events if event.kind is EventKind.LEADER and event.term > term]
        await cluster.start_node(gone)
        await repaired(cluster, events, damaged)
        await equal(cluster)
        assert await cluster.get("k7") == b"v"


async def test_node_killed_during_its_repair_is_repaired_after_the_next_start(tmp_path: Path) -> None:
    events: list[Event] = []
    async with TcpCluster(3, data=tmp_path, config=CONFIG, settings=SETTINGS) as cluster:
        cluster.observe(events.append)
        for number in range(200):
            await cluster.set(f"k{number}", "v" * 100)
        follower = others(cluster)[0]
        await killed(cluster, follower)
        in_log(tmp_path / follower, 64 + 32 + 30)
        # It is unreachable, so it stays unrepaired.
        await cluster.partition([[follower]])
        for _ in range(2):
            await cluster.start_node(follower)
            await eventually(lambda: texts_of(events, EventKind.DAMAGED, follower))
            status = await cluster.status(follower)
            assert status is not None
            assert status.repairing
            await killed(cluster, follower)
        await cluster.heal()
        await cluster.start_node(follower)
        await repaired(cluster, events, follower)
        assert len(texts_of(events, EventKind.DAMAGED, follower)) == 1
        await equal(cluster)


async def test_node_with_a_damaged_repair_note_is_refused_and_can_be_replaced(tmp_path: Path) -> None:
    """The note records whether the node may vote, which must not be guessed."""
    events: list[Event] = []
    async with TcpCluster(3, data=tmp_path) as cluster:
        cluster.observe(events.append)
        await cluster.set("k", "v")
        follower = others(cluster)[0]
        await killed(cluster, follower)
        in_log(tmp_path / follower, 64 + 32 + 10)
        await cluster.start_node(follower)
        await repaired(cluster, events, follower)
        await cluster.stop_node(follower)
        note = tmp_path / follower / REPAIR_NAME
        flip(note, 40)
        with pytest.raises(CorruptState, match=f"{note} is damaged: "):
            await cluster.start_node(follower)
        assert state_of(cluster, follower) is NodeState.STOPPED
        assert (await cluster.remove(follower)).status is AnswerStatus.OK
        assert (await cluster.add())[1].status is AnswerStatus.OK
        await equal(cluster)
        assert await cluster.get("k") == b"v"


def test_cluster_with_only_damaged_nodes_reports_this_and_does_not_wait_forever(tmp_path: Path) -> None:
    """No node is left to repair them. The damaged data are still there, set aside."""

    async def first() -> None:
        async with TcpCluster(3, data=tmp_path) as cluster:
            await cluster.set("k", "v")
            await equal(cluster)

    async def again() -> None:
        async with TcpCluster(data=tmp_path, settings=NodeSettings(repair_patience_s=1.0)) as cluster:
            await failed(cluster, "n1", "n2", "n3")
            for server_id in ("n1", "n2", "n3"):
                assert detail_of(cluster, server_id).endswith(
                    f"{server_id} stops: no leader was found within 1 s to recover the damaged data: "
                    f"start the other servers, or {FOR_LOCAL_CLUSTERS}"
                )

            async def all_ended() -> bool:
                return not cluster.pids

            await until(all_ended)

    run(first())
    logs = {server_id: log_of(tmp_path / server_id).read_bytes() for server_id in ("n1", "n2", "n3")}
    for server_id in logs:
        in_log(tmp_path / server_id, 64 + 32 + 10)
    run(again())
    for server_id, log in logs.items():
        aside = log_of(tmp_path / server_id / "damaged-1").read_bytes()
        assert len(aside) == len(log)
        assert sum(one != other for one, other in zip(aside, log, strict=True)) == 1
