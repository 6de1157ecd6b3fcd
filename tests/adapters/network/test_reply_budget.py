"""When reads with large replies are repeated, in virtual time."""

import asyncio

import pytest

from tests.adapters.network.tcp_lab import OK
from tfraft.adapters.network.reply_budget import BUDGET_BYTES, COUNTS_FOR_S, PostponedRead, ReplyBudget

SOON_S = COUNTS_FOR_S / 10


class Reader:
    """A connection whose repeated reads are answered at once, and then remain unread."""

    def __init__(self, budget):
        self.budget = budget
        self.unread_bytes = 0

    def read(self):
        if self.budget.admit(self):
            self.on_answer(OK)
        else:
            self.budget.postpone(PostponedRead(self, BUDGET_BYTES, lambda on_answer: on_answer(OK), self.on_answer))

    def on_answer(self, answer):
        self.unread_bytes = BUDGET_BYTES


def three_reads():
    budget = ReplyBudget()
    readers = [Reader(budget) for _ in range(3)]
    for reader in readers:
        reader.read()
    return readers


@pytest.mark.virtual_time
async def test_next_read_is_repeated_when_the_earlier_reply_is_read():
    first, second, third = three_reads()
    await asyncio.sleep(SOON_S)
    assert (second.unread_bytes, third.unread_bytes) == (0, 0)
    first.unread_bytes = 0
    await asyncio.sleep(SOON_S)
    assert (second.unread_bytes, third.unread_bytes) == (BUDGET_BYTES, 0)


@pytest.mark.virtual_time
async def test_client_that_does_not_read_delays_others_only_briefly():
    _, second, _ = three_reads()
    await asyncio.sleep(COUNTS_FOR_S + SOON_S)
    assert second.unread_bytes


@pytest.mark.virtual_time
async def test_read_of_a_closed_connection_is_not_repeated():
    first, second, third = three_reads()
    first.unread_bytes = 0
    second.budget.forget(second)
    await asyncio.sleep(SOON_S)
    assert (second.unread_bytes, third.unread_bytes) == (0, BUDGET_BYTES)
