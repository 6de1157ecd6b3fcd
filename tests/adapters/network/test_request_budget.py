"""The order in which connections may read large requests, in virtual time."""

import asyncio

import pytest

from tests.support.recorder import run_virtually
from tfraft.adapters.network.request_budget import (
    BUDGET_BYTES,
    CHECK_INTERVAL_S,
    GRANT_BYTES,
    MAX_BYTES,
    SLOW_CHECKS,
    STALLED_CHECKS,
    RequestBudget,
    Share,
)

MIB = 1024 * 1024
READ_BYTES = 256 * 1024
SLOW_S = (SLOW_CHECKS + 1) * CHECK_INTERVAL_S
STALLED_S = (STALLED_CHECKS + 1) * CHECK_INTERVAL_S


class Connection:
    """Reads whenever the budget allows it."""

    def __init__(self, budget):
        self.budget = budget
        self.has_grant = asyncio.Event()
        self.share = Share(self.has_grant.set, self.drop)
        self.held_bytes = 0
        self.is_dropped = False

    def drop(self):
        self.is_dropped = True

    async def receive(self, size_bytes):
        for _ in range(size_bytes // READ_BYTES):
            self.held_bytes += READ_BYTES
            self.share.count_received(READ_BYTES)
            self.budget.update(self.share, self.held_bytes, is_executing=False)
            self.has_grant.clear()
            await (self.has_grant.wait() if self.share.is_waiting else asyncio.sleep(0))

    def execute(self):
        self.budget.update(self.share, self.held_bytes, is_executing=True)

    def answer(self):
        self.held_bytes = 0
        self.budget.release(self.share)


async def duration_of(awaitable):
    began = asyncio.get_running_loop().time()
    await awaitable
    return asyncio.get_running_loop().time() - began


def test_crowd_holds_the_budget_and_one_request_besides_its_first_reads():
    async def story():
        budget = RequestBudget()
        crowd = [Connection(budget) for _ in range(40)]
        totals = []

        async def write(connection):
            await connection.receive(8 * MIB)
            connection.execute()
            await asyncio.sleep(0.5)
            totals.append(sum(one.held_bytes for one in crowd))
            connection.answer()

        await asyncio.gather(*map(write, crowd))
        assert max(totals) <= BUDGET_BYTES + 8 * MIB + len(crowd) * READ_BYTES

    run_virtually(story(), limit_s=100)


@pytest.mark.virtual_time
async def test_requests_above_the_budget_arrive_in_the_order_of_their_beginnings():
    budget = RequestBudget()
    order = []

    async def write(number):
        connection = Connection(budget)
        await connection.receive(MAX_BYTES + MIB)
        order.append(number)
        connection.answer()

    await asyncio.gather(*map(write, range(4)))
    assert order == [0, 1, 2, 3]


@pytest.mark.virtual_time
async def test_endless_pipeline_gives_way_once_it_has_an_answer():
    budget = RequestBudget()
    pipeline = Connection(budget)
    await pipeline.receive(BUDGET_BYTES + GRANT_BYTES)
    pipeline.execute()
    other = Share(lambda: None, lambda: None)
    budget.update(other, MIB, is_executing=False)
    pipeline.share.count_received(GRANT_BYTES)
    budget.update(pipeline.share, BUDGET_BYTES, is_executing=False)
    await asyncio.sleep(0)
    assert pipeline.share.is_waiting
    assert not other.is_waiting


@pytest.mark.virtual_time
async def test_request_that_is_being_executed_keeps_its_memory_however_long_that_takes():
    budget = RequestBudget()
    first = Connection(budget)
    await first.receive(MAX_BYTES)
    first.execute()
    asyncio.get_running_loop().call_later(2 * STALLED_S, first.answer)
    assert await duration_of(Connection(budget).receive(MIB)) >= 2 * STALLED_S - CHECK_INTERVAL_S
    assert not first.is_dropped


@pytest.mark.virtual_time
async def test_stalled_client_delays_others_briefly_and_keeps_its_request():
    budget = RequestBudget()
    stalled = Connection(budget)
    await stalled.receive(2 * BUDGET_BYTES)
    assert await duration_of(Connection(budget).receive(8 * MIB)) < SLOW_S
    assert not stalled.is_dropped


@pytest.mark.virtual_time
async def test_stalled_client_loses_its_request_if_others_need_the_memory():
    budget = RequestBudget()
    stalled = Connection(budget)
    await stalled.receive(MAX_BYTES)
    assert await duration_of(Connection(budget).receive(MIB)) < STALLED_S
    assert stalled.is_dropped


@pytest.mark.virtual_time
async def test_stalled_client_keeps_its_request_while_no_other_waits():
    stalled = Connection(RequestBudget())
    await stalled.receive(MAX_BYTES)
    await asyncio.sleep(2 * STALLED_S)
    assert not stalled.is_dropped


@pytest.mark.virtual_time
async def test_slow_client_keeps_its_request_although_others_wait():
    budget = RequestBudget()
    slow = Connection(budget)
    await slow.receive(MAX_BYTES)
    other = asyncio.create_task(Connection(budget).receive(MIB))
    for _ in range(4):
        await asyncio.sleep(STALLED_S / 2)
        slow.share.count_received(1000)
    assert not slow.is_dropped
    slow.answer()
    await other
