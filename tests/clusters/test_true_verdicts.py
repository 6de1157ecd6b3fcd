"""In random scenes, each statement about votes, the quorum and health is compared with what the nodes then do."""

import asyncio
import re
from contextlib import asynccontextmanager, suppress
from random import Random

import pytest

from tests.support.changed_core import let_half_commit
from tfraft import MemoryCluster, open_cluster
from tfraft.clusters.cluster import NodeState
from tfraft.clusters.directing import quorum_of
from tfraft.clusters.health import is_healthy, quorum_after_partition, quorum_without
from tfraft.core import election
from tfraft.errors import Refused, SettingError, TfRaftError, Unavailable
from tfraft.tools.doctor.facts_from_cluster import facts_of
from tfraft.tools.doctor.rules import examine

pytestmark = pytest.mark.virtual_time

SEEDS = [1, *(pytest.param(seed, marks=pytest.mark.slow) for seed in range(2, 100))]
ROUNDS = 3
"""A candidate may need one election to learn the latest term, and another because its voters have voted in that."""


def nodes_in(cluster, state=NodeState.RUNNING):
    return [member.server_id for member in cluster.members if member.state is state]


class Scene:
    """Random moves in a cluster with manual elections."""

    def __init__(self, cluster, seed):
        self.cluster = cluster
        self.rng = Random(seed)

    def any_node(self):
        return self.rng.choice(nodes_in(self.cluster))

    def some_nodes(self):
        nodes = [member.server_id for member in self.cluster.members]
        return self.rng.sample(nodes, self.rng.randrange(1, len(nodes)))

    async def leaders(self):
        return [node for node in nodes_in(self.cluster) if (await self.cluster.status(node)).role == "leader"]

    async def kill(self):
        if len(nodes_in(self.cluster)) > 2:
            await self.cluster.kill_node(self.any_node())

    async def start(self):
        for node in nodes_in(self.cluster, NodeState.KILLED)[:1]:
            await self.cluster.start_node(node)

    async def partition(self):
        await self.cluster.partition([self.some_nodes()])

    async def cut(self):
        await self.cluster.cut(*self.rng.sample(nodes_in(self.cluster), 2))

    async def write(self):
        for leader in await self.leaders():
            await self.cluster.execute_on(leader, ["SET", "x", "1"])

    async def time_out(self):
        with suppress(SettingError):  # It leads, or has no vote.
            await self.cluster.time_out(self.any_node())

    async def interrupt_a_change_of_members(self):
        """Leave a new configuration on the nodes of one side only."""
        await self.cluster.inject("hold", "n1", amount=2)
        is_joint = self.rng.choice([True, False])
        change = self.cluster.change(self.some_nodes()) if is_joint else self.cluster.remove(self.any_node())
        changing = asyncio.create_task(change)
        await asyncio.wait([changing], timeout=0.1)
        changing.cancel()
        with suppress(asyncio.CancelledError, TfRaftError):
            await changing
        await self.partition()
        await self.cluster.inject("hold", "n1", amount=0)

    async def play(self, changes_members):
        if changes_members and self.rng.choice([True, False]):
            await self.interrupt_a_change_of_members()
        moves = [self.kill, self.start, self.partition, self.cut, self.cut, self.write, self.time_out]
        for move in self.rng.choices(moves, k=self.rng.randrange(6)):
            await self.cluster.settle()
            await move()
        await self.cluster.settle()

    async def answers_a_read(self, node):
        """Unlike a write, a read that fails leaves the logs as they are. It needs a committed entry, and a quorum."""
        try:
            await self.cluster.execute_on(node, ["GET", "x"])
        except Refused, Unavailable, SettingError:
            return False
        return True

    async def can_serve(self):
        """Whether a leader serves clients, now or after any node has timed out."""
        for leader in await self.leaders():
            if await self.answers_a_read(leader):
                return True
        for node in nodes_in(self.cluster):
            for _ in range(ROUNDS):
                with suppress(SettingError):
                    if "leads term" in await self.cluster.time_out(node) and await self.has_working_leader(node):
                        return True
        return False

    async def has_working_leader(self, node):
        status = await self.cluster.status(node)
        return status.commit_index == status.last_index


@pytest.fixture(params=["majorities", "flexible"])
def played(request, monkeypatch):
    """Plays the scene of a seed. Changes of members rely on majorities, so flexible quorums have none."""
    is_flexible = request.param == "flexible"
    if is_flexible:
        let_half_commit(monkeypatch)

    @asynccontextmanager
    async def play(seed):
        async with open_cluster("memory", 4 if is_flexible else 3 + seed % 3, manual=True) as cluster:
            scene = Scene(cluster, seed)
            await scene.play(changes_members=not is_flexible)
            yield scene

    return play


@pytest.mark.parametrize("seed", SEEDS)
async def test_quorum_holds_exactly_if_the_cluster_can_serve(played, seed):
    async with played(seed) as scene:
        quorum = await quorum_of(scene.cluster)
        assert quorum.holds == await scene.can_serve(), quorum


@pytest.mark.parametrize("seed", SEEDS)
async def test_cluster_with_timers_commits_exactly_if_its_quorum_holds(seed):
    async with MemoryCluster(3 + seed % 3, seed=seed) as cluster:
        await cluster.set("x", "0")
        await cluster.settle()
        scene = Scene(cluster, seed)
        for move in scene.rng.choices([scene.kill, scene.partition, scene.cut, scene.cut], k=3):
            await move()
        quorum = await quorum_of(cluster)
        assert quorum.holds == await commits(cluster), quorum.sentence()


async def commits(cluster):
    try:
        await cluster.execute([b"SET", b"x", b"1"], timeout_s=5)
    except TfRaftError:
        return False
    return True


@pytest.mark.parametrize("seed", SEEDS)
async def test_cluster_serves_after_the_losses_that_it_has_promised(played, seed):
    async with played(seed) as scene:
        quorum = await quorum_of(scene.cluster)
        for node in scene.rng.sample(nodes_in(scene.cluster), quorum.can_lose):
            await scene.cluster.kill_node(node)
        assert not quorum.can_lose or await scene.can_serve(), quorum


@pytest.mark.parametrize("seed", SEEDS)
async def test_preview_of_a_fault_is_the_verdict_after_it(played, seed):
    async with played(seed) as scene:
        health = (await quorum_of(scene.cluster)).health
        node = scene.any_node()
        if seed % 2:
            preview = quorum_without(health, node)
            await scene.cluster.kill_node(node)
        else:
            preview = quorum_after_partition(health, [[node]])
            groups = [[other for other in group if other != node] for group in scene.cluster.network.groups]
            await scene.cluster.partition([*filter(None, groups), [node]])
        assert preview.holds == await scene.can_serve(), preview


@pytest.mark.parametrize("seed", SEEDS)
async def test_doctor_gives_the_verdict_of_status(played, seed):
    async with played(seed) as scene:
        quorum = await quorum_of(scene.cluster)
        found = {diagnosis.name for diagnosis in examine(await facts_of(scene.cluster))}
        assert ("no-quorum" in found) == (not quorum.holds)
        assert ("no-spare" in found) == (quorum.holds and quorum.can_lose == 0)
        assert found or is_healthy(quorum)


@pytest.mark.parametrize("seed", SEEDS)
async def test_timeout_names_the_votes_that_have_reached_the_core(played, seed, monkeypatch):
    received = set()
    handle_reply = election.on_request_vote_reply

    def record_vote(raft, reply):
        if reply.vote_granted:
            received.add(reply.server_id)
        handle_reply(raft, reply)

    monkeypatch.setattr(election, "on_request_vote_reply", record_vote)
    async with played(seed) as scene:
        for node in nodes_in(scene.cluster):
            status = await scene.cluster.status(node)
            own_vote = {node} & {*status.voters, *status.old_voters}
            received.clear()
            with suppress(SettingError):
                named = re.search(r"Votes: (.*?) \(", await scene.cluster.time_out(node))[1].split()
                assert set(named) - {"none"} == own_vote | received
