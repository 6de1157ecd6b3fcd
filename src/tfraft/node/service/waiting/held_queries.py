"""Queries that a node holds until the store changes or they time out (long polls): for watches, locks and blocking
pops.

A query leaves no state behind for a slow or lost client, and works over every transport. The query is first confirmed
like any read (§6.4): otherwise, a server that is cut off would look like one without changes. Then it is answered, or
held with a timer. While any query is held, the node listens to the change feed of the store.
"""

from abc import ABC, abstractmethod
from dataclasses import dataclass
from functools import partial
from typing import ClassVar, Final

from tfraft.core.requests import Answer, AnswerStatus, ClientQuery
from tfraft.errors import CommandError
from tfraft.node.applying import Read
from tfraft.node.parts import NodeParts
from tfraft.ports import OnAnswer, ScheduledCall
from tfraft.store import codec
from tfraft.store.arguments import to_integer
from tfraft.store.failures import CommandFailed
from tfraft.store.state.changes import ChangeRecords
from tfraft.store.store import Store

MAX_WAIT_MS: Final = 60_000


@dataclass(slots=True, eq=False)
class HeldQuery:
    """The base class of held queries."""

    on_answer: OnAnswer


def parse_wait_s(wait_ms: bytes) -> float:
    """For how many seconds a query with this argument is held at most."""
    return min(to_integer(wait_ms), MAX_WAIT_MS) / 1000


class HeldQueries[Q: HeldQuery](ABC):
    """The queries of one kind on one node."""

    needs_leader: ClassVar[bool] = True
    """Whether they are confirmed as linearizable reads, whatever consistency the client has chosen."""

    def __init__(self, node: NodeParts, store: Store) -> None:
        self._raft = node.raft
        self._loop = node.loop
        self._refusals = node.refusals
        self._store = store
        self.held: dict[Q, ScheduledCall] = {}
        """The queries with their timers, the oldest first."""

    @abstractmethod
    def _parse(self, args: list[bytes], on_answer: OnAnswer) -> Q:
        """The query with these arguments. Raises CommandFailed."""

    @abstractmethod
    def _begin(self, query: Q) -> None:
        """Answer a confirmed query, or `_hold` it."""

    @abstractmethod
    def _on_changes(self, records: ChangeRecords) -> None:
        """End the queries that have waited for one of these changes."""

    @abstractmethod
    def _end(self, query: Q) -> None:
        """`_release` a query, and answer it."""

    def ask(self, request: ClientQuery, on_answer: OnAnswer) -> None:
        """Answer a query of this kind, now or later."""
        try:
            query = self._parse(codec.decode(request.query)[1:], on_answer)
        except CommandFailed as failure:
            on_answer(Answer(AnswerStatus.OK, failure.reply))
        except CommandError as error:
            on_answer(Answer(AnswerStatus.REFUSED, reason=str(error)))
        else:
            read = Read(None, partial(self._on_confirmed, query))
            if self.needs_leader:
                self._raft.query(read, self._loop.time())
            else:
                self._raft.query(read, self._loop.time(), request.consistency, request.max_staleness_s)

    def _on_confirmed(self, query: Q, answer: Answer) -> None:
        if answer.status is not AnswerStatus.OK:
            query.on_answer(answer)
        elif self._refusals.clients:
            query.on_answer(Answer(AnswerStatus.OVERLOADED, reason=self._refusals.clients))
        else:
            self._begin(query)

    def _hold(self, query: Q, ends_at: float) -> None:
        if not self.held:
            self._store.feed.listeners.append(self._on_changes)
        self.held[query] = self._loop.call_at(ends_at, self._end, query)

    def _release(self, query: Q) -> None:
        self.held.pop(query).cancel()
        if not self.held:
            self._store.feed.listeners.remove(self._on_changes)

    def end_all(self) -> None:
        """Answer all queries now, so that their clients look for the leader again."""
        for query in list(self.held):
            self._end(query)
