"""Generates random membership changes, and checks whether a configuration reflects a change (ch. 4)."""

from collections.abc import Callable
from dataclasses import replace
from typing import assert_never

from tfraft.core.configuration import Configuration, ServerId
from tfraft.core.requests import AddServer, ChangeServers, MembershipChange, RemoveServer, UpdateServer
from tfraft.testing.simulator.random_streams import Draw, pick, sample


def is_done(request: MembershipChange, configuration: Configuration) -> bool:
    """Whether `configuration` is the result of `request`."""
    match request:
        case AddServer(new_server=server, learner=True):
            return configuration.is_learner(server)
        case AddServer(new_server=server):
            return any(server == voter for voter, _ in configuration.voters)
        case RemoveServer(old_server=server):
            return server not in configuration.members
        case UpdateServer(server=server, address=address):
            return configuration.address_of(server) == address
        case ChangeServers(voters=voters):
            return not configuration.is_joint and configuration.voters == tuple(sorted(voters))
        case _:
            assert_never(request)


class RandomChanges:
    """Generates random changes that make sense for a configuration. `newcomer` returns a server to add."""

    def __init__(self, draw: Draw, fewest_voters: int, most_voters: int, newcomer: Callable[[], ServerId]) -> None:
        self._draw = draw
        self._fewest_voters = fewest_voters
        self._most_voters = most_voters
        self._newcomer = newcomer

    def next(self, configuration: Configuration, configuration_index: int, leader: ServerId) -> MembershipChange:
        """A random change. Some are conditional on the current configuration index, and a few on an outdated one."""
        request = self._change(configuration, leader)
        chance = self._draw()
        if chance < 0.2:
            return replace(request, configuration_index=configuration_index)
        if chance < 0.25:
            return replace(request, configuration_index=max(configuration_index - 1, 0))
        return request

    def _change(self, configuration: Configuration, leader: ServerId) -> MembershipChange:
        voters = configuration.ids
        learners = [learner for learner, _ in configuration.learners]
        kind = self._draw()
        if kind < 0.08:
            member = pick(self._draw, configuration.members)
            return UpdateServer(member, f"{member}@{int(self._draw() * 1000)}")
        if kind < 0.13 and configuration.removed:
            # An error of the operator: ids cannot be reused.
            return AddServer(pick(self._draw, configuration.removed))
        if kind < 0.35:
            return self._replace_several(configuration)
        if kind < 0.55 and learners:
            learner = pick(self._draw, learners)
            return RemoveServer(learner) if self._draw() < 0.3 else AddServer(learner)
        must_grow = len(voters) <= self._fewest_voters
        may_grow = len(voters) < self._most_voters
        if must_grow or (may_grow and self._draw() < 0.5):
            server = self._newcomer()
            return AddServer(server, server, learner=self._draw() < 0.4, force=self._draw() < 0.2)
        leaving = leader if self._draw() < 0.3 else pick(self._draw, voters)
        return RemoveServer(leaving, force=self._draw() < 0.2)

    def _replace_several(self, configuration: Configuration) -> ChangeServers:
        """Replace one to three voters with about as many others."""
        voters = dict(configuration.voters)
        replaced = sample(self._draw, sorted(voters), 1 + int(self._draw() * 3))
        kept = {voter: address for voter, address in voters.items() if voter not in replaced}
        max_newcomers = min(len(replaced) + 1, self._most_voters - len(kept))
        min_newcomers = max(self._fewest_voters - len(kept), 1 if not kept else 0)
        newcomer_count = min_newcomers + int(self._draw() * (max_newcomers - min_newcomers + 1))
        newcomers: set[ServerId] = set()
        while len(newcomers) < newcomer_count:
            newcomers.add(self._newcomer())
        new_voters = kept | {server: server for server in newcomers}
        return ChangeServers(tuple(sorted(new_voters.items())))
