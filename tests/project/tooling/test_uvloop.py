"""A failing test on a uvloop event loop fails instead of hanging."""

import asyncio

import pytest

uvloop = pytest.importorskip("uvloop", reason="needs Linux or macOS: uvloop")


def test_uvloop_with_an_open_server_can_be_closed() -> None:
    async def story() -> None:
        await asyncio.get_running_loop().create_server(asyncio.Protocol, "127.0.0.1", 0)
        raise AssertionError("before the server was closed")

    with (
        pytest.raises(AssertionError, match="before the server was closed"),
        asyncio.Runner(loop_factory=uvloop.new_event_loop) as runner,
    ):
        runner.run(story())
