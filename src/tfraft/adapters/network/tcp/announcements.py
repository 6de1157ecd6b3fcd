"""Notifies clients of a new leader and new members, so that they need not poll.

An `Identification` is a server's description of itself, the leader and the members (`wire/identity.py`). A client asks
for it, and includes the last one that it has received. The server holds the request until the leader or the members
have changed. So an idle client costs nothing, and a client of a frozen leader gets the new leader at once.
"""

import asyncio
from collections.abc import Callable
from typing import Final

from tfraft.adapters.network.tcp.requests import answer_with
from tfraft.adapters.network.wire.identity import Identification
from tfraft.ports import OnAnswer

CHECK_INTERVAL_S: Final = 0.05
"""Interval at which the server looks for changes while clients wait."""


class Announcements:
    """The held requests for the identification of a server: at most one per connection."""

    def __init__(self, identification: Callable[[], Identification]) -> None:
        self._identification = identification
        self._held: dict[object, tuple[Identification, OnAnswer]] = {}
        self._last_checked: Identification | None = None
        self._timer: asyncio.TimerHandle | None = None

    def ask(self, connection: object, known: Identification | None, on_answer: OnAnswer) -> None:
        """Answer as soon as the leader or the members differ from `known`, the client's last identification."""
        current = self._identification()
        if known is None or _has_news(current, known):
            on_answer(answer_with(current))
            return
        if (earlier := self._held.get(connection)) is not None:
            _, answer_earlier = earlier
            answer_earlier(answer_with(current))
        self._held[connection] = known, on_answer
        if current != self._last_checked:
            self._last_checked = None  # Makes `send_pending` compare all held requests again.
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL_S, self.send_pending)

    def forget(self, connection: object) -> None:
        """Drop the request of a connection that has ended."""
        self._held.pop(connection, None)
        if not self._held and self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def send_pending(self) -> None:
        """Answer the held requests whose identification is outdated, and schedule the next call."""
        if self._timer is None:
            return
        self._timer.cancel()
        current = self._identification()
        if current != self._last_checked:
            answer = answer_with(current)
            self._last_checked = current
            outdated = [connection for connection, (known, _) in self._held.items() if _has_news(current, known)]
            for connection in outdated:
                _, on_answer = self._held.pop(connection)
                on_answer(answer)
        self._timer = asyncio.get_running_loop().call_later(CHECK_INTERVAL_S, self.send_pending) if self._held else None


def _has_news(current: Identification, known: Identification) -> bool:
    """Whether there are other members or a new leader.

    The mere loss of a leader does not count: answering thousands of clients would delay the election."""
    return current.members != known.members or current.leader_hint not in ("", known.leader_hint)
