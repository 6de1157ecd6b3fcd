"""The real `AsyncClient` on simulated connections, and the checks that apply to each of its calls.

The client gets announcements of new leaders, as it would from a real cluster. Subclasses decide which calls to make,
and use only public methods: see `python_programs.py`, `python_workers.py` and `lock_clients.py`. A unique value
identifies each write (see `write_ledger.py`).
"""

import asyncio
from abc import ABC, abstractmethod
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from functools import partial
from math import inf
from random import Random
from typing import Any, Final, cast

from tfraft.client.asynchronous import AsyncClient
from tfraft.client.request import QueuedResult
from tfraft.client.sending.leavable_peer import make_leavable
from tfraft.client.sending.routing import ClusterClient
from tfraft.client.settings import CallSettings
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus, ClientBatch, ClientRequest, NodeRequest, RegisterClient
from tfraft.errors import (
    TOO_LATE_TO_BEGIN,
    OutcomeUnknown,
    Overloaded,
    Refused,
    ResultUnknown,
    SessionExpired,
    TfRaftError,
    Unavailable,
)
from tfraft.ports import PeerConnection, PeerFactory
from tfraft.support.record import record
from tfraft.testing.simulator.bare_world import BareWorld
from tfraft.testing.simulator.checks.excuses import Setback
from tfraft.testing.simulator.clients.patient_peer import SimulatedPatientPeer
from tfraft.testing.simulator.clients.stream_connection import StreamConnection
from tfraft.testing.simulator.loops.task_loop import TaskLoop
from tfraft.testing.simulator.machine.peers import answer_within
from tfraft.testing.simulator.random_streams import exponential
from tfraft.testing.simulator.violation import Violation

TIMEOUT_S: Final = CallSettings().timeout_s
MAX_RETRIES: Final = 3
RETRY_AFTER_S: Final = 0.02
ANNOUNCEMENT_S: Final = 0.005
"""The average delay of an announcement."""
OWN_SESSIONS: Final = "a session is used only in the cluster that has opened it"


@record
class _Peer:
    """A connection of the client.

    `own` has the sessions that the client has opened in this cluster, and `foreign` those of a former cluster.
    `transmit` calls a function as soon as the client is not cut off. `on_late` reports a refusal for lack of time."""

    connection: StreamConnection
    own: set[int]
    foreign: frozenset[int]
    transmit: Callable[..., None]
    on_late: Callable[[], None]

    async def request(self, request: NodeRequest, timeout_s: float) -> Answer:
        # A request without `lowest_unanswered` is no write: it asks for the stored response of a `once` key.
        if isinstance(request, ClientRequest) and request.client_id in self.foreign and request.lowest_unanswered:
            raise Violation(OWN_SESSIONS, f"the Python client sends a write of session {request.client_id} to another")
        if isinstance(request, ClientBatch):
            _check_asks_for_order(request)

        def send(on_answer: Callable[[Answer], None]) -> None:
            self.transmit(self.connection.send, request, partial(self.transmit, on_answer))

        answer = await answer_within(timeout_s, send)
        if isinstance(request, RegisterClient) and answer.status is AnswerStatus.OK:
            self.own.add(int(answer.response))
        if any(TOO_LATE_TO_BEGIN in own.reason for own in (answer, *answer.answers)):
            self.on_late()
        return answer

    async def close(self) -> None:
        """No effect: open requests end with their answers or timeouts."""


def _check_asks_for_order(batch: ClientBatch) -> None:
    """Raise Violation if a pipeline has several writes in flight, and one of them lacks the flag `in_order`.

    The leader may refuse a write, and execute the next. Only the flag then stops a delayed copy of the first."""
    writes = [request for request in batch.requests if isinstance(request, ClientRequest) and request.client_id]
    if len(writes) > 1 and not all(write.in_order for write in writes):
        raise Violation("a pipeline asks to be executed in order", f"the Python client sends {writes}")


class PythonClient(ABC):
    """A simulated program that uses an `AsyncClient` of its own. Subclasses define `main`."""

    def __init__(self, world: BareWorld, name: str) -> None:
        self.successes = 0
        """The number of successful calls."""
        self._name = name
        self._world = world
        self._draw = world.streams.stream("python", name)
        self.tasks = TaskLoop(world.loop, rate=1.0, turn_delay=lambda: 0.0, run=self._run, task_delay=lambda: 0.0)
        self._cluster = ClusterClient(cast(PeerFactory, self._connect), {})
        self._cluster.clock = world.loop.time
        self._cluster.random = Random(world.streams.key("random bytes", name))
        self._client = AsyncClient(self._cluster, CallSettings())
        self._sessions: set[int] = set()
        self._former_sessions: frozenset[int] = frozenset()
        self._value_count = 0
        self._cut_off_until = -inf
        self._transfers_until = 0.0
        self._replaced_at = -inf
        """When the client last switched to a recovered cluster."""
        self._late_at = -inf
        """When the client last received the refusal of a request that could not begin in time."""
        self._is_stopped = False
        self._start(self.main())

    @abstractmethod
    async def main(self) -> None:
        """Make calls until `stop`."""

    def stop(self) -> None:
        """Make no further calls. Pending ones continue."""
        self._is_stopped = True
        self._update_members()

    def what_is_missing(self) -> str:
        """Why the client is not idle after `stop`; an empty string if it is."""
        count = self.tasks.task_count
        return f"{self._name} has {count} unfinished tasks" if count else ""

    def announce(self, leader: ServerId) -> None:
        """Announce a new leader to the client, after a short delay."""
        self._update_members()
        self._later(ANNOUNCEMENT_S, self._cluster.believe, leader, leader)

    # --- Tasks ---

    def _run(self, kind: str, callback: Callable[..., object], *args: object) -> None:
        self.tasks.run_inside(callback, args)

    def _later(self, mean_s: float, callback: Callable[..., object], *args: object) -> None:
        self._world.loop.call_later(exponential(self._draw, mean_s), self._run, "", callback, *args)

    def _start[T](self, call: Coroutine[Any, Any, T]) -> asyncio.Task[T]:
        self._update_members()
        task = self.tasks.create_task(call)
        task.add_done_callback(self._check_end)
        return task

    def _check_end(self, task: asyncio.Task[Any]) -> None:
        error = None if task.cancelled() else task.exception()
        if isinstance(error, Violation):
            raise error
        if error is not None:
            raise Violation("the client raises only its documented errors", f"{self._name}: {error!r}") from error

    async def _continues_after(self, mean_s: float) -> bool:
        """Sleep for a random time, and return whether the client should make further calls."""
        await asyncio.sleep(exponential(self._draw, mean_s))
        return not self._is_stopped

    # --- Connections ---

    def _update_members(self) -> None:
        self._cluster.set_members({server: server for server in self._world.known_servers()})

    def _connect(self, server: ServerId, address: str) -> _Peer | SimulatedPatientPeer:
        connection = StreamConnection(self._world, self._name, server)
        peer = _Peer(connection, self._sessions, self._former_sessions, self._transmit, self._record_late)
        if self._world.plan.has_rare_cases:
            return SimulatedPatientPeer(make_leavable(cast(PeerConnection, peer)), self._progress_count)
        return peer

    def _progress_count(self) -> int:
        """A number that grows during `_transfer_slowly`."""
        return int(1e6 * min(self._world.loop.now, self._transfers_until))

    def _transfer_slowly(self, seconds: float) -> None:
        """Like `_cut_off`, but bytes are moving meanwhile, as when a large request fills a narrow link."""
        self._cut_off(seconds)
        self._transfers_until = self._cut_off_until

    def _record_late(self) -> None:
        self._late_at = self._world.loop.now

    def _transmit(self, deliver: Callable[..., object], *args: object) -> None:
        if self._world.loop.now < self._cut_off_until:
            self._world.loop.call_at(self._cut_off_until, deliver, *args)
        else:
            deliver(*args)

    def _cut_off(self, seconds: float) -> None:
        """Hold all requests and answers for this time. The requests may then arrive in any order."""
        self._cut_off_until = max(self._cut_off_until, self._world.loop.now + seconds)

    def _replace_cluster(self) -> None:
        """Switch to the same cluster under a new id, as after a `tf-raft recover` that loses nothing.

        If the client then repeated a write in a new session, the write would be executed twice."""
        self._former_sessions = frozenset(self._sessions)
        self._replaced_at = self._world.loop.now
        self._cluster.follow(f"cluster {len(self._cluster.former_ids) + 1}")

    # --- Checked calls ---

    def _unique_value(self, size_bytes: int = 0) -> bytes:
        self._value_count += 1
        return f"{self._name}:{self._value_count}".encode().ljust(size_bytes, b".")

    async def _attempt[T](self, what: object, call: Awaitable[T], wait_s: float = 0.0) -> T | TfRaftError:
        """Await a call, and return its result or its error.

        Raises Violation if the call stalls. It may block for `wait_s` by design."""
        what = f"{what} of {self._name}"
        awaited = self._world.service.sent(what, None, wait_s)
        result: T | TfRaftError | None = None
        try:
            result = await call
        except TfRaftError as error:
            result = error
        finally:
            needs_excuse = bool(_causes_of(result, has_timed_out=True))
            self._world.service.ended(awaited, result if needs_excuse else None)
        if awaited.sent_at > self._cut_off_until and not self._world.excuses.evicts_sessions:
            self._world.excuses.check_duration(awaited.sent_at, what, wait_s)
        return result

    async def _settle(self, what: object, call: Awaitable[Any], timeout_s: float, wait_s: float = 0.0) -> Any:
        """Like `_attempt`, with retries. Raises Violation for an error that has no cause."""
        sent_at = self._world.loop.now
        result = await self._attempt(what, call, wait_s)
        self._check_cause(what, result, sent_at, timeout_s)
        return await self._retry_while_unknown(what, result, sent_at)

    async def _retry_while_unknown(
        self, what: object, result: object, first_sent_at: float, commands: Sequence[QueuedResult[Any]] = ()
    ) -> Any:
        for _ in range(MAX_RETRIES):
            if not (isinstance(result, OutcomeUnknown) and result.can_retry):
                break
            await asyncio.sleep(exponential(self._draw, RETRY_AFTER_S))
            result = await self._retry(what, result, first_sent_at, commands)
        return result

    async def _retry(
        self, what: object, error: TfRaftError, first_sent_at: float, commands: Sequence[QueuedResult[Any]] = ()
    ) -> Any:
        """Retry once. A retry has the default timeout, so a short timeout of the first attempt is no excuse for it.

        `commands` are those of a pipeline that may keep an earlier refusal."""
        earlier_outcomes = [command.outcome for command in commands]
        what = f"the retry of {what}"
        sent_at = self._world.loop.now
        result = await self._attempt(what, error.retry(TIMEOUT_S))
        has_other_error = len(commands) == 1 and not _is_late(result)
        keeps_refusals = not has_other_error and _repeats_earlier_refusals(commands, earlier_outcomes)
        if first_sent_at > self._replaced_at and not keeps_refusals:
            self._check_cause(what, result, sent_at, TIMEOUT_S)
        return result

    def _check_cause(self, what: object, result: object, sent_at: float, timeout_s: float) -> None:
        """Raise Violation if `result` is an error that is not explained by a fault, a limit or a short timeout."""
        has_timed_out = self._has_timed_out(result, sent_at, timeout_s)
        causes = _causes_of(result, has_timed_out=has_timed_out)
        had_short_timeout = has_timed_out and timeout_s < TIMEOUT_S
        if causes and not had_short_timeout and sent_at > max(self._cut_off_until, self._replaced_at):
            self._world.excuses.check_any(causes, sent_at, f"{what} of {self._name} ends with {result!r}")

    def _has_timed_out(self, result: object, sent_at: float, timeout_s: float) -> bool:
        """Whether the call has failed because its time was up.

        A server refuses a request a little before its timeout, and much earlier if the timeout is short."""
        took_s = self._world.loop.now - sent_at
        fastest_rate = self._world.plan.clock_rates[1]
        # The refusal of one write also ends the attempts of those that were sent with it, whatever their answers were.
        if _is_late(result) or self._late_at == self._world.loop.now:
            return timeout_s < TIMEOUT_S or took_s * fastest_rate >= timeout_s / 2
        # The client gives the same refusal if a fault has left an earlier attempt unanswered. It then also refuses the
        # commands that were queued behind that attempt.
        if TOO_LATE_TO_BEGIN in str(result) or str(result).startswith("it was not sent: an earlier"):
            # A call can outlast a server's refusal of one of its commands. That server has used its own clock.
            rate = fastest_rate if self._late_at >= sent_at else 1.0
            return timeout_s < TIMEOUT_S or took_s * rate >= 0.9 * timeout_s
        return took_s >= 0.99 * timeout_s

    async def _set_own_key(self) -> None:
        value = self._unique_value()
        self._world.writes.record_sent([value])
        self._record_write(value, await self._settle("SET", self._client.set(self._name, value), TIMEOUT_S))

    def _record_write(self, value: bytes, result: object) -> None:
        """Compare the final result of a write with the log."""
        if not isinstance(result, TfRaftError) or isinstance(result, ResultUnknown):
            self._world.writes.check_acknowledged([value])
        elif not isinstance(result, OutcomeUnknown):
            self._world.writes.record_refused(value)


def _repeats_earlier_refusals(commands: Sequence[QueuedResult[Any]], earlier_outcomes: list[Any]) -> bool:
    """Whether a retried pipeline has failed only for commands that were refused before the retry.

    Such a command cannot be sent again once a later one may have been executed. Its refusal was checked already."""
    failures = [
        (command.outcome, earlier)
        for command, earlier in zip(commands, earlier_outcomes, strict=True)
        if _causes_of(command.outcome, has_timed_out=True)
    ]
    return bool(failures) and all(_is_late(error) and str(error) == str(earlier) for error, earlier in failures)


def _is_late(result: object) -> bool:
    """This reads the message on purpose: an error is excused only for the reason that the user is told."""
    return isinstance(result, Overloaded) and TOO_LATE_TO_BEGIN in str(result)


def _causes_of(result: object, *, has_timed_out: bool) -> tuple[Setback, ...]:
    """The setbacks that could explain this result; empty if it needs no excuse.

    A fault explains an error only if the call has timed out."""
    if _is_late(result):
        return (Setback.NO_ANSWER, Setback.NO_SESSION) if has_timed_out else (Setback.NO_SESSION,)
    if isinstance(result, Overloaded):
        return (Setback.NO_CAPACITY,)
    if isinstance(result, ResultUnknown):
        return (Setback.NO_SESSION,)
    if isinstance(result, Unavailable | OutcomeUnknown) and has_timed_out:
        return Setback.NO_ANSWER, Setback.NO_SESSION
    if isinstance(result, Unavailable | OutcomeUnknown) or type(result) in (Refused, SessionExpired):
        return Setback.NO_CAPACITY, Setback.NO_SESSION
    return ()
