"""The first election of a server process."""

from tests.support.hosted import Hosted
from tfraft import RaftConfig


async def test_only_voter_leads_without_waiting_for_its_election_timeout():
    async with Hosted("n1", config=RaftConfig(election_timeout_s=3600)) as hosted:
        assert await hosted.leader() == "n1"
