"""The write loop of the Python client: sends a list of writes in order, and has each executed once (§6.3).

Every write takes this way, and a lone one is a list of one. Each round sends the open writes again, or if there are
none, gives numbers to waiting ones (see `write.py`). A retry calls the loop again with the same writes.

**Full sessions.** A session refuses writes while it stores 1 MiB of responses that are not acknowledged. A refused
write gets a new number, so that it does not hold up the acknowledgement of later ones. It also moves to the session of
the next *lane*, so that a stream of large replies cannot starve it. Writes that hold their responses have lanes of
their own, since they wait for an ordinary write before they acknowledge anything.
"""

from collections.abc import Awaitable, Callable, Sequence
from functools import partial
from itertools import takewhile
from typing import Final, TypeAlias

from tfraft.client.retry import RequestOutcome, Result, is_session_full, result_of_write, result_or_raise
from tfraft.client.sending.large_writes import LARGE_BYTES, LargeWrites
from tfraft.client.sending.leader_search import Deadline
from tfraft.client.sending.retry_unknown import Retries
from tfraft.client.sending.session import SessionLanes
from tfraft.client.sending.write import Guard, Revise, Write
from tfraft.core.requests import Answer, AnswerStatus, ClientCall, ClientRequest, NodeRequest
from tfraft.errors import OutcomeUnknown, TfRaftError, Unavailable

LANES: Final = 3
_FIRST_LANE: Final = (False, 0)
"""Whether the writes of a lane hold their responses, and how often in a row they have been refused."""
_OK: Final = AnswerStatus.OK
"""Looking up a member of an enum is slow."""
_CANCELLED: Final = RequestOutcome(Answer(AnswerStatus.TIMEOUT, reason="the call was cancelled"))

Ask: TypeAlias = Callable[[NodeRequest, Deadline, str, Revise | None], Awaitable[tuple[Answer, bool]]]
AskAll: TypeAlias = Callable[[Sequence[ClientCall], Deadline, str, Revise | None], Awaitable[list[RequestOutcome]]]
"""`ClusterClient._ask` and `ClusterClient._ask_all`."""


class SessionWrites:
    """Sends writes with `ask` and `ask_all`, in the sessions of `lanes`."""

    def __init__(
        self,
        ask: Ask,
        ask_all: AskAll,
        lanes: SessionLanes,
        timeout_reason: Callable[[Deadline], str],
        new_retries: Callable[[float], Retries],
    ) -> None:
        self._ask = ask
        self._ask_all = ask_all
        self._lanes = lanes
        self._timeout_reason = timeout_reason
        self.new_retries = new_retries
        self._large_writes = LargeWrites()

    async def apply(self, command: bytes, deadline: Deadline, guard: Guard | None, revise: Revise | None) -> bytes:
        """See `ClusterClient.apply`. It makes the first attempt itself: the lists of `send` cost a fifth of a call."""
        write = Write(command, guard, revise)
        if len(command) < LARGE_BYTES and (session := self._lanes.ready(_FIRST_LANE, 1)) is not None:
            request = write.first_request(session, in_order=False)
            try:
                answer, maybe_executed = await self._ask(request, deadline, session.cluster_id, revise)
            except BaseException:
                session.end(request)
                raise
            if answer.status is _OK:
                session.end(request)
                return answer.response
            write.take(RequestOutcome(answer, maybe_executed))
        (result,) = await self.results([write], deadline)
        return result_or_raise(result)

    async def results(self, writes: Sequence[Write], deadline: Deadline) -> list[Result]:
        """Send `writes`, and return their results. The `retry` of an unknown one settles all unknown ones."""
        await self.send(writes, deadline)
        retries = self.new_retries(deadline.timeout_s)

        def result_of(write: Write) -> Result:
            result = write.result
            if isinstance(result, OutcomeUnknown) and not write.is_settled:
                retries.offer(result, partial(resume, write))
            return result

        async def resume(write: Write, timeout_s: float) -> bytes:
            await self.send(writes, Deadline(timeout_s), is_retry=True)
            return result_or_raise(result_of(write))

        for write in writes:
            write.revise = None
        return [result_of(write) for write in writes]

    async def send(self, writes: Sequence[Write], deadline: Deadline, *, is_retry: bool = False) -> None:
        """Send `writes` until all are settled, or one has an unknown outcome. Errors are in their results.

        If any remain unsettled, call this again with `is_retry`. That is also possible after a cancelled retry."""
        error: TfRaftError = Unavailable("it was not sent: an earlier write has no answer")
        try:
            async with self._large_writes.room(sum(len(write.command) for write in writes), deadline):
                await self._send_rounds(writes, deadline, is_retry=is_retry)
        except TimeoutError:
            error = Unavailable(self._timeout_reason(deadline))
        except TfRaftError as failure:
            error = failure
        finally:
            # A waiting write before an open one is left for the retry, which finds out whether it was overtaken.
            for write in takewhile(lambda write: not write.is_open, reversed(writes)):
                if not write.is_settled:
                    write.settle(error)

    async def _send_rounds(self, writes: Sequence[Write], deadline: Deadline, *, is_retry: bool) -> None:
        window = len(writes)
        refusals = 0
        must_try = is_retry and any(write.is_open for write in writes)
        while (left := _unsettled(writes)) and (must_try or not any(map(_stops_later_ones, writes))):
            must_try = False
            if batch := [write for write in left if write.is_open]:
                await self._attempt(batch, [write.next_request() for write in batch], deadline, is_retry=is_retry)
                continue
            batch = left[:window]
            if is_session_full(batch[0].answer):
                await self._large_writes.pause(sum(len(write.command) for write in batch), deadline)
            lane = batch[0].holds_response, min(refusals, LANES - 1)
            session = await self._lanes.get(lane, len(batch), deadline)
            requests = [write.first_request(session, in_order=len(batch) > 1) for write in batch]
            await self._attempt(batch, requests, deadline, is_retry=is_retry)
            # A refused write has been in the log all the same, so only as many are sent next as had room.
            accepted = sum(not is_session_full(write.answer) for write in batch)
            window = 2 * len(batch) if accepted == len(batch) else max(accepted, 1)
            refusals = 0 if accepted else refusals + 1

    async def _attempt(
        self, writes: list[Write], requests: list[ClientRequest], deadline: Deadline, *, is_retry: bool
    ) -> None:
        try:
            outcomes = await self._ask_all(requests, deadline, writes[0].session.cluster_id, writes[0].revise)
        except BaseException:
            for write in writes:
                if is_retry or write.holds_response:
                    write.take(_CANCELLED)
                else:  # No error offers a retry, so the session need not be retired.
                    write.settle(result_of_write(_CANCELLED.answer))
            raise
        for write, outcome in zip(writes, outcomes, strict=True):
            write.take(outcome)


def _unsettled(writes: Sequence[Write]) -> list[Write]:
    """The writes that are left. A waiting one is refused for good if a later one may have been executed."""
    left: list[Write] = []
    is_overtaken = False
    for write in reversed(writes):
        if write.is_settled:
            is_overtaken = is_overtaken or isinstance(write.result, bytes | OutcomeUnknown)
        elif is_overtaken and not write.is_open:
            write.settle(result_of_write(write.answer))
        else:
            left.append(write)
    return left[::-1]


def _stops_later_ones(write: Write) -> bool:
    """Whether `write` has got no answer, and this call cannot change that."""
    if write.is_open:
        return not is_session_full(write.answer)
    return write.is_settled and isinstance(write.result, OutcomeUnknown | Unavailable)
