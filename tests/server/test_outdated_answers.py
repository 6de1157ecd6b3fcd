"""A joining server finds the leader, although that has answered at a second address before its election."""

import asyncio
from types import SimpleNamespace

from tests.support.recorder import run_virtually
from tfraft.adapters.network.access.credentials import Credentials
from tfraft.server.joining.leader_search import LeaderFinder

VOTERS = {"a": "name of a", "b": "name of b"}


class FinderWithoutNetwork(LeaderFinder):
    leader_id = None

    async def _request_status(self, address):
        await asyncio.sleep({"seed a": 0.1, "seed b": 0.2}.get(address, 0.3))
        server_id = address[-1]
        return SimpleNamespace(
            server_id=server_id,
            cluster_id="cluster",
            role="leader" if server_id == self.leader_id else "follower",
            leader_id=self.leader_id,
            current_term=2 if self.leader_id else 1,
            last_index=1,
            last_term=1,
            commit_index=1,
            voters=VOTERS,
            old_voters={},
            learners={},
        )


def test_answer_from_an_address_that_is_no_longer_asked_does_not_hide_the_leader():
    async def leader_after_an_election():
        finder = FinderWithoutNetwork("c", ["seed a", "seed b"], "", Credentials())
        await finder.query()
        finder.leader_id = "b"
        return (await finder.query()).leader

    assert run_virtually(leader_after_an_election()) is not None
