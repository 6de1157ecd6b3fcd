"""Tracks the unanswered attempts of one request: the copies that were sent to servers, and may still get an answer.

A leader that has not answered after half of a request's timeout may be frozen, so the client asks the other servers.
But the leader may also be busy with earlier requests. So the attempt continues meanwhile, and the first answer counts.

Each attempt includes the caller's remaining timeout. An overloaded server refuses every attempt that it cannot start in
that time (see `node/admission/backlog.py`). Once all attempts have been refused, it is certain that none was executed.
"""

import asyncio
import re
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import replace
from typing import Any, Final

from tfraft.client.retry import is_late, is_read, own_answers
from tfraft.client.sending.leader_search import MAX_UNANSWERED_READS, Deadline
from tfraft.core.configuration import ServerId
from tfraft.core.requests import (
    Answer,
    AnswerStatus,
    ClientBatch,
    ClientCall,
    ClientQuery,
    ClientRequest,
    NodeRequest,
    RegisterClient,
)

MAX_UNANSWERED_WRITES: Final = 3
"""Maximum number of unanswered attempts of a write at one server. One may have been lost, but each adds load."""
NO_ANSWER_YET: Final = Answer(AnswerStatus.TIMEOUT)
"""Placeholder for the answer of an attempt that is still waiting. Compare it with `is`."""

type Reply = tuple[ServerId, Answer]

_SCRIPT: Final = re.compile(rb"EVAL|FCALL", re.IGNORECASE)
_SCRIPT_WITHIN_BYTES: Final = 32
"""The name of a command is within this many bytes of the start of its encoding."""
_PRIORITY_BY_STATUS: Final = {
    AnswerStatus.OK: 3,
    AnswerStatus.FAILED: 3,
    AnswerStatus.TIMEOUT: 2,
    AnswerStatus.NOT_LEADER: 0,
}
"""If two attempts get different answers, the one with the higher priority is the answer to the request."""
_REFUSAL_PRIORITY: Final = 1
"""The priority of all other statuses."""


def runs_script(query: bytes) -> bool:
    """Whether an encoded query seems to call a script or a method."""
    return _SCRIPT.search(query, 0, _SCRIPT_WITHIN_BYTES) is not None


def may_queue(request: NodeRequest) -> bool:
    """Whether `request` may have to wait behind the scripts or the writes of other clients."""
    match request:
        case ClientRequest() | RegisterClient():
            return True
        case ClientQuery():
            return runs_script(request.query)
        case ClientBatch():
            return any(map(may_queue, request.requests))
        case _:
            return False


def with_timeout(request: NodeRequest, timeout_s: float) -> NodeRequest:
    """A copy of `request` that includes the caller's remaining timeout."""
    match request:
        case ClientRequest() | ClientQuery():
            return _call_with_timeout(request, timeout_s)
        case ClientBatch():
            return replace(request, requests=tuple(_call_with_timeout(call, timeout_s) for call in request.requests))
        case _:
            return request


def _call_with_timeout(call: ClientCall, timeout_s: float) -> ClientCall:
    match call:
        case ClientRequest(command, client_id, sequence_num, lowest_unanswered, in_order):
            # `replace` takes four times as long.
            return ClientRequest(command, client_id, sequence_num, lowest_unanswered, in_order, timeout_s)
        case ClientQuery():
            return replace(call, timeout_s=timeout_s)
        case _:
            return call


class OpenAttempts:
    """The attempts of one request whose answers have not been taken yet. Call `cancel` at the end."""

    __slots__ = ("_answers", "_arrival", "_loop", "_servers", "_tasks")

    def __init__(self) -> None:
        self._loop = asyncio.get_running_loop()
        self._tasks: list[asyncio.Task[None]] = []
        self._servers: list[ServerId] = []
        """The server of each attempt whose answer has not been taken yet. A server may appear several times."""
        self._answers: deque[tuple[ServerId, Answer | Exception]] = deque()
        self._arrival: asyncio.Future[None] | None = None
        """The future on which `next_answer` waits."""

    def __bool__(self) -> bool:
        return bool(self._servers)

    async def begin[T](
        self,
        server: ServerId,
        attempt: Awaitable[Answer],
        wait_s: float,
        continue_with: Callable[[Reply], Coroutine[Any, Any, T]],
    ) -> T:
        """Await the first attempt, pass its answer to `continue_with`, and return the result of that call.

        If there is no answer after `wait_s`, `continue_with` is started in a task with `NO_ANSWER_YET`, and the attempt
        continues until that task ends. Unlike `ask`, this needs no task for a prompt answer: a task for each write
        made a single caller 5 % slower."""
        interruption = asyncio.timeout(None)
        search: asyncio.Task[T] | None = None
        is_waiting = True

        def start_search() -> None:
            nonlocal search
            self._servers.append(server)
            search = self._loop.create_task(continue_with((server, NO_ANSWER_YET)), name="request of a tf-raft client")
            search.add_done_callback(interrupt)

        def interrupt(_: object) -> None:
            if is_waiting:
                interruption.reschedule(0)  # The timeout expires now, which ends the first attempt.

        timer = self._loop.call_later(wait_s, start_search)
        try:
            try:
                async with interruption:
                    answer = await attempt
            except TimeoutError:
                answer = Answer(AnswerStatus.TIMEOUT)
            finally:
                is_waiting = False
                timer.cancel()
            if search is None:
                return await continue_with((server, answer))
            self._add(server, answer)
            return await search
        finally:
            if search is not None:
                search.cancel()

    async def ask(
        self, server: ServerId, request: NodeRequest, send: Callable[[], Awaitable[Answer]], wait_s: float
    ) -> Reply:
        """Start an attempt at `server`, unless an answer is ready or the server has enough unanswered attempts.

        Returns the next answer of any attempt, with its server; `NO_ANSWER_YET` if there is none within `wait_s`."""
        unanswered = self._servers.count(server)
        limit = MAX_UNANSWERED_READS if is_read(request) else MAX_UNANSWERED_WRITES
        is_at_limit = unanswered >= limit
        if not self._answers and not is_at_limit:
            self._servers.append(server)
            self._tasks.append(self._loop.create_task(self._attempt(server, send), name="request of a tf-raft client"))
        reply = await self.next_answer(wait_s)
        if reply is None:
            return server, NO_ANSWER_YET
        return reply

    async def next_answer(self, wait_s: float | None = None) -> Reply | None:
        """The next answer, with its server; None if there is none within `wait_s`."""
        if not self._answers:
            self._arrival = self._loop.create_future()
            timer = None if wait_s is None else self._loop.call_later(wait_s, self._wake)
            try:
                await self._arrival
            finally:
                if timer is not None:
                    timer.cancel()
        if not self._answers:
            return None
        server, answer = self._answers.popleft()
        self._servers.remove(server)
        if isinstance(answer, Exception):
            raise answer
        return server, answer

    async def with_other_answers(self, request: NodeRequest, answer: Answer) -> Answer:
        """After a refusal for overload, wait for the other attempts. Returns the merged answer."""
        while self._servers and _is_overloaded(request, answer):
            reply = await self.next_answer()
            assert reply is not None, "each attempt ends with an answer"
            _, other_answer = reply
            answer = merged(request, answer, other_answer)
        return answer

    def cancel(self) -> None:
        """Stop waiting for the remaining answers."""
        if self._servers:
            for task in self._tasks:
                task.cancel()

    async def _attempt(self, server: ServerId, send: Callable[[], Awaitable[Answer]]) -> None:
        answer: Answer | Exception = Answer(AnswerStatus.TIMEOUT)
        try:
            answer = await send()
        except Exception as error:
            answer = error
        finally:
            self._add(server, answer)

    def _add(self, server: ServerId, answer: Answer | Exception) -> None:
        self._answers.append((server, answer))
        self._wake()

    def _wake(self) -> None:
        if self._arrival is not None and not self._arrival.done():
            self._arrival.set_result(None)


def merged(request: NodeRequest, first: Answer, second: Answer) -> Answer:
    """Merge the answers to two attempts: each request of a batch gets the answer with the higher priority."""
    pairs = zip(own_answers(request, first), own_answers(request, second), strict=True)
    answers = tuple(max(pair, key=_priority) for pair in pairs)
    if isinstance(request, ClientBatch):
        return Answer(AnswerStatus.OK, answers=answers)
    return answers[0]


def _priority(answer: Answer) -> int:
    return _PRIORITY_BY_STATUS.get(answer.status, _REFUSAL_PRIORITY)


def _is_overloaded(request: NodeRequest, answer: Answer) -> bool:
    return any(own.status is AnswerStatus.OVERLOADED for own in own_answers(request, answer))


def may_try_again(answer: Answer, deadline: Deadline) -> bool:
    """Whether to repeat a request that was refused because it could not begin in time.

    That is useful only if the deadline has been extended since, as in a pipeline."""
    return is_late(answer) and deadline.left_s > deadline.timeout_s / 2
