"""A follower returns a reply that is larger than any request."""

import pytest
from redis import Redis

from tests.support.server_processes import CALM, Site

pytestmark = [pytest.mark.process, pytest.mark.slow]


def test_pop_of_40_mb_passes_through_a_follower_over_grpc(tmp_path):
    value = bytes(10**6)
    with Site(tmp_path) as site:
        for name in "n1", "n2":
            site.found_or_join(name, CALM, "--transport=grpc", "--resp-listen", site.address(f"redis of {name}"))
        site.wait_for_voters("n1", "n2")
        # After writes of its own, the follower would forward the pop in a batch, whose answer comes in pieces.
        with Redis.from_url(f"redis://{site.address('redis of n1')}", socket_timeout=None) as leader:
            for _ in range(40):
                leader.rpush("list", value)
        with Redis.from_url(f"redis://{site.address('redis of n2')}", socket_timeout=None) as follower:
            assert follower.lpop("list", 40).count(value) == 40
