"""The addresses of the other servers, which SENTINEL and CLUSTER need."""

import asyncio

import pytest

from tfraft.resp import redis_addresses
from tfraft.resp.redis_addresses import RedisAddresses

SERVERS = {"b": "b:1", "c": "c:1"}


async def test_lookup_does_not_wait_for_a_server_that_has_frozen(monkeypatch):
    monkeypatch.setattr(redis_addresses, "CACHE_S", 0.0)
    ports = {"b": "b:6379", "c": "c:6379"}

    async def get_address(server, address):
        return ports.get(server) or await asyncio.Future()

    async def look_up(addresses):
        found = asyncio.Future()
        addresses.look_up(SERVERS, found.set_result)
        return await found

    addresses = RedisAddresses(get_address)
    await look_up(addresses)
    ports.update(b="b:6380", c="")
    assert await look_up(addresses) == {"b": "b:6380", "c": "c:6379"}
    addresses.close()


@pytest.mark.virtual_time
async def test_lookup_that_raises_is_logged_and_leaves_out_only_that_server(caplog):
    async def get_address(server, address):
        return {"b": "b:6379"}[server]

    found = asyncio.Future()
    RedisAddresses(get_address).look_up(SERVERS, found.set_result)
    assert await found == {"b": "b:6379"}
    assert "KeyError: 'c'" in caplog.text
