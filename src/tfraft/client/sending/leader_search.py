"""The deadline of a request, and the order in which servers are asked."""

import asyncio
from collections.abc import Collection, Iterable
from math import inf
from typing import Final

from tfraft.core.causes import cause_of
from tfraft.core.configuration import ServerId
from tfraft.core.requests import Answer, AnswerStatus
from tfraft.errors import Cause

FIRST_PAUSE_S: Final = 0.002
MAX_PAUSE_S: Final = 0.05
PAUSE_GROWTH: Final = 1.15
"""If no leader is known, there is a pause between servers. The pause grows slowly, because a crashed leader is replaced
in 30 ms."""
MIN_ATTEMPT_S: Final = 0.1
"""A request that may be repeated waits at one server for half of the remaining time, but at least for this long."""
MAX_UNANSWERED_READS: Final = 2
"""Maximum number of unanswered copies of a read at one server. It is 2 because the first copy may have been lost with
its connection."""
AVOIDED_S: Final = 10.0
"""How long `ReadRotation` skips a server after it has failed to answer a read."""


def is_foreign(answer: Answer) -> bool:
    """Whether this is the refusal of a server that belongs to another cluster."""
    return cause_of(answer) is Cause.OTHER_CLUSTER


class Deadline:
    """The deadline of a request that may take `timeout_s`."""

    __slots__ = ("_time", "at", "began_at", "timeout_s")

    def __init__(self, timeout_s: float) -> None:
        self.timeout_s = timeout_s
        self._time = asyncio.get_running_loop().time
        self.began_at = self._time()
        self.at = self.began_at + timeout_s

    @property
    def left_s(self) -> float:
        """The remaining time; 0 or less after the deadline."""
        return self.at - self._time()

    def note_progress(self) -> None:
        """Called when a part of the call has been answered. Only `SlidingDeadline` reacts to that."""

    def note_failed_round(self) -> None:
        """Called when each server has been asked in vain. Only `PollDeadline` reacts to that."""


class SlidingDeadline(Deadline):
    """A deadline whose timeout restarts whenever there is progress. It ends `within_s` from now at the latest.

    Progress is an answer, or a large transfer that is still moving (see `transfers.py`)."""

    __slots__ = ("_latest", "extended_by")

    def __init__(self, timeout_s: float, within_s: float = inf) -> None:
        super().__init__(min(timeout_s, within_s))
        self._latest = self.began_at + within_s
        self.extended_by: set[object] = set()
        """The attempts whose transfers have restarted the timeout since the last answer."""

    def note_progress(self) -> None:
        self.extended_by.clear()
        self.restart(ago_s=0.0)

    def restart(self, ago_s: float) -> None:
        """Count the timeout from `ago_s` before now, unless that would shorten it."""
        self.at = max(self.at, min(self._time() - ago_s + self.timeout_s, self._latest))


class PollDeadline(SlidingDeadline):
    """The deadline of a request that a server holds for long. It ends early if no server takes it for `search_s`."""

    __slots__ = ("_search_ends_at", "_search_s")

    def __init__(self, timeout_s: float, search_s: float) -> None:
        super().__init__(timeout_s)
        self._search_s = search_s
        self._search_ends_at = self.at

    def note_failed_round(self) -> None:
        now = self._time()
        self._search_ends_at = min(self._search_ends_at, now + self._search_s)
        if now >= self._search_ends_at:
            self.at = now


class ReadRotation:
    """Distributes the reads that any server may answer."""

    def __init__(self) -> None:
        self._count = 0
        self._avoided_until: dict[ServerId, float] = {}

    def next(self, members: Iterable[ServerId]) -> ServerId | None:
        """The server to ask first; None if all have failed recently."""
        now = asyncio.get_running_loop().time() if self._avoided_until else 0.0
        servers = [server for server in members if self._avoided_until.get(server, now) <= now]
        self._count += 1
        return servers[self._count % len(servers)] if servers else None

    def avoid(self, server: ServerId) -> None:
        """Leave out a server that has not answered: it may be frozen, and each read would wait for it."""
        self._avoided_until[server] = asyncio.get_running_loop().time() + AVOIDED_S


class LeaderSearch:
    """Selects the next server to ask for one request.

    A known leader comes first. Otherwise each server is asked once, and after that one server after each pause."""

    __slots__ = ("_asked_since_pause", "_foreign", "_pause_s", "_tried", "_unanswered")

    def __init__(self) -> None:
        self._tried: dict[ServerId, None] = {}
        """An ordered set: the server that was asked longest ago comes first."""
        self._asked_since_pause: set[ServerId] = set()
        """The servers that were asked since the last pause."""
        self._pause_s = FIRST_PAUSE_S
        self._foreign: tuple[ServerId, ...] = ()
        """The servers whose addresses now belong to another cluster."""
        self._unanswered: tuple[ServerId, ...] = ()
        """The server of each attempt of this read that has timed out. A server may appear several times."""

    def next(self, leader: ServerId | None, members: Collection[ServerId]) -> ServerId | None:
        """The next server to ask; None if it is time for a pause."""
        server = leader
        if self._unanswered:
            members = [member for member in members if self._unanswered.count(member) < MAX_UNANSWERED_READS]
            if self._unanswered.count(leader) >= MAX_UNANSWERED_READS:
                server = None
        if server is None or server in self._asked_since_pause:
            server = next((member for member in members if member not in self._tried), None)
        if server is None and not self._asked_since_pause:
            server = next((member for member in self._tried if member in members), None)
        if server is not None:
            # Move it to the end of the order.
            self._tried.pop(server, None)
            self._tried[server] = None
            self._asked_since_pause.add(server)
        return server

    def count_unanswered(self, server: ServerId) -> None:
        """Note that a read has timed out at `server`, which may still execute it."""
        self._unanswered += (server,)

    def without_foreign_refusal(self, server: ServerId, answer: Answer, members: Collection[ServerId]) -> Answer:
        """Return `answer`, but replace a refusal from another cluster with NOT_LEADER, so that the search continues.

        The refusal is kept if another cluster has taken over the addresses of all members."""
        if not is_foreign(answer):
            return answer
        if server not in self._foreign:
            self._foreign += (server,)
        if all(member in self._foreign for member in members):
            return answer
        return Answer(AnswerStatus.NOT_LEADER)

    def pause_s(self) -> float:
        """Begin a pause, and return its length. The next pause is longer. After a pause, servers may be asked again."""
        self._asked_since_pause.clear()
        pause_s = self._pause_s
        self._pause_s = min(PAUSE_GROWTH * pause_s, MAX_PAUSE_S)
        return pause_s
