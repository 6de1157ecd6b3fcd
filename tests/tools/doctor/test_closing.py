"""A server examines its cluster at each scrape, and rarely collects garbage."""

import pytest

from tests.tools.dashboard.test_proxy import unused_address
from tfraft.tools.doctor.facts_from_addresses import FactCollector


@pytest.mark.ci
async def test_stored_error_does_not_keep_its_call_alive():
    """For as long as a gRPC call exists, its closed channel keeps dialling the address."""
    async with FactCollector([unused_address()]) as collector:
        await collector.query()
        (reply,) = collector.replies.values()
    assert (reply.error.__traceback__, reply.error.__context__, reply.error.__cause__) == (None, None, None)
