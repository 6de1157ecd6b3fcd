"""Few writes with large replies are open at a time, as the writes of a node's other clients queue behind them."""

import pytest

from tests.resp.resp_lab import lab, on_both_loops, requests
from tests.support.recorder import eventually
from tfraft.resp import reply_queue
from tfraft.resp.gateway.write_batcher import BATCH_VALUES
from tfraft.store.transactions import split_commands

COUNT = 150
pytestmark = pytest.mark.parametrize(
    "write",
    [
        "HGETEX h PERSIST FIELDS 1 f",
        "MULTI\nGETEX k PERSIST\nEXEC",
        pytest.param("EVAL return(redis.call('GETEX','k','PERSIST')) 0", marks=pytest.mark.lua),
    ],
)


async def first_two_rounds(write, value):
    """How many writes of a pipeline are sent at first, and how many after their answers."""
    async with lab() as one:
        client, counts = await one.client(), []
        await client.replies_to(requests(f"SET k {value}\nHSET h f {value}"))
        one.gateway.holds = True
        (connection,) = one.server.connections
        connection.data_received(requests(write) * COUNT)
        for _ in range(2):
            await eventually(lambda: one.gateway.held)
            counts.append(sum(len(split_commands(request.command)) for request, _ in one.gateway.held))
            one.gateway.release()
        return counts


@on_both_loops
async def test_few_writes_with_large_replies_are_sent_together(write, monkeypatch):
    monkeypatch.setattr(reply_queue, "OPEN_BYTES", 20_000)
    first, second = await first_two_rounds(write, "x" * 5_000)
    assert first < reply_queue.FIRST_WRITE_WINDOW + BATCH_VALUES
    assert second <= 4


@on_both_loops
async def test_rest_of_a_pipeline_is_sent_together_after_small_replies(write):
    assert sum(await first_two_rounds(write, "x")) == COUNT
