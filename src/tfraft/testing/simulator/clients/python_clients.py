"""The real Python client, on simulated connections. As from a real cluster, it gets announcements of new leaders.

It often makes several calls at once, which it combines, or sends a pipeline. Some are cancelled, and some have a short
timeout and are retried.

Now and then it is told to follow a recovered cluster. That is the same cluster under a new id, as after a `recover`
that loses nothing, so the history must stay linearizable: a write that it repeats in a new session is executed twice.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from functools import partial
from typing import Any, Final, TypeVar, cast

from tfraft.client.pipeline import AsyncPipeline
from tfraft.client.retry import Result
from tfraft.client.routing import ClusterClient
from tfraft.client.settings import CallSettings
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientRequest, NodeRequest, RegisterClient
from tfraft.errors import OutcomeUnknown, TfRaftError
from tfraft.ports import PeerFactory
from tfraft.store import replies
from tfraft.testing.judge.history import History, Words
from tfraft.testing.simulator.checks.service_checker import ServiceChecker
from tfraft.testing.simulator.clients.operations import as_recorded
from tfraft.testing.simulator.clients.redis_clients import COUNTER, KEYS, check_order
from tfraft.testing.simulator.clients.stream_connection import StreamConnection
from tfraft.testing.simulator.clients.workloads import AMOUNTS, MOVED
from tfraft.testing.simulator.ledger import OWNERS, TOTAL_MOVED, result_of_method, transfer
from tfraft.testing.simulator.peers import answer_within
from tfraft.testing.simulator.random_streams import Draw, about, pick
from tfraft.testing.simulator.task_loop import TaskLoop
from tfraft.testing.simulator.violation import Violation
from tfraft.testing.simulator.virtual_loop import VirtualLoop

T = TypeVar("T")

NAME: Final = "python"
THINK_TIME_S: Final = 0.6
BURST_SHARE: Final = 0.3
BURST_CALLS: Final = (3, 4, 6)
"""The first call of a burst is sent alone."""
PIPELINE_SHARE: Final = 0.25
PIPELINE_LENGTHS: Final = (2, 4, 10)
"""With small limits, the longest one fills a session."""
TIMEOUT_S: Final = 10.0
SHORT_TIMEOUTS_S: Final = (0.002, 0.01, 0.2)
IMPATIENT_SHARE: Final = 0.4
"""The share of the bursts and pipelines with a short timeout."""
MAX_RETRIES: Final = 3
RETRY_AFTER_S: Final = 0.02
CANCELLED_SHARE: Final = 0.05
CANCELLED_AFTER_S: Final = 0.005
ANNOUNCEMENT_S: Final = 0.005
"""The average delay of an announcement."""
REPLACED_SHARE: Final = 0.15
REPLACED_AFTER_S: Final = 0.01
"""The share of the calls during which the cluster is replaced, and the average time from their start."""
OWN_SESSIONS: Final = "a session is used only in the cluster that has opened it"
_COUNTS: Final[tuple[Words, ...]] = ((b"GET", COUNTER), *((b"INCR", COUNTER),) * 4)


class _Peer:
    """A connection to a cluster in which the client has opened these `sessions`."""

    def __init__(self, connection: StreamConnection, sessions: set[int]) -> None:
        self._connection, self._sessions = connection, sessions

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        if isinstance(request, ClientRequest) and request.client_id not in self._sessions:
            raise Violation(OWN_SESSIONS, f"the Python client sends a write of session {request.client_id} to another")
        answer = await answer_within(timeout_s, partial(self._connection.send, request))
        if isinstance(request, RegisterClient) and answer.status is AnswerStatus.OK:
            self._sessions.add(int(answer.response))
        return answer


class PythonClient:
    """Uses the keys of the Redis clients until `stop`, with any number of calls in progress."""

    def __init__(
        self,
        loop: VirtualLoop,
        draw: Draw,
        servers: Callable[[], Sequence[ServerId]],
        connect: Callable[[str, ServerId], StreamConnection],
        history: History,
        service: ServiceChecker,
        *,
        calls_methods: bool = False,
    ) -> None:
        self.done: dict[str, int] = {}
        """The number of successful commands by name."""
        self._loop, self._draw, self._servers, self._history, self._service = loop, draw, servers, history, service
        self.tasks = TaskLoop(loop, 1.0, float, self._run, float)
        self._sessions: set[int] = set()
        self._client = ClusterClient(cast(PeerFactory, lambda to, _: _Peer(connect(NAME, to), self._sessions)), {})
        self._calls, self._calls_methods = 0, calls_methods
        self._is_stopped = False
        loop.call_later(about(draw, THINK_TIME_S), self._next)

    def stop(self) -> None:
        """Make no further calls. Pending ones continue."""
        self._is_stopped = True

    def announce(self, leader: ServerId) -> None:
        """Tell the client soon that there is a new leader."""
        self._loop.call_later(about(self._draw, ANNOUNCEMENT_S), self._run, "", self._client.believe, leader, leader)

    def read_slowly(self, words: Words) -> None:
        """Make a call that takes long. It is not in the history, and must not fail."""
        self._start(self._execute(words))

    def call(self, words: Words, timeout_s: float = TIMEOUT_S) -> "asyncio.Task[None]":
        """Make a call that is in the history. For the total of the ledger, it calls a method."""
        self._calls += 1
        return self._start(self._record(words, self._history.invoke(f"{NAME}.{self._calls}", words), timeout_s))

    def _run(self, kind: str, callback: Callable[..., object], *args: object) -> None:
        self.tasks.run_inside(callback, args)

    def _start(self, call: Coroutine[Any, Any, T]) -> "asyncio.Task[T]":
        self._client.set_members({server: server for server in self._servers()})
        task = self.tasks.create_task(call)
        task.add_done_callback(lambda _: task.cancelled() or task.result())
        return task

    def _next(self) -> None:
        if self._is_stopped:
            return
        draw, kind = self._draw, self._draw()
        if kind < PIPELINE_SHARE:
            self._start(self._pipeline(pick(draw, PIPELINE_LENGTHS), self._draw_timeout_s()))
        elif kind < PIPELINE_SHARE + BURST_SHARE:
            self._make_calls(pick(draw, BURST_CALLS), self._draw_timeout_s())
        else:
            self._make_calls(1, TIMEOUT_S)
        self._loop.call_later(about(draw, THINK_TIME_S), self._next)
        if draw() < REPLACED_SHARE:
            self._loop.call_later(about(draw, REPLACED_AFTER_S), self._run, "", self._replace_cluster)

    def _draw_timeout_s(self) -> float:
        is_impatient = self._draw() < IMPATIENT_SHARE and not self._service.is_on  # Drills allow no errors.
        return pick(self._draw, SHORT_TIMEOUTS_S) if is_impatient else TIMEOUT_S

    def _make_calls(self, count: int, timeout_s: float) -> None:
        draw = self._draw
        only_methods = self._calls_methods and draw() < 0.5
        for _ in range(count):
            task = self.call(self._draw_words(only_methods), timeout_s)
            if count > 1 and draw() < CANCELLED_SHARE:
                self._loop.call_later(about(draw, CANCELLED_AFTER_S), self._run, "", task.cancel)
            if count > 1 and self._calls_methods and draw() < 0.1:
                self._start(self._execute(transfer(*OWNERS[:2], 1, fails=True)))

    def _draw_words(self, is_method: bool) -> Words:
        if is_method:
            return (b"INCRBY", MOVED, pick(self._draw, AMOUNTS)) if self._draw() < 0.8 else (b"GET", MOVED)
        key, value = pick(self._draw, KEYS), f"{NAME}:{self._calls}".encode()
        writes = (b"SET", key, value), (b"INCR", COUNTER)
        return pick(self._draw, ((b"GET", key), (b"GET", COUNTER), *writes, *writes))

    def _replace_cluster(self) -> None:
        if not (self._service.is_on or self._is_stopped):  # Drills allow no errors, and no repeated reads.
            self._sessions = set()
            self._client.follow(f"cluster {len(self._client.former_ids) + 1}")

    async def _record(self, words: Words, operation: int, timeout_s: float) -> None:
        sent = words
        if words[1] == MOVED:
            accounts = pick(self._draw, OWNERS), pick(self._draw, OWNERS)
            sent = TOTAL_MOVED if words[0] == b"GET" else transfer(*accounts, int(words[2]))
        result = await self._execute(sent, timeout_s)
        for _ in range(MAX_RETRIES):
            if isinstance(result, OutcomeUnknown) and result.can_retry:
                await asyncio.sleep(about(self._draw, RETRY_AFTER_S))
                result = await _result_of(result.retry(TIMEOUT_S / MAX_RETRIES))
        if isinstance(result, OutcomeUnknown):
            return
        if isinstance(result, TfRaftError) or (sent is not words and result.startswith(b"-")):
            self._history.discard(operation)
            return
        reply = replies.parse(result)
        self._history.complete(operation, as_recorded(reply if sent is words else result_of_method(reply)))
        self.done[sent[0].decode()] = self.done.get(sent[0].decode(), 0) + 1

    async def _pipeline(self, length: int, timeout_s: float) -> None:
        """Each command is an operation in the history, and they must be executed in order."""
        pipeline = AsyncPipeline(self._client, CallSettings(timeout_s), raise_errors=False)
        only_counts = self._draw() < 0.5  # Each change of their order shows.
        requests: list[Words] = []
        operations: list[int] = []
        for _ in range(length):
            words = pick(self._draw, _COUNTS) if only_counts else self._draw_words(is_method=False)
            self._calls += 1
            requests.append(words)
            operations.append(self._history.invoke(f"{NAME}.{self._calls}", words))
            pipeline.execute(*words)
        awaited = self._service.sent(f"the pipeline {requests} of the Python client", None)
        values = await pipeline.send_all(raise_on_error=False)
        self._service.ended(awaited, next((value for value in values if isinstance(value, TfRaftError)), None))
        for operation, value in zip(operations, values, strict=True):
            if not isinstance(value, TfRaftError):
                self._history.complete(operation, value)
            elif not isinstance(value, OutcomeUnknown):
                self._history.discard(operation)
        answered = [place for place, value in enumerate(values) if not isinstance(value, TfRaftError)]
        check_order([requests[place] for place in answered], [values[place] for place in answered])
        self.done["pipeline"] = self.done.get("pipeline", 0) + (len(answered) == length)

    async def _execute(self, words: Words, timeout_s: float = TIMEOUT_S) -> Result:
        awaited, result = self._service.sent(f"{words} of the Python client", None), None
        try:
            result = await _result_of(self._client.execute(words, timeout_s))
            return result
        finally:
            self._service.ended(awaited, result if isinstance(result, TfRaftError) else None)


async def _result_of(call: Awaitable[bytes]) -> Result:
    try:
        return await call
    except TfRaftError as error:
        return error
