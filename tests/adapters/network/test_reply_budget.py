"""When reads with large replies are repeated, in virtual time."""

import asyncio

from tests.adapters.network.tcp_lab import OK
from tests.support.recorder import run_virtually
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


def test_next_read_is_repeated_when_the_earlier_reply_is_read():
    async def story():
        first, second, third = three_reads()
        await asyncio.sleep(SOON_S)
        assert (second.unread_bytes, third.unread_bytes) == (0, 0)
        first.unread_bytes = 0
        await asyncio.sleep(SOON_S)
        assert (second.unread_bytes, third.unread_bytes) == (BUDGET_BYTES, 0)

    run_virtually(story())


def test_client_that_does_not_read_delays_others_only_briefly():
    async def story():
        _, second, _ = three_reads()
        await asyncio.sleep(COUNTS_FOR_S + SOON_S)
        assert second.unread_bytes

    run_virtually(story())


def test_read_of_a_closed_connection_is_not_repeated():
    async def story():
        first, second, third = three_reads()
        first.unread_bytes = 0
        second.budget.forget(second)
        await asyncio.sleep(SOON_S)
        assert (second.unread_bytes, third.unread_bytes) == (0, BUDGET_BYTES)

    run_virtually(story())
