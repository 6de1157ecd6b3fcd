"""Notifies clients of a new leader and new members, so that they need not poll.

A client asks a server to identify itself, and sends the identification that it has. The server holds the request until
there is news. So an idle client costs nothing, and a client of a frozen leader gets the new leader at once.
"""

import asyncio
from collections.abc import Callable
from typing import Final

from tfraft.adapters.network.tcp.requests import answer_with
from tfraft.adapters.network.wire.identity import Identification
from tfraft.ports import OnAnswer

CHECK_S: Final = 0.05
"""Interval at which the server looks for news, while clients wait."""


class Announcements:
    """The held requests for the identification of a server: at most one per connection."""

    def __init__(self, identification: Callable[[], Identification]) -> None:
        self._identification = identification
        self._held: dict[object, tuple[Identification, OnAnswer]] = {}
        self._checked: Identification | None = None
        self._timer: asyncio.TimerHandle | None = None

    def ask(self, connection: object, known: Identification | None, on_answer: OnAnswer) -> None:
        """Answer with the identification, as soon as it has news for a client that has `known`."""
        current = self._identification()
        if known is None or _has_news(current, known):
            on_answer(answer_with(current))
            return
        if (earlier := self._held.get(connection)) is not None:
            _, answer_earlier = earlier
            answer_earlier(answer_with(current))
        self._held[connection] = known, on_answer
        if current != self._checked:
            self._checked = None
        if self._timer is None:
            self._timer = asyncio.get_running_loop().call_later(CHECK_S, self.check)

    def forget(self, connection: object) -> None:
        """Drop the request of a connection that has ended."""
        self._held.pop(connection, None)
        if not self._held and self._timer is not None:
            self._timer.cancel()
            self._timer = None

    def check(self) -> None:
        """Answer the requests for which there is news."""
        if self._timer is None:
            return
        self._timer.cancel()
        current = self._identification()
        if current != self._checked:
            answer = answer_with(current)
            self._checked = current
            outdated = [connection for connection, (known, _) in self._held.items() if _has_news(current, known)]
            for connection in outdated:
                _, on_answer = self._held.pop(connection)
                on_answer(answer)
        self._timer = asyncio.get_running_loop().call_later(CHECK_S, self.check) if self._held else None


def _has_news(current: Identification, known: Identification) -> bool:
    """The loss of a leader is no news: answering thousands of clients would delay the election."""
    return current.members != known.members or current.leader_hint not in ("", known.leader_hint)
