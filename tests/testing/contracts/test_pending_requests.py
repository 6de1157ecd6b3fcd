"""The network contract names the rule that an adapter breaks if it leaves a request waiting."""

import asyncio

import pytest

from tfraft.testing.contracts import network


async def test_request_that_close_leaves_waiting_fails_with_the_rule(monkeypatch):
    monkeypatch.setattr(network, "PENDING_REQUEST_S", 0)
    request = asyncio.create_task(asyncio.Event().wait())
    with pytest.raises(pytest.fail.Exception, match=r"PeerConnection\.close must end each pending request at once"):
        await network.expect_timeout(request, "PeerConnection.close")
