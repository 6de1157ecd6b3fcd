"""A leader whose clock is slow does not move dates, such as those of EXAT, into the future."""

import asyncio
import time
from contextlib import asynccontextmanager

import pytest

from tests.support.hosted import Hosted
from tests.support.recorder import DEADLINE_S, eventually
from tests.support.systems import TAKES_SECONDS
from tfraft.core.messages import TimeoutNow
from tfraft.core.requests import ClientRequest
from tfraft.node.service.equipment import Equipment
from tfraft.server.resource_limits import resources_of
from tfraft.store import codec

pytestmark = TAKES_SECONDS

SLOW_S = 600


async def reply_at(node, *words):
    answer = asyncio.get_running_loop().create_future()
    node.request(ClientRequest(codec.encode([str(word).encode() for word in words])), answer.set_result)
    return (await asyncio.wait_for(answer, DEADLINE_S)).response


@asynccontextmanager
async def slow_leader(directory):
    """The node n2, whose clock is slow. It has just taken over from n1, which has crashed."""
    equipment = Equipment(resources=resources_of(directory, 0, 0))
    async with Hosted("n1", "n2", "n3", equipment_of=lambda name: equipment) as hosted:
        assert await hosted.leader() == "n1"
        slow = hosted.nodes["n2"]
        clock = slow.service.node.clock
        clock.wall_clock = lambda: time.time() - SLOW_S
        watch = asyncio.create_task(slow.service.limits.watch())
        try:
            await reply_at(hosted.nodes["n1"], "SET", "k", "old")
            last_index = hosted.nodes["n1"].raft.state.log.last_index
            await eventually(lambda: slow.raft.state.last_applied >= last_index)
            await eventually(lambda: clock.trusted_wall_ms(hosted.nodes) > 1000 * (time.time() - SLOW_S / 2))
            hosted.nodes["n1"].halt()
            slow.receive(TimeoutNow(slow.raft.state.current_term, "n1"))
            await hosted.stop("n1")
            assert await hosted.leader() == "n2"
            yield slow
        finally:
            watch.cancel()


async def test_future_date_is_kept(tmp_path):
    async with slow_leader(tmp_path) as leader:
        date_s = int(time.time()) + 3600
        await reply_at(leader, "SET", "k", "new", "EXAT", date_s)
        assert int((await reply_at(leader, "EXPIRETIME", "k"))[1:]) == pytest.approx(date_s, abs=SLOW_S / 10)


async def test_past_date_deletes_the_key(tmp_path):
    async with slow_leader(tmp_path) as leader:
        await reply_at(leader, "EXPIREAT", "k", int(time.time()) - SLOW_S // 2)
        assert await reply_at(leader, "EXISTS", "k") == b":0\r\n"
