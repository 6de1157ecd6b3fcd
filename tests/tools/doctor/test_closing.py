"""A server examines its cluster at each scrape, and rarely collects garbage."""

import gc
import weakref

import pytest

from tests.tools.dashboard.test_proxy import unused_address
from tfraft.tools.doctor.facts_from_addresses import FactCollector


@pytest.mark.ci
async def test_failed_request_is_freed_without_the_garbage_collector():
    """For as long as its gRPC call exists, the closed channel keeps dialling the address."""
    gc.disable()
    try:
        async with FactCollector([unused_address()]) as collector:
            await collector.query()
            admin = weakref.ref(collector.admin(collector.seeds[0]))
        assert admin() is None
    finally:
        gc.enable()
