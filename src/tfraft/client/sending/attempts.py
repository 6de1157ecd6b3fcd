"""The attempts of one request that wait for their answers at the same time.

A leader that has not answered after half of a request's time may be frozen, so the client asks the other servers. But
it may also be busy with earlier requests. So the attempt stays open meanwhile, and whichever answers first counts.

Each attempt tells the server how long the caller still waits. An overloaded server refuses all attempts that it cannot
begin by then (see `node/service/backlog.py`), and once they are all answered, it is certain that nothing was executed.
"""

import asyncio
import re
from collections import deque
from collections.abc import Awaitable, Callable, Coroutine
from dataclasses import replace
from typing import Any, Final, TypeAlias, TypeVar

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

MAX_OPEN_WRITES: Final = 3
"""How many open attempts of a write one server gets. They may have been lost, but each adds to the load."""
STILL_OPEN: Final = Answer(AnswerStatus.TIMEOUT)
"""Stands for the answer of an attempt that may still get one. Compare it with `is`."""

T = TypeVar("T")
Reply: TypeAlias = tuple[ServerId, Answer]

_SCRIPT: Final = re.compile(rb"EVAL|FCALL", re.IGNORECASE)
_SCRIPT_WITHIN: Final = 32
_RANKS: Final = {AnswerStatus.OK: 3, AnswerStatus.FAILED: 3, AnswerStatus.TIMEOUT: 2, AnswerStatus.NOT_LEADER: 0}
"""Of the answers to two attempts, the higher one holds for the request. Refusals have the rank 1."""


def runs_script(query: bytes) -> bool:
    """Whether an encoded query seems to call a script or a method."""
    return _SCRIPT.search(query, 0, _SCRIPT_WITHIN) is not None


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
    """`request`, stating that its caller waits for this long."""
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
        self._answers: deque[tuple[ServerId, Answer | Exception]] = deque()
        self._arrival: asyncio.Future[None] | None = None

    def __bool__(self) -> bool:
        return bool(self._servers)

    async def begin(
        self,
        server: ServerId,
        attempt: Awaitable[Answer],
        wait_s: float,
        go_on: Callable[[Reply], Coroutine[Any, Any, T]],
    ) -> T:
        """Make the first attempt, and return the result of `go_on` for its answer, or for `STILL_OPEN` after `wait_s`.

        Unlike `ask`, it needs a task only in the second case. One for each write made a lone caller 5 % slower."""
        interruption = asyncio.timeout(None)
        search: asyncio.Task[T] | None = None
        is_waiting = True

        def start_search() -> None:
            nonlocal search
            self._servers.append(server)
            search = self._loop.create_task(go_on((server, STILL_OPEN)), name="request of a tf-raft client")
            search.add_done_callback(interrupt)

        def interrupt(_: object) -> None:
            if is_waiting:
                interruption.reschedule(0)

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
                return await go_on((server, answer))
            self._add(server, answer)
            return await search
        finally:
            if search is not None:
                search.cancel()

    async def ask(
        self, server: ServerId, request: NodeRequest, send: Callable[[], Awaitable[Answer]], wait_s: float
    ) -> Reply:
        """Make an attempt at `server`, if that is of any use. Returns the next answer of any attempt, with its server;
        `STILL_OPEN` if there is none within `wait_s`."""
        count = self._servers.count(server)
        has_enough = count > 0 and count >= (MAX_UNANSWERED_READS if is_read(request) else MAX_OPEN_WRITES)
        if not self._answers and not has_enough:
            self._servers.append(server)
            self._tasks.append(self._loop.create_task(self._attempt(server, send), name="request of a tf-raft client"))
        return await self.next_answer(wait_s) or (server, STILL_OPEN)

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
        """After a refusal for overload, wait for the other attempts. Returns what holds after all their answers."""
        while self._servers and _is_overloaded(request, answer):
            other = await self.next_answer()
            assert other is not None, "each attempt ends with an answer"
            answer = merged(request, answer, other[1])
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
    """What the answers to two attempts say together, for each request of a batch."""
    pairs = zip(own_answers(request, first), own_answers(request, second), strict=True)
    answers = tuple(max(pair, key=lambda answer: _RANKS.get(answer.status, 1)) for pair in pairs)
    return Answer(AnswerStatus.OK, answers=answers) if isinstance(request, ClientBatch) else answers[0]


def _is_overloaded(request: NodeRequest, answer: Answer) -> bool:
    return any(own.status is AnswerStatus.OVERLOADED for own in own_answers(request, answer))


def may_try_again(answer: Answer, deadline: Deadline) -> bool:
    """Whether a request was refused as late, but has got more time since, as the rest of a pipeline does."""
    return is_late(answer) and deadline.left_s > deadline.timeout_s / 2
