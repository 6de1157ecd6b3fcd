"""The writes of a Python client, each executed once in a session (§6.3).

One session serves all writes, until it has expired, was idle, has no room, or is kept for the retry of a write with an
unknown outcome. A write that certainly was not executed moves on to the next session.
"""

import asyncio
import os
from collections.abc import Awaitable, Callable, Coroutine, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Any, Final, Protocol, TypeAlias

from tfraft.client.full_sessions import FullSessions, refused_at_the_end
from tfraft.client.leader_search import MIN_ATTEMPT_S, Deadline
from tfraft.client.retry import RequestOutcome, Result, is_session_full, result_of_read, result_or_raise
from tfraft.client.session import IDLE_S, ClientSession
from tfraft.core.requests import Answer, AnswerStatus, ClientCall, ClientRequest, NodeRequest, RegisterClient
from tfraft.errors import OutcomeUnknown, SessionExpired, TfRaftError, Unavailable

_OK: Final = AnswerStatus.OK
"""Looking up a member of an enum is slow."""

Guard: TypeAlias = Callable[[], None]
"""Called just before a write is first sent in a session. It raises an error if the write must not be sent."""
Revise: TypeAlias = Callable[[], bytes]
"""Returns the command for the next attempt of a write. The session executes at most one of its attempts."""
Ask: TypeAlias = Callable[[NodeRequest, Deadline, str, Revise | None], Awaitable[tuple[Answer, bool]]]
"""`ClusterClient._ask`."""


class AskAll(Protocol):
    """`ClusterClient._ask_all`."""

    def __call__(
        self, requests: Sequence[ClientCall], deadline: Deadline, cluster_id: str, revise: Revise | None = None
    ) -> Awaitable[list[RequestOutcome]]: ...


class SessionWrites:
    """Sends writes with `ask` and `ask_all`. `cluster_id` returns the cluster that the client follows now."""

    def __init__(
        self, ask: Ask, ask_all: AskAll, cluster_id: Callable[[], str], timeout_reason: Callable[[Deadline], str]
    ) -> None:
        self._ask, self._ask_all, self._cluster_id, self._timeout_reason = ask, ask_all, cluster_id, timeout_reason
        self.current: ClientSession | None = None
        """The session for new writes."""
        self._used_at = 0.0
        self._session_lock = asyncio.Lock()
        self._full_sessions = FullSessions()
        self._process_id = os.getpid()

    async def apply(self, command: bytes, deadline: Deadline, guard: Guard | None, revise: Revise | None) -> bytes:
        """See `ClusterClient.apply`."""
        while True:  # Like `apply_all`, whose lists would add a fifth to the cost of a call.
            session = self._usable_session(deadline, 1) or await self._open_session(deadline, 1)
            if guard is not None:
                guard()
            request = session.begin(command)
            try:
                answer, maybe_executed = await self._ask(request, deadline, session.cluster_id, revise)
                if answer.status is _OK:
                    return answer.response
                ask = partial(self._ask_all, deadline=deadline, cluster_id=session.cluster_id, revise=revise)
                outcome = RequestOutcome(answer, maybe_executed)
                (outcome,) = await self._full_sessions.settle(session, [request], [outcome], ask, deadline)
                result = self._result_of(session, request, outcome, deadline.timeout_s)
            finally:
                session.end(request)
            if refused_at_the_end([outcome]) and deadline.left_s > MIN_ATTEMPT_S:
                await self._full_sessions.pause(len(command), deadline)
            elif not isinstance(result, SessionExpired):
                return result_or_raise(result)

    async def apply_all(self, commands: Sequence[bytes], deadline: Deadline) -> list[Result]:
        """See `ClusterClient.apply_all`."""
        results: dict[int, Result] = {}
        remaining = list(range(len(commands)))
        count = len(remaining)
        while sent := remaining[:count]:
            try:
                session = await self._open_session(deadline, len(sent))
            except TfRaftError as error:
                results |= dict.fromkeys(remaining, error)
                break
            with session.requests([commands[position] for position in sent]) as requests:
                ask = partial(self._ask_all, deadline=deadline, cluster_id=session.cluster_id)
                outcomes = await self._full_sessions.settle(session, requests, await ask(requests), ask, deadline)
                for position, request, outcome in zip(sent, requests, outcomes, strict=True):
                    results[position] = self._result_of(session, request, outcome, deadline.timeout_s)
            again = [position for position in sent if isinstance(results[position], SessionExpired)]
            count *= 2
            if refused := refused_at_the_end(outcomes):
                again, count = again + sent[-refused:], max(len(sent) - refused, 1)
                await self._full_sessions.pause(0, deadline)
            remaining = again + remaining[len(sent) :]
        return [results[position] for position in range(len(commands))]

    async def apply_numbered(
        self, make: Callable[[int, int], bytes], keep: Callable[[bytes], Coroutine[Any, Any, None]], deadline: Deadline
    ) -> bytes:
        """See `ClusterClient.apply_numbered`."""
        while True:
            session = await self._open_session(deadline, 1)
            with session.requests([b""]) as (blank,):
                request = replace(blank, command=make(blank.client_id, blank.sequence_num))
                try:
                    (outcome,) = await self._ask_all([request], deadline, session.cluster_id)
                    result = outcome.result_of_write()
                    if isinstance(result, OutcomeUnknown):
                        raise result
                    if isinstance(result, bytes):
                        with suppress(TfRaftError):
                            await keep(result)
                            return result
                        self._keep(session, request)
                except BaseException:
                    self._keep(session, request)
                    raise
            if not isinstance(result, SessionExpired):
                return result_or_raise(result)
            if self.current is session:
                self.current = None

    def _result_of(
        self, session: ClientSession, request: ClientRequest, outcome: RequestOutcome, timeout_s: float
    ) -> Result:
        """The result of a write. Gives up the session if it has expired, or is needed for a retry."""
        result = outcome.result_of_write()
        if isinstance(result, OutcomeUnknown):
            self._keep(session, request)
            self._allow_retry(result, outcome, session, request, timeout_s)
        if outcome.answer.status is AnswerStatus.SESSION_EXPIRED and self.current is session:
            self.current = None
        return result

    def _keep(self, session: ClientSession, request: ClientRequest) -> None:
        """Reserve the session for this request."""
        session.keep(request)
        if self.current is session:
            self.current = None

    def _allow_retry(
        self,
        error: OutcomeUnknown,
        outcome: RequestOutcome,
        session: ClientSession,
        request: ClientRequest,
        timeout_s: float,
    ) -> None:
        if outcome.answer.status is not AnswerStatus.SESSION_EXPIRED:
            error.again = lambda given_s: self._retry(error, session, request, given_s or timeout_s)

    async def _retry(
        self, error: OutcomeUnknown, session: ClientSession, request: ClientRequest, timeout_s: float
    ) -> bytes:
        """Send the write of `error` again. Raises `OutcomeUnknown` if that does not settle it."""
        if self._process_id != os.getpid():
            raise OutcomeUnknown(f"an earlier attempt may have been executed, in process {self._process_id}")
        (outcome,) = await self._ask_all([request], Deadline(timeout_s), session.cluster_id)
        result = RequestOutcome(outcome.answer, maybe_executed=True).result_of_write()
        if isinstance(result, OutcomeUnknown):
            if not is_session_full(outcome.answer):  # A session that is kept acknowledges nothing, so it stays full.
                self._allow_retry(result, outcome, session, request, timeout_s)
            if not result.can_retry:
                error.again = None
        return result_or_raise(result)

    def _usable_session(self, deadline: Deadline, count: int) -> ClientSession | None:
        """The current session, if it has room for `count` requests, and was not idle until the call with `deadline`."""
        called_at = deadline.began_at
        if called_at > self._used_at:
            if called_at - self._used_at > IDLE_S:
                self.current = None
            self._used_at = called_at
        return self.current if self.current is not None and self.current.has_room(count) else None

    async def _open_session(self, deadline: Deadline, count: int) -> ClientSession:
        """The current session; a new one if there is none, or no room for `count` requests. Raises the errors of
        `query`."""
        if (session := self._usable_session(deadline, count)) is not None:
            return session
        try:
            # One request opens the session for all callers. Each waits at most for its own timeout.
            async with asyncio.timeout_at(deadline.at), self._session_lock:
                while self.current is None or not self.current.has_room(count):
                    self.current = await self._register(deadline)
                return self.current
        except TimeoutError:
            raise Unavailable(self._timeout_reason(deadline)) from None

    async def _register(self, deadline: Deadline) -> ClientSession | None:
        """Open a session; None if the cluster was replaced meanwhile.

        A registration can always be repeated: an additional, unused session does no harm."""
        cluster_id = self._cluster_id()
        answer, _ = await self._ask(RegisterClient(), deadline, cluster_id, None)
        if cluster_id != self._cluster_id():
            return None
        return ClientSession(int(result_or_raise(result_of_read(answer))), cluster_id)
