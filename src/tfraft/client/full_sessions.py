"""Writes that were refused because their session stores 1 MiB of responses, which the next request acknowledges.

Such a write is sent again with a new number, so that it does not hold up the acknowledgement of later ones. But if an
earlier attempt has had no answer, that may still arrive when the session has room again. The write then keeps its
number, until it is executed, or is refused although all lower numbers are acknowledged. From then on, only the
acknowledgement of a higher number makes room, which also rules out the earlier attempt.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import Final

from tfraft.client.leader_search import Deadline
from tfraft.client.retry import RequestOutcome, is_overtaken, is_session_full
from tfraft.client.session import ClientSession
from tfraft.core.requests import AnswerStatus, ClientRequest

PAUSE_S: Final = 0.005
REPEATED_BYTES_PER_S: Final = 20e6
"""Refused writes are sent again at this rate. Each attempt takes its room in the log."""


def refused_at_the_end(outcomes: Sequence[RequestOutcome]) -> int:
    """How many of the last writes of a batch can be sent again with new numbers, and still keep their order."""

    def needs_new_number(outcome: RequestOutcome) -> bool:
        return is_overtaken(outcome.answer) or (is_session_full(outcome.answer) and not outcome.maybe_executed)

    return len(list(takewhile(needs_new_number, reversed(outcomes))))


def _open_at_the_end(outcomes: Sequence[RequestOutcome]) -> int:
    """How many of the last writes of a batch have found their session full, and have an attempt without an answer."""
    return len(list(takewhile(lambda one: is_session_full(one.answer) and one.maybe_executed, reversed(outcomes))))


class FullSessions:
    """The refused writes of one client."""

    def __init__(self) -> None:
        self._waiting_bytes = 0

    async def pause(self, size_bytes: int, deadline: Deadline) -> None:
        """Wait behind the other refused writes, with commands of this size."""
        pause_s = PAUSE_S + self._waiting_bytes / REPEATED_BYTES_PER_S
        self._waiting_bytes += size_bytes
        try:
            await asyncio.sleep(min(pause_s, deadline.left_s / 2))
        finally:
            self._waiting_bytes -= size_bytes

    async def settle(
        self,
        session: ClientSession,
        requests: Sequence[ClientRequest],
        outcomes: list[RequestOutcome],
        ask: Callable[[Sequence[ClientRequest]], Awaitable[list[RequestOutcome]]],
        deadline: Deadline,
    ) -> list[RequestOutcome]:
        """The `outcomes` of consecutive `requests`, after the refused ones with an open attempt were sent again."""
        lowest: int | None = requests[0].lowest_unanswered
        while count := _open_at_the_end(outcomes):
            refused = requests[-count:]
            if lowest == refused[0].sequence_num:
                return [*outcomes[:-count], *(RequestOutcome(one.answer) for one in outcomes[-count:])]
            await self.pause(sum(len(request.command) for request in refused), deadline)
            pairs = zip(requests, outcomes, strict=True)
            answered = {request.sequence_num for request, one in pairs if one.answer.status is AnswerStatus.OK}
            if (lowest := session.lowest_besides(answered)) is None:
                break
            later = await ask([replace(request, lowest_unanswered=lowest) for request in refused])
            outcomes = [*outcomes[:-count], *(RequestOutcome(one.answer, maybe_executed=True) for one in later)]
        return outcomes
