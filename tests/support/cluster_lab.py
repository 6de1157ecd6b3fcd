"""Shared by the tests of local clusters: a parameter for both kinds, and functions that wait for a condition."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from tests.support.loops import in_virtual_time
from tests.support.recorder import DEADLINE_S, run
from tfraft.adapters.state.files import temporary_of
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.local import processes
from tfraft.clusters.local.memory import MemoryCluster
from tfraft.clusters.local.processes import ProcessCluster, TcpCluster
from tfraft.core.config import IN_PROCESS, RaftConfig
from tfraft.core.configuration import ServerId
from tfraft.node.settings import NodeSettings

__all__ = [
    "BOTH_KINDS",
    "AnyCluster",
    "QuickCluster",
    "caught_up",
    "leader_after",
    "leader_of",
    "make",
    "make_saves_fail",
    "others",
    "run",
    "until",
]

processes.STATUS_TIMEOUT_S = DEADLINE_S / 2  # Tests expect a status from each node that runs, however busy it is.

AnyCluster = MemoryCluster | ProcessCluster

CALM = RaftConfig(election_timeout_s=10.0)
BOTH_KINDS = pytest.mark.parametrize("kind", ["memory", pytest.param("tcp", marks=pytest.mark.process)])


class QuickCluster(MemoryCluster):
    """Has its first election in virtual time, unless it must wait for a disk."""

    async def _await_leader(self):
        election = super()._await_leader()
        await (in_virtual_time(election) if self._home is None else election)


def make(
    kind: str,
    nodes: int | None = None,
    data: Path | None = None,
    state: str | None = None,
    *,
    fresh: bool = False,
    calm: bool = False,
    settings: NodeSettings | None = None,
    redis_port: int | None = None,
    **raft: Any,
) -> AnyCluster:
    """A new cluster of this kind, not started yet; `raft` overrides settings of Raft.

    `calm` is for tests that need no election: processes then keep their leader on a busy machine, too."""
    if kind == "memory":
        config = replace(IN_PROCESS, **raft)
        return QuickCluster(
            nodes, data=data, state=state, fresh=fresh, settings=settings, config=config, redis_port=redis_port
        )
    config = replace(CALM if calm else RaftConfig(), **raft)
    return TcpCluster(
        nodes, data=data, state=state, fresh=fresh, settings=settings, config=config, redis_port=redis_port
    )


async def until(condition: Callable[[], Awaitable[object]]) -> None:
    """Wait until `condition` holds."""
    async with asyncio.timeout(DEADLINE_S):
        while not await condition():  # noqa: ASYNC110 -- the condition is at the other end of a network
            await asyncio.sleep(0.02)


async def caught_up(cluster: AnyCluster, *server_ids: ServerId) -> None:
    """Wait until these nodes, or all running nodes, have applied everything that the leader has committed."""
    names = server_ids or tuple(one.server_id for one in cluster.members if one.state is NodeState.RUNNING)

    async def level() -> bool:
        leader = cluster.leader
        lead = await cluster.status(leader[0]) if leader else None
        if lead is None or not 0 < lead.commit_index == lead.last_index:
            return False
        statuses = [await cluster.status(name) for name in names]
        return all(one is not None and one.last_applied == lead.commit_index for one in statuses)

    await until(level)


async def leader_after(cluster: AnyCluster, term: int) -> ServerId:
    """Wait for the event of a leader with a later term, and return that leader."""

    async def elected() -> bool:
        return cluster.leader is not None and cluster.leader[1] > term

    await until(elected)
    return leader_of(cluster)[0]


async def make_saves_fail(directory: Path, server_id: ServerId) -> Path:
    """Make saves of this node fail with a directory at the path of its next state file; remove it to let saves
    succeed again."""
    in_the_way = temporary_of(directory / f"{server_id}.json")

    async def put() -> bool:
        try:
            in_the_way.mkdir()
        except FileExistsError:  # A save is in progress.
            return False
        return True

    await until(put)
    return in_the_way


def leader_of(cluster: AnyCluster) -> tuple[ServerId, int]:
    """The current leader and its term; there must be one."""
    assert cluster.leader is not None, "nobody leads"
    return cluster.leader


def others(cluster: AnyCluster) -> list[ServerId]:
    """The nodes that do not lead, as far as the cluster knows."""
    leader, _ = leader_of(cluster)
    return [member.server_id for member in cluster.members if member.server_id != leader]
